/* host_work.c — the host's work in a step of the vote whose tensors are on a device.  It needs no GPU.
 *
 *     tally launch -n 2 build/release/bench/bench_host_work
 *
 * The device here is the CPU.  After the first steps it skips its kernels and copies, as if they took no
 * time, and the host finds the last ballots again.  What remains is the decisions, the random signs, the
 * messages and the count.  Each step begins with cold caches. */

#include "tally/tally.h"

#include "api/sync.h"
#include "base/system/clock.h"
#include "kernels/random/random.h"

#include <stdio.h>
#include <stdlib.h>

/* As many weights and buckets as ResNet-50 has under DDP. */
enum { TENSORS = 100, LENGTH = 256001, BUCKET_TENSORS = 20 };

enum { WARM_UP = 2, STEPS = 31 };

static tally_status skip_copy(device *, device_direction, void *, const void *, size_t)
{
    return TALLY_OK;
}

static tally_status skip_kernel(device *, device_kernel, const void *, size_t)
{
    return TALLY_OK;
}

typedef struct model {
    void *tensors[TENSORS];
    size_t indices[TENSORS];
    double weights[TENSORS], summary[1 + 2 * TENSORS];
} model;

static void describe(model *m, tally_real *values)
{
    for (size_t t = 0; t < TENSORS; t++) {
        m->tensors[t] = values + t * LENGTH;
        m->indices[t] = t;
        m->weights[t] = 0.5;
    }
}

static tally_status take_step(tally_sync *s, model *m, bool sends)
{
    for (size_t end = TENSORS; sends && end > 0; end -= BUCKET_TENSORS)
        TALLY_TRY(tally_sync_send_cuda(
            s, 0, BUCKET_TENSORS, m->indices + end - BUCKET_TENSORS,
            m->tensors + end - BUCKET_TENSORS, NULL, m->weights, NULL));
    TALLY_TRY(
        tally_sync_summarize_cuda(s, m->tensors, NULL, m->weights, m->summary, NULL));
    TALLY_TRY(tally_all_reduce(s->comm, m->summary, 1 + 2 * TENSORS, TALLY_FLOAT64,
                               TALLY_ADD));
    return tally_sync_complete(s, 0, m->summary, TALLY_SYNC_SCALED_SIGNS, 1);
}

static int compare(const void *a, const void *b)
{
    return (*(const double *)a > *(const double *)b) -
           (*(const double *)a < *(const double *)b);
}

static tally_status measure(tally_comm *comm, void *)
{
    TALLY_SCOPED tally_real *values =
        tally_allocate((size_t)TENSORS * LENGTH, sizeof *values);
    device_ops ops = *device_host.ops;
    device skipping = {&ops, "the CPU"};
    double seconds[STEPS];
    tally_sync *s;
    model m;

    if (!values) return TALLY_FAIL(MEMORY, "no memory for the gradient");
    describe(&m, values);
    TALLY_TRY(tally_sync_new(&s));
    TALLY_TRY(tally_sync_set(s, "strategy", "vote"));
    for (size_t t = 0; t < TENSORS; t++) {
        char name[16];

        snprintf(name, sizeof name, "w%zu", t);
        TALLY_TRY(tally_sync_add(s, name, TALLY_WEIGHT, 1, &(size_t){LENGTH}));
    }
    TALLY_TRY(tally_sync_open(s, comm));
    TALLY_TRY(sync_use_accelerator(s, &skipping));
    for (size_t step = 0; step < WARM_UP + STEPS; step++) {
        const uint64_t seed = step * (size_t)comm->size + (size_t)comm->rank;

        for (size_t i = 0; i < (size_t)TENSORS * LENGTH; i++)
            values[i] =
                step < WARM_UP
                    ? (tally_real)(int32_t)tally_random(seed, TALLY_FOR_TESTS, 0, i)
                    : -values[i];
        if (step == WARM_UP) {
            ops.copy = skip_copy;
            ops.run = skip_kernel;
        }
        TALLY_TRY(tally_barrier(comm));
        const double begin = tally_monotonic_seconds();

        TALLY_TRY(take_step(s, &m, step > 0));
        if (step >= WARM_UP)
            seconds[step - WARM_UP] = tally_monotonic_seconds() - begin;
    }
    qsort(seconds, STEPS, sizeof *seconds, compare);
    printf("rank %d: %.3f ns per weight, the median of %d steps\n", comm->rank,
           1e9 * seconds[STEPS / 2] / TENSORS / LENGTH, STEPS);
    TALLY_TRY(tally_sync_end(s));
    tally_sync_close(s);
    return TALLY_OK;
}

int main()
{
    const tally_status status = tally_launch("auto", measure, NULL);

    if (status) fprintf(stderr, "%s\n", tally_error_sentence());
    return (int)status;
}
