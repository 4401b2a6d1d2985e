/* fit.c — finds the micro-batches with which a run fits in memory, or refuses it or warns, and names
 * options with which it would fit. */

#include "run/memory/fit.h"

#include "base/digits.h"
#include "base/scalar.h"
#include "base/status.h"
#include "base/system/memory.h"
#include "run/config/config.h"
#include "run/memory/advice.h"
#include "train/common/memory/trainers.h"

#include <math.h>
#include <stdio.h>

enum { TEXT_MOST = 256 };

/* The usable part of a rank's memory; the rest is a margin for the error of the plan. */
static const double usable_share = 0.9;

/* The plan is accurate to within the larger of these. */
static const double plan_relative_error = 0.15, plan_absolute_error = 50e6;

/* Later stacks and heaps of threads count for ulimit, but are not in the plan. */
static const double untouched_bytes = 256e6;

/* A larger micro-batch is no faster.  Unlike the memory of a host, this limit gives a command the same
 * micro-batches everywhere. */
static const double max_activation_bytes = 4e9;

bool memory_plan_applies(const tally_config *o)
{
    return trainer_memory_is_known(o->trainer) &&
           tally_config_is_default("task", o->task);
}

static int count_ranks_here(const tally_comm *c, size_t first, size_t end)
{
    int here = 0;

    for (size_t r = first; r < end; r++)
        here += c->ops->spend || tally_comm_link(c, (int)r) == TALLY_NEAR;
    return here;
}

static int count_stages_here(const tally_comm *c, size_t stages)
{
    const size_t each = (size_t)c->size / stages;
    int here = 0;

    for (size_t s = 0; s < stages; s++)
        here += count_ranks_here(c, s * each, (s + 1) * each) > 0;
    return here;
}

/* Planning every stage on every rank would take quadratic time.  If the ranks of a host do
 * not fit, one of them exceeds an equal share, and those within theirs may go on. */
static bool plans_host(const tally_comm *c, double own, double machine)
{
    return c->rank == 0 || own * count_ranks_here(c, 0, (size_t)c->size) > machine;
}

/* ---- one size of micro-batches ---- */

typedef struct assessment {
    rank_memory m;
    double host;        /* bytes of its ranks; those of one rank if they surely fit */
    double host_frozen; /* the frozen weights among those */
    int ranks;
    double ulimit, allowed, machine;
    double left, host_left; /* for this rank; for all ranks of the host */
    double host_resident;   /* the part of host_left that they hold already */
    char flag;              /* of ulimit */
    /* spare: bytes that each rank could add and keep a margin; may be negative. */
    double spare;
} assessment;

/* Replaces the figures of one rank in *a by those of all ranks on this host. */
static tally_status plan_host(const memory_job *job, const tally_comm *c, size_t stage,
                              assessment *a)
{
    const size_t each = (size_t)c->size / (size_t)job->options.pipeline;

    a->host = a->host_frozen = 0;
    a->ranks = 0;
    for (size_t s = 0; s < job->options.pipeline; s++) {
        const int here = count_ranks_here(c, s * each, (s + 1) * each);
        rank_memory m = a->m;

        if (!here) continue;
        if (s != stage) TALLY_TRY(memory_plan_stage(job, s, &m));
        a->host += here * rank_memory_total(&m) - (here - 1) * m.surplus;
        a->host_frozen += m.frozen;
        a->ranks += here;
    }
    return TALLY_OK;
}

/* c: NULL if the stage has this host to itself. */
static tally_status assess(const memory_job *job, const tally_comm *c, size_t stage,
                           assessment *a)
{
    const double here = c ? count_ranks_here(c, 0, (size_t)c->size) : 1;
    const double in_process =
        c && c->ops->spend ? here : fmax((double)job->virtual_ranks, 1);
    const double available = (double)tally_memory_left();
    /* plan_host counts the resident memory once for each stage. */
    const double host_resident =
        (c ? count_stages_here(c, job->options.pipeline) : 1) * job->resident.now;

    *a = (assessment){.ranks = 1,
                      .machine = (double)tally_memory_limit(),
                      .left = available + job->resident.now,
                      .host_left =
                          tally_memory_left_for_ranks(available) + host_resident,
                      .host_resident = host_resident};
    a->ulimit = tally_memory_process_limit(&a->flag);
    /* The plan includes what is resident.  Without c, the threads of simulated ranks do not count. */
    a->allowed = tally_memory_process_left() + resident_memory_read().now;
    if (!c) a->allowed = fmax(a->allowed, a->ulimit - untouched_bytes);
    TALLY_TRY(memory_plan_stage(job, stage, &a->m));
    const double own = a->host = rank_memory_total(&a->m);
    const double usable =
        usable_share * fmin(a->machine, available + here * job->resident.now);
    const double mappable =
        usable_share * (a->allowed - fmin(untouched_bytes, a->allowed / 4));
    const bool is_summed = c && plans_host(c, own, usable);

    a->host_frozen = a->m.frozen;
    if (is_summed) TALLY_TRY(plan_host(job, c, stage, a));
    a->spare = fmin(mappable / in_process - own,
                    (usable - (is_summed ? a->host : here * own)) / here);
    return TALLY_OK;
}

/* text <- the limit that the rank exceeds, if any. */
static bool exceeds(const assessment *a, char text[TEXT_MOST])
{
    const double own = rank_memory_total(&a->m);

    if (own > a->allowed)
        snprintf(
            text, TEXT_MOST,
            ", but ulimit -%c allows this process %s GB, of which libraries and mapped files take %s",
            a->flag, TALLY_DIGITS(1e-9 * a->ulimit, 3),
            TALLY_DIGITS(1e-9 * (a->ulimit - a->allowed), 3));
    else if (a->host > fmin(a->machine, a->host_left) && a->ranks > 1)
        snprintf(
            text, TEXT_MOST,
            ", and the %d ranks on this host %s GB, but it or its cgroup has %s GB%s",
            a->ranks, TALLY_DIGITS(1e-9 * a->host, 3),
            TALLY_DIGITS(1e-9 * (a->host > a->machine ? a->machine : a->host_left), 3),
            a->host > a->machine ? "" : " left");
    else if (own > fmin(a->machine, a->left))
        snprintf(text, TEXT_MOST, ", but this host or its cgroup has %s GB%s",
                 TALLY_DIGITS(1e-9 * (own > a->machine ? a->machine : a->left), 3),
                 own > a->machine ? "" : " left");
    else
        return false;
    return true;
}

/* ---- the largest micro-batches that fit ---- */

/* The bytes by which the activations may grow. */
static double spare_bytes(const assessment *a, memory_limits limits)
{
    return fmin(limits.of_host ? a->spare : (double)INFINITY,
                limits.of_activations ? max_activation_bytes - a->m.activations
                                      : (double)INFINITY);
}

/* Very small micro-batches are slow, so they must save a twentieth of the memory or make the run fit. */
static bool may_gain(const assessment *a)
{
    const double scale = fmin(rank_memory_total(&a->m), fmin(a->allowed, a->machine));
    assessment without = *a;
    char limit[TEXT_MOST];

    without.host -= a->ranks * a->m.activations;
    without.m.activations = 0;
    return a->m.activations >= fmin(scale / 20, max_activation_bytes) ||
           (exceeds(a, limit) && !exceeds(&without, limit));
}

/* Shrinks the micro-batches of *job until they are within the limits, or as far as that saves memory.
 * *a: the assessment of *job, before and after. */
static tally_status shrink(memory_job *job, const tally_comm *c, size_t stage,
                           memory_limits limits, assessment *a)
{
    memory_job smaller = *job;

    while (spare_bytes(a, limits) < 0 && may_gain(a) &&
           memory_shrink_micro_batch(&smaller)) {
        assessment next;

        TALLY_TRY(assess(&smaller, c, stage, &next));
        if (!(rank_memory_total(&next.m) < rank_memory_total(&a->m))) continue;
        *job = smaller;
        *a = next;
    }
    return TALLY_OK;
}

static size_t stage_of(const memory_job *job, const tally_comm *c)
{
    return (size_t)c->rank * job->options.pipeline / (size_t)c->size;
}

static tally_status limit_stage(memory_job job, const tally_comm *c, size_t stage,
                                memory_limits limits, uint64_t *max)
{
    const uint64_t batch = job.options.batch;
    char limit[TEXT_MOST];
    assessment a;

    TALLY_TRY(assess(&job, c, stage, &a));
    if (limits.only_if_short && !exceeds(&a, limit)) return TALLY_OK;
    TALLY_TRY(shrink(&job, c, stage, limits, &a));
    /* Activations grow at most in proportion to the batch. */
    const double growth = 1 + fmax(spare_bytes(&a, limits), 0) / a.m.activations;

    if (job.options.batch < batch)
        *max = tally_min(*max, job.options.batch);
    else if (limits.of_activations)
        *max = (uint64_t)fmin(fmin((double)*max, UINT32_MAX), growth * (double)batch);
    return TALLY_OK;
}

tally_status memory_fit_micro_batch(const memory_job *job, const tally_comm *c,
                                    memory_limits limits, uint64_t *max)
{
    *max = UINT64_MAX;
    if (c) return limit_stage(*job, c, stage_of(job, c), limits, max);
    for (size_t s = 0; s < job->options.pipeline; s++)
        TALLY_TRY(limit_stage(*job, NULL, s, limits, max));
    return TALLY_OK;
}

/* ---- a refusal or a warning ---- */

/* A run exceeds what its cgroup has left only beyond the error of the plan, and apart from frozen weights, which may be
 * a mapped file.  c NULL: the ranks would run on other hosts, where the usage of this cgroup does not count. */
static bool exceeds_hard_limit(assessment a, const tally_comm *c, char text[TEXT_MOST])
{
    const double left = c ? tally_memory_hard_left_for_ranks() : (double)INFINITY;
    const double planned = a.host - a.host_frozen;
    const double error = fmax(plan_relative_error * planned, plan_absolute_error);
    assessment total = a;

    total.machine = (double)tally_memory_hard_limit();
    total.left = total.host_left = (double)INFINITY;
    if (exceeds(&total, text)) return true;
    if (planned - error <= left + a.host_resident) return false;
    snprintf(
        text, TEXT_MOST,
        ", and all ranks on this host %s GB, but their cgroup has %s GB left of %s",
        TALLY_DIGITS(1e-9 * a.host, 3),
        TALLY_DIGITS(1e-9 * (left + a.host_resident), 3),
        TALLY_DIGITS(1e-9 * total.machine, 3));
    return true;
}

/* Smaller micro-batches on the same hosts come first: they cost least. */
static void advise(const memory_job *job, const tally_comm *c, size_t stage,
                   assessment a, char advice[TEXT_MOST])
{
    const double budget = usable_share * fmin(a.allowed, fmin(a.machine, a.left));
    memory_job smaller = *job;

    if (a.m.program >= budget)
        snprintf(
            advice, TEXT_MOST,
            "the program and its data need %s GB with any model; raise the limit or free memory",
            TALLY_DIGITS(1e-9 * a.m.program, 3));
    else if (job->options.pipeline == 1 &&
             !shrink(&smaller, c, stage, (memory_limits){.of_host = true}, &a) &&
             a.spare >= 0 && smaller.options.batch < job->options.batch)
        snprintf(advice, TEXT_MOST,
                 "it would fit in %s GB with --batch-size %llu --accumulate %llu",
                 TALLY_DIGITS(1e-9 * rank_memory_total(&a.m), 3),
                 (unsigned long long)smaller.options.batch,
                 (unsigned long long)smaller.options.accumulate);
    else
        memory_advise(job, budget, advice, TEXT_MOST);
}

static tally_status check_stage(const memory_job *job, const tally_comm *c,
                                size_t stage)
{
    char part[32] = "the model", limit[TEXT_MOST], advice[TEXT_MOST];
    assessment a;

    TALLY_TRY(assess(job, c, stage, &a));
    /* The first rank of a host warns for all, also if its own stage is small. */
    if (c && c->node_rank == 0 && a.ranks == 1) TALLY_TRY(plan_host(job, c, stage, &a));
    const bool is_refused = exceeds_hard_limit(a, c, limit);

    if (!is_refused && !exceeds(&a, limit)) return TALLY_OK;
    advise(job, c, stage, a, advice);
    if (!is_refused) {
        tally_error_clear();
        tally_memory_warn("a rank needs %s GB%s; %s",
                          TALLY_DIGITS(1e-9 * rank_memory_total(&a.m), 3), limit,
                          advice);
        return TALLY_OK;
    }
    if (job->options.pipeline > 1) snprintf(part, sizeof part, "stage %zu", stage);
    return TALLY_FAIL_BECAUSE(
        MEMORY, NAMED_LIMIT,
        "the %.1f million weights of %s take %s GB; with gradients, "
        "optimizer state%s and activations a rank needs %s GB%s; %s",
        1e-6 * (double)a.m.parameters, part, TALLY_DIGITS(1e-9 * a.m.weights, 3),
        a.m.frozen > 0 ? ", frozen weights" : "",
        TALLY_DIGITS(1e-9 * rank_memory_total(&a.m), 3), limit, advice);
}

tally_status memory_fit_check(const memory_job *job, const tally_comm *c)
{
    if (c) return check_stage(job, c, stage_of(job, c));
    for (size_t s = 0; s < job->options.pipeline; s++)
        TALLY_TRY(check_stage(job, NULL, s));
    return TALLY_OK;
}

bool memory_fit_is_tight(const memory_job *job, const tally_comm *c, size_t stage)
{
    assessment a;

    return !assess(job, c, stage, &a) && a.spare < 0;
}
