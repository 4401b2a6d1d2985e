/* polling.c — how long a waiting rank polls before it gives up its CPU.
 *
 * With Linux's timer slack the shortest sleep lasts about 60 us, while a message on a fabric
 * takes 1 or 2.  A rank with its own CPUs therefore polls for 1 ms, so that sleeping adds at most
 * 6 % to a wait.  Where CPUs are shared, polling delays the rank that is awaited. */

#include "comm/polling.h"

#include "kernels/gemm/gemm.h"

#include <math.h>
#include <sched.h>
#include <stdatomic.h>
#include <time.h>

/* Per process, because all its communicators share the CPUs. */
static atomic_size_t own_cpus = SIZE_MAX;
static _Atomic uint64_t progress;

static bool overlap(const tally_cpu_place *a, const tally_cpu_place *b)
{
    uint64_t common = 0;

    for (int i = 0; i < TALLY_UNITS_WORDS; i++)
        common |= a->bound.words[i] & b->bound.words[i];
    return a->machine == b->machine && common != 0;
}

double tally_polling_cpus(const tally_cpu_place *mine, const tally_cpu_place *all,
                          int count, int ranks_on_host)
{
    int users = 0;

    for (int r = 0; r < count; r++)
        users += overlap(mine, &all[r]);
    const double share = users > 0 ? (double)tally_units_count(&mine->bound) / users
                                   : (double)tally_topology_units() / ranks_on_host;

    return fmin(share, mine->quota / ranks_on_host);
}

void tally_polling_set_cpus(double cpus)
{
    atomic_store(&own_cpus, (size_t)cpus);
}

double tally_polling_seconds(void)
{
    const size_t cpus = atomic_load(&own_cpus);

    return cpus == 0 || tally_gemm_thread_count() > cpus ? TALLY_POLL_SHORT
                                                         : TALLY_POLL_LONG;
}

/* Only a change matters, so the increment need not be atomic. */
void tally_polling_progress(void)
{
    atomic_store_explicit(&progress, progress + 1, memory_order_relaxed);
}

double tally_idle_seconds(tally_idle *idle, double now)
{
    const uint64_t count = progress;

    if (count != idle->progress) *idle = (tally_idle){count};
    if (idle->last_poll > 0) idle->seconds += now - idle->last_poll;
    idle->last_poll = now;
    return idle->seconds;
}

void tally_polling_pause(double idle, double limit)
{
    if (idle < limit)
        sched_yield();
    else
        nanosleep(&(struct timespec){.tv_nsec = idle < 0.1 ? 20000 : 250000}, NULL);
}
