/* sum_order.c — keeps the order in which a run's default all-reduce adds. */

#include "run/setup/sum_order.h"

#include "comm/network.h"
#include "run/checkpoint/description.h"

#include <string.h>

tally_status run_open_sum_order(const tally_run *run)
{
    json_auto_t *description = NULL;

    if (run->resume) TALLY_TRY(tally_description_find(&description, run->resume));
    if (!description) return TALLY_OK;
    const json_t *stored = json_object_get(description, "sum_order");
    const char *order = stored ? json_string_value(stored) : "table";

    if (!order || (strcmp(order, "tree") != 0 && strcmp(order, "table") != 0))
        return TALLY_FAIL(
            FORMAT, "%s/manifest.json: \"sum_order\" is neither \"tree\" nor \"table\"",
            run->resume);
    return tally_network_add_by_table(run->comm, strcmp(order, "table") == 0);
}

/* This allocates nothing, and so cannot fail. */
void run_close_sum_order(const tally_run *run)
{
    if (run->comm && run->resume) (void)tally_network_add_by_table(run->comm, false);
}

const char *run_sum_order(const tally_comm *c)
{
    return tally_network_of(c).adds_by_table ? "table" : "tree";
}
