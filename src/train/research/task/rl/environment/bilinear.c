/* bilinear.c — a zero-sum game whose reward is the product of two continuous actions.
 *
 *     e_1 = a_1 a_2,  e_2 = -e_1
 *
 * With Gaussian policies, both means are 0 in equilibrium.  Prajapat et al. 2020,
 * arXiv:2006.10611, section 5. */

#include "train/research/task/rl/environment/environment.h"

static bool act(const tally_environment *e, tally_chance *chance, const double *action,
                double *state, double *earned)
{
    (void)e, (void)chance, (void)state;
    earned[0] = action[0] * action[1];
    earned[1] = -earned[0];
    return false;
}

const tally_environment_ops tally_environment_bilinear = {
    .about = {.name = "bilinear",
              .brief = "bilinear zero-sum game: the reward is the product of two "
                       "continuous actions", //
              .paper = "Prajapat et al. 2020, arXiv:2006.10611",
              .brings = "trainer.rate=0.5 trainer.episodes=2000"},
    .players = 2,
    .numbers = 1,
    .begin = environment_begin_stateless,
    .act = act,
};
