/* usage.c — a run's bytes and seconds by purpose, for people and as JSON. */

#include "tools/console/cost/usage.h"

#include "run/usage.h"
#include "tools/console/words.h"

static const double min_printed_share = 0.01;

static uint64_t total_of(const uint64_t bytes[COMM_PURPOSES])
{
    uint64_t total = 0;

    for (int p = 0; p < COMM_PURPOSES; p++)
        total += bytes[p];
    return total;
}

static json_t *by_purpose(const uint64_t bytes[COMM_PURPOSES])
{
    json_t *object = json_pack("{s:I}", "total", (json_int_t)total_of(bytes));

    for (comm_purpose p = 0; p < COMM_PURPOSES; p++)
        json_object_set_new(object, comm_purpose_name(p),
                            json_integer((json_int_t)bytes[p]));
    return object;
}

json_t *cli_usage_traffic_json(const tally_run *run)
{
    const run_usage *u = run_usage_of(run);

    if (!u) return json_null();
    return json_pack("{s:o, s:o, s:I}", "sent", by_purpose(u->bytes.sent),
                     "between_hosts", by_purpose(u->bytes.away), "modeled",
                     (json_int_t)u->bytes.modeled);
}

json_t *cli_usage_time_json(const tally_run *run)
{
    const run_usage *u = run_usage_of(run);

    if (!u) return json_null();
    const run_seconds *s = &u->seconds;

    return json_pack("{s:f, s:f, s:f, s:f, s:f, s:f}", "total", s->total, "setup",
                     s->setup, "training", s->training, "evaluation", s->evaluation,
                     "checkpoints", s->checkpoints, "other", s->other);
}

static void print_share(FILE *to, const char *name, double part, double total)
{
    if (total > 0 && part >= min_printed_share * total)
        fprintf(to, ", %s %.0f %%", name, 100 * part / total);
}

void cli_usage_print(FILE *to, const tally_run *run, const char *span)
{
    const run_usage *u = run_usage_of(run);

    if (!u || run->comm->size == 1) return;
    const double bytes = (double)total_of(u->bytes.sent);
    const run_seconds *s = &u->seconds;

    fprintf(to, "total traffic %s%s", CLI_BYTES(bytes), span);
    for (comm_purpose p = 0; p < COMM_PURPOSES; p++)
        print_share(to, comm_purpose_name(p), (double)u->bytes.sent[p], bytes);
    fprintf(to, "\ntotal time %s%s", CLI_SECONDS(s->total), span);
    print_share(to, "training", s->training, s->total);
    print_share(to, "evaluation", s->evaluation, s->total);
    print_share(to, "checkpoints", s->checkpoints, s->total);
    print_share(to, "setup", s->setup, s->total);
    print_share(to, "other", s->other, s->total);
    fputc('\n', to);
}
