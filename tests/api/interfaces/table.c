/* table.c — the C interfaces' columns of table.py, on simulated ranks.
 *
 *     c_table COMM [INTERFACE NAME=VALUE... .]...
 *
 * Each group of words is a cell, and prints one line.  The interface is run, dist_optimizer or sync; a cell prints
 * its test accuracy, or why it was refused.  `provides` prints which capabilities a FAMILY=SPEC has.  The loops are
 * those of table_loops.py. */

#include "tally/tally.h"

#include "base/declaration.h"
#include "base/family.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { FEATURES = 16, CLASSES = 200, LENGTH = CLASSES * (FEATURES + 1) };

enum { BATCH = 32, STEPS = 100, TRAIN = 6000, TEST = 2000 };

static float rows[TRAIN + TEST][FEATURES + 1]; /* the class comes last */

typedef struct cell {
    const char *interface, *names[64], *values[64];
    size_t count;
    double rate, accuracy; /* the word `rate` is the peak of a loop's own schedule */
} cell;

static double rate_at(const cell *c, int step)
{
    const int warmup = STEPS / 5;

    return c->rate * (step < warmup
                          ? (step + 1.0) / warmup
                          : 0.5 + 0.5 * cos(M_PI * (step - warmup) / (STEPS - warmup)));
}

/* z <- the logits of a row.  Returns the most likely class. */
static int classify(const tally_real *w, const float *row, tally_real *z)
{
    int best = 0;

    for (int k = 0; k < CLASSES; k++) {
        z[k] = w[CLASSES * FEATURES + k];
        for (int i = 0; i < FEATURES; i++)
            z[k] += w[k * FEATURES + i] * (tally_real)row[i];
        if (z[k] > z[best]) best = k;
    }
    return best;
}

static void differentiate(const tally_comm *comm, int step, const tally_real *w,
                          double share, tally_real *g)
{
    const int first = (step * tally_comm_size(comm) + tally_comm_rank(comm)) * BATCH;
    tally_real z[CLASSES];

    memset(g, 0, LENGTH * sizeof *g);
    for (int sample = first; sample < first + BATCH; sample++) {
        const float *row = rows[sample % TRAIN];
        const tally_real top = z[classify(w, row, z)];
        tally_real sum = 0;

        for (int k = 0; k < CLASSES; k++)
            sum += z[k] = (tally_real)expf((float)(z[k] - top));
        for (int k = 0; k < CLASSES; k++) {
            const tally_real d = (z[k] / sum - (tally_real)(k == (int)row[FEATURES])) *
                                 (tally_real)(share / BATCH);

            g[CLASSES * FEATURES + k] += d;
            for (int i = 0; i < FEATURES; i++)
                g[k * FEATURES + i] += d * (tally_real)row[i];
        }
    }
}

static void test(cell *c, const tally_comm *comm, const tally_real *w)
{
    tally_real z[CLASSES];

    for (int i = TRAIN; tally_comm_rank(comm) == 0 && i < TRAIN + TEST; i++)
        c->accuracy +=
            (classify(w, rows[i], z) == (int)rows[i][FEATURES]) / (double)TEST;
}

/* ---- the interfaces ---- */

static tally_status use_run(tally_comm *comm, void *context)
{
    cell *c = context;
    tally_run run = {0};
    tally_status status = TALLY_OK;

    for (size_t i = 0; !status && i < c->count; i++)
        status = tally_run_set(&run, c->names[i], c->values[i]);
    if (!status) status = tally_run_open(&run, comm);
    if (!status) status = tally_run_train(&run);
    if (tally_comm_rank(comm) == 0) c->accuracy = run.result.test_accuracy;
    tally_run_close(&run);
    return status;
}

static tally_status optimize(cell *c, tally_comm *comm, tally_dist_optimizer *o)
{
    tally_real w[LENGTH] = {0}, g[LENGTH];

    for (size_t i = 0; i < c->count; i++)
        TALLY_TRY(tally_dist_optimizer_set(o, c->names[i], c->values[i]));
    TALLY_TRY(tally_dist_optimizer_add(o, "w", TALLY_WEIGHT, 2,
                                       (size_t[]){CLASSES, FEATURES}));
    TALLY_TRY(tally_dist_optimizer_add(o, "b", TALLY_BIAS, 1, (size_t[]){CLASSES}));
    TALLY_TRY(tally_dist_optimizer_open(o, comm, w));
    for (int step = 0; step < STEPS; step++) {
        differentiate(comm, step, w, 1, g);
        TALLY_TRY(tally_dist_optimizer_step(o, rate_at(c, step), g, w));
    }
    TALLY_TRY(tally_dist_optimizer_finish(o, w));
    test(c, comm, w);
    return TALLY_OK;
}

static tally_status use_dist_optimizer(tally_comm *comm, void *context)
{
    tally_dist_optimizer *o = NULL;
    tally_status status = tally_dist_optimizer_new(&o);

    if (!status) status = optimize(context, comm, o);
    tally_dist_optimizer_close(o);
    return status;
}

/* The program's own optimizer is Adam. */
static tally_status synchronize(cell *c, tally_comm *comm, tally_sync *s)
{
    tally_real w[LENGTH] = {0}, m[LENGTH] = {0}, v[LENGTH] = {0}, *g;

    for (size_t i = 0; i < c->count; i++)
        TALLY_TRY(tally_sync_set(s, c->names[i], c->values[i]));
    TALLY_TRY(tally_sync_add(s, "w", TALLY_WEIGHT, 2, (size_t[]){CLASSES, FEATURES}));
    TALLY_TRY(tally_sync_add(s, "b", TALLY_BIAS, 1, (size_t[]){CLASSES}));
    TALLY_TRY(tally_sync_open(s, comm));
    for (int step = 0; step < STEPS; step++) {
        const double rate = rate_at(c, step) * sqrt(1 - pow(0.999, step + 1)) /
                            (1 - pow(0.9, step + 1));

        TALLY_TRY(tally_sync_begin(s, 0, &g));
        differentiate(comm, step, w, 1.0 / tally_comm_size(comm), g);
        TALLY_TRY(tally_sync_finish(s, &g));
        for (int i = 0; i < LENGTH; i++) {
            m[i] += (g[i] - m[i]) / 10;
            v[i] += (g[i] * g[i] - v[i]) / 1000;
            w[i] -= (tally_real)(rate * (double)m[i] / (sqrt((double)v[i]) + 1e-8));
        }
    }
    test(c, comm, w);
    return tally_sync_end(s);
}

static tally_status use_sync(tally_comm *comm, void *context)
{
    tally_sync *s = NULL;
    tally_status status = tally_sync_new(&s);

    if (!status) status = synchronize(context, comm, s);
    tally_sync_close(s);
    return status;
}

/* ---- the cells ---- */

static void print_capabilities(const cell *c)
{
    static const char *const words[] = {"synchronous", "server_ranks",
                                        "automatic_strategy"};

    for (size_t i = 0; i < c->count; i++)
        for (const tally_family *const *f = tally_families; *f; f++)
            for (size_t k = 0; k < sizeof words / sizeof *words; k++)
                if (strcmp((*f)->name, c->names[i]) == 0 &&
                    tally_spec_provides(*f, c->values[i], words[k]))
                    printf("%s ", words[k]);
    for (size_t i = 0; i < c->count; i++) {
        const tally_codec_ops *compressor =
            (const void *)tally_spec_member(&tally_codec_family, c->values[i]);

        if (strcmp(c->names[i], "compression") == 0 && compressor->variable)
            printf("variable_size ");
    }
    printf("\n");
}

static void print_result(const char *comm, cell *c)
{
    const bool is_run = strcmp(c->interface, "run") == 0;
    const bool is_sync = strcmp(c->interface, "sync") == 0;

    if (tally_launch(comm,
                     is_run    ? use_run
                     : is_sync ? use_sync
                               : use_dist_optimizer,
                     c))
        printf("refused: %s\n", tally_error_sentence());
    else
        printf("%g\n", c->accuracy);
    tally_error_clear();
}

int main(int count, char **words)
{
    FILE *file = fopen("rows.bin", "rb");
    const bool has_rows = file && fread(rows, sizeof rows, 1, file) == 1;
    cell c = {0};

    if (file) fclose(file);
    for (int i = 2; has_rows && i < count; i++) {
        char *value = strchr(words[i], '=');

        if (value) *value++ = '\0';
        if (!c.interface) {
            c.interface = words[i];
        } else if (value && strcmp(words[i], "rate") == 0) {
            c.rate = strtod(value, NULL);
        } else if (value) {
            c.names[c.count] = words[i];
            c.values[c.count++] = value;
        } else {
            if (strcmp(c.interface, "provides") == 0)
                print_capabilities(&c);
            else
                print_result(words[1], &c);
            c = (cell){0};
        }
    }
    return !has_rows;
}
