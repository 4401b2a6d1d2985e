/* allocation.h — the hosts of a job: those that options name, else those of a scheduler. */

#ifndef TALLY_CLI_LAUNCH_ALLOCATION_H
#define TALLY_CLI_LAUNCH_ALLOCATION_H

#include "cli/launch/host_list.h"
#include "cli/launch/launcher.h"

typedef struct allocation {
    const char *source;         /* such as "--host" or "PBS"; NULL: this host alone */
    host_list list;             /* incomplete if only mpirun understands the source */
    char file[TALLY_PATH_MOST]; /* a host file that has the list, or "" */
    bool needs_list;            /* mpirun does not read the source, and gets the list */
    bool is_complete;
    uint64_t default_slots; /* of a discovered host that states none; 0: its cores */
} allocation;

/* Close it after a failure too. */
tally_status allocation_read(allocation *a, const mpi_launcher *l);
void allocation_close(allocation *a);

bool allocation_in_slurm(void);

/* Whether this is a job of a scheduler, by which mpirun may start its daemons. */
bool allocation_has_scheduler(void);

/* The number of a node in a variable such as SLURM_TASKS_PER_NODE, where "2(x3),1" is 2, 2, 2 and 1;
 * 0 if it has none. */
uint64_t allocation_slurm_count(const char *variable, uint64_t node);

/* Under Slurm, sets the variables with which the srun of mpirun or of the supervisor can start.
 * Fails if srun has started several launchers for the same slots. */
tally_status allocation_prepare_steps(const allocation *a, const launch_request *r);

#endif
