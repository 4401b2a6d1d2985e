/* report.c — what a run says about its plan. */

#include "run/plan/report.h"

#include "base/text.h"
#include "run/config/precedence.h"
#include "train/observer.h"

#include <inttypes.h>

void plan_warn(const tally_run *run)
{
    const settings *s = run->config;
    const uint64_t useful = s->warnings.useful_workers;

    if (s->warnings.wanted_batch)
        run_warn(run,
                 "--global-batch-size %" PRIu64 " is no multiple of %" PRIu64
                 " batches per step; using %" PRIu64,
                 s->warnings.wanted_batch, s->warnings.batches,
                 run->options->global_batch);

    if (run->resume || run->like) return;
    if (run->options->recipe == RECIPE_DERIVED &&
        !tally_selection_has(&s->selection, "parallel_admm") && !s->mode.derives)
        run_warn(
            run,
            "--recipe derived has no effect: it is for supervised training with an optimizer");
    if (useful)
        run_warn(run,
                 "this job is too small for %d ranks: it has %" PRIu64
                 " step%s with a batch size of %" PRIu64
                 " per rank, and may end with a worse model; use at most %" PRIu64
                 " ranks, or more data or epochs",
                 run->comm->size, run->steps, tally_text_plural(run->steps),
                 run->sampler.batch, useful * run->options->pipeline);
}
