/* trainer_cost.c — the trainers that have a cost model. */

#include "base/declaration.h"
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
    const tally_about *trainer =
        tally_spec_member(&tally_trainer_family, job->options->trainer);

    if (cost_has_gpu(job) && trainer && trainer != &tally_trainer_lockstep.about &&
        trainer != &tally_trainer_server.about)
        return TALLY_FAIL(UNSUPPORTED, "the trainer %s runs only on CPUs",
                          trainer->name);
    *cost = (step_cost){.compute = job->compute, .workers = job->network.ranks};
    TALLY_TRY(cost_of_member(function_of, &tally_trainer_family, job->options->trainer,
                             job, cost));
    /* However fast the link is, every trainer pays for TCP.  Only a GPU computes meanwhile. */
    cost->exchange.seconds =
        fmax(cost->exchange.seconds, (cost_has_gpu(job) ? 0 : cost->hidden) +
                                         cost_tcp_seconds(job, cost->exchange));
    return TALLY_OK;
}
