/* operations.h — the operations of `tally bench collective`, and the results they must give. */

#ifndef TALLY_TOOLS_BENCH_COLLECTIVE_OPERATIONS_H
#define TALLY_TOOLS_BENCH_COLLECTIVE_OPERATIONS_H

#include "base/allocation.h"
#include "comm/collective/shards.h"
#include "comm/transport/mpi/native.h"

/* One rank's state for an operation at one size. */
typedef struct bench_operands {
    tally_comm *comm;
    size_t block, n; /* values; n = ranks x block */
    uint64_t repeat; /* selects the input */
    tally_arena memory;
    tally_real *v,
        *out; /* n values each: the input, and a result that is not in place */
    tally_real *inbox;
    const void **blocks;     /* of v, one per rank */
    size_t *block_bytes;     /* one per rank */
    tally_request *requests; /* two per rank */
    tally_sum sum;
    shard_transfer transfer;
    tally_alltoall alltoall;
} bench_operands;

typedef struct bench_operation {
    const char *name;
    native_collective native;
    /* Vectors that the busiest link must carry in one direction. */
    double (*bus_factor)(double ranks);
    tally_status (*open)(bench_operands *o); /* optional */
    tally_status (*run)(bench_operands *o);
    /* Whether value i of the result is right, after `run` or the native collective. */
    bool (*is_right)(const bench_operands *o, size_t i, bool native);
} bench_operation;

enum { BENCH_OPERATIONS = 7 };

extern const bench_operation bench_operations[BENCH_OPERATIONS];

/* bytes is rounded up to whole values per rank.  Close also after a failure.  Collective. */
tally_status bench_operands_open(bench_operands *o, const bench_operation *op,
                                 tally_comm *c, size_t bytes);
void bench_operands_close(bench_operands *o);

/* Writes a new input.  Local. */
void bench_operands_renew(bench_operands *o);

#endif
