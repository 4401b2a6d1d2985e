/* tune.c — `tally tune`: trains again and again, and says which options were best.
 *
 *     this process   words, or the record of a search that goes on -> plan
 *     every rank     groups; what a trial sets; trials: tune/trial.c
 *     rank 0         hands out trials: tune/desk.c; the page and the command at the end
 *
 * Ranks need nothing but each other: no database, no server. */

#include "tools/tune/tune.h"

#include "base/file.h"
#include "base/status.h"
#include "base/text.h"
#include "run/checkpoint/lock.h"
#include "run/config/config.h"
#include "run/config/precedence.h"
#include "tools/console/arguments.h"
#include "tools/console/command.h"
#include "tools/console/help.h"
#include "tools/console/json.h"
#include "tools/console/words.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

typedef struct job {
    cli_failure *failure;
    bool help, json;
    const char *vary[TALLY_RANGES_MOST + 2], *trials, *together, *resume;
    json_t *record;
    tune_plan plan;
    tally_status asked; /* of reading the words; agreed on once there are ranks */
} job;

/* ---- the end ---- */

static tally_status print_json(const tune_plan *plan, const tally_search *s,
                               const tally_trial *best, const char *command,
                               double seconds)
{
    json_t *values = json_object();
    char text[TALLY_CHOSEN_MOST];
    size_t ended = 0, number = (size_t)(best - s->trials) + 1;

    for (size_t i = 0; i < s->count; i++)
        ended += s->trials[i].state == TALLY_TRIAL_ENDED;
    for (size_t d = 0; d < plan->range_count; d++) {
        tally_range_print(&plan->ranges[d], best->at[d], text);
        json_object_set_new(values, plan->ranges[d].name, json_string(text));
    }
    return cli_json_print(json_pack("{s:I s:I s:o s:o s:o s:o s:s}", "trials",
                                    (json_int_t)ended, "best", (json_int_t)number,
                                    "values", values, "validate_loss",
                                    cli_json_number(best->loss), "validate_accuracy",
                                    cli_json_number(best->accuracy), "seconds",
                                    cli_json_number(seconds), "command", command));
}

static const char *last_reason(const tally_search *s)
{
    const char *why = "";

    for (size_t i = 0; i < s->count; i++)
        if (s->trials[i].why[0]) why = s->trials[i].why;
    return why;
}

static tally_status conclude(const job *j, const tune_group *g, double seconds)
{
    const tally_search *s = tune_desk_search(g->desk);
    const tally_trial *best = tally_search_best(s);
    report_text command = {0};
    char time[CLI_QUANTITY_MOST];

    if (!best)
        return TALLY_FAIL(DIVERGED, "all %zu trials failed; the last error: %s",
                          s->count, last_reason(s));
    TALLY_TRY(tune_page_write(&j->plan, s, g->validate, j->plan.quiet ? NULL : stderr));
    if (!j->plan.quiet)
        fprintf(
            stderr,
            "%zu trials in %s%s; the best is trial %zu, with validation loss %.4g:\n",
            s->count, cli_words_seconds(seconds, time),
            g->all->ops->spend ? " (simulated)" : "", (size_t)(best - s->trials) + 1,
            best->loss);
    tune_settings_tell(&j->plan, best->at, g->validate, &command);
    tally_status status = report_text_check(&command);
    if (!status && j->json)
        status = print_json(&j->plan, s, best, command.at, seconds);
    else if (!status)
        puts(command.at);
    report_text_close(&command);
    return status;
}

/* All ranks know of it, wherever the signal came. */
static tally_status stopped(const job *j, const tune_group *g)
{
    char what[128];

    snprintf(what, sizeof what, "stopped by a signal after %zu of %llu trials",
             tune_desk_ended(g->desk), (unsigned long long)j->plan.trials);
    if (j->plan.out)
        return TALLY_FAIL(STOPPED, "%s; resume with tally tune --resume %s", what,
                          j->plan.out);
    return TALLY_FAIL(STOPPED, "%s; nothing was saved because there is no --output",
                      what);
}

/* ---- on each rank ---- */

/* What rank 0 says of the whole search is not about rank 0. */
static tally_status agree(tally_comm *all, tally_status mine)
{
    static const char who[] = "rank 0: ";
    tally_status status = tally_agree(all, mine);
    const char *sentence = tally_error_sentence();

    if (!status || strncmp(sentence, who, strlen(who)) != 0) return status;
    char rest[1024];
    snprintf(rest, sizeof rest, "%s", sentence + strlen(who));
    return tally_error_adopt(status, rest);
}

static tally_status survey(const job *j, tune_group *g)
{
    tally_search s = {.ranges = j->plan.ranges, .range_count = j->plan.range_count};

    TALLY_TRY(tally_search_open(&s, j->plan.search));
    tally_status status = tune_group_survey(g, &s);
    tally_search_close(&s);
    return status;
}

static tally_status search(const job *j, tune_group *g, tally_lock *lock)
{
    const char *out = j->plan.out;
    tally_status status = TALLY_OK;

    if (g->all->rank == 0 && out) status = tally_directory_make(out);
    if (g->all->rank == 0 && out && !status) status = tally_lock_take(lock, out);
    if (g->all->rank == 0 && !status)
        status = tune_desk_open(&g->desk, g->all, &j->plan, g->validate);
    TALLY_TRY(agree(g->all, status));
    double begin = tally_now(g->all);
    tally_stop_on_signals();
    TALLY_TRY(tune_group_work(g));
    if (g->all->rank == 0)
        status = tune_desk_stopped(g->desk) ? stopped(j, g)
                                            : conclude(j, g, tally_now(g->all) - begin);
    return agree(g->all, status);
}

static tally_status tune(const job *j, tune_group *g, tally_lock *lock)
{
    tally_comm *all = g->all;
    int together = (int)j->plan.together;

    TALLY_TRY(cli_meet(all, j->asked));
    if (j->plan.together > (uint64_t)all->size || all->size % together != 0)
        return agree(
            all, TALLY_FAIL(OPTION,
                            "%d ranks cannot be divided into groups of --together %llu",
                            all->size, (unsigned long long)j->plan.together));
    TALLY_TRY(tally_comm_split(all, all->rank / together, all->rank, &g->comm));
    TALLY_TRY(agree(all, survey(j, g)));
    return search(j, g, lock);
}

static tally_status on_rank(tally_comm *c, void *context)
{
    const job *j = context;
    tune_group g = {.plan = &j->plan, .all = c};
    tally_lock lock = TALLY_LOCK_NONE;
    tally_status status = tune(j, &g, &lock);
    bool together = !status || tally_error_agreed();

    status = cli_failure_on_rank(j->failure, c, status);
    tune_desk_close(g.desk);
    tally_lock_release(&lock);
    if (g.comm && together) tally_comm_close(g.comm);
    return status;
}

/* ---- words ---- */

/* What a search that goes on may be told anew: where and how it runs. */
static tally_status check_anew(const tally_run *asked)
{
    static const char *const may[] = {"comm", "threads", "timeout", "patience"};
    const settings *s = asked->config;
    char label[TALLY_LABEL_MOST];

    for (size_t i = 0; s && i < s->count; i++) {
        bool found = false;

        for (size_t k = 0; k < sizeof may / sizeof *may; k++)
            found |= strcmp(may[k], s->at[i].name) == 0;
        if (!found)
            return TALLY_FAIL(
                OPTION,
                "a resumed search keeps its options: leave --%s out, or start a new search",
                tally_flag_label(s->at[i].name, label));
    }
    return TALLY_OK;
}

static tally_status read_record(job *j)
{
    tune_plan *plan = &j->plan;
    tally_run anew = plan->asked;

    TALLY_TRY(check_anew(&anew));
    if (j->vary[0] || j->together || plan->out)
        return TALLY_FAIL(
            OPTION,
            "--resume takes --vary, --together and --output from %s: leave them out",
            j->resume);
    plan->out = j->resume;
    TALLY_TRY(tune_record_read(&j->record, j->resume));
    plan->record = j->record;
    plan->asked = (tally_run){0};
    tally_status status = tune_record_take(plan, j->record);
    const settings *s = anew.config;
    for (size_t i = 0; s && !status && i < s->count; i++)
        status = tally_run_set(&plan->asked, s->at[i].name, s->at[i].value);
    tally_config_close(&anew);
    return status;
}

static tally_status check_folder(const tune_plan *plan)
{
    char path[TALLY_PATH_MOST];

    if (!plan->out) return TALLY_OK;
    TALLY_TRY(tally_path(path, "%s/tune.json", plan->out));
    if (!tally_file_exists(path)) return TALLY_OK;
    return TALLY_FAIL(
        OPTION,
        "%s has a search already: continue it with --resume %s, or choose "
        "another folder",
        plan->out, plan->out);
}

static tally_status read_ranges(job *j)
{
    if (!j->vary[0])
        return TALLY_FAIL(
            OPTION, "tally tune needs something to vary, such as --vary lr=1e-4..1");
    for (size_t i = 0; j->vary[i]; i++)
        TALLY_TRY(tune_settings_vary(&j->plan, j->vary[i]));
    return check_folder(&j->plan);
}

static tally_status read_count(const char *name, const char *text, uint64_t most,
                               uint64_t *count)
{
    if (!text || (tally_text_count(text, count) && *count > 0 && *count <= most))
        return TALLY_OK;
    return TALLY_FAIL(OPTION, "%s=%s is not in [1, %llu]", name, text,
                      (unsigned long long)most);
}

static tally_status check_search(const char *spec)
{
    tally_search s = {0};

    TALLY_TRY(tally_search_open(&s, spec));
    tally_search_close(&s);
    return TALLY_OK;
}

static tally_status read_plan(job *j)
{
    tune_plan *plan = &j->plan;

    TALLY_TRY(read_count("trials", j->trials, 10000, &plan->trials));
    if (j->resume) {
        TALLY_TRY(read_record(j));
    } else {
        plan->together = 1;
        TALLY_TRY(read_count("together", j->together, 1 << 20, &plan->together));
        TALLY_TRY(read_ranges(j));
        if (!plan->trials) plan->trials = 32;
        if (!plan->search) plan->search = "gaussian";
    }
    TALLY_TRY(check_search(plan->search));
    return tally_config_resolve(&plan->asked);
}

/* What has no meaning for many short runs. */
static bool takes(const char *name)
{
    static const char *const not [] = {"ranks", "trace", "trace_spans", "trace-spans"};

    for (size_t i = 0; i < sizeof not / sizeof *not ; i++)
        if (strcmp(name, not [i]) == 0) return false;
    return true;
}

static void print_help(const cli_flag *flags)
{
    fputs(
        "tally tune [FILE.ini] --vary NAME=RANGE ... [--option value] ...\n\n"
        "Searches hyperparameters and prints the tally train command with the lowest validation\n"
        "loss. Takes the options of tally train. Ranks run trials in parallel.\n\n",
        stdout);
    cli_help_flags(stdout, flags);
    fputs(
        "\nExamples\n"
        "  tally tune --data digits --vary lr=1e-4..1 --output runs/tune\n"
        "  tally launch -n 4 tune --vary 'optimizer=adam|sgd' --vary lr=1e-4..1 --vary batch-size=32..512\n"
        "  tally tune --resume runs/tune --trials 64\n",
        stdout);
}

static tally_status run_tune(cli_failure *failure, int count, char *const *words)
{
    job j = {.failure = failure};
    const cli_flag flags[] = {
        {"vary",     j.vary,         NULL,          "NAME=RANGE",
         "an option and its range, LOW..HIGH or choices A|B; repeatable",                                      TALLY_RANGES_MOST + 1},
        {"trials",   &j.trials,      NULL,          "N",          "number of trials (32)",                     0                    },
        {"search",   &j.plan.search, NULL,          "NAME",
         "search algorithm (gaussian); see tally info search",                                                 0                    },
        {"together", &j.together,    NULL,          "N",          "ranks per trial (1)",                       0                    },
        {"out",      &j.plan.out,    NULL,          "DIR",        "save the trials and an HTML report in DIR",
         0                                                                                                                          },
        {"resume",   &j.resume,      NULL,          "DIR",
         "resume the search in DIR with its saved options",                                                    0                    },
        {"json",     NULL,           &j.json,       NULL,         "print the result as one line of JSON",      0                    },
        {"quiet",    NULL,           &j.plan.quiet, NULL,         "print only errors and the best command",
         0                                                                                                                          },
        CLI_LAST_FLAGS(&j.help),
    };
    const cli_grammar grammar = {"tally tune", flags, takes, true};
    tally_status status = TALLY_OK;

    tally_await_signals();
    j.asked = cli_arguments_read(&grammar, count, words, &j.plan.asked);
    if (j.help) {
        print_help(flags);
    } else {
        if (!j.asked) j.asked = read_plan(&j);
        status =
            tally_launch(j.asked ? "auto" : j.plan.asked.options->comm, on_rank, &j);
    }
    tally_config_close(&j.plan.asked);
    json_decref(j.record);
    return status;
}

const cli_command cli_tune = {"tune", "search hyperparameters", run_tune};
