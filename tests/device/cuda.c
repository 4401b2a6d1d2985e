/* cuda.c — the CUDA device, against the stand-in driver. */

#include "device/stand_in/stand_in.h"
#include "kernels/device/device.h"
#include "support/expect.h"

#include <pthread.h>
#include <stdlib.h>

#define expect_cuda(call) cr_assert(eq(uint, call, CUDA_OK))

static stand_in_state *state;

static void start(void)
{
    state = stand_in_cuda_state();
    setenv("STAND_IN_CUDA_GPUS", "2", 1);
}

TestSuite(cuda, .init = start);

static void expect_nothing_left(void)
{
    cr_assert(eq(int, state->violations, 0));
    cr_assert(eq(int, state->allocations, 0));
    cr_assert(eq(int, state->modules, 0));
    cr_assert(eq(int, state->programs, 0));
    cr_assert(eq(int, state->references[0] + state->references[1], 0));
}

static device *open_gpu(int gpu)
{
    device *d;

    expect_ok(device_open_cuda(&d, gpu, (device_allocator){}));
    return d;
}

static cuda_context current(void)
{
    cuda_context context;

    expect_cuda(cuCtxGetCurrent(&context));
    return context;
}

/* As the CUDA runtime does for a program. */
static cuda_context enter_gpu(int gpu)
{
    cuda_context context;

    expect_cuda(cuInit(0));
    expect_cuda(cuDevicePrimaryCtxRetain(&context, gpu));
    expect_cuda(cuCtxPushCurrent_v2(context));
    return context;
}

static void leave_gpu(int gpu)
{
    expect_cuda(cuCtxPopCurrent_v2(NULL));
    expect_cuda(cuDevicePrimaryCtxRelease_v2(gpu));
}

static cuda_stream new_stream(int gpu, unsigned flags)
{
    cuda_stream stream;

    enter_gpu(gpu);
    expect_cuda(cuStreamCreate(&stream, flags));
    leave_gpu(gpu);
    return stream;
}

/* ---- work ---- */

/* With every kind of copy: host <- "12345678" with two zeros at 2 and "12" at 6. */
static tally_status queue_copies(device *d, char *gpu, char host[8])
{
    TALLY_TRY(device_copy(d, DEVICE_UPLOAD, gpu, "12345678", 8));
    TALLY_TRY(device_clear(d, gpu + 2, 2));
    TALLY_TRY(device_copy(d, DEVICE_WITHIN, gpu + 6, gpu, 2));
    return device_copy(d, DEVICE_DOWNLOAD, host, gpu, 8);
}

static const char copied[8] = {'1', '2', 0, 0, '5', '6', '1', '2'};

Test(cuda, gives_the_bits_of_the_host_and_compiles_once)
{
    for (int round = 0; round < 3; round++) {
        device *d = open_gpu(round % 2);

        cr_assert(
            eq(str, d->name, round % 2 ? "GPU 1 (Stand-in)" : "GPU 0 (Stand-in)"));
        expect_ok(device_check_kernels(d, round));
        device_close(d);
    }
    cr_assert(eq(int, state->compilations, 1));
    expect_nothing_left();
}

Test(cuda, a_kernel_that_differs_is_named)
{
    setenv("STAND_IN_CUDA_SKIP", "sign_feedback", 1);
    device *d = open_gpu(0);

    expect_fail(device_check_kernels(d, 0), MISMATCH, "sign_feedback");
    device_close(d);
    expect_nothing_left();
}

Test(cuda, work_goes_to_the_stream)
{
    device *d = open_gpu(0);
    char *gpu, *host;

    d->stream = new_stream(0, CUDA_STREAM_NON_BLOCKING);
    expect_ok(device_allocate(d, DEVICE_MEMORY, 8, &gpu));
    expect_ok(device_allocate(d, DEVICE_PINNED, 8, &host));
    expect_ok(queue_copies(d, gpu, host));
    enter_gpu(0);
    expect_cuda(cuStreamSynchronize(NULL));
    cr_assert(memcmp(host, copied, 8) != 0);
    expect_cuda(cuStreamSynchronize(d->stream));
    cr_assert(memcmp(host, copied, 8) == 0);
    expect_ok(device_wait(d));
    expect_ok(device_check_kernels(d, 0));
    device_release(d, DEVICE_MEMORY, gpu);
    device_release(d, DEVICE_PINNED, host);
    device_close(d);
    cr_assert(eq(int, state->modules, 0), "although the program keeps the context");
    leave_gpu(0);
    expect_nothing_left();
}

Test(cuda, a_copy_takes_three_calls_of_the_driver)
{
    device *d = open_gpu(0);
    char *gpu;

    expect_ok(device_allocate(d, DEVICE_MEMORY, 8, &gpu));
    expect_ok(device_clear(d, gpu, 8));
    state->calls = 0;
    expect_ok(device_copy(d, DEVICE_UPLOAD, gpu, copied, 8));
    cr_assert(eq(u64, state->calls, 3));
    expect_ok(device_wait(d));
    device_release(d, DEVICE_MEMORY, gpu);
    device_close(d);
}

Test(cuda, a_grid_has_a_warp_for_each_item)
{
    const size_t most = (size_t)INT32_MAX * 4;
    const size_t items[] = {1, 4, 5, (size_t)1 << 22, ((size_t)1 << 32) + 1, most};

    setenv("STAND_IN_CUDA_SKIP", "load", 1);
    device *d = open_gpu(0);

    for (size_t i = 0; i < sizeof items / sizeof *items; i++) {
        expect_ok(device_run(d, KERNEL_load, &(load_arguments){}, items[i]));
        cr_assert(eq(u64, state->warps, (items[i] + 3) / 4 * 4));
    }
    expect_fail(device_run(d, KERNEL_load, &(load_arguments){}, most + 1), UNSUPPORTED,
                "the kernel load has 8589934589 items");
    expect_ok(device_wait(d));
    device_close(d);
    expect_nothing_left();
}

/* ---- contexts and threads ---- */

Test(cuda, leaves_other_gpus_and_the_current_context_alone)
{
    device *d = open_gpu(1);

    expect_ok(device_check_kernels(d, 0));
    cr_assert(current() == NULL);
    cr_assert(eq(int, state->activations[0], 0));

    const cuda_context programs = enter_gpu(0);

    expect_ok(device_check_kernels(d, 0));
    device_close(d);
    cr_assert(current() == programs);
    leave_gpu(0);
    cr_assert(current() == NULL);
    expect_nothing_left();
}

static void *open_and_check(void *opened)
{
    device **d = opened;

    if (device_open_cuda(d, 0, (device_allocator){})) return NULL;
    return device_check_kernels(*d, 0) ? NULL : opened;
}

Test(cuda, threads_open_at_once_and_pass_their_devices_on)
{
    enum { THREADS = 4 };

    pthread_t threads[THREADS];
    device *devices[THREADS];

    for (int t = 0; t < THREADS; t++)
        cr_assert(pthread_create(&threads[t], NULL, open_and_check, &devices[t]) == 0);
    for (int t = 0; t < THREADS; t++) {
        void *passed;

        cr_assert(pthread_join(threads[t], &passed) == 0 && passed);
        expect_ok(device_check_kernels(devices[t], 1));
        device_close(devices[t]);
    }
    cr_assert(eq(int, state->compilations, 1));
    expect_nothing_left();
}

Test(cuda, closing_after_the_driver_has_shut_down_is_harmless)
{
    device *d = open_gpu(0);
    void *gpu, *host;

    expect_ok(device_allocate(d, DEVICE_MEMORY, 8, &gpu));
    expect_ok(device_allocate(d, DEVICE_PINNED, 8, &host));
    state->is_shut_down = true;
    expect_fail(device_wait(d), UNSUPPORTED, "driver shutting down");
    tally_error_clear();
    device_release(d, DEVICE_MEMORY, gpu);
    device_release(d, DEVICE_PINNED, host);
    device_close(d);
    cr_assert(eq(str, (char *)tally_error_sentence(), ""));
    cr_assert(eq(int, state->violations, 0));
}

/* ---- what is refused ---- */

Test(cuda, tells_where_an_address_is)
{
    device *d = open_gpu(1), *other = open_gpu(0);
    char *own, *foreign, *pinned, host = 0;
    cuda_address managed;
    int gpu = -1;

    expect_ok(device_allocate(d, DEVICE_MEMORY, 8, &own));
    expect_ok(device_allocate(other, DEVICE_MEMORY, 8, &foreign));
    expect_ok(device_allocate(d, DEVICE_PINNED, 8, &pinned));
    enter_gpu(0);
    expect_cuda(cuMemAllocManaged(&managed, 8, CUDA_ATTACH_GLOBAL));
    leave_gpu(0);

    expect_ok(device_find_cuda(own + 7, &gpu));
    cr_assert(eq(int, gpu, 1));
    expect_ok(device_find_cuda((void *)(uintptr_t)managed, &gpu));
    cr_assert(eq(int, gpu, 0));
    expect_fail(device_find_cuda(&host, &gpu), OPTION, "is in host memory");
    expect_fail(device_find_cuda(pinned, &gpu), OPTION, "is in pinned host memory");

    expect_ok(d->ops->check_address(d, own + 7));
    expect_ok(d->ops->check_address(d, (void *)(uintptr_t)managed));
    expect_fail(d->ops->check_address(d, &host), OPTION, "is in host memory");
    expect_fail(d->ops->check_address(d, foreign), OPTION,
                "memory of GPU 0, and must be in that of GPU 1 (Stand-in)");
    cr_assert(current() == NULL);
    device_close(d);
    device_close(other);
}

Test(cuda, refuses_the_stream_of_another_gpu)
{
    device *d = open_gpu(0);

    d->stream = new_stream(1, 0);
    expect_fail(device_check_kernels(d, 0), OPTION,
                "does not belong to the primary context of GPU 0");
    device_close(d);
    expect_nothing_left();
}

/* The stand-in counts any call that would invalidate the capture as a violation. */
Test(cuda, refuses_a_capture)
{
    device *d = open_gpu(0);
    const cuda_stream stream = new_stream(0, 0), refused[] = {stream, NULL};
    struct CUgraph_st *graph;
    char *gpu, *more;

    expect_ok(device_allocate(d, DEVICE_MEMORY, 8, &gpu));
    for (int i = 0; i < 2; i++) {
        d->stream = refused[i];
        expect_ok(device_finish(d, device_clear(d, gpu, 8)));
        expect_cuda(cuStreamBeginCapture_v2(stream, 0));
        expect_fail(device_clear(d, gpu, 8), UNSUPPORTED, "graph is being captured");
        expect_fail(device_allocate(d, DEVICE_MEMORY, 8, &more), UNSUPPORTED,
                    "captured");
        expect_fail(device_wait(d), UNSUPPORTED, "captured");
        expect_cuda(cuStreamEndCapture(stream, &graph));
    }
    device_release(d, DEVICE_MEMORY, gpu);
    device_close(d);
    expect_nothing_left();
}

/* ---- the program's allocator ---- */

typedef struct pool {
    void *next; /* what it returns */
    int held;
} pool;

static void *take(void *context, size_t)
{
    pool *p = context;

    cr_assert(current() == NULL);
    p->held += p->next != NULL;
    return p->next;
}

static void give_back(void *context, void *at)
{
    pool *p = context;

    cr_assert(at == p->next);
    p->held--;
}

Test(cuda, takes_gpu_memory_from_the_program_and_checks_it)
{
    device *program = open_gpu(0), *d;
    alignas(16) char host[16];
    char *block, *at;
    pool p = {};

    expect_ok(device_allocate(program, DEVICE_MEMORY, 64, &block));
    expect_ok(device_open_cuda(&d, 0, (device_allocator){take, give_back, &p}));
    expect_fail(device_allocate(d, DEVICE_MEMORY, 8, &at), MEMORY,
                "no GPU memory for 8 bytes");
    p.next = block + 8;
    expect_fail(device_allocate(d, DEVICE_MEMORY, 8, &at), OPTION,
                "not aligned to 16 bytes");
    p.next = host;
    expect_fail(device_allocate(d, DEVICE_MEMORY, 8, &at), OPTION, "is in host memory");
    p.next = block + 16;
    expect_ok(device_allocate(d, DEVICE_MEMORY, 8, &at));
    cr_assert(at == block + 16 && p.held == 1);
    device_release(d, DEVICE_MEMORY, at);
    expect_ok(device_allocate(d, DEVICE_PINNED, 8, &at));
    cr_assert(eq(int, p.held, 0));
    device_release(d, DEVICE_PINNED, at);
    device_close(d);
    device_release(program, DEVICE_MEMORY, block);
    device_close(program);
    expect_nothing_left();
}

/* ---- what is missing ---- */

static tally_status try_gpu(int gpu)
{
    device *d;
    const tally_status status = device_open_cuda(&d, gpu, (device_allocator){});

    cr_assert(eq(int, d == NULL, status != TALLY_OK));
    device_close(d);
    expect_nothing_left();
    return status;
}

Test(cuda, counts_the_gpus)
{
    int count;

    expect_ok(device_count_cuda(&count));
    cr_assert(eq(int, count, 2));
    expect_fail(try_gpu(2), UNSUPPORTED, "there is no GPU 2: this process sees 2");
    expect_fail(try_gpu(-1), UNSUPPORTED, "there is no GPU -1");
}

Test(cuda, says_that_there_is_no_gpu)
{
    int count = -1;

    setenv("STAND_IN_CUDA_GPUS", "0", 1);
    expect_ok(device_count_cuda(&count));
    cr_assert(eq(int, count, 0));
    expect_fail(try_gpu(0), UNSUPPORTED, "finds no GPU; check nvidia-smi");
}

Test(cuda, says_that_the_driver_is_too_old)
{
    setenv("STAND_IN_CUDA_VERSION", "11080", 1);
    expect_fail(try_gpu(0), UNSUPPORTED,
                "for CUDA 11.8; install one for CUDA 12 or newer");
}

Test(cuda, names_nvrtc_if_there_is_only_one_newer_than_the_driver)
{
    setenv("STAND_IN_CUDA_VERSION", "12080", 1);
    expect_fail(try_gpu(0), UNSUPPORTED, "libnvrtc.so.12");
    expect_fail(try_gpu(0), UNSUPPORTED, "pip's nvidia-cuda-nvrtc-cu12");
    cr_assert(eq(int, state->activations[0], 0));
}

Test(cuda, takes_an_nvrtc_that_is_older_than_the_driver)
{
    setenv("STAND_IN_CUDA_VERSION", "14010", 1);
    setenv("STAND_IN_CUDA_ARCHITECTURE", "120", 1);
    expect_ok(try_gpu(0));
}

Test(cuda, looks_for_an_older_nvrtc_for_an_older_gpu)
{
    setenv("STAND_IN_CUDA_ARCHITECTURE", "70", 1);
    expect_fail(try_gpu(0), UNSUPPORTED, "libnvrtc.so.13 does not know sm_70");
    expect_fail(try_gpu(0), UNSUPPORTED, "libnvrtc.so.12");
}

/* ---- each call fails once ---- */

static tally_status count_gpus(void)
{
    return device_count_cuda(&(int){});
}

static tally_status use(device *d, char **gpu, char **host)
{
    TALLY_TRY(device_allocate(d, DEVICE_MEMORY, 8, gpu));
    TALLY_TRY(device_allocate(d, DEVICE_PINNED, 8, host));
    TALLY_TRY(device_find_cuda(*gpu, &(int){}));
    TALLY_TRY(d->ops->check_address(d, *gpu));
    TALLY_TRY(device_finish(d, queue_copies(d, *gpu, *host)));
    cr_assert(memcmp(*host, copied, 8) == 0);
    return device_check_kernels(d, 0);
}

static tally_status open_use_and_close(void)
{
    device *d;
    char *gpu = NULL, *host = NULL;

    TALLY_TRY(device_open_cuda(&d, 0, (device_allocator){}));
    const tally_status status = use(d, &gpu, &host);

    device_release(d, DEVICE_MEMORY, gpu);
    device_release(d, DEVICE_PINNED, host);
    device_close(d);
    return status;
}

static const char *const calls[] = {
#define CALL(name, ...) #name,
#include "kernels/device/cuda_driver.def"
#undef CALL
#define CALL(type, name, ...) #name,
#include "kernels/device/cuda_nvrtc.def"
#undef CALL
};

enum { CALLS = sizeof calls / sizeof *calls };

static int failed_call(void)
{
    const size_t length = strcspn(state->failed_call, "_");

    for (int i = 0; i < CALLS; i++)
        if (strlen(calls[i]) == length &&
            strncmp(calls[i], state->failed_call, length) == 0)
            return i;
    cr_fatal("%s is in no list", state->failed_call);
    return 0;
}

static bool has(const char *text, const char *words)
{
    return strstr(text, words) != NULL;
}

/* Only a release or a close may ignore a failure. */
static void judge_failure(const char *call, tally_status status)
{
    const char *sentence = tally_error_sentence();

    if (status == TALLY_OK) {
        cr_assert(has("cuCtxPushCurrent cuCtxPopCurrent cuMemFreeHost cuModuleUnload "
                      "cuDevicePrimaryCtxRelease nvrtcDestroyProgram",
                      call),
                  "%s is ignored", call);
        return;
    }
    cr_assert(has(sentence, call), "%s: %s", call, sentence);
    cr_assert(has(sentence, "GPU 0") || has(sentence, "NVIDIA driver"), "%s", sentence);
    if (state->runs_out_of_memory) {
        cr_assert(eq(int, status, TALLY_MEMORY), "%s", sentence);
        return;
    }
    cr_assert(eq(int, status, TALLY_UNSUPPORTED), "%s", sentence);
    cr_assert(has(sentence, "a planted failure"), "%s", sentence);
    if (strcmp(call, "nvrtcCompileProgram") == 0)
        cr_assert(has(sentence, ": warps.cu(1): error: a planted error"), "%s",
                  sentence);
}

static void fail_each_call(tally_status (*scenario)(void), bool has_failed[CALLS])
{
    for (int k = 1;; k++) {
        state->calls_to_failure = k;
        state->failed_call = NULL;
        const tally_status status = scenario();

        state->calls_to_failure = 0;
        if (!state->failed_call) {
            expect_ok(status);
            return;
        }
        const int call = failed_call();

        has_failed[call] = true;
        judge_failure(calls[call], status);
        /* Without its context, nothing can be freed. */
        if (!status && strcmp(calls[call], "cuCtxPushCurrent") == 0)
            state->allocations = 0;
        expect_nothing_left();
        if (strcmp(calls[call], "cuInit") != 0) cr_assert(current() == NULL);
    }
}

/* A process loads the driver once and compiles once, after which the calls have other numbers. */
static void fail_all_calls(void)
{
    bool has_failed[CALLS] = {};

    fail_each_call(count_gpus, has_failed);
    fail_each_call(open_use_and_close, has_failed);
    fail_each_call(open_use_and_close, has_failed);
    for (int i = 0; i < CALLS; i++)
        cr_assert(has_failed[i] || has(calls[i], "ErrorString") || has(calls[i], "Log"),
                  "%s has not failed", calls[i]);
}

Test(cuda, reports_each_failure_and_leaks_nothing)
{
    fail_all_calls();
}

Test(cuda, reports_each_lack_of_memory_and_leaks_nothing)
{
    state->runs_out_of_memory = true;
    fail_all_calls();
}
