/* evaluation.c — the confusion matrix, or the regression errors, of a model on a split.
 *
 *     R2 = 1 - sum (y - z)^2 / sum (y - mean y)^2,      MAE = mean |y - z|
 *
 * Each rank counts its share of the samples, and the counts are summed. */

#include "run/evaluation.h"

#include "base/allocation.h"
#include "base/declaration.h"
#include "base/scalar.h"
#include "comm/collective/records/fold.h"
#include "data/holdout.h"
#include "data/shards.h"
#include "data/source.h"
#include "model/forward_gradient.h"
#include "model/net.h"
#include "run/internals.h"
#include "run/rows/sharded_table.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

enum { BATCH = 256, SUMS = 4 };

/* The sums of one rank.  Counts are doubles, which are exact up to 2^53. */
typedef struct counts {
    /* at: SUMS, the confusion matrix, then `correct` and `total` of each class. */
    double *at;
    size_t count, cells; /* cells: of the matrix; 0: it is too large */
} counts;

static void count_regression(double *sums, double z, double y)
{
    sums[0] += fabs(y - z);
    sums[1] += (y - z) * (y - z);
    sums[2] += y;
    sums[3] += y * y;
}

static void count_batch(counts *t, size_t classes, size_t n, const tally_real *z,
                        const int32_t *label)
{
    for (size_t i = 0; i < n; i++, z += classes) {
        size_t best = 0;

        for (size_t k = 1; k < classes; k++)
            if (z[k] > z[best]) best = k;
        if (classes == 1)
            count_regression(t->at, (double)z[0], label[i] * TALLY_TARGET_UNIT);
        const size_t own = classes == 1 ? 0 : (size_t)label[i];
        double *of_class = t->at + SUMS + t->cells;

        if (t->cells) t->at[SUMS + own * classes + best]++;
        of_class[2 * own] += own == best;
        of_class[2 * own + 1]++;
        of_class[2 * best + 1]++;
    }
}

/* This rank's share of the split. */
static tally_status count(counts *t, tally_run *run, tally_split split)
{
    const tally_source *s = &run->source;
    const bool held_out = split == TALLY_VALIDATE && s->validate_count == 0;
    tally_sampler sampler = run->sampler;
    uint64_t rows[BATCH];
    int32_t label[BATCH];
    TALLY_SCOPED tally_real *z = tally_allocate(BATCH * s->classes, sizeof *z);

    if (!z) return TALLY_FAIL(MEMORY, "no memory for %d samples", BATCH);
    sampler.size = run->crew->size;
    uint64_t share = tally_sampler_share(&sampler, split, run->crew->rank);

    for (uint64_t first = 0; first < share; first += BATCH) {
        size_t n = tally_min(share - first, BATCH);

        tally_sampler_rows(&sampler, split, run->crew->rank, first, n, rows);
        TALLY_TRY(
            tally_source_labels(s, held_out ? TALLY_TRAIN : split, rows, n, label));
        TALLY_TRY(run_logits(run, (tally_samples){split, rows, n, 1}, z));
        count_batch(t, s->classes, n, z, label);
    }
    return TALLY_OK;
}

/* ---- names and units from the schema ---- */

json_t *tally_class_names(const json_t *schema, size_t classes)
{
    const json_t *labels = json_object_get(json_object_get(schema, "label"), "words");
    json_t *names = json_array();

    if (!labels) labels = json_object_get(schema, "classes");
    for (size_t i = 0; i < classes; i++) {
        const json_t *label = json_array_get(labels, i);
        char number[32];

        snprintf(number, sizeof number, "%.0f",
                 label ? json_number_value(label) : (double)i);
        json_array_append_new(
            names,
            json_string(json_is_string(label) ? json_string_value(label) : number));
    }
    return names;
}

/* A unit of the labels in the unit of the target. */
static double target_unit(const json_t *schema)
{
    const json_t *unit = json_object_get(json_object_get(schema, "label"), "by");

    return unit ? json_number_value(unit) : 1;
}

double tally_macro_f1_add(tally_macro_f1 *f, double correct, double total)
{
    if (!(total > 0)) return (double)NAN;
    f->sum += 2 * correct / total;
    f->classes++;
    return 2 * correct / total;
}

static void finish(tally_evaluation *v, const counts *t, const json_t *schema)
{
    const double *sums = t->at;
    tally_macro_f1 f1 = {0};

    for (size_t i = SUMS + t->cells; i < t->count; i += 2)
        tally_macro_f1_add(&f1, sums[i], sums[i + 1]);
    if (v->classes != 1) v->macro_f1 = f1.sum / f1.classes;
    for (size_t i = 0; i < v->classes * v->classes; i++) {
        v->confusion[i] = (uint64_t)t->at[SUMS + i];
        v->count += v->confusion[i];
    }
    double n = (double)v->count;
    v->absolute = sums[0] / n * target_unit(schema);
    v->rmse = sqrt(sums[1] / n) * target_unit(schema);
    v->r2 = 1 - sums[1] / (sums[3] - sums[2] * sums[2] / n);
}

tally_status tally_evaluation_open(tally_evaluation *v, tally_run *run,
                                   tally_split split)
{
    size_t n = run->source.classes;

    *v = (tally_evaluation){.macro_f1 = (double)NAN};
    if (!tally_is_net(&run->net) || run->options->pipeline > 1)
        return TALLY_OK; /* no rank has a whole network */
    if (n == 0 || run->source.labels > 1 || run->source.label_bytes[TALLY_TRAIN] > 0 ||
        run->net.source->classes != n)
        return TALLY_OK;
    const size_t cells = n > TALLY_CONFUSION_MOST ? 0 : n * n;
    TALLY_SCOPED double *sums = tally_allocate(SUMS + cells + 2 * n, sizeof *sums);
    json_auto_t *schema = json_loads(run->source.schema, 0, NULL);
    counts t = {sums, SUMS + cells + 2 * n, cells};

    v->classes = cells ? n : 0;
    v->confusion = calloc(cells + 1, sizeof *v->confusion);
    v->names = tally_class_names(schema, n);
    if (!sums || !v->confusion)
        return tally_agree(run->crew,
                           TALLY_FAIL(MEMORY, "no memory for a confusion matrix"));
    TALLY_TRY(tally_agree(run->crew, count(&t, run, split)));
    TALLY_TRY(tally_fold_doubles(run->crew, t.at, t.count));
    finish(v, &t, schema);
    return TALLY_OK;
}

void tally_evaluation_close(tally_evaluation *v)
{
    free(v->confusion);
    json_decref(v->names);
    *v = (tally_evaluation){0};
}

/* ---- the loss in the user's terms ---- */

typedef struct moments {
    double count, mean, squares;
} moments;

static double variance_of(moments m)
{
    return m.squares > 0 ? m.squares / m.count : (double)NAN;
}

/* Computes the moments of the targets in the share of one of `size` ranks. */
static tally_status measure_targets(const tally_run *run, tally_split split, int rank,
                                    int size, moments *m)
{
    tally_sampler all = run->sampler;
    tally_split from = split == TALLY_VALIDATE && all.held_out ? TALLY_TRAIN : split;
    double mean = 0, squares = 0;
    uint64_t rows[BATCH];
    int32_t label[BATCH];

    all.size = size;
    uint64_t count = tally_sampler_share(&all, split, rank);
    for (uint64_t first = 0; first < count; first += BATCH) {
        size_t n = tally_min(count - first, BATCH);

        tally_sampler_rows(&all, split, rank, first, n, rows);
        TALLY_TRY(tally_source_labels(&run->source, from, rows, n, label));
        for (size_t i = 0; i < n; i++) {
            double y = label[i] * TALLY_TARGET_UNIT, away = y - mean;

            mean += away / (double)(first + i + 1);
            squares += away * (y - mean);
        }
    }
    *m = (moments){(double)count, mean, squares};
    return TALLY_OK;
}

tally_status tally_regression_prepare(tally_run *run)
{
    run_internals *internals = run_internals_of(run);
    const tally_source *s = &run->source;

    if (!tally_is_net(&run->net) || s->classes != 1 || s->labels > 1 ||
        !tally_provides(&tally_net_loss(&run->net)->ops->about, NULL, "squared_error"))
        return TALLY_OK;
    json_auto_t *schema = json_loads(s->schema, 0, NULL);

    internals->target_unit = target_unit(schema);
    if (tally_sampler_order(&run->sampler)) return TALLY_OK;
    for (tally_split split = TALLY_VALIDATE; split <= TALLY_TEST; split++) {
        moments m;

        TALLY_TRY(measure_targets(run, split, 0, 1, &m));
        internals->target_variance[split] = variance_of(m);
    }
    return TALLY_OK;
}

static void add_moments(const void *context, void *to, const void *record)
{
    moments *sum = to;
    const moments *m = record;
    const double distance = m->mean - sum->mean,
                 share = m->count / fmax(sum->count + m->count, 1);

    (void)context;
    sum->squares += m->squares + distance * distance * sum->count * share;
    sum->mean += distance * share;
    sum->count += m->count;
}

tally_status tally_regression_complete(tally_run *run, tally_split split)
{
    double *variance = &run_internals_of(run)->target_variance[split];
    moments sum = {0};
    tally_comm *c = run->crew;

    if (!tally_sampler_order(&run->sampler) || split == TALLY_TRAIN ||
        !(run_internals_of(run)->target_unit > 0) || fpclassify(*variance) != FP_ZERO)
        return TALLY_OK;
    TALLY_TRY(tally_agree(c, measure_targets(run, split, c->rank, c->size, &sum)));
    TALLY_TRY(tally_fold_record(c, &sum, sizeof sum, add_moments, NULL));
    *variance = variance_of(sum);
    return TALLY_OK;
}

tally_regression tally_regression_of(const tally_run *run, tally_split split,
                                     double loss)
{
    const run_internals *internals = run_internals_of(run);

    if (!internals || !(internals->target_unit > 0))
        return (tally_regression){(double)NAN, (double)NAN};
    return (tally_regression){sqrt(loss) * internals->target_unit,
                              1 - loss / internals->target_variance[split]};
}

double tally_bits_per_byte(const tally_run *run, tally_split split, double loss)
{
    const tally_source *s = run->f ? run->f->source : NULL;
    double bytes = s ? s->label_bytes[split] : 0;

    if (!(bytes > 0) ||
        !tally_spec_provides(&tally_loss_family, run->options->loss, "log_likelihood"))
        return (double)NAN;
    return loss / log(2) / bytes;
}
