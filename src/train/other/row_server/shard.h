/* shard.h — one server's part of a model with a table, and its optimizer.
 *
 * Of n servers, server s has the rows s, s + n, ..., which spreads the frequent ones, and
 * the s-th slice of the dense layers.  All functions are local. */

#ifndef TALLY_TRAIN_OTHER_ROW_SERVER_SHARD_H
#define TALLY_TRAIN_OTHER_ROW_SERVER_SHARD_H

#include "tally/objective.h"
#include "tally/rule.h"
#include "tally/schedule.h"

#include "base/allocation.h"
#include "base/rows/row_set.h"
#include "optim/clip/clip.h"

typedef struct table_shard {
    size_t server, servers;
    size_t width, table_length, dense_length; /* of the whole model */
    tally_layout layout; /* the model's, with only this server's rows */
    tally_span slice;    /* of the dense layers, in that layout */
    tally_real *w;
    tally_rule rule;
    tally_real *copy; /* of w, for a run that may return to it; else NULL */

    const tally_schedule *schedule; /* borrowed; set before the first push */
    const tally_clip *clip;         /* borrowed: of the sum of all servers; or NULL */
    double norm;                    /* that it has measured last */
    bool is_full;             /* the sum awaits its update, and no push may be added */
    uint64_t pushes;          /* since step 0 */
    uint64_t optimizer_start; /* see train/common/learner/learner.h */
    tally_row_set sum;        /* of the pushes since the last update */
    uint32_t *position;       /* of each row in that sum, from 1; 0: none */
    tally_real *dense_sum;
    tally_arena arena;
} table_shard;

/* s has its server and servers.  Close it also after a failure. */
tally_status table_shard_open(table_shard *s, const tally_layout *model,
                              const char *rule);
void table_shard_close(table_shard *s);

/* dense: the initial weights of the dense layers. */
void table_shard_init(table_shard *s, const tally_objective *net, uint64_t seed,
                      const tally_real *dense);

/* A server's slice, counted from the start of the dense layers. */
tally_span table_shard_slice(const table_shard *s, size_t server);

/* `values` has those rows, by their numbers in the shard, and then the slice.  Every n-th push
 * fills the sum. */
void table_shard_pull(const table_shard *s, const uint32_t *row, size_t count,
                      tally_real *values);
tally_status table_shard_push(table_shard *s, const uint32_t *row, size_t count,
                              const tally_real *values);

/* With a clip: the size of this server's sum. */
tally_clip_size table_shard_measure(const table_shard *s);

/* Updates the weights by the full sum.  whole: with a clip, the size of all servers' sums. */
tally_status table_shard_update(table_shard *s, tally_clip_size whole);

/* ---- the flat vectors of the whole model; 0: the weights, 1 + k: slot k of the optimizer; then the copy ---- */

tally_real *table_shard_vector(const table_shard *s, size_t vector);

/* The first contiguous values of *left that a server has; count 0: there are none.  Removes them,
 * and all before them, from *left. */
tally_span table_shard_next(const table_shard *s, size_t server, tally_span *left);

/* Where this server keeps value i, which it has. */
size_t table_shard_locate(const table_shard *s, size_t i);

/* Keeps this server's part of the values of a span. */
void table_shard_write(table_shard *s, size_t vector, tally_span span,
                       const tally_real *values);

#endif
