/* conformance.c — each training sample belongs to one rank, in the requested
 * proportions. */

#include "data/source.h"
#include "parallel/partition/shards.h"
#include "support/expect.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

enum { RANKS = 5, ROWS = 1437 /* of digits */, CLASSES = 10 };

typedef struct assignment {
    const char *spec;
    unsigned owners[ROWS]; /* of each row */
    uint64_t count[RANKS];
    uint64_t histogram[RANKS][CLASSES];
    uint64_t taken[RANKS][64];
} assignment;

static tally_status partition(tally_comm *c, void *context)
{
    assignment *d = context;
    tally_source s;
    tally_sampler p;

    TALLY_TRY(tally_source_open(&s, "digits"));
    TALLY_TRY(tally_sampler_open(&p, &s, 3, 0, 4, c->size));
    TALLY_TRY(tally_shards_open(d->spec, 0, c, &s, &p));
    const tally_shards *h = p.shards;
    for (size_t i = 0; i < h->count[c->rank]; i++)
        d->owners[h->mine[i]]++;
    memcpy(d->count, h->count, sizeof d->count);
    if (c->rank == 0) memcpy(d->histogram, h->histogram, sizeof d->histogram);
    for (uint64_t step = 0; step < 16; step++)
        tally_sampler_train(&p, step, c->rank, &d->taken[c->rank][4 * step]);
    tally_shards_close(h);
    tally_source_close(&s);
    return TALLY_OK;
}

static assignment *expect_partition(const char *spec)
{
    static assignment d;
    uint64_t rows = 0;

    d = (assignment){.spec = spec};
    expect_ok(tally_launch("sim:ranks=5", partition, &d));
    for (size_t i = 0; i < ROWS; i++)
        cr_assert(eq(uint, d.owners[i], 1));
    for (int r = 0; r < RANKS; r++) {
        uint64_t sum = 0;

        for (int c = 0; c < CLASSES; c++)
            sum += d.histogram[r][c];
        cr_assert(eq(u64, sum, d.count[r]));
        cr_assert(lt(u64, 0, d.count[r]));
        rows += sum;
    }
    cr_assert(eq(u64, rows, ROWS));
    return &d;
}

/* Counts the classes of which a rank has more than 1 % of the samples. */
static int count_classes(const uint64_t *histogram)
{
    int count = 0;

    for (int c = 0; c < CLASSES; c++)
        count += histogram[c] > 1;
    return count;
}

Test(shards, dirichlet_skew_follows_alpha)
{
    int few = 0;

    const assignment *d = expect_partition("dirichlet:alpha=0.1");
    for (int r = 0; r < RANKS; r++)
        few += count_classes(d->histogram[r]);
    cr_assert(lt(int, few, 30)); /* of 50 */
    d = expect_partition("dirichlet:alpha=1000");
    for (int r = 0; r < RANKS; r++)
        for (int c = 0; c < CLASSES; c++)
            cr_assert(epsilon_eq(dbl, (double)d->histogram[r][c], ROWS / 50.0, 8));
}

Test(shards, labels_gives_a_few_classes_to_each)
{
    const assignment *d = expect_partition("labels:k=2");

    for (int r = 0; r < RANKS; r++)
        cr_assert(le(int, count_classes(d->histogram[r]), 4)); /* pieces may span two */
}

Test(shards, sizes_differ_and_classes_do_not)
{
    const assignment *d = expect_partition("sizes:alpha=1");
    uint64_t least = ROWS, most = 0;

    for (int r = 0; r < RANKS; r++) {
        least = d->count[r] < least ? d->count[r] : least;
        most = d->count[r] > most ? d->count[r] : most;
        if (d->count[r] > 200)
            cr_assert(eq(int, count_classes(d->histogram[r]), CLASSES));
    }
    cr_assert(lt(u64, 2 * least, most));
}

/* 16 steps of 4 samples: none repeats before all have been used. */
Test(shards, ranks_take_their_own_rows_in_turn)
{
    const assignment *d = expect_partition("dirichlet:alpha=1000");

    for (int r = 0; r < RANKS; r++)
        for (int i = 0; i < 64; i++)
            for (int j = 0; j < i; j++)
                cr_assert(ne(u64, d->taken[r][i], d->taken[r][j]));
}

/* ---- with a validation set ---- */

enum { HELD_OUT = 1237, BATCH = 7 };

typedef struct passes {
    const char *spec;
    bool draws_anew;
    unsigned trained[2][ROWS], validated[ROWS]; /* times; the former in each pass */
    uint64_t labels[RANKS][CLASSES], histogram[RANKS][CLASSES];
} passes;

/* rows <- the rank's batches from that step on, until it has as many rows as it owns. */
static void take_pass(const tally_sampler *p, int rank, uint64_t *step, uint64_t *rows)
{
    for (size_t done = 0, n; done < p->shards->count[rank]; done += n, ++*step) {
        uint64_t all = 0;

        n = tally_sampler_train(p, *step, rank, rows + done);
        cr_assert(n > 0 && n == tally_sampler_count(p, *step, rank));
        for (int r = 0; r < RANKS; r++)
            all += tally_sampler_count(p, *step, r);
        cr_assert(eq(u64, tally_sampler_global(p, *step), all));
    }
}

static tally_status take_two_passes(tally_comm *c, void *context)
{
    passes *d = context;
    uint64_t rows[2][ROWS], step = 0;
    size_t unmoved = 0;
    tally_source s;
    tally_sampler p;

    TALLY_TRY(tally_source_open(&s, "digits"));
    TALLY_TRY(tally_sampler_open(&p, &s, 3, HELD_OUT, BATCH, c->size));
    TALLY_TRY(tally_shards_open(d->spec, 0, c, &s, &p));
    p.anew = d->draws_anew;
    if (c->rank == 0) memcpy(d->histogram, p.shards->histogram, sizeof d->histogram);
    take_pass(&p, c->rank, &step, rows[0]);
    take_pass(&p, c->rank, &step, rows[1]);
    for (size_t i = 0; i < p.shards->count[c->rank]; i++) {
        tally_real x[64];
        int32_t label;

        TALLY_TRY(s.ops->fetch(&s, TALLY_TRAIN, &rows[0][i], 1, x, &label));
        d->labels[c->rank][label]++;
        d->trained[0][rows[0][i]]++;
        d->trained[1][rows[1][i]]++;
        unmoved += rows[0][i] == rows[1][i];
    }
    cr_expect(le(sz, unmoved, 6), "%s: rank %d repeats its order", d->spec, c->rank);
    const size_t share = tally_sampler_share(&p, TALLY_VALIDATE, c->rank);

    tally_sampler_rows(&p, TALLY_VALIDATE, c->rank, 0, share, rows[0]);
    for (size_t i = 0; i < share; i++)
        d->validated[rows[0][i]]++;
    tally_shards_close(p.shards);
    tally_source_close(&s);
    return TALLY_OK;
}

Test(shards, each_pass_takes_the_own_rows_in_a_new_order_and_no_validation_row)
{
    static const char *const specs[] = {"dirichlet", "labels:k=2", "sizes"};

    for (size_t k = 0; k < sizeof specs / sizeof *specs; k++) {
        passes d = {specs[k]};

        expect_ok(tally_launch("sim:ranks=5,node=2", take_two_passes, &d));
        for (size_t i = 0; i < ROWS; i++)
            cr_assert(d.trained[0][i] + d.validated[i] == 1 &&
                          d.trained[1][i] == d.trained[0][i],
                      "%s: row %zu", d.spec, i);
        cr_assert(memcmp(d.labels, d.histogram, sizeof d.labels) == 0, "%s", d.spec);
    }
}

Test(shards, independent_batches_take_no_validation_row)
{
    passes d = {"dirichlet", true};

    expect_ok(tally_launch("sim:ranks=5,node=2", take_two_passes, &d));
    for (size_t i = 0; i < ROWS; i++)
        cr_assert(not(d.validated[i] && d.trained[0][i] + d.trained[1][i]), "row %zu",
                  i);
}
