/* What follows from the exit codes of a launch. */

#include "cli/elastic/outcome.h"

#include "support/expect.h"

static const elastic_job training = {.trains = true}, other_program = {0};

/* key: "value" for an exit code, or "signal". */
static void report_exit(outcome *o, const char *key, int number)
{
    json_auto_t *message = json_pack("{sssi}", "type", "exited", key, number);

    outcome_take(o, "a", message);
}

static outcome_kind kind_after(const elastic_job *job, int code)
{
    outcome o = {.job = job, .processes = 2};

    report_exit(&o, "value", code);
    return o.kind;
}

Test(outcome, follows_from_the_first_exit_code)
{
    cr_assert(kind_after(&training, 0) == OUTCOME_FINISHED);
    cr_assert(kind_after(&training, TALLY_STOPPED) == OUTCOME_STOPPED);
    cr_assert(kind_after(&training, TALLY_NETWORK) == OUTCOME_FAILED);
    cr_assert(kind_after(&training, TALLY_FORMAT) == OUTCOME_PERMANENT);
    cr_assert(kind_after(&other_program, 0) == OUTCOME_OPEN);
    cr_assert(kind_after(&other_program, TALLY_FORMAT) == OUTCOME_FAILED);
    cr_assert(kind_after(&other_program, 127) == OUTCOME_PERMANENT);
}

Test(outcome, keeps_the_first_of_several_failures)
{
    outcome o = {.job = &training, .processes = 2};

    report_exit(&o, "signal", 9);
    report_exit(&o, "value", TALLY_NETWORK);
    outcome_take_mpirun(&o, 1);
    cr_assert(o.kind == OUTCOME_FAILED && o.code == 128 + 9 && o.killed);
}

static outcome after_cause(int code)
{
    outcome o = {.job = &training, .processes = 2};
    json_auto_t *cause = json_pack("{sssi}", "type", "caused", "value", code);

    report_exit(&o, "value", code);
    outcome_take(&o, "b", cause);
    report_exit(&o, "signal", 9);
    return o;
}

Test(outcome, charges_a_full_disk_to_its_host_and_divergence_to_none)
{
    outcome full = after_cause(TALLY_FILE), diverged = after_cause(TALLY_DIVERGED);

    cr_assert(eq(str, full.culprit, "b"));
    cr_assert(eq(str, full.reason, "a process on host b has failed with code 3"));
    cr_assert(eq(str, diverged.culprit, ""));
}
