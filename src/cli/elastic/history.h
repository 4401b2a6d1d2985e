/* history.h — OUT/elastic.json: what a supervisor needs to take over from another, and the
 * changes that the report shows.  Every host of the job has a copy. */

#ifndef TALLY_CLI_ELASTIC_HISTORY_H
#define TALLY_CLI_ELASTIC_HISTORY_H

#include "tally/status.h"

#include "run/elastic/supervision.h"

#include <jansson.h>
#include <stdint.h>

typedef struct history {
    char id[17];      /* of the run */
    char command[17]; /* a hash of the arguments of tally train */
    int64_t term; /* of the supervisor; each one has a higher term than those before */
    int64_t launch; /* launches so far */
    int64_t ranks;
    int64_t threads; /* of a rank, as -n auto has chosen them; else 0 */
    json_t *options; /* resolved, of a command without --resume; else NULL */
    char kernels[MAX_KERNELS_BYTES]; /* of the host on which the run began */
    int64_t saved; /* the step of the last checkpoint that had its copies */
    json_t *events;
    bool changed; /* since the hosts were told */
} history;

void history_open(history *h, const char *command);
void history_close(history *h);

/* Continues the stored history of the same run. */
void history_adopt(history *h, const json_t *stored);

/* Makes the term higher than `earlier` and, as far as clocks agree, than any other. */
void history_raise_term(history *h, int64_t earlier);

/* Rises with every launch of every supervisor. */
int64_t history_launch_id(const history *h);

/* Records an event, and prints it as one line if asked to. */
void history_add(history *h, bool prints, const char *format, ...) TALLY_PRINTF(3, 4);

json_t *history_json(const history *h);

/* text <- 16 random hexadecimal digits. */
void random_name(char text[17]);

#endif
