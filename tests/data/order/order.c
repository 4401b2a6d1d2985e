/* order.c — properties of the block order, on stores with blocks of unequal size. */

#include "data/order/order.h"

#include "data/blocks/lanes.h"
#include "data/source.h"
#include "support/expect.h"

#include <stdlib.h>
#include <string.h>

enum { MAX_UNITS = 400, MAX_BATCH = 256, BLOCKS_PER_UNIT = 6 };

typedef struct fixture {
    tally_block_store *store;
    tally_source source;
    tally_sampler sampler;
    tally_order order;
} fixture;

static tally_status build(void *context, size_t unit, void *workspace,
                          tally_unit_writer *w)
{
    (void)context, (void)workspace;
    for (size_t i = 0; i < BLOCKS_PER_UNIT; i++)
        TALLY_TRY(tally_unit_add_block(w, 1 + (7 * unit + 5 * i) % 19,
                                       &(tally_block_array){&unit, sizeof unit}, 1));
    return TALLY_OK;
}

/* A tenth is held out. */
static void open_fixture(fixture *f, size_t count, uint64_t batch, order_ranks ranks)
{
    static const tally_unit units[MAX_UNITS];

    expect_ok(
        tally_block_store_open(&f->store, &(tally_store_input){.kind = "test",
                                                               .units = units,
                                                               .count = count,
                                                               .build = build,
                                                               .max_threads = 1,
                                                               .transient = true}));
    f->source = (tally_source){.options = f,
                               .train_count = tally_store_index_of(f->store)->rows};
    expect_ok(tally_source_add_extents(&f->source, TALLY_TRAIN, f->store, NULL));
    expect_ok(tally_sampler_open(&f->sampler, &f->source, 5, f->source.train_count / 10,
                                 batch, ranks.ranks));
    expect_ok(tally_order_open(&f->order, &f->sampler, &f->source, ranks,
                               (shuffle_options){5, 0.1, true, true}));
}

static void close_fixture(fixture *f)
{
    tally_order_close(&f->order);
    tally_block_store_close(f->store);
}

static size_t global_batch(const tally_sampler *p, uint64_t step, uint64_t *rows)
{
    size_t count = 0;

    for (int rank = 0; rank < p->size; rank++) {
        const size_t n = tally_sampler_train(p, step, rank, rows + count);

        cr_assert(n == tally_sampler_count(p, step, rank) && n <= p->batch);
        count += n;
    }
    cr_assert(count == tally_sampler_global(p, step));
    return count;
}

static void count_held_out(const tally_sampler *p, int rank, char *uses)
{
    for (uint64_t i = 0, row; i < tally_sampler_share(p, TALLY_VALIDATE, rank); i++) {
        tally_sampler_rows(p, TALLY_VALIDATE, rank, i, 1, &row);
        uses[row]++;
    }
}

Test(order, a_row_is_held_out_or_taken_once_in_each_epoch)
{
    for (size_t units = 1; units <= MAX_UNITS; units = 2 * units + 1) {
        uint64_t rows[MAX_BATCH];
        fixture f;

        open_fixture(&f, units, 1 + units % 50, (order_ranks){.ranks = 3});
        const uint64_t steps = tally_sampler_steps(&f.sampler);

        for (uint64_t epoch = 0; epoch < 2; epoch++) {
            char *uses = calloc(f.source.train_count + 1, 1);

            for (uint64_t step = 0; step < steps; step++)
                for (size_t n = global_batch(&f.sampler, epoch * steps + step, rows);
                     n--;)
                    uses[rows[n]]++;
            for (int rank = 0; rank < 3; rank++)
                count_held_out(&f.sampler, rank, uses);
            cr_assert(eq(sz, strspn(uses, "\1"), f.source.train_count));
            free(uses);
        }
        close_fixture(&f);
    }
}

Test(order, a_step_depends_on_neither_ranks_nor_earlier_steps)
{
    uint64_t expected[MAX_BATCH], rows[MAX_BATCH];
    fixture one, many;

    open_fixture(&one, MAX_UNITS, 120, (order_ranks){.ranks = 1});
    open_fixture(&many, MAX_UNITS, 24, (order_ranks){.ranks = 5});
    for (uint64_t step = 0; step < 200; step++) {
        const size_t n = global_batch(&one.sampler, step, expected);

        global_batch(&many.sampler, (step * 37 + 1) % 200, rows);
        cr_assert(eq(sz, global_batch(&many.sampler, step, rows), n));
        cr_assert(memcmp(rows, expected, n * sizeof *rows) == 0);
        tally_sampler_span(&many.sampler, step, (tally_span){1, n - 1}, rows);
        cr_assert(memcmp(rows, expected + 1, (n - 1) * sizeof *rows) == 0);
        global_batch(&many.sampler, step + tally_sampler_steps(&many.sampler), rows);
        cr_assert(memcmp(rows, expected, n * sizeof *rows) != 0);
    }
    close_fixture(&one);
    close_fixture(&many);
}

Test(order, a_rank_and_its_mixup_partners_keep_to_its_part)
{
    for (int ranks = 2; ranks <= 7; ranks++) {
        const int rank = ranks / 2;
        uint64_t rows[MAX_BATCH], strangers = 0, mixed = 0;
        fixture f;

        open_fixture(&f, MAX_UNITS, 25, (order_ranks){.ranks = ranks});
        const tally_span own = tally_order_reach(&f.order, &f.sampler, rank);
        char *is_own = calloc(f.source.train_count, 1);

        cr_assert(
            le(dbl, (double)own.count * ranks, 1.32 * (double)f.sampler.train_count));
        for (uint64_t i = 0; i < own.count; i++)
            is_own[tally_order_row(&f.order, TALLY_TRAIN, own.first + i)] = 1;
        for (uint64_t step = 0; step < 2 * tally_sampler_steps(&f.sampler); step++)
            for (size_t n = tally_sampler_train(&f.sampler, step, rank, rows); n--;) {
                const uint64_t partner =
                    tally_sampler_partner(&f.sampler, step, rows[n], (double)n / 25);

                strangers += !is_own[rows[n]] || !is_own[partner];
                mixed += partner != rows[n];
            }
        cr_assert(strangers == 0 && mixed > own.count);
        free(is_own);
        close_fixture(&f);
    }
}

Test(order, workers_divide_the_samples_of_their_host)
{
    static char uses[MAX_UNITS * BLOCKS_PER_UNIT * 20];
    uint64_t rows[MAX_BATCH];
    fixture f;

    for (int rank = 0; rank < 3; rank++) {
        open_fixture(&f, 50, 16, (order_ranks){rank, 3, (const int[3]){0}});
        for (uint64_t step = 0; 16 * step < f.order.shards.count[rank]; step++)
            for (size_t n = tally_sampler_train(&f.sampler, step, rank, rows); n--;)
                uses[rows[n]]++;
        count_held_out(&f.sampler, rank, uses);
        close_fixture(&f);
    }
    cr_assert(eq(sz, strspn(uses, "\1"), f.source.train_count));
}

/* The classes are the tenths of the rows. */
Test(order, every_rank_has_all_classes_in_proportion)
{
    enum { RANKS = 16, CLASSES = 10 };

    static const int one_host[RANKS];
    static const size_t units[] = {30, 130, MAX_UNITS};

    for (size_t i = 0; i < 2 * sizeof units / sizeof *units; i++)
        for (int rank = 0; rank < RANKS; rank += 5) {
            uint64_t rows[MAX_BATCH];
            double of_class[CLASSES] = {0}, all = 0;
            fixture f;

            open_fixture(&f, units[i / 2], 4,
                         (order_ranks){rank, RANKS, i % 2 ? one_host : NULL});
            for (uint64_t step = 0; step < tally_sampler_steps(&f.sampler); step++)
                for (size_t n = tally_sampler_train(&f.sampler, step, rank, rows); n--;
                     all++)
                    of_class[rows[n] * CLASSES / f.source.train_count]++;
            for (int c = 0; c < CLASSES; c++)
                cr_assert(epsilon_eq(dbl, of_class[c] / all, 0.1, 0.05), "%zu units",
                          units[i / 2]);
            close_fixture(&f);
        }
}

/* Stored runs depend on the order.  The sums weight each row by its position. */
Test(order, the_orders_of_stored_runs_do_not_change)
{
    static const uint64_t expected[] = {257902905101, 5427181107660};

    for (size_t i = 0; i < 2; i++) {
        uint64_t rows[MAX_BATCH], sum = 0;
        fixture f;

        open_fixture(&f, i ? MAX_UNITS : 20, 100, (order_ranks){.ranks = 1});
        for (uint64_t step = 0; step < 300; step++)
            for (size_t n = global_batch(&f.sampler, step, rows); n--;)
                sum += rows[n] * (100 * step + n);
        cr_expect(eq(u64, sum, expected[i]));
        close_fixture(&f);
    }
}

Test(order, a_rank_prepares_consecutive_places_from_all_over_the_input)
{
    static const tally_unit units[MAX_UNITS];
    int place[MAX_UNITS], rank[MAX_UNITS];

    for (int count = 40; count <= 200; count += 4) {
        int in_quarter[4][4] = {{0}};

        tally_lanes_deal(units, (size_t)count, 4, place, rank);
        for (int i = 0; i < count; i++) {
            cr_assert(eq(int, rank[i], 4 * place[i] / count));
            in_quarter[rank[i]][4 * i / count]++;
        }
        for (int i = 0; i < 16; i++)
            cr_assert(le(int, abs(in_quarter[i / 4][i % 4] - count / 16), 3),
                      "%d units", count);
    }
}
