/* linear_quadratic.c — a zero-sum linear-quadratic game: player 1 pushes a state away
 * from 0.
 *
 *     s' = 0.9 s + 0.8 a_1 - 1.5 a_2
 *     e_1 = s'^2 - a_1^2 + a_2^2,  e_2 = -e_1
 *
 * for 5 time steps from a normal s.  In equilibrium both actions are about linear in s.
 * Prajapat et al. 2020, arXiv:2006.10611, section 5. */

#include "train/research/task/rl/environment/environment.h"

#include <stdio.h>

static void begin(const tally_environment *e, tally_chance *chance, double *state)
{
    (void)e;
    *state = tally_chance_normal(chance);
}

static void see(const tally_environment *e, const double *state, size_t player,
                tally_real *observation)
{
    (void)e, (void)player;
    *observation = (tally_real)*state;
}

static bool act(const tally_environment *e, tally_chance *chance, const double *action,
                double *state, double *earned)
{
    double a = action[0], b = action[1], s = 0.9 * *state + 0.8 * a - 1.5 * b;

    (void)e, (void)chance;
    *state = s;
    earned[0] = s * s - a * a + b * b;
    earned[1] = -earned[0];
    return true;
}

static void show(const tally_environment *e, const double *state, char *text,
                 size_t most)
{
    (void)e;
    snprintf(text, most, "state %7.3f\n", *state);
}

const tally_environment_ops tally_environment_linear_quadratic = {
    .about = {.name = "linear_quadratic",
              .brief =
                  "zero-sum linear-quadratic game: one player pushes the state from "
                  "0, the other back", //
              .paper = "Prajapat et al. 2020, arXiv:2006.10611",
              .brings = "trainer.hidden=none trainer.rate=0.2 trainer.episodes=1000"},
    .players = 2,
    .sees = 1,
    .horizon = 5,
    .numbers = 1,
    .begin = begin,
    .see = see,
    .act = act,
    .show = show,
};
