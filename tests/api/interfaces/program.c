/* program.c — trains through one of the C interfaces, for plans.py and link_bytes.py.
 *
 *     c_program run|sync|dist_optimizer COMM block|round-robin WIDTH [--OPTION VALUE]...
 *
 * Each rank prints its host, and the bytes of gradients that it sent to other hosts. */

#include "tally/dist_optimizer.h"
#include "tally/run.h"
#include "tally/sync.h"

#include "base/allocation.h"
#include "comm/usage.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The loops take one step, with the matrices of the model in link_bytes.py, which has that WIDTH. */
enum { TENSORS = 3, FEATURES = 64, CLASSES = 10 };

static const char *const names[TENSORS] = {"input", "hidden", "output"};

typedef struct model {
    size_t sizes[TENSORS + 1], weights;
} model;

static void fill(const model *m, tally_real *g, int rank)
{
    for (size_t i = 0; i < m->weights; i++)
        g[i] = (tally_real)((i + (size_t)rank) * 7919 % 10007) / 5003 - 1;
}

static tally_status use_run(tally_comm *c, char **options)
{
    tally_run run = {0};

    for (char **o = options; *o; o += 2) {
        if (strcmp(*o, "--resume") == 0)
            run.resume = o[1];
        else
            TALLY_TRY(tally_run_set(&run, *o + 2, o[1]));
    }
    tally_status status = tally_run_open(&run, c);

    if (!status) status = tally_run_train(&run);
    tally_run_close(&run);
    return status;
}

static tally_status use_sync(tally_comm *c, const model *m, char **options)
{
    tally_sync *s;
    tally_real *g;

    TALLY_TRY(tally_sync_new(&s));
    for (char **o = options; *o; o += 2)
        TALLY_TRY(tally_sync_set(s, *o + 2, o[1]));
    for (size_t i = 0; i < TENSORS; i++)
        TALLY_TRY(tally_sync_add(s, names[i], TALLY_WEIGHT, 2, m->sizes + i));
    TALLY_TRY(tally_sync_open(s, c));
    TALLY_TRY(tally_sync_begin(s, 0.01, &g));
    fill(m, g, c->rank);
    TALLY_TRY(tally_sync_finish(s, &g));
    TALLY_TRY(tally_sync_end(s));
    tally_sync_close(s);
    return TALLY_OK;
}

static tally_status use_dist_optimizer(tally_comm *c, const model *m, char **options)
{
    TALLY_SCOPED tally_real *w = tally_allocate(m->weights, sizeof *w);
    TALLY_SCOPED tally_real *g = tally_allocate(m->weights, sizeof *g);
    tally_dist_optimizer *d;

    if (!w || !g) return TALLY_FAIL(MEMORY, "no memory for the weights");
    fill(m, w, 0);
    fill(m, g, c->rank);
    TALLY_TRY(tally_dist_optimizer_new(&d));
    for (char **o = options; *o; o += 2)
        TALLY_TRY(tally_dist_optimizer_set(d, *o + 2, o[1]));
    for (size_t i = 0; i < TENSORS; i++)
        TALLY_TRY(tally_dist_optimizer_add(d, names[i], TALLY_WEIGHT, 2, m->sizes + i));
    TALLY_TRY(tally_dist_optimizer_open(d, c, w));
    TALLY_TRY(tally_dist_optimizer_step(d, 0.01, g, w));
    TALLY_TRY(tally_dist_optimizer_finish(d, w));
    tally_dist_optimizer_close(d);
    return TALLY_OK;
}

static tally_status on_rank(tally_comm *all, void *context)
{
    char **words = context;
    const size_t width = strtoul(words[4], NULL, 10);
    const model m = {
        .sizes = {FEATURES, width, width, CLASSES},
        .weights = width * (FEATURES + width + CLASSES)
    };
    tally_comm *c = all;

    if (strcmp(words[3], "round-robin") == 0)
        TALLY_TRY(tally_comm_split(all, 0, all->node_rank, &c));
    TALLY_TRY(comm_usage_open(c));
    TALLY_TRY(strcmp(words[1], "run") == 0    ? use_run(c, words + 5)
              : strcmp(words[1], "sync") == 0 ? use_sync(c, &m, words + 5)
                                              : use_dist_optimizer(c, &m, words + 5));
    printf("%d %" PRIu64 "\n", c->host, comm_usage_read(c).bytes.away[COMM_GRADIENTS]);
    comm_usage_close(c);
    if (c != all) tally_comm_close(c);
    return TALLY_OK;
}

int main(int count, char **words)
{
    const tally_status status = count < 5 || count % 2 == 0
                                    ? TALLY_FAIL(OPTION, "an argument is missing")
                                    : tally_launch(words[2], on_rank, words);

    if (status) fprintf(stderr, "FAIL: %s\n", tally_error_sentence());
    return (int)status;
}
