/* trainer_cost.c — the trainers that have a cost model. */

#include "train/common/cost.h"
#include "train/trainer.h"

#include <math.h>

static cost_function *function_of(const tally_about *about)
{
    if (about == &tally_trainer_lockstep.about) return lockstep_cost;
    if (about == &tally_trainer_server.about) return server_cost;
    if (about == &tally_trainer_row_server.about) return row_server_cost;
    if (about == &tally_trainer_hogwild.about) return hogwild_cost;
    if (about == &tally_trainer_layerwise.about) return layerwise_cost;
    return about == &tally_trainer_admm.about ? admm_cost : NULL;
}

tally_status train_cost(const cost_job *job, step_cost *cost)
{
    *cost = (step_cost){.compute = job->compute, .workers = job->network.ranks};
    TALLY_TRY(cost_of_member(function_of, &tally_trainer_family, job->options->trainer,
                             job, cost));
    /* However fast the link is, every trainer pays for TCP. */
    cost->exchange.seconds = fmax(cost->exchange.seconds,
                                  cost->hidden + cost_tcp_seconds(job, cost->exchange));
    return TALLY_OK;
}
