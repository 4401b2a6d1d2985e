/* stall_detector.h — the watchdog's decisions: who holds up a run, and whether the run ends.
 *
 * A state machine without sockets, threads or a clock; watch.c supplies those. */

#ifndef TALLY_COMM_MONITOR_STALL_DETECTOR_H
#define TALLY_COMM_MONITOR_STALL_DETECTOR_H

#include "comm/monitor/survey.h"

enum {
    HEARTBEATS_PER_STALL_TIMEOUT = 10,
    STALL_MESSAGE_MAX = 16 + sizeof(tally_row) /* bytes */
};

typedef struct stall_detector stall_detector;

typedef struct stall_detector_ops {
    /* The message may be lost. */
    void (*send)(void *context, int to, const void *message, size_t bytes);
    /* Fills in this rank's zeroed answer, except `answered` and `stalled`. */
    void (*describe)(void *context, tally_row *row);
    const char *(*host)(void *context, int rank);
    /* What the kernel knows of a rank that does not answer. */
    tally_fate (*query)(void *context, int rank);
    void (*warn)(void *context, const char *sentence);
    void (*print)(void *context, const char *text);
    /* This rank is about to make all ranks exit. */
    void (*report_abort)(void *context, int code);
    void (*exit)(void *context, int code);
    /* May be NULL.  The job is ending, and the last print was about a rank that does not answer. */
    void (*advise)(void *context);
} stall_detector_ops;

typedef struct stall_detector_config {
    int rank, size;
    double timeout;       /* seconds in one wait that end the run; may be infinite */
    double stall_timeout; /* seconds between warnings */
    bool awaits_progress; /* no timeout while some rank computes or receives messages */
    const stall_detector_ops *ops;
    void *context;
    const int *job_ranks; /* borrowed: as in a tally_survey */
} stall_detector_config;

/* The state of the detector's own rank at a tick. */
typedef struct rank_sample {
    bool waits;
    double age;        /* of its wait or its oldest collective, in seconds */
    double cpu;        /* seconds that it has used; negative: unknown */
    uint64_t received; /* changes with each message */
    bool is_stopping;  /* a signal has asked it to */
    bool is_aborting;
    bool wants_warning, wants_report; /* requested since the last tick */
    bool needs_all_ranks;             /* a dead rank ends the run, before any timeout */

    double
        max_silence; /* a wait this long ends the run if some rank does not respond */
    int receivers;   /* the first so many ranks get heartbeats */
    double period;   /* between heartbeats */
    /* The run ends if one of the first so many ranks has been silent for so many seconds. */
    int required;
    double required_silence;
} rank_sample;

tally_status stall_detector_open(stall_detector **d,
                                 const stall_detector_config *config, double now);
void stall_detector_close(stall_detector *d); /* NULL is fine */

/* Sends what is due and acts on timeouts.  Call it after each batch of messages, after a request
 * of the rank, and at the latest at the time that it returns. */
double stall_detector_tick(stall_detector *d, const rank_sample *sample, double now);

/* An authentic message has arrived.  One of the wrong length is ignored. */
void stall_detector_receive(stall_detector *d, int from, const void *message,
                            size_t bytes, double now);

/* Whether an aborting rank is done with the table of all ranks.  Any thread. */
bool stall_detector_allows_abort(const stall_detector *d);

/* Seconds since that rank's last heartbeat; negative if none has arrived.  Any thread. */
double stall_detector_heartbeat_age(const stall_detector *d, int rank);

/* Seconds without a sign of life of a rank whose last message came `quiet` seconds ago.  Without
 * heartbeats that is 0 until the timeout. */
double stall_silence(double heartbeat_age, double quiet, double timeout);

#endif
