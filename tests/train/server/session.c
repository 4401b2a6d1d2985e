/* session.c — a whole run of a real model on simulated ranks, and what it ended with. */

#include "train/server/session.h"

#include "model/buffers.h"
#include "run/checkpoint/checkpoint.h"
#include "run/example.h"
#include "run/training/hooks.h"
#include "support/errand.h"
#include "support/expect.h"
#include "support/manual.h"

#include <stdio.h>
#include <stdlib.h>

/* FNV-1a. */
static uint64_t hash(const tally_real *values, size_t count)
{
    const unsigned char *bytes = (const unsigned char *)values;
    uint64_t h = 0xcbf29ce484222325U;

    for (size_t i = 0; i < count * sizeof *values; i++)
        h = (h ^ bytes[i]) * 0x100000001b3U;
    return h;
}

static tally_status step_and_evaluate(tally_run *r, const tally_score *score,
                                      double rate, bool stop)
{
    tally_score unused;

    TALLY_TRY(run_hooks_call(r, score, rate, stop));
    /* A long evaluation, in which a server goes on serving. */
    for (int k = 0; r->breathe && k < 8; k++) {
        tally_spend(r->comm, 1e-3);
        TALLY_TRY(r->breathe(r));
    }
    return tally_run_score(r, TALLY_TEST, &unused);
}

static tally_status configure(const session *s, tally_run *r)
{
    TALLY_TRY(tally_run_set(r, "model", s->model));
    TALLY_TRY(errand_set(r, "threads=1 keep=100"));
    TALLY_TRY(errand_set(r, s->settings));
    if (s->more) TALLY_TRY(errand_set(r, s->more));
    if (s->resumes) r->resume = s->out;
    return s->out ? tally_run_set(r, "out", s->out) : TALLY_OK;
}

static void note_results(session *s, const tally_run *r)
{
    const tally_objective *f = r->f;
    size_t statistics = tally_buffers_statistics(f);

    s->loss = r->result.test_loss;
    s->steps = r->result.steps;
    s->weights = hash(r->w, f->layout.length);
    s->buffers = hash(f->buffers, f->kept.length);
    s->loss_scale = statistics < f->kept.length ? (double)f->buffers[statistics] : 0;
}

static tally_status train(session *s, tally_run *r, tally_comm *c)
{
    TALLY_TRY(configure(s, r));
    TALLY_TRY(open_manual(r, c));
    if (c->rank == 0) s->opened = true;
    if (s->evaluates) r->after_step = step_and_evaluate;
    TALLY_TRY(tally_run_train(r));
    if (c->rank == 0) note_results(s, r);
    return TALLY_OK;
}

static tally_status on_rank(tally_comm *c, void *context)
{
    tally_run r = {0};
    tally_status status = train(context, &r, c);

    tally_run_close(&r);
    return status;
}

tally_status session_run(session *s)
{
    char comm[32];

    snprintf(comm, sizeof comm, "sim:ranks=%d,node=0", s->ranks);
    s->opened = false;
    return tally_launch(comm, on_rank, s);
}

void session_rewind(const char *out)
{
    char path[TALLY_PATH_MOST];
    uint64_t *steps;
    size_t count;

    expect_ok(tally_checkpoint_list(out, &steps, &count));
    cr_assert(ge(sz, count, 2), "%s has no checkpoint before its last", out);
    for (size_t i = 0; i + 1 < count; i++) {
        expect_ok(tally_checkpoint_path(path, out, steps[i], ""));
        example_remove(path);
    }
    free(steps);
    cr_assert(eq(int, remove(below(out, "metrics.jsonl")), 0));
}
