/* process_group.h — non-blocking collectives and point-to-point messages on groups of
 * ranks, with the semantics of torch.distributed.
 *
 *     tally_pg_world_open(&world, comm, 5, report, NULL);
 *     tally_pg_open(world, ranks, size, &group);         members only
 *     tally_pg_start(group, &call, inputs, outputs, &work);
 *     ... compute ...
 *     tally_pg_wait(work, INFINITY, &done);
 *     tally_pg_release(work);
 *     tally_pg_world_close(world);
 *
 * The collectives of one group run one after another, in the order in which they were
 * started; groups and point-to-point messages are independent of each other.
 *
 * Every message says which call it belongs to.  Ranks whose calls differ, and a call that
 * needs a rank which has closed its world, fail instead of hanging.  A failure is final:
 * it is sent to all ranks, and every unfinished or later call returns it.
 *
 * Threads: any thread may start, wait for and release operations. */

#ifndef TALLY_PROCESS_GROUP_H
#define TALLY_PROCESS_GROUP_H

#include "tally/comm.h"

#ifdef __cplusplus
extern "C" {
#endif

typedef struct tally_pg_world tally_pg_world; /* the state that all groups share */
typedef struct tally_pg tally_pg;             /* a group */
typedef struct tally_pg_work tally_pg_work;   /* an operation that was started */

/* The comments give the number of inputs and outputs in a group of n ranks. */
typedef enum tally_pg_kind {
    TALLY_PG_BARRIER,        /* 0, 0 */
    TALLY_PG_BROADCAST,      /* 0, 1: in place */
    TALLY_PG_ALL_REDUCE,     /* 0, 1: in place */
    TALLY_PG_REDUCE,         /* 0, 1: in place; only the root's buffer changes */
    TALLY_PG_REDUCE_SCATTER, /* n, 1 */
    TALLY_PG_ALL_GATHER,     /* 1, n */
    TALLY_PG_GATHER,         /* 1, n on the root and 0 elsewhere */
    TALLY_PG_SCATTER,        /* n on the root and 0 elsewhere, 1 */
    TALLY_PG_ALL_TO_ALL,     /* n, n */
    TALLY_PG_SEND,           /* 1, 0 */
    TALLY_PG_RECEIVE,        /* 0, 1 */
    TALLY_PG_KINDS
} tally_pg_kind;

typedef enum tally_pg_dtype {
    TALLY_PG_BYTES, /* for calls that do not reduce */
    TALLY_PG_FLOAT32,
    TALLY_PG_FLOAT64,
    TALLY_PG_FLOAT16,
    TALLY_PG_BFLOAT16,
    TALLY_PG_INT8,
    TALLY_PG_INT16,
    TALLY_PG_INT32,
    TALLY_PG_INT64,
    TALLY_PG_UINT8,
    TALLY_PG_UINT16,
    TALLY_PG_UINT32,
    TALLY_PG_UINT64,
    TALLY_PG_BOOL,
    TALLY_PG_DTYPES
} tally_pg_dtype;

/* All ranks get the same bits, whatever the timing.  NaN propagates, and integers wrap.  On one
 * host, values are reduced in rank order, and 16-bit floats are accumulated in float and rounded
 * once.  Between hosts, more than 4 KiB are reduced and rounded within each host first. */
typedef enum tally_pg_reduction {
    TALLY_PG_SUM,
    TALLY_PG_AVG, /* of integers: rounded toward zero; not for bool */
    TALLY_PG_PRODUCT,
    TALLY_PG_MIN,
    TALLY_PG_MAX,
    TALLY_PG_BAND, /* the bitwise reductions are for integers and bool */
    TALLY_PG_BOR,
    TALLY_PG_BXOR,
    TALLY_PG_REDUCTIONS
} tally_pg_reduction;

typedef struct tally_pg_call {
    tally_pg_kind kind;
    tally_pg_dtype dtype;
    tally_pg_reduction reduction; /* 0 for calls that do not reduce */
    int peer; /* group rank of the root, destination or source (or TALLY_ANY); else 0 */
    int tag;  /* any value; a receive matches the oldest send with its tag */
    int input_count, output_count;
} tally_pg_call;

typedef struct tally_pg_buffer {
    void *data;
    size_t bytes;
} tally_pg_buffer;

/* stall_seconds  a wait that lasts this long is reported, again each time it doubles;
 *                0: never
 * report         optional; receives the report, which names the late rank and the
 *                collective.  Any thread may call it
 *
 * c must outlive the world.  Collective over c. */
TALLY_API tally_status
tally_pg_world_open(tally_pg_world **world, tally_comm *c, double stall_seconds,
                    void (*report)(void *context, const char *message), void *context);

/* The status of the message that such a function, or that of tally_sync_watch or
 * tally_dist_optimizer_watch, is receiving: TALLY_MISMATCH if the ranks have called different
 * collectives, TALLY_OK if some have finished while others still compute, and otherwise
 * TALLY_NETWORK. */
TALLY_API tally_status tally_stall_status(void);

/* Starts a thread that advances the operations while the program computes, if the comm
 * comes from tally_comm_open and has no such thread yet.  Local; no other thread may be
 * using the comm or the world. */
TALLY_API tally_status tally_pg_world_start_thread(tally_pg_world *world);

/* Fails the world on all ranks with this message, as after a timeout.  Local. */
TALLY_API void tally_pg_world_fail(tally_pg_world *world, const char *message);

/* Finishes this rank's collectives, for at most `seconds`, and tells the other ranks that
 * it starts no more.  Does not wait for them to leave.  Local. */
TALLY_API void tally_pg_world_leave(tally_pg_world *world, double seconds);

/* Leaves, waits until all ranks have left, and frees the world with its groups and
 * operations.  Returns a failure that no wait has returned, or TALLY_MISMATCH if this
 * rank did not take part in an operation of another rank.  If that is a send, a world with
 * a report function only warns.  NULL is fine.  Collective. */
TALLY_API tally_status tally_pg_world_close(tally_pg_world *world);

/* *group <- a new group, owned by the world.  ranks: its members as ranks of the comm, in
 * the same order on each of them.  Groups with the same members are paired in the order
 * of their creation.  Local: only the members call it, and it does not wait. */
TALLY_API tally_status tally_pg_open(tally_pg_world *world, const int *ranks, int size,
                                     tally_pg **group);

/* Starts an operation.  The arrays are copied.  The memory that they point to must stay
 * valid and untouched until the operation is done, or after a failure until the world is
 * closed.  An output may be the input that it would be copied or reduced from.  Returns
 * TALLY_OPTION for invalid arguments, which does not fail the world. */
TALLY_API tally_status tally_pg_start(tally_pg *group, const tally_pg_call *call,
                                      const tally_pg_buffer *inputs,
                                      const tally_pg_buffer *outputs,
                                      tally_pg_work **work);

/* Advances all operations until this one is done, for at most `seconds`; 0 only polls.
 * Returns TALLY_MISMATCH if the ranks' calls differ, TALLY_NETWORK if a rank has left. */
TALLY_API tally_status tally_pg_wait(tally_pg_work *work, double seconds, bool *done);

/* The group rank that a finished receive came from. */
TALLY_API int tally_pg_source(const tally_pg_work *work);

/* Writes which rank an unfinished operation waits for, and in which call. */
TALLY_API void tally_pg_describe(tally_pg_work *work, char *text, size_t capacity);

/* Gives up the handle; an unfinished operation continues.  NULL is fine. */
TALLY_API void tally_pg_release(tally_pg_work *work);

/* A blocking barrier, broadcast or all-reduce of any type among all ranks of c, in place and
 * without a world.  The ranks compare their calls as in collective.h, and also `description`:
 * an optional text, such as the shape of an array, that stands for the call in an error. */
TALLY_API tally_status tally_pg_run(tally_comm *c, const tally_pg_call *call,
                                    void *data, size_t bytes, const char *description);

#ifdef __cplusplus
}
#endif
#endif
