/* regulator.c — a linear-quadratic regulator (LQR) under a constant load.
 *
 *     x' = 0.8 x + 0.2 + a / 4,  reward -(x'^2 + price a^2)
 *
 * Kalman 1960.  The return of a linear policy and its gradient are known in closed
 * form, so gradient estimates can be tested against them. */

#include "train/research/task/rl/environment/environment.h"

#include <stddef.h>
#include <stdio.h>

typedef struct regulator {
    double price, noise;
    uint64_t moments;
} regulator;

static const tally_option options[] = {
    TALLY_OPTION(REAL, regulator, price, "0.1", "(0, inf)",
                 "cost coefficient of the squared control force"),
    TALLY_OPTION(REAL, regulator, noise, "0", "[0, inf)",
                 "standard deviation of the process noise"),
    TALLY_OPTION(COUNT, regulator, moments, "10", "[1, 100000]",
                 "number of time steps per episode"),
    TALLY_END};

static tally_status open(tally_environment *e)
{
    e->horizon = (size_t)((const regulator *)e->options)->moments;
    return TALLY_OK;
}

static void begin(const tally_environment *e, tally_chance *chance, double *state)
{
    (void)e, (void)chance;
    *state = 1;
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
    const regulator *o = e->options;
    double a = *action, x = 0.8 * *state + 0.2 + a / 4;

    if (o->noise > 0) x += o->noise * tally_chance_normal(chance);
    *state = x;
    *earned = -(x * x + o->price * a * a);
    return true;
}

static void show(const tally_environment *e, const double *state, char *text,
                 size_t most)
{
    (void)e;
    snprintf(text, most, "place %7.3f\n", *state);
}

const tally_environment_ops tally_environment_regulator = {
    .about = {.name = "regulator",
              .brief = "linear-quadratic regulator (LQR): forces hold a load near 0",
              .paper = "Kalman 1960",
              .options = options,
              .options_size = sizeof(regulator),
              .brings = "trainer.hidden=none trainer.rate=0.05"},
    .sees = 1,
    .numbers = 1,
    .open = open,
    .begin = begin,
    .see = see,
    .act = act,
    .show = show,
};
