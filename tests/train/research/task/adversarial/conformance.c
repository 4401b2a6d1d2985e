/* conformance.c — what every adversary keeps to, and that nets learn to resist. */

#include "tally/tally.h"

#include "support/arrays.h"
#include "support/expect.h"
#include "support/manual.h"
#include "train/research/task/adversarial/adversary.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { SAMPLES = 12 };

/* The loss of sample i is <slope_i, x_i>: its slope is the same everywhere. */
static tally_status ask(void *context, tally_real *slope)
{
    memcpy(slope, context, SAMPLES * 64 * sizeof *slope);
    return TALLY_OK;
}

/* digits: pixels from 0 to 16. */
static void expect_reach(const char *spec, double eps, const char *scale, double unit)
{
    tally_source s;
    tally_adversary a;
    char data[64];
    uint64_t rows[SAMPLES];
    tally_real clean[SAMPLES * 64], x[SAMPLES * 64],
        *slope = random_reals(1, SAMPLES * 64);
    int32_t label[SAMPLES];
    double before = 0, after = 0;

    snprintf(data, sizeof data, "digits:scale=%s", scale);
    expect_ok(tally_source_open(&s, data));
    expect_ok(tally_adversary_open(&a, spec, &s, SAMPLES));
    for (uint64_t i = 0; i < SAMPLES; i++)
        rows[i] = 7 * i;
    expect_ok(s.ops->fetch(&s, TALLY_TRAIN, rows, SAMPLES, clean, label));
    memcpy(x, clean, sizeof x);
    const tally_victim victim = {
        .x = x, .count = SAMPLES, .rows = rows, .ask = ask, .context = slope};
    expect_ok(tally_adversary_move(&a, &victim));
    for (size_t i = 0; i < SAMPLES * 64; i++) {
        double moved = fabs((double)x[i] - (double)clean[i]) / unit,
               pixel = ((double)x[i] - (double)a.least[i % 64]) / unit;

        cr_assert(moved <= eps + 1e-5, "%s: %g", spec, moved);
        cr_assert(pixel >= -1e-5 && pixel <= 1 + 1e-5, "%s: pixel %g", spec, pixel);
        before += (double)clean[i] * (double)slope[i];
        after += (double)x[i] * (double)slope[i];
    }
    cr_assert(after > before, "%s: %g to %g", spec, before, after);
    free(slope);
    tally_adversary_close(&a);
    tally_source_close(&s);
}

Test(adversary, pixels_move_by_eps_at_most_and_stay_pixels_in_any_scale)
{
    expect_reach("fgsm:eps=0.3", 0.3, "unit", 1);
    expect_reach("fgsm:eps=0.3", 0.3, "none", 16);
    expect_reach("pgd:eps=0.2,steps=5", 0.2, "unit", 1);
    expect_reach("pgd:eps=0.2,steps=5", 0.2, "none", 16);
}

/* ---- a net that learns from moved samples ---- */

typedef struct lesson {
    const char *adversary;
    double accuracy[2]; /* of the test set as it is, and under pgd */
} lesson;

static tally_status score(tally_run *run, double *accuracy)
{
    tally_score s;

    TALLY_TRY(tally_run_score(run, TALLY_TEST, &s));
    *accuracy = (double)s.correct / (double)s.count;
    return TALLY_OK;
}

static tally_status learn(tally_comm *c, void *context)
{
    static const char *const options[][2] = {
        {"model",  "mlp:hidden=64"},
        {"rule",   "adam"         },
        {"rate",   "0.003"        },
        {"epochs", "6"            },
        {NULL,     NULL           }
    };
    lesson *l = context;
    tally_run run = {0};
    tally_status status = tally_run_set(&run, "adversary", l->adversary);

    for (size_t i = 0; options[i][0] && !status; i++)
        status = tally_run_set(&run, options[i][0], options[i][1]);
    if (!status) status = open_manual(&run, c);
    if (!status) status = tally_run_train(&run);
    if (!status) status = score(&run, &l->accuracy[0]);
    run.adversary->scores = true;
    if (!status) status = score(&run, &l->accuracy[1]);
    tally_run_close(&run);
    return status;
}

/* An adversary that may move nothing leaves the samples as they are. */
Test(adversary, nets_learn_to_resist)
{
    lesson plain = {"pgd:eps=0,random=false,steps=1", {0}},
           taught = {"pgd:eps=0.15,steps=5", {0}};
    lesson tried = {"fgsm:eps=0.15", {0}};

    expect_ok(tally_launch("self", learn, &plain));
    expect_ok(tally_launch("self", learn, &taught));
    expect_ok(tally_launch("sim:ranks=2", learn, &tried));
    cr_assert(plain.accuracy[0] > 0.85, "%g", plain.accuracy[0]);
    cr_assert(fabs(plain.accuracy[0] - plain.accuracy[1]) < 1e-9);
    cr_assert(taught.accuracy[0] > 0.8 && taught.accuracy[1] > 0.5, "%g, %g",
              taught.accuracy[0], taught.accuracy[1]);
    cr_assert(taught.accuracy[1] < taught.accuracy[0]);
    cr_assert(tried.accuracy[0] > 0.8 && tried.accuracy[1] < tried.accuracy[0]);
}
