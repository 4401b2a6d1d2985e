/* interrupt.c — lets a signal end a long evaluation on all ranks.
 *
 * Chunks follow from the model, so the score does not depend on time.  A short evaluation ends
 * before its first poll, and sends no message. */

#include "run/training/interrupt.h"

#include "base/scalar.h"
#include "base/stop.h"
#include "comm/collective/butterfly/merge.h"
#include "run/elastic/supervision.h"
#include "run/internals.h"

#include <math.h>

/* The FLOPs are those of run_sample_flops. */
static const uint64_t first_poll_flops = 10000000000, max_chunk_flops = 100000000000;
static const double poll_microseconds = 2e6;

/* A pipeline's objective states no cost, but the network of its stage does. */
double run_sample_flops(const tally_run *run)
{
    const tally_objective *f = tally_is_net(&run->net) ? &run->net : run->f;

    return f->ops->cost ? f->ops->cost(f, (tally_samples){.count = 1}).flops
                        : 6 * (double)f->layout.length;
}

tally_status evaluation_poll_open(evaluation_poll *p, const tally_run *run,
                                  tally_comm *c, uint64_t min_count, uint64_t max_chunk)
{
    const uint64_t batch = tally_max(run->options->batch, 1);
    uint64_t flops = (uint64_t)run_sample_flops(run);

    if (run->learner->stage_comm)
        TALLY_TRY(tally_merge_max(run->learner->stage_comm, &flops));
    flops = tally_max(flops, 1);
    const uint64_t chunk =
        tally_min(tally_max(max_chunk_flops / flops / batch, 1) * batch, max_chunk);

    *p = (evaluation_poll){c, chunk, (first_poll_flops / flops / chunk + 1) * chunk,
                           run_internals_of(run)->is_interruptible ? min_count : 0,
                           tally_now(c)};
    return TALLY_OK;
}

/* An elastic run gets its signals through the supervisor.  A host that joins can wait. */
bool evaluation_must_stop(void)
{
    const supervision supervisor = supervision_find();
    const supervision_request request =
        supervisor.launch ? supervision_poll(&supervisor) : SUPERVISION_NOTHING;

    return tally_stop_requested() || request == SUPERVISION_STOP ||
           request == SUPERVISION_SHRINK;
}

bool evaluation_poll_continues(evaluation_poll *p, uint64_t done, tally_status *status)
{
    if (p->next >= p->end || (!*status && done < p->next)) return !*status;
    if (!*status && evaluation_must_stop())
        *status = TALLY_FAIL(STOPPED, "a signal has interrupted the evaluation");
    uint64_t microseconds =
        *status ? UINT64_MAX : (uint64_t)(1e6 * (tally_now(p->comm) - p->start)) + 1;
    const tally_status merged = tally_merge_max(p->comm, &microseconds);

    if (!*status) *status = merged;
    const double samples = (double)done * poll_microseconds / (double)microseconds;

    p->next =
        done + ((uint64_t)fmin(samples, (double)p->end) / p->chunk + 1) * p->chunk;
    return !*status && microseconds != UINT64_MAX;
}
