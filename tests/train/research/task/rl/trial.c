/* trial.c — a whole run of trainer policy, and what came of it. */

#include "train/research/task/rl/trial.h"

#include "run/accounting.h"
#include "support/errand.h"
#include "support/expect.h"
#include "support/manual.h"

static tally_status keep_metric(tally_run *r, const char *name, double value)
{
    trial *t = r->observer.context;

    if (r->comm->rank != 0 || r->step > TRIAL_STEPS) return TALLY_OK;
    if (strcmp(name, "policy/return") == 0) t->earned[r->step - 1] = value;
    if (strcmp(name, "policy/kl") == 0) t->kl[r->step - 1] = value;
    return run_log(r, name, value);
}

static tally_status train(tally_run *r, tally_comm *comm, trial *t)
{
    TALLY_TRY(errand_set(r, "trainer=policy threads=1"));
    TALLY_TRY(errand_set(r, t->settings));
    r->observer.context = t;
    TALLY_TRY(open_manual(r, comm));
    r->metric = keep_metric;
    tally_status status = tally_run_train(r);
    if (comm->rank != 0) return status;
    t->length = r->net.layout.length;
    cr_assert(t->length <= TRIAL_WEIGHTS);
    memcpy(t->w, r->w, t->length * sizeof *t->w);
    return status;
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
