/* stealing.c — work stealing among the parts of one parallel region.
 *
 * Blumofe and Leiserson, Scheduling Multithreaded Computations by Work Stealing, 1999.  A thread
 * claims a task before it reads which one, and the owner waits for all claimed tasks, so their
 * description stays valid. */

#include "kernels/machine/stealing.h"

#include "kernels/machine/team.h"

enum { MAX_VICTIMS = 3 }; /* neighbors, which probably share a cache */

/* Claims a task, unless only `reserved` tasks are left. */
static bool claim(tally_deque *d, size_t reserved)
{
    size_t left = atomic_load_explicit(&d->unclaimed, memory_order_relaxed);

    while (left > reserved)
        if (atomic_compare_exchange_weak(&d->unclaimed, &left, left - 1)) return true;
    return false;
}

void tally_deque_run(tally_deque *own, size_t count, tally_deque_task *run,
                     const void *context, void *worker)
{
    size_t done = 0;

    own->run = run;
    own->context = context;
    atomic_store_explicit(&own->first_stolen, count, memory_order_relaxed);
    atomic_store_explicit(&own->stolen_done, 0, memory_order_relaxed);
    atomic_store_explicit(&own->is_open, true, memory_order_relaxed);
    atomic_store_explicit(&own->unclaimed, count, memory_order_release);
    while (claim(own, 0))
        run(context, done++, worker);
    for (int spins = 0; done + atomic_load(&own->stolen_done) < count;)
        tally_team_pause(&spins);
}

/* The first task finds cold caches, so the owner would be done sooner with a last one. */
static void steal(tally_deque *victim, void *worker)
{
    size_t reserved = 1;

    for (int spins = 0; atomic_load_explicit(&victim->is_open, memory_order_relaxed);) {
        if (!claim(victim, reserved)) {
            reserved = 1;
            tally_team_pause(&spins);
            continue;
        }
        victim->run(victim->context, atomic_fetch_sub(&victim->first_stolen, 1) - 1,
                    worker);
        atomic_fetch_add(&victim->stolen_done, 1);
        reserved = 0;
        spins = 0;
    }
}

void tally_deque_finish(tally_deque *deques, size_t count, size_t own, void *worker)
{
    atomic_store_explicit(&deques[own].is_open, false, memory_order_relaxed);
    for (size_t i = 1; i < count && i <= MAX_VICTIMS; i++)
        steal(&deques[(own + i) % count], worker);
}
