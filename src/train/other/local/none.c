/* none.c — weights stay as the step left them: the same on all ranks. */

#include "train/common/cost.h"
#include "train/other/local/mix.h"

tally_status mix_cost_none(const void *chosen, const cost_job *job, step_cost *cost)
{
    (void)chosen;
    return synchronous_cost(job, cost);
}

tally_status mix_recover_none(tally_mix *m, bool has_state)
{
    (void)m;
    (void)has_state;
    return TALLY_OK;
}

const tally_mix_ops tally_mix_none = {
    .about = {.name = "none",
              .brief = "no model averaging: all ranks hold the same weights",
              .paper = ""},
};
