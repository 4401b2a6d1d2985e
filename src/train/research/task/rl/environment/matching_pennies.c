/* matching_pennies.c — player 1 wins if two coins match, and player 2 if they differ.
 *
 *     e_1 = 1 if a_1 = a_2 else -1,  e_2 = -e_1
 *
 * In the only equilibrium both choose uniformly at random.  Independent policy
 * gradients circle around it. */

#include "train/research/task/rl/environment/environment.h"

static bool act(const tally_environment *e, tally_chance *chance, const double *action,
                double *state, double *earned)
{
    (void)e, (void)chance, (void)state;
    earned[0] = (action[0] > 0) == (action[1] > 0) ? 1 : -1;
    earned[1] = -earned[0];
    return false;
}

const tally_environment_ops tally_environment_matching_pennies = {
    .about =
        {.name = "matching_pennies",
                .brief =
             "matching pennies: player 1 wins if two coins match, else player 2", //
         .paper = "",
                .brings = "trainer.rate=1 trainer.episodes=1000"},
    .players = 2,
    .words = "heads|tails",
    .begin = environment_begin_stateless,
    .act = act,
};
