/* trial.c — a whole run on data, and what came of it. */

#include "train/research/task/meta/trial.h"

#include "tally/tally.h"

#include "run/accounting.h"
#include "support/arrays.h"
#include "support/errand.h"
#include "support/expect.h"
#include "support/manual.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

static tally_status keep_metric(tally_run *r, const char *name, double value)
{
    trial *t = r->observer.context;
    int point;

    if (r->comm->rank == 0 && sscanf(name, "adapted/loss/%d", &point) == 1)
        t->curve[point] = value;
    return run_log(r, name, value);
}

static tally_status train(tally_run *r, tally_comm *comm, trial *t)
{
    TALLY_TRY(errand_set(r, "threads=1 epochs=1"));
    TALLY_TRY(errand_set(r, t->settings));
    r->resume = t->resume;
    r->observer.context = t;
    TALLY_TRY(open_manual(r, comm));
    r->metric = keep_metric;
    TALLY_TRY(t->use ? t->use(r) : tally_run_train(r));
    if (comm->rank) return TALLY_OK;
    t->length = r->f->layout.length;
    cr_assert(t->length <= TRIAL_LENGTH);
    memcpy(t->w, r->w, t->length * sizeof *r->w);
    t->result = r->result;
    return TALLY_OK;
}

static tally_status body(tally_comm *comm, void *context)
{
    tally_run r = {0};
    tally_status status = train(&r, comm, context);

    tally_run_close(&r);
    return status;
}

tally_status trial_run(trial *t, const char *comm)
{
    return tally_launch(comm, body, t);
}

void trial_compare_ranks(const char *settings, double tolerance)
{
    trial *t = calloc(3, sizeof *t);

    for (int i = 0; i < 3; i++) {
        char whole[512], comm[32];

        snprintf(whole, sizeof whole, "%s batch=%d", settings, 8 >> i);
        snprintf(comm, sizeof comm, "sim:ranks=%d", 1 << i);
        t[i].settings = whole;
        expect_ok(trial_run(&t[i], comm));
        expect_alike(settings, t[i].w, t[0].w, t[0].length, tolerance);
        cr_assert(fabs(t[i].result.test_loss - t[0].result.test_loss) < 10 * tolerance);
    }
    free(t);
}

void trial_refuse(const char *settings, const char *words)
{
    trial *t = calloc(1, sizeof *t);

    t->settings = settings;
    expect_fail(trial_run(t, "self"), OPTION, words);
    free(t);
}
