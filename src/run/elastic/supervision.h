/* supervision.h — what a rank knows of the supervisor of `tally launch --elastic`. */

#ifndef TALLY_RUN_ELASTIC_SUPERVISION_H
#define TALLY_RUN_ELASTIC_SUPERVISION_H

#include "comm/network.h"

#include <stdint.h>

/* The environment variable with the numeric fields of a supervision, in their order. */
#define TALLY_SUPERVISION "TALLY_SUPERVISION"

/* The environment variables that are set if those fields are true. */
#define TALLY_AWAITS_HOST "TALLY_AWAITS_HOST"
#define TALLY_HAS_TRAINED "TALLY_HAS_TRAINED"

/* The low bits of a launch's number count the launches, and the others identify its supervisor. */
enum { SUPERVISION_LAUNCH_BITS = 20 };

/* What a launch has measured.  The supervisor passes it on to the next one, as text. */
typedef struct launch_estimates {
    uint64_t interval;    /* microseconds between checkpoints; 0: not known */
    tally_link_cost link; /* between the hosts of a site; alpha 0: not known */
} launch_estimates;

enum { MAX_ESTIMATES_BYTES = 96, MAX_KERNELS_BYTES = 192 };

typedef struct supervision {
    int socket;      /* to the supervisor, through this host's agent */
    uint64_t launch; /* rises with every launch of the run; 0: there is no supervisor */
    uint64_t saved;  /* step of the last checkpoint that the supervisor knows of */
    uint64_t seconds;  /* since the supervisor started */
    uint64_t failures; /* in that time */
    launch_estimates previous;
    bool awaits_host; /* an absent one may return with private files of its ranks */
    bool has_trained; /* in an earlier launch of this supervisor */
} supervision;

/* What the supervisor may ask for; each is one byte on the socket. */
typedef enum supervision_request {
    SUPERVISION_NOTHING = 0,
    SUPERVISION_RESTART = 'r', /* save and exit; these hosts all take part again */
    SUPERVISION_SHRINK = 'l',  /* the same, but a host leaves */
    SUPERVISION_STOP = 's'     /* the same, and no launch follows */
} supervision_request;

/* All of these are local. */
supervision supervision_find(void);
bool supervision_has_launched(uint64_t job); /* of run/checkpoint/retention/lineage.h */
supervision_request supervision_poll(const supervision *s);
void supervision_report(const supervision *s, const char *type, uint64_t value);
void supervision_report_text(const supervision *s, const char *type, const char *text);
void supervision_report_estimates(const supervision *s, launch_estimates e);

#endif
