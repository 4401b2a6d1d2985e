/* shared_weights.c — which ranks have one copy of the weights, and which keep their own. */

#include "tally/tally.h"

#include "run/footprint.h"
#include "support/expect.h"
#include "support/manual.h"

enum { RANKS = 3 };

typedef struct census {
    const char *name, *value;
    bool allowed;
    uintptr_t w[RANKS], state[RANKS];
} census;

static tally_status train(tally_comm *c, void *context)
{
    census *of = context;
    tally_run run = {0};
    tally_status status = tally_run_set(&run, "steps", "3");

    if (!status) status = tally_run_set(&run, of->name, of->value);
    if (!status && of->allowed) tally_footprint_allow(&run);
    if (!status) status = open_manual(&run, c);
    if (!status) {
        of->w[c->rank] = (uintptr_t)run.w;
        of->state[c->rank] = (uintptr_t)run.rule.state.at[0];
        status = tally_run_train(&run);
    }
    tally_run_close(&run);
    return status;
}

static void expect_common(census of, bool w, bool state)
{
    expect_ok(tally_launch("hosted:ranks=3", train, &of));
    for (int r = 1; r < RANKS; r++) {
        cr_assert(w == (of.w[r] == of.w[0]), "weights of %s", of.value);
        cr_assert(state == (of.state[r] == of.state[0]), "state of %s", of.value);
    }
}

Test(sharing_comm, has_weights_and_shared_state_once)
{
    expect_common((census){"rule", "adam", true}, true, true);
}

Test(sharing_comm, leaves_private_state_to_each)
{
    expect_common((census){"strategy", "vote", true}, true, false);
}

Test(sharing_comm, is_none_where_each_may_write)
{
    expect_common((census){"mix", "outer", true}, false, false);
    expect_common((census){"resync", "broadcast", true}, false, false);
    expect_common((census){"rule", "adam", false}, false, false);
}
