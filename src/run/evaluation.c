/* evaluation.c — how right a model is on a split, class by class or in units.
 *
 *     classes     a row of counts for each: what its samples are taken for
 *     a number    R2 = 1 - sum (y - z)^2 / sum (y - mean y)^2,   mean |y - z|
 *
 * Ranks count their shares and add up. */

#include "run/evaluation.h"

#include "tally/collective.h"

#include "model/forward_gradient.h"
#include "run/predictions.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { ROWS = 256, SUMS = 4 };

/* What a rank adds: counts of classes as numbers, which are exact up to 2^53. */
typedef struct tallies {
    double *at; /* owned; SUMS, then classes × classes */
    size_t count;
} tallies;

static void count_number(double *sums, double z, double y)
{
    sums[0] += fabs(y - z);
    sums[1] += (y - z) * (y - z);
    sums[2] += y;
    sums[3] += y * y;
}

static void count_rows(tallies *t, size_t classes, size_t n, const tally_real *z,
                       const int32_t *label)
{
    for (size_t i = 0; i < n; i++, z += classes) {
        size_t best = 0;

        for (size_t k = 1; k < classes; k++)
            if (z[k] > z[best]) best = k;
        if (classes == 1)
            count_number(t->at, (double)z[0], label[i] * TALLY_TARGET_UNIT);
        t->at[SUMS + (classes == 1 ? 0 : (size_t)label[i] * classes + best)]++;
    }
}

/* This rank's share of the split. */
static tally_status count_share(tallies *t, tally_run *run, tally_objective *f,
                                tally_split split, tally_real *z)
{
    tally_sampler sampler = run->sampler;
    uint64_t rows[ROWS];
    int32_t label[ROWS];

    sampler.size = run->crew->size;
    uint64_t share = tally_sampler_share(&sampler, split, run->crew->rank);
    for (uint64_t first = 0; first < share; first += ROWS) {
        size_t n = share - first < ROWS ? (size_t)(share - first) : ROWS;

        tally_sampler_rows(&sampler, split, run->crew->rank, first, n, rows);
        tally_samples s = {.split = split, .rows = rows, .count = n, .weight = 1};
        TALLY_TRY(tally_answers_ask(f, run->w, s, z, label));
        count_rows(t, run->source.classes, n, z, label);
    }
    return TALLY_OK;
}

static tally_status count(tallies *t, tally_run *run, tally_split split)
{
    const tally_config *o = run->options;
    tally_objective f = {0};
    tally_real *z = tally_allocate(ROWS * run->source.classes, sizeof *z);

    if (!z) return TALLY_FAIL(MEMORY, "no memory for answers");
    tally_status status =
        tally_answers_open(&f, o->compute, o->model, &run->source, ROWS);
    if (!status && f.kept.length)
        memcpy(f.buffers, run->net.buffers, f.kept.length * sizeof *f.buffers);
    if (!status) status = count_share(t, run, &f, split, z);
    tally_objective_close(&f);
    free(z);
    return status;
}

static tally_status add_up(tallies *t, tally_comm *c)
{
    size_t bytes = t->count * sizeof *t->at;
    double *all = malloc((size_t)c->size * bytes);
    tally_status status = tally_agree(
        c, all ? TALLY_OK : TALLY_FAIL(MEMORY, "no memory for counts of classes"));

    if (!status) status = tally_gather_all(c, t->at, bytes, all);
    for (size_t i = 0; i < t->count && all && !status; i++) {
        t->at[i] = 0;
        for (int r = 0; r < c->size; r++)
            t->at[i] += all[(size_t)r * t->count + i];
    }
    free(all);
    return status;
}

/* ---- names and units, by the schema ---- */

static json_t *name_classes(const json_t *schema, size_t classes)
{
    const json_t *words = json_object_get(json_object_get(schema, "label"), "words");
    json_t *names = json_array();

    if (!words) words = json_object_get(schema, "classes");
    for (size_t i = 0; i < classes; i++) {
        const json_t *word = json_array_get(words, i);
        char number[32];

        snprintf(number, sizeof number, "%.0f",
                 word ? json_number_value(word) : (double)i);
        json_array_append_new(
            names,
            json_string(json_is_string(word) ? json_string_value(word) : number));
    }
    return names;
}

static void conclude(tally_verdict *v, const tallies *t, const json_t *schema)
{
    const json_t *unit = json_object_get(json_object_get(schema, "label"), "by");
    const double *sums = t->at;

    for (size_t i = 0; i < v->classes * v->classes; i++) {
        v->said[i] = (uint64_t)t->at[SUMS + i];
        v->count += v->said[i];
    }
    double n = (double)v->count;
    v->absolute = sums[0] / n * (unit ? json_number_value(unit) : 1);
    v->r2 = 1 - sums[1] / (sums[3] - sums[2] * sums[2] / n);
}

tally_status tally_verdict_open(tally_verdict *v, tally_run *run, tally_split split)
{
    size_t n = run->source.classes;
    tallies t = {.count = SUMS + n * n};

    *v = (tally_verdict){0};
    if (!tally_is_net(&run->net)) return TALLY_OK; /* no model that answers rows */
    if (n == 0 || n > TALLY_VERDICT_CLASSES || run->source.label_bytes[TALLY_TRAIN] > 0)
        return TALLY_OK;
    v->classes = n;
    t.at = calloc(t.count, sizeof *t.at);
    v->said = calloc(n * n, sizeof *v->said);
    tally_status status = t.at && v->said
                              ? count(&t, run, split)
                              : TALLY_FAIL(MEMORY, "no memory for counts of classes");
    status = tally_agree(run->crew, status);
    if (!status && t.at) status = add_up(&t, run->crew);
    json_t *schema =
        run->source.schema ? json_loads(run->source.schema, 0, NULL) : NULL;
    if (!status && t.at && v->said) conclude(v, &t, schema);
    v->names = name_classes(schema, n);
    json_decref(schema);
    free(t.at);
    return status;
}

void tally_verdict_close(tally_verdict *v)
{
    free(v->said);
    json_decref(v->names);
    *v = (tally_verdict){0};
}

double tally_verdict_bits(const tally_run *run, tally_split split, double loss)
{
    const tally_source *s = run->f ? run->f->source : NULL;
    double bytes = s ? s->label_bytes[split] : 0;

    if (!(bytes > 0) || strncmp(run->options->loss, "cross_entropy", 13) != 0)
        return (double)NAN;
    return loss / log(2) / bytes;
}
