/* verdict.c — after an iteration every rank knows Lagrangian, objective and residual.
 *
 *     measure     each rank: the sums of its layers
 *     reduce      all ranks: the sums of all layers, added in the order of ranks
 *     verdict     added in the order of layers: the same bits for any pipeline
 *
 * 8 + 48 bytes a layer and rank, on the control channel.  No iteration needs the verdict
 * of the one before, so the records may travel while the next is computed. */

#include "base/status.h"
#include "train/admm/admm.h"
#include "train/trainer.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { REPORT_NUMBER = 1 /* of the control channel */ };

/* What a rank says of one iteration, and then of its layers. */
struct admm_record {
    double stop;
    admm_terms terms[];
};

/* Residuals of two layers, or of two parts of the rows. */
static double join(const admm_method *method, double a, double b)
{
    return method->residual_is_most ? fmax(a, b) : a + b;
}

/* A rank's terms are zero for the layers of other ranks. */
static void add_record(const void *context, void *to, const void *from)
{
    const admm *a = context;
    admm_record *sum = to;
    const admm_record *record = from;

    sum->stop += record->stop;
    for (size_t i = 0; i < a->count; i++) {
        const admm_terms *more = &record->terms[i];
        admm_terms *t = &sum->terms[i];

        t->risk += more->risk;
        t->fit += more->fit;
        t->ridge += more->ridge;
        t->activation += more->activation;
        t->dual += more->dual;
        t->residual = join(a->method, t->residual, more->residual);
    }
}

tally_status admm_open_reports(admm_reports *r, const admm *a)
{
    size_t bytes = sizeof *r->mine + a->count * sizeof(admm_terms);

    r->mine = tally_allocate(1, bytes);
    if (!r->mine)
        return TALLY_FAIL(MEMORY, "no memory for the sums of %zu layers", a->count);
    return tally_fold_open(&r->all, a->comm, REPORT_NUMBER, bytes, add_record, a);
}

void admm_close_reports(admm_reports *r)
{
    tally_fold_close(&r->all);
    free(r->mine);
    *r = (admm_reports){0};
}

static tally_status read_reports(const admm_reports *r, const admm *a, admm_verdict *v)
{
    const admm_record *sum = r->all.sum;

    *v = (admm_verdict){.stop = sum->stop > 0};
    for (size_t i = 0; i < a->depth; i++) {
        admm_terms t = sum->terms[a->chain[i]->index - 1];
        double share = a->method->lagrangian(a, &t);

        if (!isfinite(share))
            return TRAINER_DIVERGED(
                "iteration %llu: the variables of layer %zu are not finite; try another nu "
                "or rho, or --trainer.variant spec",
                (unsigned long long)r->iteration + 1, a->chain[i]->index);
        v->lagrangian += share;
        v->size += fabs(share) + 2 * fabs(t.dual);
        v->objective += a->method->objective(a, &t);
        v->risk += t.risk;
        v->residual = join(a->method, v->residual, t.residual);
    }
    return TALLY_OK;
}

/* Every rank compares the same numbers, so all know of it. */
static tally_status check_descent(admm *a, const admm_verdict *v)
{
    double before = a->scalars->lagrangian;
    double room = sizeof(tally_real) == sizeof(double) ? 1e-11 : 2e-5;
    bool rose = v->lagrangian > before + room * (fabs(before) + v->size);

    a->scalars->lagrangian = v->lagrangian;
    if (!a->o->check || !a->method->descends(a) || !rose) return TALLY_OK;
    return TRAINER_DIVERGED(
        "check: iteration %llu: the Lagrangian rose from %.9g to %.9g",
        (unsigned long long)a->iteration + 1, before, v->lagrangian);
}

tally_status admm_send_report(admm_reports *r, admm *a, bool stop)
{
    memset(r->mine, 0, r->all.record);
    r->mine->stop = stop;
    for (size_t i = a->first; i < a->end; i++) {
        admm_terms *t = &r->mine->terms[a->chain[i]->index - 1];

        a->method->measure(a, a->chain[i], t);
        if (a->member > 0) t->ridge = 0; /* a team has one W */
    }
    r->iteration = a->iteration;
    return tally_fold_start(&r->all, r->mine);
}

tally_status admm_judge(admm_reports *r, admm *a, admm_verdict *v)
{
    double begin = tally_now(a->comm);
    TALLY_TRY(tally_fold_wait(&r->all));
    a->spent.wait += tally_now(a->comm) - begin;
    TALLY_TRY(read_reports(r, a, v));
    return check_descent(a, v);
}
