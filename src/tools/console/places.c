/* places.c — where each rank is, as the system tells it. */

#include "tools/console/places.h"

#include "tally/collective.h"

#include "base/declaration.h"
#include "comm/collective/blocking.h"
#include "comm/comm.h"
#include "comm/nodes.h"
#include "kernels/machine/topology.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

static const cli_column columns[] = {
    {"rank",       "rank",    4,   0},
    {"node",       "host",    4,   0},
    {"host",       "name",    -12, 0},
    {"processors", "CPUs",    -10, 0},
    {"numa",       "NUMA",    -5,  0},
    {"machine",    "machine", -1,  0},
    {NULL,         NULL,      0,   0},
};

static void describe(const tally_comm *c, cli_place *p)
{
    tally_cpu_place at;

    if (tally_provides(&c->ops->about, NULL, "simulated_ranks")) {
        snprintf(p->host, sizeof p->host, "simulated");
        return;
    }
    if (gethostname(p->host, sizeof p->host - 1)) p->host[0] = '\0';
    if (tally_topology_place(&at)) {
        tally_units numa = tally_topology_numa(&at.bound);

        tally_units_print(&at.bound, p->processors, sizeof p->processors);
        tally_units_print(&numa, p->numa, sizeof p->numa);
    }
    tally_topology_describe(p->machine, sizeof p->machine);
}

tally_status cli_places_gather(tally_comm *c, cli_place **places)
{
    cli_place mine = {.host = ""};

    describe(c, &mine);
    TALLY_TRY(tally_agree(c, tally_comm_explore(c)));
    return tally_gather_new(c, &mine, sizeof mine, places);
}

json_t *cli_places_write(cli_style style, const tally_comm *c, const cli_place *places)
{
    cli_table t;

    cli_table_open(&t, style, columns);
    for (int r = 0; r < c->size; r++) {
        cli_table_number(&t, r);
        cli_table_number(&t, c->topology->node[r]);
        cli_table_text(&t, places[r].host);
        cli_table_text(&t, places[r].processors);
        cli_table_text(&t, places[r].numa);
        cli_table_text(&t, places[r].machine);
    }
    return cli_table_take(&t);
}
