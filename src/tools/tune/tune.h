/* tune.h — what the parts of `tally tune` share.
 *
 *     tune.c        words -> plan, on every rank; groups; the end
 *     settings.c    what a trial sets, and the words that do the same again
 *     trial.c       one trial on the ranks of a group
 *     scheduler.c        rank 0 hands out trials and hears what came of them
 *     record.c      DIR/tune.json: all that a search needs to go on
 *     page.c        DIR/report.html: what mattered */

#ifndef TALLY_TOOLS_TUNE_TUNE_H
#define TALLY_TOOLS_TUNE_TUNE_H

#include "tally/run.h"

#include "optim/search/search.h"
#include "tools/console/failure.h"
#include "tools/report/text.h"

#include <jansson.h>
#include <stdio.h>

/* What the words say: the same on every rank, and nobody changes it. */
typedef struct tune_plan {
    tally_run asked; /* its settings alone */
    tally_range ranges[TALLY_RANGES_MOST];
    size_t range_count;
    const char *search; /* spec; owned by `words` or the record */
    uint64_t trials;
    uint64_t together;    /* ranks that train a trial */
    const char *out;      /* the folder; NULL: nothing is kept */
    const json_t *record; /* of a search that goes on; NULL: a new one */
    bool quiet;
} tune_plan;

/* ---- search.c ---- */

typedef struct tune_job {
    cli_failure *failure;
    tune_plan plan;
    bool json;
    tally_status asked; /* of parsing the arguments; agreed on once there are ranks */
} tune_job;

/* Runs the search and prints the best command.  context: a tune_job.  Collective. */
tally_status tune_search_run(tally_comm *c, void *context);

/* ---- settings.c ---- */

/* run <- settings of the plan, of a trial at this place (NULL: without), and held-out rows
 * where nobody has said how many; 0: none.  Local. */
tally_status tune_settings_take(tally_run *run, const tune_plan *plan, const double *at,
                                uint64_t validate);

/* The settings as an array of [origin, name, value], owned by the peer; NULL: no memory.
 * And back. */
json_t *tune_settings_json(const tally_run *asked);
tally_status tune_settings_read(tally_run *asked, const json_t *settings);

/* Reads "rate=1e-4..1" into the next range.  Returns TALLY_OPTION, also where a run has no
 * such option or value. */
tally_status tune_settings_vary(tune_plan *plan, const char *text);

/* The command that trains what a trial has trained. */
void tune_settings_command(const tune_plan *plan, const double *at, uint64_t validate,
                           report_text *text);

/* "rate=0.01 batch=64" */
void tune_settings_values(const tune_plan *plan, const double *at, report_text *text);

/* ---- between a group's first rank and rank 0 ---- */

/* What came of a trial, or how far it is. */
typedef struct tune_report {
    int64_t trial; /* -1: there was none yet */
    uint64_t
        check_epoch; /* the epoch behind which it is to be judged; 0: it has ended */
    bool stopped;    /* by a signal: it has to be tried again */
    bool cut;
    uint64_t epochs;
    double loss, accuracy, seconds;
    char why[256];
} tune_report;

typedef struct tune_reply {
    int64_t trial;  /* to train next; -1: there is no more */
    bool continues; /* the one that was to be judged */
    uint64_t
        next_check; /* the epoch behind which the trial is judged next; UINT64_MAX: none */
    double at[TALLY_RANGES_MOST];
} tune_reply;

typedef struct tune_scheduler tune_scheduler;

/* ---- trial.c ---- */

/* What the trials of a group have in common. */
typedef struct tune_group {
    const tune_plan *plan;
    tally_comm *all, *comm;    /* every rank; those of the group */
    tune_scheduler *scheduler; /* on rank 0 */
    uint64_t validate;         /* rows held out, where nobody has said */
} tune_group;

/* g->validate <- a tenth of the training rows, where nothing else holds out any.  Refuses
 * what cannot be searched.  Collective over the group. */
tally_status tune_group_prepare(tune_group *g, const tally_search *s);

/* Trains what the scheduler hands out until there is no more.  Collective over all. */
tally_status tune_group_work(tune_group *g);

/* ---- scheduler.c, on rank 0 ---- */

tally_status tune_scheduler_open(tune_scheduler **scheduler, tally_comm *all,
                                 const tune_plan *plan, uint64_t validate);

/* reply <- what to do, for whoever reports.  Local. */
tally_status tune_scheduler_answer(tune_scheduler *d, const tune_report *report,
                                   tune_reply *reply);

/* Answers whoever has asked; `wait`: until nobody has anything left to do. */
tally_status tune_scheduler_serve(tune_scheduler *d, bool wait);

/* From any other rank. */
tally_status tune_scheduler_ask(tally_comm *all, const tune_report *report,
                                tune_reply *reply);

/* The search so far; whether a signal stopped it; trials that have ended. */
const tally_search *tune_scheduler_search(const tune_scheduler *d);
bool tune_scheduler_stopped(const tune_scheduler *d);
size_t tune_scheduler_ended(const tune_scheduler *d);
void tune_scheduler_close(tune_scheduler *d); /* NULL is fine */

/* ---- record.c ---- */

/* *record <- that of a folder, owned by the peer.  TALLY_FILE, TALLY_FORMAT. */
tally_status tune_record_read(json_t **record, const char *folder);

/* plan <- ranges, settings, and what nobody has said overrides, of its record. */
tally_status tune_record_take(tune_plan *plan, const json_t *record);

/* trials <- those that had ended. */
tally_status tune_record_trials(const tune_plan *plan, tally_trial *trials,
                                size_t count);

/* Replaces FOLDER/tune.json at once or not at all. */
tally_status tune_record_write(const tune_plan *plan, const tally_search *s,
                               uint64_t validate);

/* ---- page.c ---- */

/* Writes the page, where there is a folder, and says what mattered. */
tally_status tune_page_write(const tune_plan *plan, const tally_search *s,
                             uint64_t validate, FILE *to);

#endif
