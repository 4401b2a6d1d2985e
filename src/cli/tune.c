/* tune.c — the command line of `tally tune`: makes a plan from the arguments, or from the
 * record of a search that is resumed.  tools/tune/search.c runs it. */

#include "tools/tune/tune.h"

#include "base/spec/pairs.h"
#include "base/system/directory.h"
#include "base/text.h"
#include "cli/launch/words.h"
#include "data/messages/advice.h"
#include "plan/plan.h"
#include "plan/request/settings.h"
#include "run/plan/request.h"
#include "tools/console/arguments.h"
#include "tools/console/command.h"
#include "tools/console/help.h"
#include "tools/console/plugin/flag.h"
#include "tools/console/words.h"

#include <string.h>

typedef struct arguments {
    bool help;
    const char *vary[TALLY_RANGES_MOST + 2], *trials, *together, *resume;
    json_t *record; /* owned */
    tune_job job;
} arguments;

/* A resumed search may override only where and how it runs. */
static tally_status check_overrides(const settings *s)
{
    char label[TALLY_LABEL_MOST];

    for (size_t i = 0; i < s->count; i++)
        if (!word_matches(s->at[i].name, "comm threads timeout patience"))
            return TALLY_FAIL(
                OPTION,
                "a resumed search keeps its options: leave --%s out, or start a new search",
                tally_flag_label(s->at[i].name, label));
    return TALLY_OK;
}

static tally_status read_record(arguments *a)
{
    tune_plan *plan = &a->job.plan;
    settings overrides = plan->asked;

    TALLY_TRY(check_overrides(&overrides));
    if (a->vary[0] || a->together || plan->out)
        return TALLY_FAIL(
            OPTION,
            "--resume takes --vary, --together and --output from %s: leave them out",
            a->resume);
    plan->out = a->resume;
    TALLY_TRY(tune_record_read(&a->record, a->resume));
    plan->record = a->record;
    plan->asked = (settings){0};
    tally_status status = plugins_explain(tune_record_take(plan, a->record), a->record);
    if (!status) cli_plugins_compare(a->record);
    const settings *s = &overrides;
    for (size_t i = 0; !status && i < s->count; i++)
        status = tally_settings_set(&plan->asked, s->at[i].name, s->at[i].value);
    tally_settings_close(&overrides);
    return status;
}

static tally_status check_folder(const tune_plan *plan)
{
    bool exists;

    if (!plan->out) return TALLY_OK;
    TALLY_TRY(tally_directory_has(plan->out, "tune.json", &exists));
    if (!exists) return TALLY_OK;
    return TALLY_FAIL(
        OPTION,
        "%s has a search already: continue it with --resume %s, or choose "
        "another folder",
        plan->out, TALLY_QUOTED(plan->out));
}

static tally_status read_ranges(arguments *a)
{
    if (!a->vary[0])
        return TALLY_FAIL(
            OPTION, "tally tune needs something to vary, such as --vary lr=1e-4..1");
    for (size_t i = 0; a->vary[i]; i++)
        TALLY_TRY(tune_settings_vary(&a->job.plan, a->vary[i]));
    return check_folder(&a->job.plan);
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

static tally_status read_plan(arguments *a)
{
    tune_plan *plan = &a->job.plan;

    TALLY_TRY(read_count("trials", a->trials, 10000, &plan->trials));
    if (a->resume) {
        TALLY_TRY(read_record(a));
    } else {
        plan->together = 1;
        TALLY_TRY(read_count("together", a->together, 1 << 20, &plan->together));
        TALLY_TRY(read_ranges(a));
        if (!plan->trials) plan->trials = 32;
        if (!plan->search) plan->search = "gaussian";
    }
    TALLY_TRY(check_search(plan->search));
    TALLY_TRY(a->resume ? plan_resolve(&plan->asked) : request_prepare(&plan->asked));
    /* A search stores its --comm, so every resume would repeat the fault. */
    if (tally_spec_has_key(plan->asked.resolved->comm, "fault"))
        return TALLY_FAIL(
            OPTION, "tally tune takes no simulated fault; use it with tally train");
    return TALLY_OK;
}

/* Rejects the options that make no sense for many short runs. */
static bool takes(const char *name)
{
    return !word_matches(name, "ranks trace trace[-_]spans");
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
    arguments a = {.job.failure = failure};
    const cli_flag flags[] = {
        {"vary",     a.vary,             NULL,              "NAME=RANGE",
         "an option and its range, LOW..HIGH or choices A|B; repeatable",                                         TALLY_RANGES_MOST + 1},
        {"trials",   &a.trials,          NULL,              "N",          "number of trials (32)",                0                    },
        {"search",   &a.job.plan.search, NULL,              "NAME",
         "search algorithm (gaussian); see tally info search",                                                    0                    },
        {"together", &a.together,        NULL,              "N",          "ranks per trial (1)",                  0                    },
        {"out",      &a.job.plan.out,    NULL,              "DIR",
         "save the trials and an HTML report in DIR",                                                             0                    },
        {"resume",   &a.resume,          NULL,              "DIR",
         "resume the search in DIR with its saved options",                                                       0                    },
        {"json",     NULL,               &a.job.json,       NULL,         "print the result as one line of JSON", 0                    },
        {"quiet",    NULL,               &a.job.plan.quiet, NULL,
         "print only errors and the best command",                                                                0                    },
        CLI_PLUGIN_FLAG,
        CLI_LAST_FLAGS(&a.help),
    };
    const cli_grammar grammar = {"tally tune", flags, takes, true};
    tally_status status = TALLY_OK;

    tally_await_signals();
    a.job.asked = cli_arguments_read(&grammar, count, words, &a.job.plan.asked);
    if (a.help) {
        print_help(flags);
    } else {
        if (!a.job.asked) a.job.asked = read_plan(&a);
        status = tally_launch(a.job.asked ? "auto" : a.job.plan.asked.resolved->comm,
                              tune_search_run, &a.job);
    }
    tally_settings_close(&a.job.plan.asked);
    json_decref(a.record);
    return status;
}

const cli_command cli_tune = {"tune", "search hyperparameters", run_tune};
