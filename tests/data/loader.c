/* How the data loader splits a request, and when it reuses a prefetched batch. */

#include "data/loader.h"

#include "support/expect.h"
#include "support/memory_source.h"

enum { SAMPLES = 5, CAPACITY = 2 };

static const int32_t labels[SAMPLES] = {0, 1, 2, 3, 4};
static const uint64_t rows[SAMPLES] = {4, 2, 0, 1, 3};

/* Checks the samples of each micro-batch of s, and returns how many there are. */
static size_t load_all(tally_loader *l, tally_samples s)
{
    tally_batch batch = {0};
    size_t count = 0, seen = 0;

    for (; !batch.is_last; count++) {
        expect_ok(tally_loader_load(l, s, count, true, &batch));
        cr_assert(batch.index == count && batch.samples.count <= CAPACITY);
        for (size_t i = 0; i < batch.samples.count; i++, seen++) {
            cr_assert(eq(u64, batch.samples.rows[i], rows[seen]));
            cr_assert(eq(i32, batch.label[i], labels[rows[seen]]));
            cr_assert(eq(int, (int)batch.x[i], 10 + (int)rows[seen]));
        }
    }
    cr_assert(eq(sz, seen, s.count));
    return count;
}

Test(loader, all_peers_get_the_same_number_of_micro_batches)
{
    const tally_real x[SAMPLES] = {10, 11, 12, 13, 14};
    const tally_peers peers = {0};
    memory_samples m = {SAMPLES, 1, SAMPLES, x, labels, 1};
    tally_source source = memory_source(&m);
    tally_samples s = {.split = TALLY_TRAIN, .rows = rows, .count = 4, .most = SAMPLES};
    tally_loader l;

    expect_ok(tally_loader_open(&l, &source, CAPACITY));
    cr_assert(eq(sz, load_all(&l, s), 2));
    s.peers = &peers;
    for (s.count = 0; s.count <= SAMPLES; s.count++)
        cr_assert(eq(sz, load_all(&l, s), 3));
    tally_loader_close(&l);
}

/* The source changes after each prefetch, which shows whether a load fetches again. */
Test(loader, a_prefetched_batch_is_used_once_and_only_for_its_samples)
{
    tally_real x[SAMPLES] = {0};
    memory_samples m = {SAMPLES, 1, SAMPLES, x, labels, 1};
    tally_source source = memory_source(&m);
    tally_samples s = {.split = TALLY_TRAIN, .rows = rows, .count = 3}, other = s;
    tally_batch batch;
    tally_loader l;

    expect_ok(tally_loader_open(&l, &source, CAPACITY));
    expect_ok(tally_loader_prefetch(&l, s));
    x[rows[0]] = 1;
    expect_ok(tally_loader_load(&l, s, 0, true, &batch));
    cr_assert(eq(int, (int)batch.x[0], 0));
    expect_ok(tally_loader_load(&l, s, 0, true, &batch));
    cr_assert(eq(int, (int)batch.x[0], 1));

    expect_ok(tally_loader_prefetch(&l, s));
    x[rows[0]] = 2;
    other.split = TALLY_TEST;
    expect_ok(tally_loader_load(&l, other, 0, false, &batch));
    cr_assert(eq(int, (int)batch.x[0], 2));
    tally_loader_close(&l);
}
