/* world.h — the state behind the handles of tally/process_group.h. */

#ifndef TALLY_COMM_PROCESS_GROUP_WORLD_H
#define TALLY_COMM_PROCESS_GROUP_WORLD_H

#include "comm/collective/butterfly/plan.h"
#include "comm/collective/route/route.h"
#include "comm/polling.h"
#include "comm/process_group/messenger.h"

#include <pthread.h>

enum { TALLY_PG_CONCURRENT = 4 }; /* all-reduces of a group that may run at once */

typedef struct tally_pg_scratch {
    route_workspace workspace;
    butterfly_plan plan; /* of the last all-reduce between hosts */
    size_t planned_values;
} tally_pg_scratch;

struct tally_pg_work {
    tally_transfers transfers;
    tally_pg *group;
    tally_pg_call call;
    tally_pg_work *next;
    int round; /* the next one to start */
    route route;
    bool done, released;
    tally_task record;              /* its entry in the comm's flight recorder */
    double waited, report_after;    /* seconds in tally_pg_wait; of the next report */
    tally_idle idle;                /* over all calls of tally_pg_wait */
    const tally_pg_buffer *outputs; /* follow the inputs */
    tally_pg_buffer inputs[];
};

struct tally_pg {
    tally_pg_world *world;
    tally_pg *next;
    uint64_t context; /* the same on all members, and different for each group */
    int64_t started;  /* collectives */
    /* is_recorded: the first group of all ranks: the watchdog compares its calls. */
    bool is_recorded;
    tally_pg_scratch scratch[TALLY_PG_CONCURRENT]; /* of the running collectives */
    tally_nodes *hosts;    /* owned: of the members; NULL unless two levels apply */
    bool is_whole;         /* it has all ranks, in their order */
    struct tally_shm *shm; /* the world's, in the first such group */
    int rank, size;
    int ranks[]; /* of the members in the comm */
};

struct tally_pg_world {
    tally_task task; /* first: on the comm's list while an operation is unfinished */
    tally_request no_request;
    tally_comm *comm;   /* owned: split from the caller's */
    tally_comm *parent; /* the caller's */
    tally_messenger messenger;
    struct tally_shm *shm; /* the comm's window, or NULL */
    /* mutex: used where the comm has no progress thread, and so no lock. */
    pthread_mutex_t mutex;
    tally_pg *groups;
    tally_pg_work *unfinished, **unfinished_end; /* oldest first */
    tally_pg_work *finished;                     /* but not released */
    bool failure_returned;                       /* to the program */
    void (*report)(void *context, const char *message);
    void *context;
};

void tally_pg_lock(tally_pg_world *world);
void tally_pg_unlock(tally_pg_world *world);

/* Makes the failure of the world the error of this thread. */
tally_status tally_pg_failure(tally_pg_world *world);

/* Starts the next round of an operation, once the last round has finished.  Returns false
 * when the operation is complete. */
bool tally_pg_next_round(tally_pg_work *work);

/* How many all-reduces of the group run at once, if their buffers are apart. */
int tally_pg_concurrent(const tally_pg *group);

/* Advances all operations as far as they go.  The caller holds the lock. */
void tally_pg_advance(tally_pg_world *world);

/* Sleeps or yields between two polls of a wait that has been idle for so many seconds. */
void tally_pg_pause(tally_pg_world *world, double idle);

#endif
