/* outcome.c — what the ranks of one launch report, and what follows from it. */

#include "cli/elastic/outcome.h"

#include "base/system/clock.h"
#include "cli/elastic/channel.h"

#include <stdio.h>
#include <string.h>

static void conclude(outcome *o, outcome_kind kind, int code, const char *reason)
{
    if (kind <= o->kind) return;
    if (o->kind == OUTCOME_OPEN) o->since = tally_monotonic_seconds();
    o->kind = kind;
    o->code = code;
    snprintf(o->reason, sizeof o->reason, "%s", reason);
}

/* Of other programs only the conventions are known: 2 for wrong arguments, 126 and 127 for a
 * program that cannot be started. */
static bool would_repeat(const elastic_job *job, int code)
{
    if (code == TALLY_OPTION || code == 126 || code == 127) return true;
    return job->trains && code > TALLY_OPTION && code <= TALLY_CORRUPT &&
           code != TALLY_NETWORK;
}

static void take_code(outcome *o, int code, const char *reason)
{
    const elastic_job *job = o->job;

    if (job->trains && code == TALLY_STOPPED)
        conclude(o, OUTCOME_STOPPED, code, "a signal has stopped the ranks");
    else if (would_repeat(job, code))
        conclude(o, OUTCOME_PERMANENT, code, reason);
    else if (!job->survives || o->exited == o->processes)
        conclude(o, OUTCOME_FAILED, code, reason);
}

void outcome_take(outcome *o, const char *host_name, const json_t *message)
{
    const int number = (int)message_number(message, "signal");
    const int code = number ? 128 + number : (int)message_number(message, "value");
    const bool exited = message_is(message, "exited"), open = o->kind == OUTCOME_OPEN;
    char reason[sizeof o->reason];

    if (message_is(message, "incomplete"))
        conclude(o, OUTCOME_INCOMPLETE, TALLY_FILE,
                 "parts of the checkpoint are missing");
    if (!exited && !message_is(message, "failed")) return;
    o->exited += exited;
    o->succeeded += exited && code == 0;
    snprintf(reason, sizeof reason, "a process on host %s %s %d", host_name,
             number ? "was killed by signal" : "has failed with code",
             number ? number : code);
    if (o->stopping && !o->job->trains) {
        if (o->exited == o->processes) conclude(o, OUTCOME_STOPPED, code, "");
    } else if (code) {
        take_code(o, code, reason);
        if (open) o->killed = number != 0;
    } else if (o->job->trains || o->succeeded == o->processes) {
        /* A rank of Tally succeeds only after all have done their part. */
        conclude(o, OUTCOME_FINISHED, 0, "");
    }
}

void outcome_fail(outcome *o, int code, const char *reason)
{
    conclude(o, OUTCOME_FAILED, code, reason);
}

void outcome_take_mpirun(outcome *o, int code)
{
    char reason[64];

    snprintf(reason, sizeof reason, "mpirun has exited with code %d", code);
    if (code == TALLY_OPTION && o->exited == 0) /* tally launch has refused */
        conclude(o, OUTCOME_PERMANENT, code, reason);
    else
        conclude(o, OUTCOME_FAILED, code ? code : TALLY_NETWORK, reason);
}
