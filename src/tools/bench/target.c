/* target.c — training until so much is right: when a run got there, and what it had
 * sent by then.
 *
 * A run is evaluated every --look-every steps, or at the next end of a round of local steps, so its
 * time is late by half that interval on average.  Evaluation is not timed, except under the
 * parameter server and Hogwild. */

#include "tools/bench/target.h"

#include <math.h>

tally_split bench_target_rows(const tally_run *run)
{
    return run->sampler.validate_count ? TALLY_VALIDATE : TALLY_TEST;
}

tally_status bench_target_check(const bench_target *t, const tally_run *run)
{
    const bool by_loss = t->loss > 0;

    if (!by_loss && (!run->f->source || !run->f->classifies))
        return TALLY_FAIL(
            OPTION, "target=%g is an accuracy, but %s is not a classification loss",
            t->accuracy, run->options->loss);
    if (!run->sampler.validate_count && !run->sampler.test_count)
        return TALLY_FAIL(
            OPTION,
            "target%s=%g: %s has no test set; hold out a validation set with --validate N",
            by_loss ? "-loss" : "", by_loss ? t->loss : t->accuracy,
            run->options->data);
    return TALLY_OK;
}

static bool is_due(const bench_target *t, const tally_run *run, uint64_t previous)
{
    uint64_t tenth = run->steps_per_epoch / 10;
    uint64_t every = t->every ? t->every : tenth ? tenth : 1;

    return run->step / every > previous / every || run->step == run->steps;
}

tally_status bench_target_look(const bench_target *t, tally_run *run, uint64_t previous,
                               bench_arrival *a, double *measured)
{
    tally_score score;

    *measured = (double)NAN;
    if (run->enough || !is_due(t, run, previous)) return TALLY_OK;
    TALLY_TRY(tally_run_score(run, bench_target_rows(run), &score));
    const bool by_loss = t->loss > 0;
    const double value =
        (by_loss ? score.loss_sum : (double)score.correct) / (double)score.count;

    *measured = value;
    if (!(a->best > 0) || (by_loss ? value < a->best : value > a->best))
        a->best = value;
    if (!(by_loss ? value <= t->loss : value >= t->accuracy)) return TALLY_OK;
    run->enough = true;
    /* Scoring has added the wait for slower ranks and for transfers under way. */
    *a = (bench_arrival){.best = value,
                         .there = 1,
                         .seconds = run->spent.steps,
                         .steps = (double)run->step};
    return TALLY_OK;
}
