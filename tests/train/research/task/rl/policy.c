/* policy.c — whole runs of the trainer: what is learnt, on any number of ranks. */

#include "tally/environment.h"

#include "support/expect.h"
#include "train/research/task/rl/trial.h"

#include <string.h>

static double mean(const double *v, size_t n)
{
    double sum = 0;

    for (size_t i = 0; i < n; i++)
        sum += v[i];
    return sum / (double)n;
}

Test(policy, keeps_the_pole_up_without_ever_going_too_far)
{
    trial t = {.settings = "environment=pole steps=25"};

    expect_ok(trial_run(&t, "self"));
    cr_assert(t.earned[0] < 60);
    cr_assert(mean(t.earned + 20, 5) > 180, "%g", mean(t.earned + 20, 5));
    for (int i = 0; i < 25; i++)
        cr_assert(t.kl[i] >= 0 && t.kl[i] <= 0.01);
}

Test(policy, learns_when_to_stop_listening)
{
    trial t = {.settings = "environment=tiger trainer.solver=gtrpo steps=40"};

    expect_ok(trial_run(&t, "self"));
    cr_assert(mean(t.earned, 5) < -25);
    cr_assert(mean(t.earned + 35, 5) > 0);
    for (int i = 0; i < 40; i++)
        cr_assert(t.kl[i] <= 0.01);
}

/* The same episodes; sums of ranks round otherwise, which three steps hardly amplify. */
Test(policy, plays_the_same_episodes_on_any_ranks)
{
    trial alone = {.settings = "environment=pole steps=3 trainer.episodes=7"},
          shared = alone;
    const double tolerance = sizeof(tally_real) == sizeof(double) ? 1e-9 : 2e-3;

    expect_ok(trial_run(&alone, "self"));
    expect_ok(trial_run(&shared, "sim:ranks=3"));
    for (int i = 0; i < 3; i++)
        cr_assert(ieee_ulp_eq(dbl, alone.earned[i], shared.earned[i], 4));
    for (size_t i = 0; i < alone.length; i++)
        cr_assert(epsilon_eq(dbl, (double)alone.w[i], (double)shared.w[i], tolerance));
}

Test(policy, refuses_what_it_does_not_read)
{
    trial game = {.settings = "environment=pole trainer.solver=copg"},
          data = {.settings = "data=mnist1k"};

    expect_fail(trial_run(&game, "self"), OPTION,
                "solver copg is for games, but environment pole has one player");
    expect_fail(trial_run(&data, "self"), OPTION, "uses no data set");
}

static void begin(const tally_environment *e, tally_chance *chance, double *state)
{
    (void)e, (void)chance;
    *state = 0;
}

/* Only the second word earns something. */
static bool act(const tally_environment *e, tally_chance *chance, const double *action,
                double *state, double *earned)
{
    (void)e, (void)chance, (void)state;
    *earned = *action;
    return false;
}

Test(policy, learns_in_an_environment_of_a_program)
{
    static const tally_environment_ops choice = {
        .about = {.name = "choice", .brings = "trainer.rate=5"},
        .words = "no|yes",
        .begin = begin,
        .act = act
    };
    static const tally_environment_ops odd = {
        .about = {.name = "odd", .brings = "trainer.rat=5"},
        .words = "no|yes",
        .begin = begin,
        .act = act
    };
    trial t = {.settings = "environment=choice trainer.solver=pg steps=40"},
          wrong = {.settings = "environment=odd"};

    expect_ok(tally_register_environment(&choice));
    expect_ok(tally_register_environment(&odd));
    expect_ok(trial_run(&t, "self"));
    cr_assert(t.earned[39] > 0.95, "%g", t.earned[39]);
    expect_fail(trial_run(&wrong, "self"), OPTION, "the defaults of environment odd");
}
