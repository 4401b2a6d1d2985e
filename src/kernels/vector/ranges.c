/* ranges.c — shares a loop over independent items among the threads. */

#include "kernels/vector/ranges.h"

#include "base/scalar.h"
#include "base/status.h"
#include "kernels/gemm/gemm.h"
#include "kernels/machine/simulated_team.h"
#include "kernels/machine/stealing.h"
#include "kernels/machine/team.h"

#include <pthread.h>
#include <string.h>

/* A loop of fewer values takes about as long as a sleeping thread needs to wake, and a part
 * of fewer as long as a barrier. */
enum { MIN_LOOP_VALUES = 1 << 15, MIN_PART_VALUES = 1 << 12 };

/* Large parts consist of tasks that other threads can steal. */
enum { MIN_TASK_VALUES = 1 << 15, MAX_TASKS = 16 };

size_t tally_range_parts(size_t count, size_t values)
{
    if (count * values < MIN_LOOP_VALUES) return 1;
    const size_t worth = tally_min(count * values / MIN_PART_VALUES, count);

    return tally_min(worth, tally_gemm_thread_count());
}

typedef struct job {
    tally_part_work *work;
    const void *context;
    size_t count, parts;
} job;

static void run_part(void *context, size_t part)
{
    const job *j = context;

    simulated_team_set_streaming(true);
    j->work(j->context, part, j->count * part / j->parts,
            j->count * (part + 1) / j->parts);
}

void tally_share_parts(size_t count, size_t parts, tally_part_work *work,
                       const void *context)
{
    if (parts > 1)
        tally_team_share(parts, run_part, &(job){work, context, count, parts});
    else
        work(context, 0, 0, count);
}

typedef struct loop {
    tally_range_work *work;
    const void *context;
    size_t parts, tasks; /* of each part */
    tally_deque *deques;
    size_t first, count; /* the items of one part */
} loop;

static void run_task(const void *part, size_t task, void *worker)
{
    const loop *l = part;

    (void)worker;
    l->work(l->context, l->first + l->count * task / l->tasks,
            l->first + l->count * (task + 1) / l->tasks);
}

static void run_range(const void *context, size_t part, size_t first, size_t end)
{
    loop l = *(const loop *)context;

    if (!l.deques) {
        l.work(l.context, first, end);
        return;
    }
    l.first = first;
    l.count = end - first;
    tally_deque_run(&l.deques[part], l.tasks, run_task, &l, NULL);
    tally_deque_finish(l.deques, l.parts, part, NULL);
}

static void share_loop(loop l, size_t count, size_t values)
{
    const size_t items = count / l.parts;
    tally_deque deques[TALLY_TEAM_MOST];

    l.tasks = tally_min(tally_min(items * values / MIN_TASK_VALUES, items), MAX_TASKS);
    if (l.tasks > 2) l.deques = memset(deques, 0, l.parts * sizeof *deques);
    tally_share_parts(count, l.parts, run_range, &l);
}

void tally_share_range(size_t count, size_t values, tally_range_work *work,
                       const void *context)
{
    const size_t parts = tally_range_parts(count, values);

    if (parts > 1)
        share_loop((loop){work, context, parts}, count, values);
    else if (count > 0)
        work(context, 0, count);
}

/* ---- work that can fail ---- */

typedef struct first_failure {
    pthread_mutex_t mutex;
    size_t part;
    tally_status status;
    tally_error error;
} first_failure;

typedef struct attempt {
    tally_range_attempt *work;
    const void *context;
    first_failure *failure;
} attempt;

static void try_range(const void *context, size_t part, size_t first, size_t end)
{
    const attempt *a = context;
    const tally_status status = a->work(a->context, first, end);

    if (!status) return;
    pthread_mutex_lock(&a->failure->mutex);
    if (part < a->failure->part) {
        a->failure->part = part;
        a->failure->status = status;
        tally_error_save(&a->failure->error);
    }
    pthread_mutex_unlock(&a->failure->mutex);
}

tally_status tally_try_range(size_t count, size_t values, tally_range_attempt *work,
                             const void *context)
{
    const size_t parts = tally_range_parts(count, values);

    if (parts == 1) return count > 0 ? work(context, 0, count) : TALLY_OK;
    first_failure failure = {PTHREAD_MUTEX_INITIALIZER, parts};

    tally_share_parts(count, parts, try_range, &(attempt){work, context, &failure});
    if (failure.status) tally_error_restore(&failure.error);
    return failure.status;
}
