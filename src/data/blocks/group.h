/* group.h — the ranks that open a data set together.
 *
 * The group is thread-local, and is set while a run opens its data.  Without one, a process
 * does all the work.  A rank may fail or return at any point: the others notice that it is
 * absent from a collective call, and never wait for it. */

#ifndef TALLY_DATA_BLOCKS_GROUP_H
#define TALLY_DATA_BLOCKS_GROUP_H

#include "base/strbuf.h"

/* What each rank has given to a collective call.  Starts as {0}. */
typedef struct tally_gathered {
    tally_passage *of; /* by rank, aligned to 8 bytes; at is NULL for an absent rank */
    void *bytes;
    size_t count;
} tally_gathered;

void tally_gathered_close(tally_gathered *g);
#define TALLY_SCOPED_GATHERED                                                          \
    __attribute__((cleanup(tally_gathered_close))) tally_gathered

typedef enum tally_group_scope { TALLY_PER_JOB, TALLY_PER_HOST } tally_group_scope;

typedef struct tally_data_group {
    int rank, size, hosts;
    const int *host; /* of each rank, from 0 */
    bool local;      /* --shards local: each host has its own files */
    size_t threads;  /* of this rank; 0: all cores */
    tally_status (*gather)(void *context, tally_group_scope scope, uint64_t topic,
                           tally_passage own, tally_gathered *all);
    tally_status (*all_to_all)(void *context, uint64_t topic, const tally_passage *to,
                               tally_gathered *from, bool *any);
    void *context;
} tally_data_group;

/* Sets the group of this thread, or none, and returns the previous one. */
const tally_data_group *tally_group_set(const tally_data_group *group);

/* Never NULL: without a group, one of a single rank. */
const tally_data_group *tally_group_get(void);

tally_data_group tally_group_of_one(size_t threads);

/* An all-gather that all ranks call.  Those with another topic count as absent.  With TALLY_PER_HOST
 * nothing leaves a host: other hosts count as absent too. */
tally_status tally_group_gather(const char *topic, tally_group_scope scope,
                                tally_passage own, tally_gathered *all);

/* The same on a topic that consists of a phase and of the hash of its data. */
tally_status tally_group_gather_on(const char *phase, uint64_t hash,
                                   tally_group_scope scope, tally_passage own,
                                   tally_gathered *all);

/* Sends to[r] to rank r, in a group of several.  *any <- false, and `from` stays empty, if all
 * messages of all ranks are empty or a rank is absent.  The received ones are not aligned. */
tally_status tally_group_all_to_all(const char *topic, const tally_passage *to,
                                    tally_gathered *from, bool *any);

/* The ranks of this host; *place <- how many of them come before this one. */
int tally_group_host_ranks(int *place);

/* Appends to `result` what `compute` appends on the first rank of the job or of each host,
 * or fails as it does: a list of files, the types of columns, a vocabulary.  `compute` runs
 * without a group.  key: unless 0, the result is cached on disk under topic and key, which
 * must then cover the stamps of the input; pass 0 for small data.  With local shards, a result
 * for the job must hold nothing private, and the other ranks fail with TALLY_ABORTED. */
tally_status tally_group_once(const char *topic, tally_group_scope scope, uint64_t key,
                              tally_status (*compute)(void *context, tally_strbuf *out),
                              void *context, tally_strbuf *result);

/* Whether a collective step may be repeated in another way: after TALLY_FORMAT, or after a failure
 * of another host with local shards, whose reason is not sent. */
static inline bool tally_group_may_retry(tally_status status)
{
    return status == TALLY_FORMAT || status == TALLY_ABORTED;
}

/* The failures of local shards: a rank was absent, or a sample is on another host.  The first
 * gives way to the absent rank's own failure. */
tally_status tally_group_refuse_absent(void);
tally_status tally_group_refuse_remote(void);

#endif
