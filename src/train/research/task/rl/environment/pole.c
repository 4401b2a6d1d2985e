/* pole.c — CartPole: a cart keeps a pole upright by pushes to the left or the right.
 *
 *     theta''   = (g sin theta - cos theta u) / (l (4/3 - m cos^2 theta / M))
 *     x''       = u - m l theta'' cos theta / M
 *     u         = (force + m l theta'^2 sin theta) / M
 *
 * Barto, Sutton and Anderson, Neuronlike Adaptive Elements That Can Solve Difficult
 * Learning Control Problems, 1983: a pole of m = 0.1 kg, M = 1.1 kg in all, l = 0.5 m
 * from the hinge to the middle, 10 N, steps of 0.02 s, no friction.  Each time step
 * upright has reward 1.  An episode ends beyond 12 degrees or 2.4 m, or after 200 time
 * steps. */

#include "train/research/task/rl/environment/environment.h"

#include <math.h>
#include <stddef.h>
#include <stdio.h>

typedef struct pole {
    bool velocities;
    uint64_t moments;
} pole;

static const tally_option options[] = {
    TALLY_OPTION(FLAG, pole, velocities, "true", NULL,
                 "whether velocities are observed; without them the task is "
                 "partially observable"),
    TALLY_OPTION(COUNT, pole, moments, "200", "[1, 100000]",
                 "maximum number of time steps per episode"),
    TALLY_END};

enum { X, SPEED, ANGLE, TURNING, HOLDS };

static const double track = 2.4, fallen = 0.20943951; /* 12 degrees */

static tally_status open(tally_environment *e)
{
    const pole *o = e->options;

    e->sees = o->velocities ? 4 : 2;
    e->horizon = (size_t)o->moments;
    return TALLY_OK;
}

static void begin(const tally_environment *e, tally_chance *chance, double *state)
{
    (void)e;
    for (size_t i = 0; i < HOLDS; i++)
        state[i] = 0.1 * tally_chance_uniform(chance) - 0.05;
}

/* Writes the observations, in units in which all of them are about 1. */
static void see(const tally_environment *e, const double *state, size_t player,
                tally_real *observation)
{
    (void)player;
    *observation++ = (tally_real)(state[X] / track);
    *observation++ = (tally_real)(state[ANGLE] / fallen);
    if (e->sees == 2) return;
    *observation++ = (tally_real)(state[SPEED] / 2);
    *observation++ = (tally_real)(state[TURNING] / 2);
}

static bool act(const tally_environment *e, tally_chance *chance, const double *action,
                double *state, double *earned)
{
    const double gravity = 9.8, of_pole = 0.1, all = 1.1, length = 0.5, step = 0.02;
    double force = *action > 0 ? 10 : -10;
    double sine = sin(state[ANGLE]), cosine = cos(state[ANGLE]);
    double push =
        (force + of_pole * length * state[TURNING] * state[TURNING] * sine) / all;
    double turning = (gravity * sine - cosine * push) /
                     (length * (4.0 / 3 - of_pole * cosine * cosine / all));
    double speeding = push - of_pole * length * turning * cosine / all;

    (void)e, (void)chance;
    state[X] += step * state[SPEED];
    state[SPEED] += step * speeding;
    state[ANGLE] += step * state[TURNING];
    state[TURNING] += step * turning;
    *earned = 1;
    return fabs(state[X]) <= track && fabs(state[ANGLE]) <= fallen;
}

/* The track from above, and how far the pole leans. */
static void show(const tally_environment *e, const double *state, char *text,
                 size_t most)
{
    enum { HALF = 24, HIGH = 5 };

    char picture[HIGH + 1][2 * HALF + 2];
    int cart = HALF + (int)lround(state[X] / track * (HALF - 6));
    size_t used = 0;

    (void)e;
    for (int row = 0; row <= HIGH; row++) {
        int at = cart +
                 (int)lround(4 * sin(state[ANGLE]) / sin(fallen) * (HIGH - row) / HIGH);

        for (int i = 0; i < 2 * HALF + 1; i++)
            picture[row][i] = row == HIGH ? '-' : ' ';
        if (row < HIGH && at >= 0 && at <= 2 * HALF) picture[row][at] = '|';
        for (int i = cart - 2; row == HIGH && i <= cart + 2; i++)
            if (i >= 0 && i <= 2 * HALF) picture[row][i] = '#';
        picture[row][2 * HALF + 1] = '\0';
    }
    for (int row = 0; row <= HIGH && used < most; row++)
        used += (size_t)snprintf(text + used, most - used, "%s\n", picture[row]);
}

const tally_environment_ops tally_environment_pole = {
    .about = {.name = "pole",
              .brief = "CartPole: a cart keeps a pole upright",
              .paper = "Barto, Sutton and Anderson 1983",
              .options = options,
              .options_size = sizeof(pole),
              .brings = "trainer.episodes=20 trainer.discount=0.99"},
    .sees = 4,
    .holds = HOLDS,
    .words = "left|right",
    .open = open,
    .begin = begin,
    .see = see,
    .act = act,
    .show = show,
};
