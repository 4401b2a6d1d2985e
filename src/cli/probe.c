/* probe.c — `tally probe`: what the loss looks like around the weights of a run.
 *
 * Model and data come from the manifest of the run folder, weights from its newest good
 * checkpoint.  Any number of ranks share the rows.  What is found is told, and kept among the
 * metrics of that step, where `tally report` finds it. */

#include "base/file.h"
#include "run/checkpoint/description.h"
#include "run/config/config.h"
#include "run/metrics/probe_output.h"
#include "run/metrics/probes.h"
#include "tools/console/arguments.h"
#include "tools/console/command.h"
#include "tools/console/help.h"
#include "tools/console/json.h"
#include "tools/console/table.h"
#include "tools/console/weights.h"
#include "tools/console/words.h"
#include "tools/report/folder.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

typedef struct job {
    cli_failure *failure;
    bool help, json;
    const char *folder;
    json_t *options;    /* resolved; owned */
    tally_status asked; /* of reading the words; agreed on once there are ranks */
} job;

static const char *const used[] = {
    "probe",   "comm",     "data",     "model",   "loss",   "batch",    "seed",
    "threads", "patience", "validate", "adapter", "freeze", "base_hash"};

static bool takes(const char *name)
{
    size_t length = strcspn(name, ".");

    for (size_t i = 0; i < sizeof used / sizeof *used; i++)
        if (strlen(used[i]) == length && strncmp(used[i], name, length) == 0)
            return true;
    return false;
}

/* Where the run was, and what it measured itself, binds nobody. */
static bool inherits(const char *name)
{
    if (strcmp(name, "trainer") == 0 || strcmp(name, "task") == 0 ||
        strcmp(name, "game") == 0)
        return true;
    return takes(name) && strcmp(name, "comm") != 0 && strcmp(name, "threads") != 0 &&
           strcmp(name, "probe") != 0;
}

static tally_status resolve(job *j, tally_run *run)
{
    json_t *description;

    TALLY_TRY(tally_description_read(&description, j->folder));
    tally_status status = tally_config_read(run, j->folder, description, inherits);
    json_decref(description);
    TALLY_TRY(status);
    TALLY_TRY(tally_config_resolve(run));
    TALLY_TRY(cli_weights_leave_trainer(run));
    if (strcmp(run->options->probe, "none") == 0)
        return TALLY_FAIL(OPTION,
                          "name a probe, as in tally probe %s --probe "
                          "spectrum; tally info probe lists them",
                          j->folder);
    j->options = tally_config_json(run->options);
    return j->options ? TALLY_OK : TALLY_FAIL(OPTION, "%s", tally_error_sentence());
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
    char path[TALLY_PATH_MOST];

    TALLY_TRY(tally_path(path, "%s/metrics.jsonl", folder));
    if (!tally_file_exists(path)) return TALLY_OK;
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
    TALLY_TRY(tally_broadcast(c, 0, pace, sizeof pace));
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

static tally_status look(const job *j, tally_run *run, tally_comm *c)
{
    uint64_t step = 0;
    cli_table t;

    TALLY_TRY(cli_meet(c, j->asked));
    TALLY_TRY(tally_config_take(run, j->options, NULL));
    run->like = j->folder;
    TALLY_TRY(tally_run_open(run, c));
    TALLY_TRY(tally_agree(c, check_history(run)));
    TALLY_TRY(cli_weights_load(run, j->folder, &step));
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

static tally_status on_rank(tally_comm *c, void *context)
{
    const job *j = context;
    tally_run run = {0};
    tally_status status = look(j, &run, c);

    status = cli_failure_on_rank(j->failure, c, status);
    tally_run_close(&run);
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
    cli_help_names(stdout, used + 1, sizeof used / sizeof *used - 1);
    fputs(".\n", stdout);
}

static tally_status run_probe(cli_failure *failure, int count, char *const *words)
{
    job j = {.failure = failure};
    const cli_flag flags[] = {
        {"json", NULL, &j.json, NULL, "one line of JSON on standard output"},
        CLI_LAST_FLAGS(&j.help),
    };
    const cli_grammar grammar = {"tally probe", flags, takes, false};
    bool named = count > 0 && words[0][0] != '-';
    tally_run run = {0};
    tally_status status = TALLY_OK;

    if (named) j.folder = words[0];
    j.asked = cli_arguments_read(&grammar, count - named, words + named, &run);
    if (j.help) {
        print_help(flags);
    } else {
        if (!j.asked && !named)
            j.asked =
                TALLY_FAIL(OPTION, "tally probe needs a run folder first, such as "
                                   "tally probe runs/a --probe spectrum");
        if (!j.asked) j.asked = resolve(&j, &run);
        status = tally_launch(j.asked ? "auto" : run.options->comm, on_rank, &j);
    }
    json_decref(j.options);
    tally_config_close(&run);
    return status;
}

const cli_command cli_probe = {
    "probe", "measure the Hessian and loss landscape at saved weights", run_probe};
