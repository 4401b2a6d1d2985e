/* fit.c — refuses a run that does not fit in memory, and names a split that would. */

#include "run/memory/fit.h"

#include "base/declaration.h"
#include "base/digits.h"
#include "base/system/memory.h"
#include "base/text.h"
#include "run/config/config.h"
#include "run/memory/advice.h"
#include "run/memory/blas_buffers.h"
#include "train/memory/trainers.h"
#include "train/trainer.h"

#include <math.h>
#include <stdio.h>

enum { TEXT_MOST = 256 };

/* Of what a rank may have; the rest is a margin for the error of the plan. */
static const double usable_share = 0.9;

/* Stacks and OpenBLAS's buffers count for ulimit, but are not in the plan. */
static const double untouched_bytes = 256e6;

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

/* Planning every stage on every rank would take quadratic time.  If the ranks of a host do
 * not fit, one of them exceeds an equal share, and those within theirs may go on. */
static bool plans_host(const tally_comm *c, double own, double machine)
{
    return c->rank == 0 || own * count_ranks_here(c, 0, (size_t)c->size) > machine;
}

/* *bytes <- the memory of all ranks on this host. */
static tally_status plan_host(const memory_job *job, const tally_comm *c, size_t stage,
                              const rank_memory *own, double *bytes, int *ranks)
{
    const size_t each = (size_t)c->size / (size_t)job->options.pipeline;
    rank_memory m = *own;

    *bytes = 0;
    *ranks = 0;
    for (size_t s = 0; s < job->options.pipeline; s++) {
        const int here = count_ranks_here(c, s * each, (s + 1) * each);

        if (!here) continue;
        if (s == stage)
            m = *own;
        else
            TALLY_TRY(memory_plan_stage(job, s, &m));
        *bytes += here * rank_memory_total(&m) - (here - 1) * m.surplus;
        *ranks += here;
    }
    return TALLY_OK;
}

static tally_status refuse(const memory_job *job, size_t stage, const rank_memory *m,
                           const char *limit, double budget)
{
    char part[32] = "the model", advice[TEXT_MOST];

    if (job->options.pipeline > 1) snprintf(part, sizeof part, "stage %zu", stage);
    if (m->program < usable_share * budget)
        memory_advise(job, usable_share * budget, advice, sizeof advice);
    else
        snprintf(
            advice, sizeof advice,
            "the program and its data need %s GB with any model; raise the limit or free memory",
            TALLY_DIGITS(1e-9 * m->program, 3));
    return TALLY_FAIL(MEMORY,
                      "the %.1f million weights of %s take %s GB; with gradients, "
                      "optimizer state%s and activations a rank needs %s GB%s; %s",
                      1e-6 * (double)m->parameters, part,
                      TALLY_DIGITS(1e-9 * m->weights, 3),
                      m->frozen > 0 ? ", frozen weights" : "",
                      TALLY_DIGITS(1e-9 * rank_memory_total(m), 3), limit, advice);
}

/* c: NULL if the stage has this host to itself. */
static tally_status check_stage(const memory_job *job, const tally_comm *c,
                                size_t stage)
{
    const double machine = (double)tally_memory_limit(),
                 left = (double)tally_memory_left() + job->resident.now;
    char flag, limit[TEXT_MOST];
    const double ulimit = tally_memory_process_limit(&flag),
                 blas = blas_buffers_bytes();
    const double allowed = ulimit - blas;
    rank_memory m;
    int ranks = 1;

    TALLY_TRY(memory_plan_stage(job, stage, &m));
    double own = rank_memory_total(&m), host = own;

    if (c && plans_host(c, own, machine))
        TALLY_TRY(plan_host(job, c, stage, &m, &host, &ranks));
    if (own > allowed)
        snprintf(
            limit, sizeof limit,
            ", but ulimit -%c allows this process %s GB, of which OpenBLAS takes %s",
            flag, TALLY_DIGITS(1e-9 * ulimit, 3), TALLY_DIGITS(1e-9 * blas, 3));
    else if (host > machine && ranks > 1)
        snprintf(
            limit, sizeof limit,
            ", and the %d ranks on this host %s GB, but it or its cgroup has %s GB",
            ranks, TALLY_DIGITS(1e-9 * host, 3), TALLY_DIGITS(1e-9 * machine, 3));
    else if (own > fmin(machine, left))
        snprintf(limit, sizeof limit, ", but this host or its cgroup has %s GB%s",
                 TALLY_DIGITS(1e-9 * (own > machine ? machine : left), 3),
                 own > machine ? "" : " left");
    else
        return TALLY_OK;
    return refuse(job, stage, &m, limit, fmin(allowed, fmin(machine, left)));
}

bool memory_fit_is_tight(const memory_job *job, size_t stage)
{
    rank_memory m;
    char flag;
    const double mappable = tally_memory_process_limit(&flag) - untouched_bytes;

    return !memory_plan_stage(job, stage, &m) &&
           rank_memory_total(&m) >
               usable_share * fmin(mappable, (double)tally_memory_limit());
}

tally_status memory_fit_check(const memory_job *job, const tally_comm *c)
{
    if (c)
        return check_stage(job, c,
                           (size_t)c->rank * job->options.pipeline / (size_t)c->size);
    for (size_t s = 0; s < job->options.pipeline; s++)
        TALLY_TRY(check_stage(job, NULL, s));
    return TALLY_OK;
}
