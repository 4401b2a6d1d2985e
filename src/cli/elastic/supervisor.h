/* supervisor.h — the state of the supervisor, for supervisor.c and the files of supervisor/. */

#ifndef TALLY_CLI_ELASTIC_SUPERVISOR_H
#define TALLY_CLI_ELASTIC_SUPERVISOR_H

#include "cli/elastic/file_relay.h"
#include "cli/elastic/mpirun.h"
#include "cli/elastic/outcome.h"
#include "cli/elastic/policy/partition.h"
#include "run/elastic/supervision.h"

typedef enum launch_phase {
    LAUNCH_NONE,      /* waiting for hosts */
    LAUNCH_PREPARING, /* the agents end the ranks of earlier launches */
    LAUNCH_JOINING,   /* mpirun starts the wrappers */
    LAUNCH_OPENING,   /* tally train fetches the checkpoint and reads its data */
    LAUNCH_TRAINING
} launch_phase;

typedef struct launch {
    launch_phase phase;
    double since; /* it has been in this phase */
    uint64_t joined;
    size_t first_host;             /* the index of the host of rank 0 */
    char address[HOST_NAME_BYTES]; /* at which the others reach it */
    int64_t port;                  /* that is free there */
    supervision_request request;
    double request_time;
    double mpirun_end; /* 0 while it runs */
    bool awaits_host;  /* its ranks take no checkpoint that lacks private files */
    bool lost_host, progressed;
    outcome outcome;
} launch;

typedef struct supervisor {
    elastic_job job;
    discovery discovery;
    history history;
    host_table hosts;
    mpirun mpirun;
    launch launch;
    partition_detector partitions;
    file_relay files;
    json_t *manifest; /* of a run with --resume */
    bool knows_run;   /* the first hosts have been asked what they hold */
    bool redundant;   /* the members have trained together since the last loss */
    bool incomplete;  /* they lack parts of the checkpoint */
    bool has_waited;  /* all of --host-wait for those parts, since the last loss */
    bool has_trained; /* in any launch of this supervisor */
    bool announced;   /* that the job waits */
    uint64_t restarts;
    uint64_t exclusions; /* of hosts, since the last progress */
    int repeats;         /* failures in a row without progress or a lost host */
    int64_t max_saved;   /* the highest step of any checkpoint */
    double begun;        /* when the supervisor started */
    double interrupted;  /* when training last stopped */
    char estimates[MAX_ESTIMATES_BYTES]; /* of the last launch that has trained */
    bool keeps_result;                   /* of a run without --output */
    bool done;
    int code;
} supervisor;

/* Connects the host if that is due, takes its messages, and notices its loss. */
tally_status members_serve(supervisor *s, host *h);

/* Returns false if the host is excluded for what its folder holds. */
bool members_check_folder(supervisor *s, host *h, bool may_change_run);

/* host_exclude, which also ends a launch that the host takes part in. */
void members_exclude(supervisor *s, host *h, const char *reason);

/* Begins a launch on the planned hosts. */
void launch_prepare(supervisor *s);

/* Takes a message of an agent about the current launch. */
tally_status launch_take(supervisor *s, host *h, const json_t *message);

/* Sends a message to the agents of the members. */
void launch_tell(supervisor *s, const char *type, int value);
void launch_share_history(supervisor *s);

void launch_request_stop(supervisor *s, supervision_request request);

/* Whether its outcome is known, and mpirun has had time to pass on the last output. */
bool launch_is_over(supervisor *s);

/* Kills whatever is left of it. */
void launch_end(supervisor *s);

#endif
