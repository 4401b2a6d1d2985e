/* team.h — threads of this process that share one piece of work at a time. */

#ifndef TALLY_NUM_TEAM_H
#define TALLY_NUM_TEAM_H

#include <stdatomic.h>
#include <stddef.h>

enum { TALLY_TEAM_MOST = 256 };

/* Calls work(context, part) once for each part in [0, parts), at most TALLY_TEAM_MOST
 * of them, and returns when all are done.  Part 0 is the caller's; the others run
 * beside it, or after it if the call comes from within a part or threads cannot be
 * started.  What the parts write must not overlap.  Any thread may call; callers take turns. */
void tally_team_share(size_t parts, void (*work)(void *context, size_t part),
                      void *context);

/* For parts that take tasks from one queue, which starts as 0: the number of the next task. */
size_t tally_team_take(atomic_size_t *queue);

/* In a loop that waits for another thread: spins at first, then yields.  *spins starts at 0. */
void tally_team_pause(int *spins);

#endif
