/* comm.h — what the files of this folder share beyond the public headers. */

#ifndef TALLY_COMM_COMM_H
#define TALLY_COMM_COMM_H

#include "tally/collective.h"

#include "base/family.h"
#include "base/status.h"

#define COMM(name) extern const tally_comm_ops tally_comm_##name;
#include "comm/list.def"
#undef COMM

/* What a comm tells whoever watches it: waits that may be long (peer TALLY_ANY: for
 * all), collectives, and that this rank is about to end all.  Local. */
typedef struct tally_hooks {
    void (*wait)(const tally_comm *c, int peer, int tag);
    void (*go_on)(const tally_comm *c);
    void (*begin)(tally_comm *c, tally_task *t);
    void (*done)(tally_comm *c, tally_task *t);
    void (*end)(const tally_comm *c);
} tally_hooks;

/* They are the first field of whatever c->watch points to; NULL: nobody watches. */
static inline const tally_hooks *tally_hooks_of(const tally_comm *c)
{
    const void *watch = c->watch;

    return watch ? *(const tally_hooks *const *)watch : NULL;
}

static inline void tally_tell_wait(const tally_comm *c, int peer, int tag)
{
    if (c->watch) tally_hooks_of(c)->wait(c, peer, tag);
}

static inline void tally_tell_go_on(const tally_comm *c)
{
    if (c->watch) tally_hooks_of(c)->go_on(c);
}

/* Tags of TALLY_CONTROL from 4000 on belong to the blocking collectives and to
 * split and share; one such call is under way per comm at a time. */
enum {
    TALLY_OWN_GATHER = 2000,
    TALLY_OWN_BROADCAST = 4002,
    TALLY_OWN_SHARE = 4003,
    TALLY_OWN_CLOCK = 4004
};

/* tally_barrier, tally_broadcast and tally_gather_all for the library's own calls, which the
 * watchdog compares: they send no signature, and a broadcast does not wait for all ranks. */
tally_status comm_barrier(tally_comm *c);
tally_status comm_broadcast(tally_comm *c, int root, void *p, size_t n);
tally_status comm_gather_all(tally_comm *c, const void *mine, size_t n, void *all);

/* tally_launch of comm self, even in a process that a launcher started as one of
 * several. */
tally_status tally_launch_alone(tally_body body, void *context);

typedef struct tally_launch_args {
    tally_body body;
    void *context;
} tally_launch_args;

/* Calls the body of the tally_launch_args in `context`, and frees what the comm has acquired. */
tally_status tally_launch_body(tally_comm *c, void *context);

/* What it becomes inside the comm. */
tally_status tally_self_enter(tally_body body, void *context);

/* tally_isend and tally_irecv for transports that build on c: they take no lock, count no
 * traffic, and accept any tag that c does. */
tally_status tally_raw_isend(tally_comm *c, int to, int tag, const void *p, size_t n,
                             tally_request *r);
tally_status tally_raw_irecv(tally_comm *c, int from, int tag, void *p, size_t most,
                             tally_request *r);

/* Tests every active request of r[0..n); *busy: one at least is still under way. */
tally_status tally_requests_test(tally_comm *c, tally_request *r, size_t n, bool *busy);

/* Advances the tasks of c as far as they can go without blocking. */
tally_status tally_task_advance(tally_comm *c);

/* Makes room to wait for t beside all others that are open, so that starting it does
 * not allocate.  For open functions, once comm and request_count are set. */
tally_status tally_task_open(tally_task *t);

/* Takes t off its comm's list and forgets its requests.  For close functions. */
void tally_task_drop(tally_task *t);

/* Counts the traffic of a sum of n values that we do not see, as the ring's. */
void tally_count_modelled(tally_comm *c, int tag, size_t n);

/* Counts bytes that go through memory which a node's ranks share, as if they were a
 * message to that rank, or one from it. */
void tally_count_written(tally_comm *c, int to, int tag, size_t bytes);
void tally_count_read(tally_comm *c, int from, int tag, size_t bytes);

/* The comm's own all-reduce, with its traffic modelled. */
tally_status tally_native_sum(tally_comm *c, int tag, tally_real *v, size_t n,
                              tally_request *r);

/* Sets c->topology, a list of which ranks share a node.  Local. */
tally_status tally_comm_explore(tally_comm *c);

/* Learns how far this rank's clock is ahead of rank 0's, by messages there and back;
 * from then on tally_common_now is the same moment on all ranks, but for the time that
 * a short message takes.  Collective. */
tally_status tally_comm_set_clock(tally_comm *c);
double tally_common_now(tally_comm *c);

/* Seconds so far during which a collective was under way, from polls: the time between
 * the last that found one unfinished and the one that found it done is left out. */
double tally_busy(tally_comm *c);

/* Seconds so far that waits for collectives spent without work: until a message came.
 * Through shared memory moving and adding are one, and all of such a wait counts. */
double tally_blocked(tally_comm *c);

#endif
