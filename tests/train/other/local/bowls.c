/* bowls.c — 16 ranks with a function each, and a run that looks for their least sum. */

#include "train/other/local/bowls.h"

#include "run/training/hooks.h"
#include "support/errand.h"
#include "support/expect.h"
#include "support/manual.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

bowl bowls[BOWLS_RANKS][BOWLS_LENGTH];
tally_real bowls_seen[BOWLS_STEPS][BOWLS_RANKS][BOWLS_LENGTH];

void bowls_fill(void)
{
    for (int r = 0; r < BOWLS_RANKS; r++)
        for (int i = 0; i < BOWLS_LENGTH; i++)
            bowls[r][i] = (bowl){1 + 0.5 * sin(3 * r + i), sin(7 * r + 2 * i), 0};
}

static bowl *mine(const tally_objective *f)
{
    return bowls[((const tally_comm *)f->inner)->rank];
}

static tally_status init(tally_objective *f, uint64_t seed, tally_real *w)
{
    (void)seed;
    for (int i = 0; i < BOWLS_LENGTH; i++)
        w[i] = (tally_real)mine(f)[i].start;
    return TALLY_OK;
}

static tally_status gradient(tally_objective *f, const tally_real *w, tally_samples s,
                             tally_real *g, tally_listener l, tally_score *score)
{
    (void)l;
    for (int i = 0; i < BOWLS_LENGTH; i++)
        g[i] = (tally_real)(s.weight * mine(f)[i].a * ((double)w[i] - mine(f)[i].b));
    score->count++;
    return TALLY_OK;
}

static tally_status value(tally_objective *f, const tally_real *w, tally_samples s,
                          tally_score *score)
{
    (void)f;
    (void)w;
    (void)s;
    (void)score;
    return TALLY_OK;
}

static const tally_objective_ops bowl_of_each = {
    .name = "bowl", .init = init, .gradient = gradient, .value = value};

static tally_status look(tally_run *job, const tally_score *score, double rate,
                         bool stop)
{
    memcpy(bowls_seen[job->step][job->comm->rank], job->w, sizeof bowls_seen[0][0]);
    return run_hooks_call(job, score, rate, stop);
}

static tally_status descend(tally_comm *c, void *settings)
{
    tally_objective f = {.ops = &bowl_of_each, .inner = c};
    tally_run job = {.objective = &f};

    tally_status status =
        tally_layout_add(&f.layout, "w", TALLY_WEIGHT, 1, (size_t[]){BOWLS_LENGTH});
    if (!status) status = errand_set(&job, settings);
    if (!status) status = open_manual(&job, c);
    job.after_step = look;
    if (!status) status = tally_run_train(&job);
    tally_run_close(&job);
    f.ops = NULL;
    tally_objective_close(&f);
    return status;
}

void bowls_run(const char *mix, int steps, double rate)
{
    char settings[256];

    snprintf(settings, sizeof settings, "rule=sgd rate=%g steps=%d mix=%s", rate, steps,
             mix);
    expect_ok(tally_launch("sim:ranks=16", descend, settings));
}

double bowls_miss(int step)
{
    double worst = 0;

    for (int i = 0; i < BOWLS_LENGTH; i++) {
        double a = 0, ab = 0;

        for (int r = 0; r < BOWLS_RANKS; r++) {
            a += bowls[r][i].a;
            ab += bowls[r][i].a * bowls[r][i].b;
        }
        for (int r = 0; r < BOWLS_RANKS; r++)
            worst = fmax(worst, fabs((double)bowls_seen[step][r][i] - ab / a));
    }
    return worst;
}
