/* local.c — local steps of the run's optimizer on a worker's own weights. */

#include "train/server/worker/local.h"

tally_status tally_local_place(tally_local *l, const tally_step *t,
                               const tally_real **at)
{
    return tally_rule_place(l->job->learner->rule, t, l->w, l->place, at);
}

tally_status tally_local_step(tally_local *l, const tally_step *t, tally_real *g)
{
    tally_rule *rule = l->job->learner->rule;
    tally_span all = {0, l->job->f->layout.length};
    tally_view v = {.values = g};

    TALLY_TRY(tally_rule_propose(rule, t, all, g, &v));
    return tally_rule_apply(rule, t, all, l->w, v, l->place);
}

void tally_local_change(const tally_local *l, tally_real *g)
{
    for (size_t i = 0; i < l->job->f->layout.length; i++)
        g[i] = l->w[i] - l->start[i];
}
