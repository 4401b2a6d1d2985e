/* hooks.c — hooks run in order after each step, also under a program's own after_step. */

#include "run/training/hooks.h"

#include "tally/tally.h"

#include "support/errand.h"
#include "support/expect.h"
#include "support/manual.h"

#include <string.h>

static char calls[32];

static void record(char letter)
{
    calls[strlen(calls)] = letter;
}

static tally_status first(void *context, const step_event *event)
{
    (void)context;
    record('a');
    /* The run's own hook has counted this step already. */
    cr_assert(eq(u64, event->run->result.samples, 4 * event->run->step));
    return event->run->step == 3 ? TALLY_FAIL(FILE, "the hook fails") : TALLY_OK;
}

static tally_status second(void *letter, const step_event *event)
{
    (void)event;
    record(*(const char *)letter);
    return TALLY_OK;
}

static tally_status wrap(tally_run *run, const tally_score *score, double rate,
                         bool stop)
{
    record('-');
    return run_hooks_call(run, score, rate, stop);
}

static tally_status body(tally_comm *c, void *letter)
{
    step_hook hooks[] = {
        {.call = first     },
        { .call = second, .context = letter}
    };
    tally_run run = {0};

    expect_ok(errand_set(&run, "model=softmax threads=1 batch=4 steps=5"));
    expect_ok(open_manual(&run, c));
    run_hooks_add(&run, &hooks[0]);
    run_hooks_add(&run, &hooks[1]);
    run.after_step = wrap;
    expect_fail(tally_run_train(&run), FILE, "the hook fails");
    tally_run_close(&run);
    return TALLY_OK;
}

Test(hooks, run_in_order_until_one_fails)
{
    char letter = 'b';

    expect_ok(tally_launch("self", body, &letter));
    cr_assert(strcmp(calls, "-ab-ab-a") == 0, "%s", calls);
}
