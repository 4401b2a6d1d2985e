/* environment.h — reinforcement-learning environments with one or more agents.
 *
 * An environment is one constant table.  The policy trainer samples episodes from it and
 * maximizes their return:
 *
 *     begin    state <- the initial state
 *     see      the observation of one agent
 *     act      state <- the next state, given all agents' actions; and their rewards
 *
 * These must depend only on the state, the actions and the episode's random stream, so
 * that an episode is the same on every rank. */

#ifndef TALLY_ENVIRONMENT_H
#define TALLY_ENVIRONMENT_H

#include "tally/layout.h"

#ifdef __cplusplus
extern "C" {
#endif

/* The random stream of one episode, determined by the seed and the episode number. */
typedef struct tally_chance {
    uint64_t seed, episode, drawn;
} tally_chance;

TALLY_API double tally_chance_uniform(tally_chance *chance); /* in [0, 1) */
TALLY_API double tally_chance_normal(tally_chance *chance);  /* standard normal */

enum { TALLY_PLAYERS_MOST = 8 };

typedef struct tally_environment tally_environment;

typedef struct tally_environment_ops {
    /* about.brings holds the environment's defaults for the policy trainer, any of
     * "trainer.hidden=32x32 trainer.rate=0.1 trainer.episodes=20
     * trainer.discount=0.99". */
    tally_about about;
    /* Default sizes; `open` may change their copies in tally_environment. */
    size_t players; /* number of agents; 0 means 1 */
    size_t sees;    /* observation size; 0: none, as in a matrix game */
    size_t holds;   /* state size, in doubles; 0 means 1 */
    size_t horizon; /* maximum time steps of an episode; 0 means 1 */
    /* The action space: either discrete, with names such as "left|right" in `words`,
     * numbered from 0; or, if `words` is NULL, continuous with `numbers` dimensions. */
    const char *words;
    size_t numbers;
    tally_status (*open)(tally_environment *e); /* optional; options are ready */
    void (*begin)(const tally_environment *e, tally_chance *chance, double *state);
    void (*see)(const tally_environment *e, const double *state, size_t player,
                tally_real *sight); /* NULL without observations */
    /* Agent p's action is action[p] if discrete, and otherwise starts at action[p *
     * numbers]; its reward goes to earned[p]. Returns false when the episode has
     * terminated. */
    bool (*act)(const tally_environment *e, tally_chance *chance, const double *action,
                double *state, double *earned);
    /* Optional, for tally play: renders the state as one or more lines of text, in at
     * most `most` bytes including the NUL. */
    void (*show)(const tally_environment *e, const double *state, char *text,
                 size_t most);
} tally_environment_ops;

struct tally_environment {
    const tally_environment_ops *ops;
    void *options; /* owned */
    size_t players, sees, holds, horizon, choices,
        numbers; /* choices: number of discrete actions, or 0 */
};

TALLY_API tally_status tally_register_environment(const tally_environment_ops *ops);

#ifdef __cplusplus
}
#endif
#endif
