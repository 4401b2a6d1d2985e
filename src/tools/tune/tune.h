/* tune.h — what the parts of `tally tune` share.
 *
 *     search.c      forms the groups, runs the search, prints the result
 *     settings.c    a trial's settings, and the command that reproduces it
 *     trial.c       trains trials on the ranks of a group
 *     scheduler.c   rank 0 assigns trials and collects results
 *     record.c      DIR/tune.json: the state needed to resume
 *     page.c        DIR/report.html */

#ifndef TALLY_TOOLS_TUNE_TUNE_H
#define TALLY_TOOLS_TUNE_TUNE_H

#include "tally/run.h"

#include "base/allocation.h"
#include "optim/search/search.h"
#include "plan/request/settings.h"
#include "tools/console/failure.h"
#include "tools/report/text.h"

#include <jansson.h>
#include <stdio.h>

/* The parsed command line: the same on every rank. */
typedef struct tune_plan {
    settings asked;
    tally_range ranges[TALLY_RANGES_MOST];
    size_t range_count;
    const char *search; /* spec; owned by the arguments or the record */
    uint64_t trials;
    uint64_t together;    /* ranks per trial */
    const char *out;      /* the folder; NULL: nothing is saved */
    const json_t *record; /* of a resumed search; NULL: a new one */
    /* The recipe of all trials, once tune_group_prepare has chosen it; or NULL. */
    const char *recipe;
    bool quiet;
    bool starts_at_center; /* the first trial has the middle of each range */
    bool covers_grid;      /* enough trials begin with each combination of the lists */
    /* Optional: trains an open run, and gives the value to minimize in place of its loss. */
    tally_status (*train)(void *context, tally_run *run, double *score);
    void *context;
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

/* Runs a search whose trials use all ranks of c, and only returns its result.  Collective. */
tally_status tune_search_best(tune_plan *plan, tally_comm *c, tally_trial *best);

/* ---- settings.c ---- */

/* Sets the plan's settings, the values at position `at` (NULL: none) and the size of
 * the validation set (0: unchanged).  Local. */
tally_status tune_settings_take(settings *s, const tune_plan *plan, const double *at,
                                uint64_t validate);

/* Converts the settings to and from an array of [origin, name, value].  The caller
 * owns the array; NULL: no memory. */
json_t *tune_settings_json(const settings *s);
tally_status tune_settings_read(settings *asked, const json_t *all);

/* Parses "lr=1e-4..1" into the next range.  Returns TALLY_OPTION, also if a run has no
 * such option or value. */
tally_status tune_settings_vary(tune_plan *plan, const char *text);

/* Adds the command that reproduces a trial. */
void tune_settings_command(const tune_plan *plan, const double *at, uint64_t validate,
                           tally_strbuf *text);

/* Adds "lr=0.01 batch-size=64". */
void tune_settings_values(const tune_plan *plan, const double *at, tally_strbuf *text);

/* Whether a value is at the edge of its range.  Warns of each, unless `subject` is NULL. */
bool tune_settings_check_edges(const tune_plan *plan, const double *at,
                               const char *subject);

/* ---- messages between a group's leader and rank 0 ---- */

/* A trial's result or intermediate loss. */
typedef struct tune_report {
    int64_t trial;        /* -1: the first request */
    uint64_t check_epoch; /* epoch of this pruning check; 0: the trial has finished */
    bool stopped;         /* by a signal; it is repeated on resume */
    bool cut;
    uint64_t epochs;
    double loss, accuracy, seconds;
    char why[256];
} tune_report;

typedef struct tune_reply {
    int64_t trial;       /* to train next; -1: none is left */
    bool continues;      /* the result of a pruning check */
    uint64_t next_check; /* epoch of the next pruning check; UINT64_MAX: none */
    double at[TALLY_RANGES_MOST];
} tune_reply;

/* Rank 0's state of the search. */
typedef struct tune_scheduler {
    tune_plan *plan;
    tally_comm *all;
    tally_search search;
    uint64_t validate;
    size_t ended;             /* trials */
    bool stopped;             /* by a signal */
    struct tune_peer *peers;  /* the other groups */
    tally_request **requests; /* one of each peer */
    size_t peer_count;
    struct tally_lock *lock; /* owned: of plan->out, once it is claimed */
    bool opens_folder;       /* without plan->out, once the search is long */
    double began_at;
    tally_arena arena;
} tune_scheduler;

/* ---- trial.c ---- */

/* What the trials of a group have in common. */
typedef struct tune_group {
    tune_plan *plan;           /* this rank's copy */
    tally_comm *all, *comm;    /* every rank; those of the group */
    tune_scheduler *scheduler; /* on rank 0 */
    uint64_t validate;         /* default size of the validation set */
} tune_group;

/* Sets g->validate to a tenth of the training set if there is no validation set, chooses the recipe, and
 * rejects options that cannot be searched.  Collective over the group. */
tally_status tune_group_prepare(tune_group *g, const tally_search *s);

/* Trains the assigned trials until none is left.  Collective over all ranks. */
tally_status tune_group_work(tune_group *g);

/* ---- scheduler.c, on rank 0 ---- */

/* d is zeroed, and may be closed without being opened. */
tally_status tune_scheduler_open(tune_scheduler *d, tally_comm *all, tune_plan *plan,
                                 uint64_t validate);

/* Computes the reply to a report.  Local. */
tally_status tune_scheduler_answer(tune_scheduler *d, const tune_report *report,
                                   tune_reply *reply);

/* Answers pending reports; with `wait`, until all groups are done. */
tally_status tune_scheduler_serve(tune_scheduler *d, bool wait);

/* Sends a report from another rank and waits for the reply. */
tally_status tune_scheduler_ask(tally_comm *all, const tune_report *report,
                                tune_reply *reply);

void tune_scheduler_close(tune_scheduler *d);

/* ---- record.c ---- */

/* Reads a folder's record, owned by the caller.  Returns TALLY_FILE or TALLY_FORMAT. */
tally_status tune_record_read(json_t **record, const char *folder);

/* Fills the plan from its record, keeping what the command line overrides. */
tally_status tune_record_take(tune_plan *plan, const json_t *record);

/* Restores the finished trials. */
tally_status tune_record_trials(const tune_plan *plan, tally_trial *trials,
                                size_t count);

/* Replaces FOLDER/tune.json atomically. */
tally_status tune_record_write(const tune_plan *plan, const tally_search *s,
                               uint64_t validate);

/* ---- page.c ---- */

/* Writes the page if there is a folder, and prints the importances unless `to` is
 * NULL. */
tally_status tune_page_write(const tune_plan *plan, const tally_search *s,
                             uint64_t validate, FILE *to);

#endif
