/* hosts.h — the supervisor's connections to the agents on its hosts. */

#ifndef TALLY_CLI_ELASTIC_HOSTS_H
#define TALLY_CLI_ELASTIC_HOSTS_H

#include "cli/elastic/channel.h"
#include "cli/elastic/discovery.h"
#include "cli/elastic/history.h"
#include "cli/sync/sync.h"

typedef enum host_state { HOST_ABSENT, HOST_CONNECTING, HOST_READY } host_state;

/* The order in which hosts get ranks, by what they hold of the checkpoint to resume. */
typedef enum host_priority {
    HOST_HAS_TRAINED,
    HOST_HAS_NEW_PART, /* that no host before it has */
    HOST_HAS_CHECKPOINT,
    HOST_HAS_SAVED, /* the last checkpoint that had its copies, or a later one */
    HOST_HAS_RUN,
    HOST_IS_MEMBER,
    HOST_IS_EMPTY
} host_priority;

typedef struct host {
    listed_host entry;
    host_state state;
    tally_status unprepared; /* why its preparation has last failed */
    sync_task preparation;   /* by --sync, while it is absent */
    child shell;
    channel agent;
    json_t *hello; /* the agent's first message; NULL unless it is ready */
    double since;  /* it has been in this state */
    double retry;  /* when an absent host is tried again */
    int attempts;  /* that have failed in a row */
    int losses;    /* in a row, each soon after it had returned */

    uint64_t processes; /* in the current or last launch; 0: it is no member */
    uint64_t planned;   /* for the next one */
    host_priority priority;
    int64_t some_rank; /* of the current launch that runs there */
    bool listed;       /* by the latest list */
    bool prepared;     /* for the current launch */
    bool proven;       /* it has trained since it connected */
    bool is_excluded;  /* until `retry` */
    bool was_partitioned;
    double speed;                    /* of a core: the highest that it has measured */
    double relative_speed;           /* 1 for the fastest member */
    char kernels[MAX_KERNELS_BYTES]; /* that its ranks have reported last */

    int charges;    /* for failures in quick succession; see policy/blame.c */
    int exclusions; /* in a row */
    double charge_time;
} host;

typedef struct host_table {
    const elastic_job *job;
    history *history;
    char key[17];     /* names the job's socket on each host */
    char token[17];   /* which that socket asks for */
    char sockets[48]; /* a private folder for ssh's control sockets; "" without ssh */
    bool has_launched;
    bool goes_back; /* the first launch continues the checkpoint that the job names */
    host *at;
    size_t count, capacity;
} host_table;

#define EACH_HOST(h, table)                                                            \
    for (host * (h) = (table)->at; (size_t)((h) - (table)->at) < (table)->count; (h)++)

void hosts_open(host_table *t, const elastic_job *job, history *h);

/* Waits a moment for the agents to end their ranks, perhaps remove the run folder, and exit. */
void hosts_close(host_table *t, bool removes_folder);

/* Hosts may move in memory. */
tally_status hosts_take_list(host_table *t, const host_list *list);

/* Starts the agent of an absent host.  With --sync it is called until the host is prepared. */
tally_status host_connect(host_table *t, host *h);

void host_disconnect(host *h);

/* Disconnects a host, reports why, and sets the pause before it is tried again. */
void host_fail(host_table *t, host *h, const char *reason);

/* Disconnects a host that is reachable but makes the job fail, and sets a long pause. */
void host_exclude(host_table *t, host *h, const char *reason);

/* Sends heartbeats.  Returns why the host has failed, or NULL. */
const char *host_tend(const host_table *t, host *h);

bool host_is_local(const host *h);

#endif
