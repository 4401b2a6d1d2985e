/* placement.c — the threads and virtual ranks of a run, and their division among hosts. */

#include "cli/elastic/policy/placement.h"

#include "base/declaration.h"
#include "base/scalar.h"
#include "plan/method/auto_options.h"

#include <inttypes.h>
#include <math.h>
#include <stdio.h>

enum { MAX_RANKS = 4096, MAX_RANKS_PER_SLOT = 4 };

static const double min_utilization = 0.9;

/* Closer to the fastest host than this, a difference is taken for noise. */
static const double equal_speed = 0.8;

/* ---- threads and slots ---- */

static uint64_t reported(const host *h, const char *key)
{
    return (uint64_t)message_number(h->hello, key);
}

static uint64_t given_threads(const elastic_job *job)
{
    return job->settings.resolved ? job->settings.resolved->threads : 0;
}

static uint64_t threads_of(const host_table *t)
{
    return given_threads(t->job) ? given_threads(t->job)
                                 : tally_max((uint64_t)t->history->threads, 1);
}

uint64_t placement_slots(const host_table *t, const host *h)
{
    if (!t->job->automatic)
        return h->entry.slots ? h->entry.slots : reported(h, "cores");
    if (!t->job->trains || !h->hello ||
        (t->job->has_real_ranks && !given_threads(t->job)))
        return reported(h, "domains");
    const uint64_t cores = reported(h, "domains") * reported(h, "threads");

    /* Under srun, the agent may see the cores of a single task. */
    return tally_max(
        tally_max(cores, t->job->uses_srun ? h->entry.slots : 0) / threads_of(t), 1);
}

static bool fills_domains(const host_table *t, uint64_t threads)
{
    EACH_HOST(h, t)
    {
        const uint64_t cores = reported(h, "threads");

        if ((double)(cores - cores % threads) < min_utilization * (double)cores)
            return false;
    }
    return true;
}

/* The bits may depend on the threads, so all ranks have the same number for the whole run. */
static uint64_t choose_threads(const host_table *t)
{
    uint64_t threads = 1;

    EACH_HOST(h, t) threads = tally_max(threads, reported(h, "threads"));
    while (threads > 1 && !fills_domains(t, threads))
        threads--;
    return threads;
}

/* ---- the number of ranks ---- */

/* Under any other strategy, each rank adds traffic or optimizer state, or changes the method. */
static bool has_cheap_ranks(const elastic_job *job)
{
    const tally_config *o = job->settings.resolved;

    return job->rank_unit == 1 && !o->zero && !auto_is_requested(&job->settings) &&
           tally_spec_provides(&tally_trainer_family, o->trainer, "synchronous") &&
           tally_config_is_default("mix", o->mix) &&
           tally_config_is_default("exchange", o->exchange) &&
           tally_config_is_default("aggregate", o->aggregate);
}

/* The fewest that also keep the remaining slots busy after a loss. */
static uint64_t ranks_per_slot(uint64_t slots, uint64_t remaining,
                               uint64_t global_batch)
{
    uint64_t chosen = 1;

    for (uint64_t k = 1; remaining && k <= MAX_RANKS_PER_SLOT && k * slots <= MAX_RANKS;
         k++) {
        const uint64_t ranks = k * slots,
                       capacity = tally_divide_up(ranks, remaining) * remaining;

        if (global_batch % ranks) continue;
        chosen = k;
        if ((double)ranks >= min_utilization * (double)capacity) break;
    }
    return chosen;
}

/* A host that has not answered is assumed to be like one that has.  A single rank could not
 * keep a copy on a second host.  --snapshot-every keeps the ranks of a plain job. */
static uint64_t choose_ranks(const host_table *t)
{
    const elastic_job *job = t->job;
    uint64_t typical = 1, ranks = 0, largest = 0;

    EACH_HOST(h, t)
    {
        if (h->state == HOST_READY) typical = placement_slots(t, h);
    }
    EACH_HOST(h, t)
    {
        const uint64_t known = placement_slots(t, h), slots = known ? known : typical;

        if (!h->listed) continue;
        ranks += slots;
        largest = tally_max(largest, slots);
    }
    if (job->needs_one_host)
        ranks = typical;
    else if (has_cheap_ranks(job) && !job->settings.resolved->guard)
        ranks *= ranks_per_slot(ranks, ranks - largest,
                                job->settings.resolved->global_batch);
    if (ranks > MAX_RANKS) return MAX_RANKS / job->rank_unit * job->rank_unit;
    return tally_divide_up(tally_max(ranks, 2), job->rank_unit) * job->rank_unit;
}

void placement_choose(host_table *t, elastic_job *job)
{
    history *run = t->history;

    if (!job->trains) return;
    /* The same command keeps the virtual ranks of its stored run. */
    job->has_real_ranks = job->allows_real_ranks && (job->resumes || !run->ranks);
    if (job->has_real_ranks) {
        run->ranks = 0;
        history_add(
            run, true,
            "this run follows the speed of its hosts, so its ranks change with them: it "
            "keeps the global batch size and the schedule, but is not bit-identical to an undisturbed run");
        return;
    }
    if (job->automatic && !run->ranks && !job->resumes && !given_threads(job))
        run->threads = (int64_t)choose_threads(t);
    if (!job->ranks)
        job->ranks = run->ranks ? (uint64_t)run->ranks : job->max_processes;
    if (!job->ranks) job->ranks = choose_ranks(t);
    run->ranks = (int64_t)job->ranks;
    job->added_threads = given_threads(job) ? 0 : (uint64_t)run->threads;
}

/* ---- speeds ---- */

/* A host times a matrix product once, when it connects, so a later change of its load is missed. */
void placement_compare_speeds(host_table *t)
{
    double fastest = 0;

    EACH_HOST(other, t)
    {
        if (other->planned) fastest = fmax(fastest, other->speed);
    }
    EACH_HOST(h, t)
    {
        h->relative_speed = h->speed >= equal_speed * fastest ? 1 : h->speed / fastest;
    }
}

/* A process with spare cores runs several ranks at a time. */
static double process_speed(const host_table *t, const host *h)
{
    return h->relative_speed *
           (double)tally_max(reported(h, "cores") / (h->processes * threads_of(t)), 1);
}

/* Iterates over the hosts of the launch, in the order of their ranks. */
static const host *next_member(const host_table *t, const host *previous)
{
    const host *next = NULL;

    EACH_HOST(h, t)
    {
        if (h->processes && (!previous || h->some_rank > previous->some_rank) &&
            (!next || h->some_rank < next->some_rank))
            next = h;
    }
    return next;
}

static bool have_equal_speeds(const host_table *t)
{
    double slowest = (double)INFINITY, fastest = 0;

    EACH_HOST(h, t)
    {
        if (!h->processes) continue;
        slowest = fmin(slowest, process_speed(t, h));
        fastest = fmax(fastest, process_speed(t, h));
    }
    return slowest >= fastest;
}

/* Without speeds, the ranks that do not divide evenly are spread over all hosts. */
const char *placement_options(const host_table *t, tally_strbuf *text)
{
    const char *separator = ",speeds=";
    const bool equal = have_equal_speeds(t);
    char number[40];

    snprintf(number, sizeof number, ",threads=%" PRIu64, threads_of(t));
    tally_strbuf_add_text(text, number);
    for (const host *h = NULL; !equal && (h = next_member(t, h));) {
        snprintf(number, sizeof number, "%.3g", process_speed(t, h));
        for (uint64_t i = 0; i < h->processes; i++, separator = "x") {
            tally_strbuf_add_text(text, separator);
            tally_strbuf_add_text(text, number);
        }
    }
    return text->failed ? "" : text->at;
}
