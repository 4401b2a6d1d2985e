/* balancer.c — adapts the batch shares to the speeds that the replicas have in training.
 *
 *     for each window of steps:
 *         v_r <- b_r / seconds that replica r has worked
 *         b'  <- B m_r / sum of m             m_r: the median of the last three v_r
 *         b   <- b' if that would have shortened each of those three windows
 *
 * After LB-BSP: Chen et al., Semi-Dynamic Load Balancing, 2020, arXiv:1806.02508, which changes
 * the shares in every step.  Work that does not depend on b_r, such as the optimizer's, counts
 * too, so the shares converge to equal times.  The first windows are short and each decides alone.
 *
 * The times of a window, 16 bytes per rank, are gathered to rank 0 during the steps after it.  That
 * rank broadcasts the length of the next window, and the shares if they change. */

#include "train/common/balance/balancer.h"

#include "base/scalar.h"
#include "comm/tags.h"

#include <math.h>

enum {
    FIRST_LENGTH = 2,
    MIN_LENGTH = 8, /* after the first windows */
    MAX_LENGTH = 100000,
    LENGTH_PER_GATHER_STEP = 4
};

/* The lengths of a window, in seconds.  One that is shorter than the minimum is discarded. */
static const double min_seconds = 0.05, first_seconds = 0.1, usual_seconds = 1;

/* The speedup that new shares must promise. */
static const double min_first_gain = 1.15, min_lasting_gain = 1.03;

tally_status balancer_open(balancer *b, tally_comm *c, batch_shares *shares,
                           tally_arena *memory)
{
    const size_t n = shares->samples.workers;

    *b = (balancer){.comm = c, .shares = shares, .length = FIRST_LENGTH};
    for (size_t k = 0; k < BALANCER_WINDOWS; k++)
        b->speeds[k] = tally_arena_allocate(memory, n, sizeof *b->speeds[k]);
    b->median = tally_arena_allocate(memory, n, sizeof *b->median);
    b->proposal = tally_arena_allocate(memory, n, sizeof *b->proposal);
    TALLY_TRY(tally_arena_check(memory, "the speeds of %zu replicas", n));
    return tally_fold_open(&b->gather, c, BALANCER_NUMBER, sizeof b->times, NULL, NULL);
}

void balancer_close(balancer *b)
{
    tally_fold_close(&b->gather);
}

/* ---- new shares ---- */

/* The speeds add up to 1.  A replica is as slow as its slowest pipeline stage. */
static void find_speeds(const balancer *b, const balancer_times *all, double *speeds)
{
    const size_t n = b->shares->samples.workers;
    double sum = 0;

    for (size_t r = 0; r < n; r++) {
        double seconds = 1e-9;

        for (size_t rank = r; rank < (size_t)b->comm->size; rank += n)
            seconds = fmax(seconds, all[rank].working);
        speeds[r] = (double)b->shares->counts[r] / seconds;
        sum += speeds[r];
    }
    for (size_t r = 0; r < n; r++)
        speeds[r] /= sum;
}

static double gain_of_proposal(const balancer *b, const double *speeds)
{
    double current = 0, proposed = 0;

    for (size_t r = 0; r < b->shares->samples.workers; r++) {
        current = fmax(current, (double)b->shares->counts[r] / speeds[r]);
        proposed = fmax(proposed, (double)b->proposal[r] / speeds[r]);
    }
    return current / proposed;
}

/* Each of these two tells whether the proposal should replace the shares. */
static bool follow_window(balancer *b, const double *speeds)
{
    tally_shares_divide(&b->shares->samples, speeds, b->proposal);
    return gain_of_proposal(b, speeds) >= min_first_gain;
}

static double median_of(double x, double y, double z)
{
    return fmax(fmin(x, y), fmin(fmax(x, y), z));
}

static bool follow_lasting_change(balancer *b)
{
    for (size_t r = 0; r < b->shares->samples.workers; r++)
        b->median[r] = median_of(b->speeds[0][r], b->speeds[1][r], b->speeds[2][r]);
    tally_shares_divide(&b->shares->samples, b->median, b->proposal);
    for (size_t k = 0; k < BALANCER_WINDOWS; k++)
        if (gain_of_proposal(b, b->speeds[k]) < min_lasting_gain) return false;
    return true;
}

/* ---- windows ---- */

static bool is_starting(const balancer *b)
{
    return b->windows < BALANCER_WINDOWS;
}

static uint64_t next_length(const balancer *b, double step_seconds)
{
    const double steps =
        is_starting(b)
            ? ldexp(fmax(first_seconds / step_seconds, FIRST_LENGTH), (int)b->windows)
            : fmax(usual_seconds / step_seconds, MIN_LENGTH);

    return (uint64_t)ceil(fmin(steps, MAX_LENGTH));
}

typedef struct decision {
    uint64_t length, changes_shares;
} decision;

static decision decide(balancer *b, const balancer_times *all)
{
    double *speeds = b->speeds[b->windows % BALANCER_WINDOWS], elapsed = 1e-9;
    bool changes = false;

    for (int r = 0; r < b->comm->size; r++)
        elapsed = fmax(elapsed, all[r].elapsed);
    if (elapsed >= min_seconds) {
        find_speeds(b, all, speeds);
        changes = is_starting(b) ? follow_window(b, speeds) : follow_lasting_change(b);
        b->windows++;
    }
    return (decision){next_length(b, elapsed / (double)b->length), changes};
}

static tally_status end_window(balancer *b)
{
    decision d =
        b->comm->rank ? (decision){0} : decide(b, (const void *)b->gather.records);

    TALLY_TRY(comm_broadcast(b->comm, 0, &d, sizeof d));
    b->length = d.length;
    b->times = (balancer_times){0};
    b->step = 1;
    if (!d.changes_shares) return TALLY_OK;
    TALLY_TRY(comm_broadcast(b->comm, 0, b->proposal,
                             b->shares->samples.workers * sizeof *b->proposal));
    batch_shares_set(b->shares, b->proposal);
    return TALLY_OK;
}

tally_status balancer_drain(balancer *b)
{
    if (!b->is_gathering) return TALLY_OK;
    b->is_gathering = false;
    return tally_fold_wait(&b->gather);
}

/* The first step of a process allocates and fills caches, and is not timed. */
tally_status balancer_end_step(balancer *b, balancer_times times)
{
    const uint64_t step = b->step++;

    if (step >= 1 && step <= b->length) {
        b->times.elapsed += times.elapsed;
        b->times.working += times.working;
    }
    if (step == b->length) {
        TALLY_TRY(tally_fold_start(&b->gather, &b->times));
        b->is_gathering = true;
    }
    if (step < b->length + tally_divide_up(b->length, LENGTH_PER_GATHER_STEP))
        return b->is_gathering ? tally_poll(b->comm) : TALLY_OK;
    TALLY_TRY(balancer_drain(b));
    return end_window(b);
}
