/* probe.c — `tally probe`: what the loss looks like around the weights of a run.
 *
 * Model and data come from the manifest of the run folder, weights from its newest good
 * checkpoint.  Any number of ranks share the rows.  What is found is told, and kept among the
 * metrics of that step, where `tally report` finds it. */

#include "base/system/directory.h"
#include "comm/comm.h"
#include "data/messages/advice.h"
#include "run/config/config.h"
#include "run/metrics/probe_output.h"
#include "run/metrics/probes.h"
#include "tools/console/command.h"
#include "tools/console/help.h"
#include "tools/console/json.h"
#include "tools/console/saved_run.h"
#include "tools/console/table.h"
#include "tools/console/words.h"
#include "tools/report/folder.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

typedef struct job {
    bool help, json;
    const char *folder;
} job;

/* The probes that the run itself had are not inherited. */
static bool takes(const char *name)
{
    return cli_saved_takes(name) || tally_config_field_is_of(name, "probe");
}

static tally_status resolve(void *context, tally_run *run)
{
    const job *j = context;

    if (!j->folder)
        return TALLY_FAIL(OPTION, "tally probe needs a run folder first, such as "
                                  "tally probe runs/a --probe spectrum");
    run->like = j->folder;
    TALLY_TRY(cli_saved_read(run, j->folder, false, cli_saved_inherits));
    TALLY_TRY(tally_config_resolve(run));
    TALLY_TRY(cli_saved_leave_trainer(run));
    if (strcmp(run->options->probe, "none") == 0)
        return TALLY_FAIL(OPTION,
                          "name a probe, as in tally probe %s --probe "
                          "spectrum; tally info probe lists them",
                          TALLY_QUOTED(j->folder));
    return TALLY_OK;
}

/* ---- how the run went ---- */

static double option_of(const report_run *r, const char *name)
{
    return strtod(report_run_option(r, name), NULL);
}

/* The last rate, and the samples of a step; NAN where the folder does not tell. */
static void read_pace(const char *folder, double pace[2])
{
    report_run r = {0};

    pace[0] = pace[1] = (double)NAN;
    if (report_run_open(&r, folder) == TALLY_OK) {
        double ranks = json_number_value(json_object_get(r.manifest, "ranks"));

        pace[0] = report_run_last(&r, "rate");
        pace[1] = ranks * option_of(&r, "batch") * option_of(&r, "accumulate");
    }
    report_run_close(&r);
    tally_error_clear();
}

/* ---- what is found ---- */

static const cli_column columns[] = {
    {"probe",  "probe",  -11, 0},
    {"figure", "figure", -11, 0},
    {"value",  "value",  12,  0},
    {NULL,     NULL,     0,   0}
};

static void print(cli_table *t, const char *probe, const tally_finding *found)
{
    for (size_t i = 0; i < found->count; i++) {
        double value = found->figures[i].value;
        char text[32];

        cli_table_text(t, probe);
        cli_table_text(t, found->figures[i].name);
        snprintf(text, sizeof text, "%.6g", value);
        if (t->style == CLI_JSON)
            cli_table_number(t, value);
        else
            cli_table_text(t, text);
    }
}

/* A file of weights, or one checkpoint, has no metrics; and a run that trains writes its
 * own. */
static tally_status keep(const char *folder, const char *probe, uint64_t step,
                         const tally_finding *found)
{
    bool exists;

    TALLY_TRY(tally_directory_has(folder, "metrics.jsonl", &exists));
    if (!exists) return TALLY_OK;
    tally_status status = tally_probe_output_append(folder, probe, step, found);
    if (status != TALLY_BUSY) return status;
    cli_say(stderr,
            "tally: warning: the result was not saved: ", tally_error_sentence());
    tally_error_clear();
    return TALLY_OK;
}

static tally_status measure(const job *j, tally_run *run, uint64_t step, cli_table *t)
{
    tally_comm *c = run->comm;
    double pace[2];

    if (c->rank == 0) read_pace(j->folder, pace);
    TALLY_TRY(comm_broadcast(c, 0, pace, sizeof pace));
    const tally_probe_point at = {run->w, pace[0], pace[1]};
    for (size_t i = 0; i < run->probes->count; i++) {
        const char *name = run->probes->at[i].ops->about.name;
        tally_finding found;
        tally_status status = tally_probes_measure(run, i, at, &found);

        if (!status && c->rank == 0) {
            print(t, name, &found);
            status = keep(j->folder, name, step, &found);
        }
        free(found.cells);
        TALLY_TRY(tally_agree(c, status));
    }
    return TALLY_OK;
}

static tally_status print_json(const tally_run *run, uint64_t step, cli_table *t)
{
    json_t *json = json_pack("{s:I, s:i, s:o}", "step", (json_int_t)step, "ranks",
                             run->comm->size, "figures", cli_table_take(t));

    if (!json) return TALLY_FAIL(MEMORY, "no memory for the figures as JSON");
    return cli_json_print(json);
}

/* ---- the command ---- */

static tally_status check_history(const tally_run *run)
{
    for (size_t i = 0; i < run->probes->count; i++)
        if (run->probes->at[i].ops->follows)
            return TALLY_FAIL(
                OPTION,
                "probe %s works only during training: use tally train --probe %s",
                run->probes->at[i].ops->about.name, run->probes->at[i].ops->about.name);
    return TALLY_OK;
}

static tally_status look(const void *context, tally_run *run)
{
    const job *j = context;
    tally_comm *c = run->comm;
    uint64_t step = 0;
    cli_table t;

    TALLY_TRY(tally_agree(c, check_history(run)));
    TALLY_TRY(cli_saved_load(run, j->folder, &step));
    if (c->rank == 0) {
        if (!j->json) printf("weights of step %llu\n\n", (unsigned long long)step);
        cli_table_open(&t, j->json ? CLI_JSON : CLI_TEXT, columns);
    }
    tally_status status = measure(j, run, step, &t);
    if (c->rank != 0) return status;
    if (!status && j->json) status = print_json(run, step, &t);
    cli_table_close(&t);
    return status;
}

static void print_help(const cli_flag *flags)
{
    fputs("tally probe RUN --probe NAME ... [--option value | --option=value] ...\n\n"
          "  RUN                         a run folder of tally train --output, or one\n"
          "                              checkpoint\n"
          "  --probe NAME                what to measure; may be repeated\n",
          stdout);
    cli_help_flags(stdout, flags);
    fputs(
        "\n`tally info probe` lists what can be measured, `tally info probe trace` its "
        "options.\nOther options of tally train that apply:",
        stdout);
    cli_saved_print_options();
    fputs(".\n", stdout);
}

static tally_status run_probe(cli_failure *failure, int count, char *const *words)
{
    job j = {0};
    const cli_flag flags[] = {
        {"json", NULL, &j.json, NULL, "one line of JSON on standard output"},
        CLI_LAST_FLAGS(&j.help),
    };
    const cli_grammar grammar = {"tally probe", flags, takes};
    const cli_saved_command command = {&grammar, &j.folder, &j.help, print_help,
                                       resolve,  look,      &j};

    return cli_saved_run(&command, failure, count, words);
}

const cli_command cli_probe = {
    "probe", "measure the Hessian and loss landscape at saved weights", run_probe};
