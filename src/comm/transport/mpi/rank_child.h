/* rank_child.h — a process that a rank has started, and that has inherited its variables. */

#ifndef TALLY_COMM_TRANSPORT_MPI_RANK_CHILD_H
#define TALLY_COMM_TRANSPORT_MPI_RANK_CHILD_H

/* Tells the children of this process that it has started MPI. */
void rank_child_mark_taken(void);

/* Whether an ancestor has started MPI as this rank, so that this process cannot. */
bool rank_child_is_taken(void);

/* Whether a rank's script or program has started this process, so that other ranks may not. */
bool rank_child_is_indirect(void);

/* Removes the launcher's variables, after which this process runs alone. */
void rank_child_detach(void);

#endif
