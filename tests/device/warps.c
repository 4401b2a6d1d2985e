/* warps.c — the text of warps.cu gives the host's bits, and the emulator that shows it follows CUDA. */

#include "device/emulator.h"
#include "device/warp_threads.h"
#include "support/expect.h"

#include <criterion/redirect.h>

#include <signal.h>

Test(warps, give_the_bits_of_the_host)
{
    device *d = emulator_open();

    for (uint64_t seed = 0; seed < 4; seed++)
        expect_ok(device_check_kernels(d, seed));
    device_close(d);
}

enum { BLOCKS = 2, BLOCK_THREADS = 64, ALL = BLOCKS * BLOCK_THREADS };

static double shuffled[ALL];
static unsigned ballots[ALL];

static void exchange(const void *)
{
    const unsigned thread = blockIdx.x * blockDim.x + threadIdx.x;

    shuffled[thread] = warp_shuffle_xor(UINT32_MAX, thread, 5);
    ballots[thread] = warp_ballot(UINT32_MAX, thread % 32 == thread / 32);
}

Test(warp_threads, exchange_values_within_their_warp)
{
    warp_launch(BLOCKS, BLOCK_THREADS, exchange, NULL);
    for (unsigned thread = 0; thread < ALL; thread++) {
        cr_assert(shuffled[thread] == (thread ^ 5), "thread %u", thread);
        cr_assert(ballots[thread] == 1U << thread / 32, "thread %u", thread);
    }
}

static int written[2], stale_reads;

static void read_what_thread_0_writes(const void *synchronizes)
{
    if (threadIdx.x % 32 == 0) written[threadIdx.x / 32] = 1;
    if (*(const bool *)synchronizes) warp_synchronize(UINT32_MAX);
    stale_reads += !written[threadIdx.x / 32];
}

Test(warp_threads, show_a_missing_synchronization)
{
    warp_launch(1, BLOCK_THREADS, read_what_thread_0_writes, &(bool){true});
    cr_assert(stale_reads == 0);
    written[0] = written[1] = 0;
    warp_launch(1, BLOCK_THREADS, read_what_thread_0_writes, &(bool){false});
    cr_assert(stale_reads > 0);
}

static void diverge(const void *)
{
    if (threadIdx.x != 7) warp_ballot(UINT32_MAX, true);
}

Test(warp_threads, abort_if_they_diverge, .signal = SIGABRT, .init = cr_redirect_stderr)
{
    warp_launch(1, BLOCK_THREADS, diverge, NULL);
}
