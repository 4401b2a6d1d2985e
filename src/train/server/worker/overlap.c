/* overlap.c — a worker computes while its pushes and their replies travel.
 *
 *     in_flight=1    | gradient 0 | push, pull | gradient 1 | push, pull |
 *     in_flight=2    | gradient 0 | gradient 1 | gradient 2 | gradient 3 |
 *                                 | push, pull | push, pull | push, pull |
 *
 * A worker holds k batches, each with the weights of its reply, and each push is answered
 * with another.  With C seconds for a gradient and R for a push and its reply, it pushes
 * every max(C, (C + R) / k) seconds, unless a link is saturated.  The price is a staleness
 * of k M - 1 for M workers, so by default only a worker that waits takes a second batch.
 * Li et al., Communication Efficient Distributed Machine Learning with the Parameter
 * Server, NIPS 2014. */

#include "comm/comm.h"
#include "train/server/worker/worker.h"

#include <math.h>

/* Relative to the time of a gradient. */
static const double tolerated_wait = 0.25;

/* One long wait may be for a checkpoint, so it takes two in a row. */
int tally_worker_choose_in_flight(const worker *w)
{
    const double gradient = w->computing / (double)(w->clock + 1);
    const bool waits =
        fmin(w->last_waits[0], w->last_waits[1]) > tolerated_wait * gradient;

    return waits || !w->job->overlaps_on_demand ? w->capacity : w->in_flight;
}

static tally_status advance(tally_task *t)
{
    t->comm->ops->poll(t->comm);
    return TALLY_OK;
}

/* MPI moves bytes only inside its calls, and the progress thread runs only for a task. */
tally_status tally_worker_begin_progress(worker *w)
{
    tally_comm *c = w->job->comm;

    if (w->in_flight == 1 || !c->progress || !c->ops->poll) return TALLY_OK;
    w->none.peer = TALLY_ANY;
    w->progress = (tally_task){.comm = c,
                               .advance = advance,
                               .requests = &w->none,
                               .request_count = 1,
                               .spins = true};
    return tally_task_start(&w->progress);
}

void tally_worker_end_progress(worker *w)
{
    tally_task_drop(&w->progress);
}
