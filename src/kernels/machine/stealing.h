/* stealing.h — a thread that has finished its part takes tasks from slower ones.
 *
 * Equal parts take unequal times on cores that differ or are shared.  The owner of a part runs
 * its tasks from the first on, as it would alone, and others steal from the last on. */

#ifndef TALLY_KERNELS_MACHINE_STEALING_H
#define TALLY_KERNELS_MACHINE_STEALING_H

#include <stdatomic.h>
#include <stddef.h>

/* worker: the private state of the thread that runs the task. */
typedef void tally_deque_task(const void *context, size_t task, void *worker);

/* One for each part, zeroed before the threads start. */
typedef struct tally_deque {
    alignas(64) atomic_bool is_open; /* its owner may still offer tasks */
    atomic_size_t unclaimed;
    atomic_size_t first_stolen, stolen_done;
    tally_deque_task *run;
    const void *context;
} tally_deque;

/* The owner runs the tasks [0, count), and returns when the stolen ones are done too. */
void tally_deque_run(tally_deque *own, size_t count, tally_deque_task *run,
                     const void *context, void *worker);

/* After its last tally_deque_run, the owner of deques[own] steals from the next few until they
 * finish.  It does not wait for those that have not begun. */
void tally_deque_finish(tally_deque *deques, size_t count, size_t own, void *worker);

#endif
