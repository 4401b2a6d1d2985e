/* recovery.c — how the components of a run resume without a rank's private state.
 *
 *     a private slot                  is reset on that rank: momentum, error feedback
 *     provides coupled_state          private slots are reset on all ranks
 *     provides recomputable_state     all slots are zeroed, and the component starts from the weights
 *     local steps                     the rank becomes a copy of another one, except for its error
 *                                     feedback: a fresh Adam without bias correction would overshoot */

#include "run/checkpoint/ranks/recovery.h"

#include "base/declaration.h"
#include "comm/recovery/snapshots.h"
#include "train/local/mix.h"
#include "train/observer.h"
#include "train/trainer.h"

/* ops: a component's table, which begins with its tally_about; or NULL. */
static tally_fallback declared_by(const void *ops, const void *options,
                                  tally_fallback otherwise)
{
    if (!ops) return otherwise;
    if (tally_provides(ops, options, "recomputable_state"))
        return TALLY_FALLBACK_RECOMPUTE;
    return tally_provides(ops, options, "coupled_state") ? TALLY_FALLBACK_RESET_ALL
                                                         : otherwise;
}

static tally_fallback of_local_weights(const tally_mix *m)
{
    return declared_by(m->ops, m->options, TALLY_FALLBACK_COPY);
}

void recovery_declare(const tally_run *run, tally_checkpoint *what, tally_part *parts)
{
    const tally_mix *m = &run->mix;
    const tally_exchange *x = &run->exchange;
    const tally_fallback reset = TALLY_FALLBACK_RESET;
    const bool keeps_ranks = tally_trainer_has(run->trainer, TALLY_KEEPS_RANKS);

    const struct {
        const tally_state *state;
        const char *title;
        tally_fallback fallback;
    } components[] = {
        {&run->rule.state,                                  "optimizer state",
         declared_by(run->rule.ops,                                        run->rule.options,
         tally_mix_apart(m) ? TALLY_FALLBACK_COPY : reset)},
        {&x->state, "error feedback",                          declared_by(x->ops,    x->options, reset)},
        {&x->aggregator.state,                               "aggregation state",
         declared_by(x->aggregator.ops,x->aggregator.options, reset)},
        {&run->trainer_state,                              "trainer state",
         declared_by(run->trainer,                                    run->trainer_options,
         keeps_ranks ? TALLY_FALLBACK_NONE : reset)},
        {&run->attack.state,                                           "attack state",
         declared_by(run->attack.ops,                                    run->attack.options, reset)},
        {&run->estimator.state,                          "gradient estimator",
         declared_by(run->estimator.ops,                       run->estimator.options, reset)},
        {&m->outer.state,                                "outer optimizer state",
         declared_by(m->outer.ops,                                      m->outer.options, reset)},
        {&m->own,                                           "local model",                                                                    of_local_weights(m)                                 },
        {&m->state,                    "averaging state",
         tally_mix_is_recoverable(m) ? of_local_weights(m) : TALLY_FALLBACK_NONE},
    };

    what->keeps_ranks = keeps_ranks;
    what->reshards = tally_provides(&run->trainer->about, NULL, "resharding");
    what->job_ranks = (uint64_t)run->comm->size;
    for (size_t i = 0; i < what->part_count; i++)
        for (size_t k = 0; k < sizeof components / sizeof *components; k++) {
            if (parts[i].state != components[k].state) continue;
            parts[i].title = components[k].title;
            parts[i].fallback = components[k].fallback;
        }
}

tally_status recovery_complete(tally_run *run, const tally_checkpoint *what)
{
    const tally_recovered *r = &what->recovered;
    const bool has_snapshot = tally_snapshots_restarted(run->comm) &&
                              tally_snapshots_shared(run->comm) &&
                              tally_snapshots_private(run->comm);

    if (r->report[0] && !has_snapshot) run_alarm(run, "%s", r->report);
    if (!r->is_partial) return TALLY_OK;
    return tally_mix_recover(&run->mix, r->has_file && of_local_weights(&run->mix) ==
                                                           TALLY_FALLBACK_COPY);
}
