/* launch.c — starts a bench: reads its words, and checks that all ranks have the same.
 *
 *     each rank to each:   a hash of its command, and as much as an error message holds
 *
 * Where a bench opens a run its options are compared as in `tally train`; but ranks
 * that measure other sizes, or make other rounds, would wait for each other in vain.
 */

#include "base/allocation.h"
#include "base/status.h"
#include "base/text.h"
#include "comm/collective/blocking.h"
#include "comm/monitor/watch.h"
#include "plan/request/settings.h"
#include "run/health/identity.h"
#include "tools/bench/bench.h"
#include "tools/console/help.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

enum { TIMEOUT = 600 }; /* seconds in one wait: a repeat is shorter on any link */

typedef struct launch {
    bench_call *call;
    void *job;
    tally_status asked; /* of reading the words; agreed on once there are ranks */
    double timeout;     /* seconds in one wait that end the bench; 0: never */
    settings simulator; /* owns the comm that the network flags describe */
} launch;

/* ---- on every rank ---- */

typedef struct command {
    uint64_t hash;
    char text[120];
} command;

static command describe(const bench_call *call)
{
    const char *topic = call->topic->command + strlen("tally ");
    command mine = {.hash = XXH3_64bits(topic, strlen(topic) + 1)};
    size_t used = 0;

    tally_text_append(mine.text, sizeof mine.text, &used, "%s", topic);
    for (int i = 0; i < call->count; i++) {
        const char *word = call->words[i];

        mine.hash = XXH3_64bits_withSeed(word, strlen(word) + 1, mine.hash);
        tally_text_append(mine.text, sizeof mine.text, &used, " %s", word);
    }
    return mine;
}

/* All see the same records, and so the same rank that differs first. */
static tally_status check_alike(tally_comm *c, const bench_call *call)
{
    if (c->size == 1 || c->ops->spend) return TALLY_OK; /* one process */
    const command mine = describe(call);
    TALLY_SCOPED command *all = NULL;

    TALLY_TRY(tally_identity_check_program(c));
    TALLY_TRY(tally_gather_new(c, &mine, sizeof mine, &all));
    for (int r = 1; r < c->size; r++) {
        if (all[r].hash == all[0].hash) continue;
        tally_status status = TALLY_FAIL(
            MISMATCH,
            "rank %d runs \"%s\", rank 0 \"%s\"; start all ranks with the same command",
            r, all[r].text, all[0].text);
        return tally_error_adopt(status, tally_error_sentence());
    }
    return TALLY_OK;
}

static tally_status meet(tally_comm *c, const launch *l)
{
    const tally_watch_terms terms = {.timeout = l->timeout};

    TALLY_TRY(cli_meet(c, l->asked));
    c->limit = l->timeout; /* until there is a watch, which says more */
    tally_status status = check_alike(c, l->call);
    if (!status && !c->ops->spend) status = tally_watch_open(c, &terms);
    c->limit = 0;
    return status;
}

static tally_status on_rank(tally_comm *c, void *context)
{
    const launch *l = context;
    tally_status status = meet(c, l);

    if (!status) status = l->call->topic->run(c, l->job);
    tally_watch_close(c);
    return cli_failure_on_rank(l->call->failure, c, status);
}

/* ---- words ---- */

static bool takes_none(const char *name)
{
    (void)name;
    return false;
}

/* For a bench whose --comm is not the option of a run. */
static tally_status simulate_network(launch *l)
{
    bench_call *call = l->call;

    TALLY_TRY(tally_settings_set(&l->simulator, "comm", call->comm));
    TALLY_TRY(cli_network_simulate(&call->network, &l->simulator));
    TALLY_TRY(tally_settings_resolve(&l->simulator));
    call->comm = l->simulator.resolved->comm;
    return TALLY_OK;
}

static tally_status read_values(launch *l, const settings *given)
{
    bench_call *call = l->call;

    call->style = call->json ? CLI_JSON : call->csv ? CLI_CSV : CLI_TEXT;
    if (!call->topic->takes && cli_network_is_given(&call->network))
        TALLY_TRY(simulate_network(l));
    TALLY_TRY(call->topic->read(l->job, given));
    const char *text = call->timeout_words;

    if (text && !(tally_text_real(text, &l->timeout) && l->timeout >= 0 &&
                  isfinite(l->timeout)))
        return TALLY_FAIL(OPTION, "timeout=%s is not in [0, inf) seconds", text);
    if (call->json && call->csv)
        return TALLY_FAIL(OPTION, "tally bench: --json and --csv exclude each other");
    return TALLY_OK;
}

static void print_help(const bench_call *call)
{
    printf("%s [--option value | --option=value] ...\n\n%s\n", call->grammar.command,
           call->topic->about);
    cli_help_flags(stdout, call->grammar.flags);
    if (call->topic->examples) printf("\nExamples\n%s", call->topic->examples);
}

tally_status bench_launch(bench_call *call, const cli_flag *flags, void *job)
{
    const bench_topic *topic = call->topic;
    const char *fallback = call->comm;
    launch l = {.call = call, .job = job, .timeout = TIMEOUT};
    SCOPED_SETTINGS given = {0};
    cli_run_file file = {0};

    call->grammar =
        (cli_grammar){topic->command, flags, topic->takes ? topic->takes : takes_none,
                      topic->takes_file, &file};
    l.asked = cli_arguments_read(&call->grammar, call->count, call->words, &given);
    if (!l.asked && !call->help) l.asked = read_values(&l, &given);
    if (call->help) print_help(call);
    const tally_status status =
        call->help ? TALLY_OK
                   : tally_launch(l.asked ? fallback : call->comm, on_rank, &l);

    tally_settings_close(&l.simulator);
    free(file.bytes);
    return status;
}
