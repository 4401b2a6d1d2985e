/* games.c — small games with a known equilibrium: competitive players come to rest in it,
 * and players that climb their own slope do not. */

#include "support/expect.h"
#include "train/research/task/rl/trial.h"

#include <math.h>
#include <stdio.h>

enum { PENNIES, ROCK, BILINEAR, QUADRATIC, GAMES };

static const char *const names[] = {"matching_pennies", "rock_paper_scissors",
                                    "bilinear", "linear_quadratic"};

/* The largest distance of a probability from 1 / n. */
static double from_even(const tally_real *w, size_t n)
{
    double sum = 0, most = 0;

    for (size_t i = 0; i < n; i++)
        sum += exp((double)w[i]);
    for (size_t i = 0; i < n; i++)
        most = fmax(most, fabs(exp((double)w[i]) / sum - 1 / (double)n));
    return most;
}

/* What player 1 earns in linear_quadratic by a_1 = k s, a_2 = l s, without noise. */
static double earn(double k, double l)
{
    double square = 1, sum = 0, pull = 0.9 + 0.8 * k - 1.5 * l;

    for (int t = 0; t < 5; t++) {
        sum += (pull * pull - k * k + l * l) * square;
        square *= pull * pull;
    }
    return sum;
}

/* Where neither k nor l has a slope, by extragradient on differences. */
static void find_saddle(double at[2])
{
    const double h = 1e-4, rate = 0.02;

    at[0] = at[1] = 0;
    for (int i = 0; i < 5000; i++) {
        double k = at[0], l = at[1];

        for (int half = 0; half < 2; half++) {
            double up = (earn(k + h, l) - earn(k - h, l)) / (2 * h),
                   down = (earn(k, l + h) - earn(k, l - h)) / (2 * h);

            k = at[0] + rate * up;
            l = at[1] - rate * down;
        }
        at[0] = k, at[1] = l;
    }
}

/* How far the weights are from the equilibrium: probabilities, means or gains. */
static double distance(int game, const tally_real *w)
{
    double saddle[2];

    if (game == PENNIES) return fmax(from_even(w, 2), from_even(w + 2, 2));
    if (game == ROCK) return fmax(from_even(w, 3), from_even(w + 3, 3));
    if (game == BILINEAR) return fmax(fabs((double)w[0]), fabs((double)w[2]));
    find_saddle(saddle);
    return fmax(fabs((double)w[0] - saddle[0]), fabs((double)w[3] - saddle[1]));
}

static tally_status play(trial *t, int game, const char *solver, int steps)
{
    char settings[128];

    snprintf(settings, sizeof settings, "environment=%s trainer.solver=%s steps=%d",
             names[game], solver, steps);
    t->settings = settings;
    return trial_run(t, "self");
}

Test(games, competitive_players_come_to_rest_in_the_equilibrium)
{
    for (int game = PENNIES; game < GAMES; game++) {
        trial t = {0};

        expect_ok(play(&t, game, "copg", 80));
        cr_assert(distance(game, t.w) < 0.05, "%s: %g", names[game],
                  distance(game, t.w));
    }
}

Test(games, players_that_climb_alone_circle_or_leave)
{
    for (int game = PENNIES; game < GAMES; game++) {
        trial t = {0};
        tally_status status = play(&t, game, "pg", 80);

        cr_assert(status == TALLY_DIVERGED || distance(game, t.w) > 0.2, "%s: %g",
                  names[game], distance(game, t.w));
    }
}

Test(games, competitive_steps_stay_in_their_region)
{
    trial t = {0};

    expect_ok(play(&t, QUADRATIC, "trcopo", 50));
    cr_assert(distance(QUADRATIC, t.w) < 0.05);
    for (int i = 0; i < 50; i++)
        cr_assert(t.kl[i] <= 0.01);
}
