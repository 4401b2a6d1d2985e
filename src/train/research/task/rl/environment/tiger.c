/* tiger.c — behind one of two doors is a tiger, behind the other a reward; one can listen.
 *
 *     listen    costs 1; the growl comes from the right door with probability 0.85
 *     open      earns 10, or costs 100; then it is over
 *
 * Kaelbling, Littman and Cassandra, Planning and Acting in Partially Observable Stochastic
 * Domains, 1998.  A player sees where the last growls came from, and nothing else. */

#include "train/research/task/rl/environment/environment.h"

#include <stddef.h>
#include <stdio.h>

enum { GROWLS_MOST = 8 };

typedef struct tiger {
    uint64_t growls;
} tiger;

static const tally_option options[] = {
    TALLY_OPTION(COUNT, tiger, growls, "2", "[1, 8]",
                 "number of recent growls in the observation"),
    TALLY_END};

enum { LISTEN, OPEN_LEFT, OPEN_RIGHT };

static const double left = -1, right = 1;

static tally_status open(tally_environment *e)
{
    e->sees = (size_t)((const tiger *)e->options)->growls;
    return TALLY_OK;
}

/* state[0]: where the tiger is; then the growls, the last one first; 0: none yet. */
static void begin(const tally_environment *e, tally_chance *chance, double *state)
{
    state[0] = tally_chance_uniform(chance) < 0.5 ? left : right;
    for (size_t i = 1; i <= e->sees; i++)
        state[i] = 0;
}

static void see(const tally_environment *e, const double *state, size_t player,
                tally_real *observation)
{
    (void)player;
    for (size_t i = 0; i < e->sees; i++)
        observation[i] = (tally_real)state[1 + i];
}

static bool act(const tally_environment *e, tally_chance *chance, const double *action,
                double *state, double *earned)
{
    if ((int)*action != LISTEN) {
        double door = (int)*action == OPEN_LEFT ? left : right;

        *earned = door * state[0] > 0 ? -100 : 10;
        return false;
    }
    for (size_t i = e->sees; i > 1; i--)
        state[i] = state[i - 1];
    state[1] = tally_chance_uniform(chance) < 0.85 ? state[0] : -state[0];
    *earned = -1;
    return true;
}

static void show(const tally_environment *e, const double *state, char *text,
                 size_t most)
{
    double heard = e->sees ? state[1] : 0;

    snprintf(text, most, "tiger on the %s; %s\n", state[0] > 0 ? "right" : "left",
             heard > 0   ? "a growl from the right"
             : heard < 0 ? "a growl from the left"
                         : "silence");
}

const tally_environment_ops tally_environment_tiger = {
    .about = {.name = "tiger",
              .brief =
                  "the tiger POMDP: noisy growls reveal which of two doors hides the "
                  "tiger", //
              .paper = "Kaelbling, Littman and Cassandra 1998",
              .options = options,
              .options_size = sizeof(tiger),
              .brings = "trainer.hidden=16 trainer.rate=0.01 trainer.episodes=500"},
    .sees = 2,
    .holds = 1 + GROWLS_MOST,
    .horizon = 20,
    .words = "listen|open left|open right",
    .open = open,
    .begin = begin,
    .see = see,
    .act = act,
    .show = show,
};
