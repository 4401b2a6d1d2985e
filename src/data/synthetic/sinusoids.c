/* sinusoids.c — few-shot regression: each task is a different sine wave.
 *
 *     y = a sin(x - p),   a ~ U[.1, 5),  p ~ U[0, pi)  of the task,   x ~ U[-5, 5)
 *
 * Finn, Abbeel and Levine, Model-Agnostic Meta-Learning for Fast Adaptation of Deep
 * Networks, 2017, arXiv:1703.03400, section 5.1.
 *
 * Sample r belongs to task r / per_task.  Joint training on all samples learns only the
 * mean of all waves; a meta-learned model adapts to one wave from ten samples.
 *
 * Every value is a function of (seed, task, sample): nothing is stored.  The target y
 * is not standardized, so the loss is the mean squared error. */

#include "data/source.h"
#include "kernels/random/random.h"
#include "kernels/vector/elementary.h"

#include <math.h>
#include <xxhash.h>

typedef struct sinusoids {
    uint64_t per_task, tasks, test_tasks, seed;
} sinusoids;

static const tally_option options[] = {
    TALLY_OPTION(COUNT, sinusoids, per_task, "20", "[1, 1e6]",
                 "samples per task, stored consecutively"),
    TALLY_OPTION(COUNT, sinusoids, tasks, "50000", "[1, 1e9]", "training tasks"),
    TALLY_OPTION(COUNT, sinusoids, test_tasks, "1000", "[0, 1e9]", "test tasks"),
    TALLY_OPTION(COUNT, sinusoids, seed, "1", NULL,
                 "seed of the data, independent of --seed"),
    TALLY_END,
};

/* Indices of a task's random numbers; its samples follow. */
enum { AMPLITUDE, PHASE, SAMPLES };

static tally_status open(tally_source *s)
{
    const sinusoids *o = s->options;
    const uint64_t identity[] = {o->per_task, o->tasks, o->test_tasks, o->seed};

    s->features = s->classes = 1;
    s->train_count = (size_t)(o->tasks * o->per_task);
    s->test_count = (size_t)(o->test_tasks * o->per_task);
    s->hash = XXH3_64bits(identity, sizeof identity);
    return TALLY_OK;
}

static double uniform(const sinusoids *o, uint64_t task, uint64_t index, double from,
                      double to)
{
    return from + (to - from) *
                      tally_random_uniform(o->seed, TALLY_FOR_SYNTHETIC, task, index);
}

static tally_status fetch(const tally_source *s, tally_split split,
                          const uint64_t *rows, size_t n, tally_real *x, int32_t *label)
{
    const sinusoids *o = s->options;
    size_t count = split == TALLY_TEST ? s->test_count : s->train_count;

    TALLY_TRY(tally_source_check_rows(s, rows, n, count));
    for (size_t i = 0; i < n; i++) {
        uint64_t task = rows[i] / o->per_task * 2 + (split == TALLY_TEST);
        double a = uniform(o, task, AMPLITUDE, 0.1, 5),
               p = uniform(o, task, PHASE, 0, 3.14159265358979323846);

        x[i] = (tally_real)uniform(o, task, SAMPLES + rows[i] % o->per_task, -5, 5);
        label[i] =
            (int32_t)lrint(a * tally_math_sin((double)x[i] - p) / TALLY_TARGET_UNIT);
    }
    return TALLY_OK;
}

static const char declaration[] = "model=mlp:hidden=40x40,activation=tanh rule=adam\n"
                                  "provides built_in_data";

const tally_source_ops tally_source_sinusoids = {
    .about = {.name = "sinusoids",
              .brief = "few-shot regression of sine waves, for meta-learning",
              .paper = "arXiv:1703.03400",
              .options = options,
              .options_size = sizeof(sinusoids),
              .brings = declaration},
    .open = open,
    .fetch = fetch,
};
