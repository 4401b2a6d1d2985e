/* cuda_sync.c — the calls for GPU memory as a program makes them, against the stand-in driver. */

#include "tally/tally.h"

#include "device/stand_in/stand_in.h"
#include "support/expect.h"

#include <math.h>
#include <stdlib.h>

enum { LENGTH = 1000, BYTES = LENGTH * sizeof(tally_real), STEPS = 300 };

static const double share = 1;
static tally_comm *ranks;
static cuda_stream stream;
static cuda_address gradient;
static void *tensors[1];

static void start(void)
{
    cuda_context context;

    cr_assert(cuInit(0) == CUDA_OK && cuDevicePrimaryCtxRetain(&context, 0) == CUDA_OK);
    cr_assert(cuCtxPushCurrent_v2(context) == CUDA_OK);
    cr_assert(cuStreamCreate(&stream, CUDA_STREAM_NON_BLOCKING) == CUDA_OK);
    cr_assert(cuMemAlloc_v2(&gradient, BYTES) == CUDA_OK);
    tensors[0] = (void *)(uintptr_t)gradient;
    expect_ok(tally_comm_open(&ranks, "self"));
}

static tally_sync *open_sync(const char *strategy)
{
    tally_sync *s;

    expect_ok(tally_sync_new(&s));
    expect_ok(tally_sync_set(s, "strategy", strategy));
    expect_ok(tally_sync_add(s, "w", TALLY_WEIGHT, 2, (size_t[]){40, LENGTH / 40}));
    expect_ok(tally_sync_open(s, ranks));
    return s;
}

static void finish(tally_sync *s)
{
    const stand_in_state *state = stand_in_cuda_state();

    tally_sync_close(s);
    tally_comm_close(ranks);
    cr_assert(eq(int, state->violations, 0));
    cr_assert(eq(int, state->allocations, 1), "the gradient");
    cr_assert(eq(int, state->modules, 0));
    cr_assert(eq(int, state->references[0], 1));
}

/* The loop of docs/example/cuda.cu.  The gradient is still on its way when the call begins. */
static void train(const char *strategy)
{
    static tally_real w[LENGTH], g[LENGTH], result[LENGTH];
    double loss = 0;

    start();
    tally_sync *on_gpu = open_sync(strategy), *on_host = open_sync(strategy);

    for (int step = 0; step < STEPS; step++) {
        const double rate = 0.02 * (STEPS - step) / STEPS;

        for (int i = 0; i < LENGTH; i++)
            g[i] = w[i] - (tally_real)sin(i);
        cr_assert(cuMemcpyHtoDAsync_v2(gradient, g, BYTES, stream) == CUDA_OK);
        expect_ok(tally_sync_reduce_cuda(on_gpu, rate, tensors, &share, stream));
        cr_assert(cuMemcpyDtoH_v2(result, gradient, BYTES) == CUDA_OK);
        expect_ok(tally_sync_reduce(on_host, rate, (tally_real *[]){g}, &share));
        cr_assert(memcmp(result, g, BYTES) == 0, "step %d", step);
        for (int i = 0; i < LENGTH; i++)
            w[i] -= (tally_real)rate * result[i];
    }
    for (int i = 0; i < LENGTH; i++)
        loss += pow(w[i] - sin(i), 2) / 2;
    cr_assert(lt(dbl, loss, 1));
    tally_sync_close(on_host);
    finish(on_gpu);
}

Test(cuda_sync, the_vote_learns_with_the_bits_of_the_host)
{
    train("vote");
}

Test(cuda_sync, so_does_all_reduce)
{
    train("allreduce");
}

Test(cuda_sync, moves_to_another_gpu_between_steps)
{
    static tally_real g[LENGTH], result[LENGTH];

    setenv("STAND_IN_CUDA_GPUS", "2", 1);
    start();
    tally_sync *s = open_sync("vote"), *on_host = open_sync("vote");
    cuda_stream streams[2] = {stream};
    cuda_address gradients[2] = {gradient};
    cuda_context second;

    cr_assert(cuDevicePrimaryCtxRetain(&second, 1) == CUDA_OK &&
              cuCtxPushCurrent_v2(second) == CUDA_OK);
    cr_assert(cuStreamCreate(&streams[1], CUDA_STREAM_NON_BLOCKING) == CUDA_OK);
    cr_assert(cuMemAlloc_v2(&gradients[1], BYTES) == CUDA_OK);
    cr_assert(cuCtxPopCurrent_v2(&second) == CUDA_OK);
    for (int gpu = 0; gpu < 2; gpu++) {
        for (int i = 0; i < LENGTH; i++)
            g[i] = (tally_real)sin(i + 2 * gpu);
        if (gpu == 1) cr_assert(cuCtxPushCurrent_v2(second) == CUDA_OK);
        cr_assert(cuMemcpyHtoDAsync_v2(gradients[gpu], g, BYTES, streams[gpu]) ==
                  CUDA_OK);
        expect_ok(tally_sync_reduce_cuda(
            s, 0, (void *[]){(void *)(uintptr_t)gradients[gpu]}, &share, streams[gpu]));
        cr_assert(cuMemcpyDtoH_v2(result, gradients[gpu], BYTES) == CUDA_OK);
        expect_ok(tally_sync_reduce(on_host, 0, (tally_real *[]){g}, &share));
        cr_assert(memcmp(result, g, BYTES) == 0, "GPU %d", gpu);
    }
    cr_assert(cuMemFree_v2(gradients[1]) == CUDA_OK);
    tally_sync_close(on_host);
    finish(s);
}

typedef struct cache {
    int allocated, released;
    bool is_full;
} cache;

static void *take_from_cache(void *context, size_t bytes)
{
    cache *c = context;
    cuda_address at = 0;

    if (c->is_full || cuMemAlloc_v2(&at, bytes) != CUDA_OK) return NULL;
    c->allocated++;
    return (void *)(uintptr_t)at;
}

static void return_to_cache(void *context, void *at)
{
    ((cache *)context)->released += cuMemFree_v2((uintptr_t)at) == CUDA_OK;
}

Test(cuda_sync, takes_memory_from_the_program)
{
    static const tally_real zeros[LENGTH];
    cache c = {0};

    start();
    cr_assert(cuMemcpyHtoDAsync_v2(gradient, zeros, BYTES, stream) == CUDA_OK);
    tally_sync *s = open_sync("vote"), *refused = open_sync("vote");

    tally_sync_allocator(s, take_from_cache, return_to_cache, &c);
    expect_ok(tally_sync_reduce_cuda(s, 0, tensors, &share, stream));
    tally_sync_allocator(refused, take_from_cache, return_to_cache, &c);
    c.is_full = true;
    expect_fail(tally_sync_reduce_cuda(refused, 0, tensors, &share, stream), MEMORY,
                "allocator failed");
    tally_sync_close(refused);
    finish(s);
    cr_assert(c.allocated > 0 && c.released == c.allocated);
}

/* A round of one rank and one step, with plain averaging, is a step of SGD. */
Test(cuda_sync, an_optimizer_steps_on_the_stream_with_memory_from_the_program)
{
    static tally_real w[LENGTH], g[LENGTH];
    tally_dist_optimizer *o;
    cuda_address weights;
    cache c = {0};

    start();
    for (int i = 0; i < LENGTH; i++)
        g[i] = (tally_real)(i % 5);
    expect_ok(tally_dist_optimizer_new(&o));
    expect_ok(tally_dist_optimizer_set(o, "mix", "outer:every=1"));
    expect_ok(tally_dist_optimizer_add(o, "w", TALLY_WEIGHT, 1, &(size_t){LENGTH}));
    expect_ok(tally_dist_optimizer_open(o, ranks, w));
    tally_dist_optimizer_allocator(o, take_from_cache, return_to_cache, &c);
    cr_assert(cuMemAlloc_v2(&weights, BYTES) == CUDA_OK);
    cr_assert(cuMemcpyHtoDAsync_v2(weights, w, BYTES, stream) == CUDA_OK);
    cr_assert(cuMemcpyHtoDAsync_v2(gradient, g, BYTES, stream) == CUDA_OK);
    for (int step = 0; step < 100;
         step++) /* the last one compares the ranks' weights */
        expect_ok(tally_dist_optimizer_step_cuda(o, 0.5, tensors[0],
                                                 (void *)(uintptr_t)weights, stream));
    cr_assert(cuMemcpyDtoH_v2(w, weights, BYTES) == CUDA_OK);
    for (int i = 0; i < LENGTH; i++)
        cr_assert(w[i] == -50 * g[i], "weight %d", i);
    tally_dist_optimizer_close(o);
    cr_assert(cuMemFree_v2(weights) == CUDA_OK);
    finish(NULL);
    cr_assert(c.allocated > 0 && c.released == c.allocated);
}

Test(cuda_sync, refuses_host_memory)
{
    static tally_real g[LENGTH];

    start();
    tally_sync *s = open_sync("vote");

    expect_fail(tally_sync_reduce_cuda(s, 0, (void *[]){g}, &share, stream), OPTION,
                "is in host memory");
    finish(s);
}

Test(cuda_sync, refuses_a_gpu_whose_kernel_differs)
{
    setenv("STAND_IN_CUDA_SKIP", "magnitudes", 1);
    start();
    tally_sync *s = open_sync("vote");

    expect_fail(tally_sync_reduce_cuda(s, 0, tensors, &share, stream), MISMATCH,
                "magnitudes");
    finish(s);
}
