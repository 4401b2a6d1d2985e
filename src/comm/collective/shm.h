/* shm.h — an all-reduce through memory that the ranks of a node share; see shm.c. */

#ifndef TALLY_COMM_SHM_H
#define TALLY_COMM_SHM_H

#include "tally/comm.h"

typedef struct tally_shm tally_shm;

/* True when all ranks of c share memory, as far as is known, and run at the same time.
 */
bool tally_shm_works(const tally_comm *c);

/* The machine of comm c, which its sums have in common: made by the first to open it,
 * gone with the last.  Closing a sum that is under way ends it for all of them, since
 * the ranks no longer agree on where it stands.  Open is collective, close local. */
tally_status tally_shm_open(tally_shm **m, tally_comm *c);
void tally_shm_close(tally_shm *m, bool under_way);

/* A window for one user, whose reductions need not take turns with the sums of c.  It has
 * smaller chunks, which suit a caller that waits for the result.  Collective. */
tally_status tally_shm_open_private(tally_shm **m, tally_comm *c);

/* Whether such a window leaves ample shared memory.  MPI takes its pages on first use, and
 * gets SIGBUS if there are none. */
bool tally_shm_private_fits(const tally_comm *c);

/* Starts reducing v; all ranks start the same reductions in the same order, one at a time.
 * `call` is borrowed until the end; NULL: a sum of tally_real. */
struct tally_pg_call;
void tally_shm_start_reduction(tally_shm *m, const struct tally_pg_call *call, void *v,
                               size_t bytes, uint64_t signature);

/* After such a reduction: whether the ranks' signatures differ.  Then no vector has changed. */
bool tally_shm_has_mismatch(const tally_shm *m);

/* Goes as far as it can without waiting: the rank that it would have to wait for, or -1
 * when the sum is done. */
int tally_shm_advance(tally_shm *m);

/* The same, but waits briefly.  Sets *moved, unless that is NULL, if it takes a step. */
int tally_shm_poll(tally_shm *m, bool *moved);

/* Rank's shard of n values that all see: whole lines of cache, so that no two ranks
 * write to the same one. */
tally_span tally_shm_shard(int rank, int size, size_t n);

/* A window begins with one line of counters for each rank of c.  They only grow. */
enum { TALLY_SHM_LINE = 128 }; /* bytes: two lines of cache, which come in pairs */

/* Sets a counter of this rank (release). */
void tally_shm_count(const tally_comm *c, const tally_window *w, int which,
                     unsigned long long n);

/* The next rank that has not counted to n (acquire); -1: all have. */
int tally_shm_late(const tally_comm *c, const tally_window *w, int which,
                   unsigned long long n);

#endif
