/* shared.c — what benches have in common: the options of a run that their words make,
 * the cells and the JSON that they print, and waiting without a core. */

#include "base/text.h"
#include "comm/collective/blocking.h"
#include "comm/subset.h"
#include "comm/transport/mpi/transport.h"
#include "plan/request/settings.h"
#include "tools/bench/bench.h"
#include "tools/bench/sweep.h"
#include "tools/console/json.h"

#include <stdio.h>
#include <string.h>

bool bench_takes_subset_run(const char *name)
{
    return !tally_config_field_is_of(name, "out trace ranks guard");
}

void bench_call_adopt(bench_call *call, const json_t *options)
{
    if (call->timeout_words) return;
    call->comm = json_string_value(json_object_get(options, "comm"));
    call->timeout_words = json_string_value(json_object_get(options, "timeout"));
}

tally_status bench_check_steps(const tally_config *options)
{
    if (options->steps != 1) return TALLY_OK;
    return TALLY_FAIL(
        OPTION, "steps=1: the first step is not timed, so at least two are needed");
}

void bench_write_times(cli_table *table, bench_times times)
{
    cli_table_number(table, 1e6 * times.least);
    cli_table_number(table, 1e6 * times.median);
    cli_table_number(table, 1e6 * times.most);
}

void bench_write_percentiles(cli_table *table, const double *sorted, size_t n)
{
    cli_table_number(table, 1e6 * bench_percentile(sorted, n, 90));
    cli_table_number(table, 1e6 * bench_percentile(sorted, n, 99));
}

tally_status bench_print_json(json_t *head, cli_table *table)
{
    if (!head || json_object_set_new(head, "rows", cli_table_take(table))) {
        json_decref(head);
        return TALLY_FAIL(MEMORY, "no memory for the table as JSON");
    }
    return cli_json_print(head);
}

const char *bench_describe_ranks(const tally_comm *c, char text[BENCH_RANKS_TEXT_MAX])
{
    snprintf(text, BENCH_RANKS_TEXT_MAX, "%d rank%s on %d host%s, comm %s", c->size,
             tally_text_plural((uint64_t)c->size), c->nodes,
             tally_text_plural((uint64_t)c->nodes), c->ops->about.name);
    return text;
}

void bench_print_transport(const tally_comm *c)
{
    const tally_transport transport = tally_transport_of(c);

    if (strcmp(transport.name, "none") != 0) printf("transport: %s\n", transport.name);
}

tally_status bench_sleep_until_told(tally_comm *c, int from, void *p, size_t n)
{
    return subset_receive_asleep(c, from, BENCH_TAG, p, n, 200e-6,
                                 (subset_idle_work){0});
}
