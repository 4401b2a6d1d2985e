/* rock_paper_scissors.c — paper beats rock, scissors beat paper, rock beats scissors.
 *
 *     e_1 = 1, 0 or -1 for a win, a draw and a defeat,  e_2 = -e_1
 *
 * In the only equilibrium both take each with probability 1/3. */

#include "train/research/task/rl/environment/environment.h"

static bool act(const tally_environment *e, tally_chance *chance, const double *action,
                double *state, double *earned)
{
    static const double won[] = {0, 1, -1};

    (void)e, (void)chance, (void)state;
    earned[0] = won[((int)action[0] - (int)action[1] + 3) % 3];
    earned[1] = -earned[0];
    return false;
}

const tally_environment_ops tally_environment_rock_paper_scissors = {
    .about = {.name = "rock_paper_scissors",
              .brief = "rock-paper-scissors, a zero-sum matrix game",
              .paper = "",
              .brings = "trainer.rate=2 trainer.episodes=4000"},
    .players = 2,
    .words = "rock|paper|scissors",
    .begin = environment_begin_stateless,
    .act = act,
};
