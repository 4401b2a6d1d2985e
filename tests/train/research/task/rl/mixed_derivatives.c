/* mixed_derivatives.c — how a player's slope moves with the other's weights, in a game of several
 * moments where that is known. */

#include "support/errand.h"
#include "support/expect.h"
#include "support/manual.h"
#include "train/research/task/rl/policy.h"

#include <math.h>

enum { MOMENTS = 5, EPISODES = 40000, WEIGHTS = 6 };

static const double gain[] = {0.2, 0.4}, deviation = 0.5;

/* What player 1 earns in linear_quadratic by a_1 = k s + noise, a_2 = l s + noise, a mean
 * over its moments: by the mean square of s. */
static double earn(double k, double l)
{
    const double noise = deviation * deviation, pull = 0.9 + 0.8 * k - 1.5 * l;
    double square = 1, sum = 0;

    for (int t = 0; t < MOMENTS; t++) {
        double next = pull * pull * square + (0.8 * 0.8 + 1.5 * 1.5) * noise;

        sum += next - k * k * square + l * l * square;
        square = next;
    }
    return sum / MOMENTS;
}

static double differentiate(double k, double l)
{
    const double h = 1e-3;

    return (earn(k + h, l + h) - earn(k + h, l - h) - earn(k - h, l + h) +
            earn(k - h, l - h)) /
           (4 * h * h);
}

static tally_status compare(tally_run *run, tally_comm *c)
{
    TALLY_TRY(errand_set(run, "trainer=policy trainer.solver=copg threads=1 steps=1 "
                              "environment=linear_quadratic trainer.lambda=1 "
                              "trainer.episodes=40000"));
    TALLY_TRY(open_manual(run, c));
    policy *p = run->held;
    const tally_real along[][WEIGHTS] = {
        {1, 0, 0, 0, 0, 0},
        {0, 0, 0, 1, 0, 0}
    };
    tally_real product[WEIGHTS];

    /* Of each player: k, b, and the log of its deviation. */
    for (size_t i = 0; i < WEIGHTS; i++)
        run->w[i] = (tally_real)(i % 3 == 0   ? gain[i / 3]
                                 : i % 3 == 1 ? 0
                                              : log(deviation));
    learner_peers_open(&p->peers, c);
    TALLY_TRY(policy_play(p, 9, 0, EPISODES));
    p->all_rows = (double)p->rows;
    p->all_episodes = EPISODES;
    TALLY_TRY(policy_advantages(p));
    /* The deviation of this estimate is about 0.1. */
    TALLY_TRY(policy_mixed(p, along[1], product));
    cr_assert(
        epsilon_eq(dbl, (double)product[0], differentiate(gain[0], gain[1]), 0.3));
    TALLY_TRY(policy_mixed(p, along[0], product));
    cr_assert(
        epsilon_eq(dbl, (double)product[3], -differentiate(gain[0], gain[1]), 0.3));
    return TALLY_OK;
}

static tally_status body(tally_comm *c, void *context)
{
    tally_run run = {0};
    tally_status status = compare(&run, c);

    (void)context;
    tally_run_close(&run);
    return status;
}

Test(mixed, slopes_are_those_of_the_game)
{
    expect_ok(tally_launch("self", body, NULL));
}
