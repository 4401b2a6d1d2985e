/* run.c — runs the checks of `tally doctor` and prints their findings.
 *
 *     each check      look on every rank -> all records to rank 0 -> judge on rank 0
 *     each finding    a line, and under it its fix
 *
 * When the launch itself is broken (lonely copies, an MPI that does not start) the
 * process that was to be rank 0 looks at its own machine, and the others keep silent.
 */

#include "tools/doctor/run.h"

#include "base/allocation.h"
#include "base/declaration.h"
#include "base/status.h"
#include "base/text.h"
#include "comm/collective/blocking.h"
#include "comm/collective/records/fold.h"
#include "comm/comm.h"
#include "comm/links/survey.h"
#include "comm/monitor/watch.h"
#include "comm/nodes.h"
#include "comm/transport/mpi/transport.h"
#include "tools/console/json.h"
#include "tools/doctor/doctor.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const doctor_check *const checks[] = {
#define CHECK(name) &tally_check_##name,
#include "tools/doctor/list.def"
#undef CHECK
};

enum { CHECKS = sizeof checks / sizeof *checks };

enum { TIMEOUT = 60 }; /* seconds per wait; no check takes that long */

static const cli_column columns[] = {
    {.key = "level"}, {.key = "check"}, {.key = "said"}, {.key = "fix"}, {NULL}};

/* ---- the checks ---- */

static tally_status gather_bindings(doctor *d)
{
    tally_binding mine = {.threads = tally_topology_threads(d->comm->node_size),
                          .near = d->comm->node_size};

    if (!tally_topology_place(&mine.place)) mine.place.bound = (tally_units){{0}};
    return tally_gather_new(d->comm, &mine, sizeof mine, &d->bindings);
}

static tally_status run_check(doctor *d, const doctor_check *check)
{
    TALLY_SCOPED void *mine = tally_allocate(1, check->record);
    TALLY_SCOPED void *all = NULL;
    tally_status status =
        mine ? TALLY_OK : TALLY_FAIL(MEMORY, "no memory for check %s", check->name);

    d->check = check;
    TALLY_TRY(tally_agree(d->comm, status));
    TALLY_TRY(check->look(d, mine));
    TALLY_TRY(tally_gather_to_root(d->comm, mine, check->record, &all));
    if (d->comm->rank == 0) check->judge(d, all);
    fflush(stdout); /* the next check may hang */
    return TALLY_OK;
}

/* ---- output and launch ---- */

static void print_head(doctor *d)
{
    int ranks = d->comm->size, hosts = d->comm->topology->count;

    printf("%d rank%s on %d host%s\n\n", ranks, tally_text_plural((uint64_t)ranks),
           hosts, tally_text_plural((uint64_t)hosts));
    cli_places_write(CLI_TEXT, d->comm, d->places);
    putchar('\n');
}

static tally_status print_json(doctor *d)
{
    json_t *head = json_pack(
        "{s:i s:i s:s s:i s:i s:o s:o}", "ranks", d->comm->size, "hosts",
        d->comm->topology->count, "transport", tally_transport_of(d->comm).name,
        "wrong", d->count[DOCTOR_WRONG], "warnings", d->count[DOCTOR_WARNING], "places",
        cli_places_write(CLI_JSON, d->comm, d->places), "findings",
        cli_table_take(&d->findings));

    if (!head) return TALLY_FAIL(MEMORY, "no memory for the findings as JSON");
    return cli_json_print(head);
}

static void print_end(const doctor *d)
{
    int warnings = d->count[DOCTOR_WARNING], wrong = d->count[DOCTOR_WRONG];

    printf("\n%d error%s, %d warning%s, %d ok\n", wrong,
           tally_text_plural((uint64_t)wrong), warnings,
           tally_text_plural((uint64_t)warnings), d->count[DOCTOR_OK]);
}

static tally_status examine(doctor_job *j, doctor *d)
{
    const tally_watch_terms terms = {.timeout = TIMEOUT};
    tally_comm *c = d->comm;

    TALLY_TRY(cli_meet(c, j->asked));
    if (tally_provides(&c->ops->about, NULL, "simulated_ranks"))
        return tally_agree(
            c,
            TALLY_FAIL(OPTION,
                       "comm sim: tally doctor checks real ranks, not simulated ones"));
    c->limit = TIMEOUT; /* until there is a watchdog */
    if (c->size > 1) TALLY_TRY(doctor_probe_udp(d));
    c->limit = 0;
    TALLY_TRY(tally_watch_open(c, &terms));
    TALLY_TRY(cli_places_gather(c, &d->places));
    TALLY_TRY(gather_bindings(d));
    if (j->json) cli_table_open(&d->findings, CLI_JSON, columns);
    if (c->rank == 0 && !j->json) print_head(d);
    for (int i = 0; i < CHECKS; i++)
        TALLY_TRY(run_check(d, checks[i]));
    TALLY_TRY(comm_broadcast(c, 0, d->count, sizeof d->count));
    j->wrong = d->count[DOCTOR_WRONG];
    if (c->rank != 0) return TALLY_OK;
    TALLY_TRY(tally_arena_check(&d->texts, "the text of a finding"));
    if (j->json) return print_json(d);
    print_end(d);
    return TALLY_OK;
}

/* All ranks return the same error if a check found something wrong. */
static tally_status sum_up(const doctor_job *j)
{
    if (j->wrong == 0) return TALLY_OK;
    const tally_status status = TALLY_FAIL(MISMATCH, "doctor: %d thing%s wrong",
                                           j->wrong, j->wrong > 1 ? "s are" : " is");

    return tally_error_adopt(status, tally_error_sentence());
}

static tally_status on_rank(tally_comm *c, void *context)
{
    doctor_job *j = context;
    link_survey links = {.is_thorough = true};
    doctor d = {.comm = c,
                .links = &links,
                .launcher = tally_launcher_kind(getenv),
                .alone = j->alone,
                .folder = j->folder};
    tally_status status = examine(j, &d);

    if (!status) status = sum_up(j);
    status = cli_failure_on_rank(j->failure, c, status);
    tally_watch_close(c);
    cli_table_close(&d.findings);
    link_survey_close(&links);
    free(d.places);
    free(d.bindings);
    tally_arena_free(&d.texts);
    return status;
}

/* If the launch failed, the would-be rank 0 reports why.  The others exit with 0, or
 * the launcher would kill it.  But rank 0 may never learn of another rank's failed connection. */
static tally_status examine_alone(doctor_job *j, tally_status failure)
{
    char why[768];
    uint64_t rank;

    if (tally_launcher_rank(getenv, &rank) && rank != 0)
        return failure == TALLY_NETWORK ? failure : TALLY_OK;
    snprintf(why, sizeof why, "%s", tally_error_sentence());
    j->alone = why;
    return tally_launch_alone(on_rank, j);
}

tally_status doctor_run(doctor_job *j)
{
    tally_status status = tally_launch(j->asked ? "auto" : j->comm, on_rank, j);
    bool asked_well = !j->asked && status != TALLY_OPTION;
    return status && !j->failure->handled && asked_well ? examine_alone(j, status)
                                                        : status;
}

void doctor_print_checks(void)
{
    for (int i = 0; i < CHECKS; i++)
        printf("  %-9s %s\n", doctor_label(checks[i]), checks[i]->brief);
}
