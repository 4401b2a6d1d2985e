/* places.h — where each rank is: host, processors, NUMA domains, machine. */

#ifndef TALLY_CLI_PLACES_H
#define TALLY_CLI_PLACES_H

#include "tally/comm.h"

#include "tools/console/table.h"

/* Where a rank is, in words. */
typedef struct cli_place {
    char host[64], processors[64], numa[32], machine[128];
} cli_place;

/* *places <- one a rank, owned by the caller.  Explores the comm.  Collective. */
tally_status cli_places_gather(tally_comm *c, cli_place **places);

/* Writes a table of a row a rank, and returns what cli_table_take does. */
json_t *cli_places_write(cli_style style, const tally_comm *c, const cli_place *places);

#endif
