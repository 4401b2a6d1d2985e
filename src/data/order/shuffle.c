/* shuffle.c — shuffles a range of training samples while few of its blocks are in memory.
 *
 *     lane        one of L contiguous parts of the range, of equal size
 *     window      W consecutive blocks of a lane, which begins at another block in each epoch
 *     position q  sample q / L of lane reverse_bits(q mod L); a window's samples are permuted
 *
 * Reversing the bits spreads any consecutive positions evenly over the lanes.  A batch is sorted by
 * lane, so a rank's part of every batch comes from the same lanes.  The lanes correspond to the
 * canonical nodes of MosaicML Streaming.
 *
 * The order is a function of seed, epoch and position.  A lane only caches its current window. */

#include "data/order/shuffle.h"

#include "base/allocation.h"
#include "base/scalar.h"
#include "kernels/random/random.h"

#include <math.h>
#include <pthread.h>
#include <stdlib.h>

enum { MIN_LANES = 64, MAX_LANES = 1024, BLOCKS_PER_LANE = 256, MIN_WINDOW_BLOCKS = 4 };

/* The size of all windows together.  As much again is read ahead. */
static const double default_window = 0.05, min_window_bytes = 0x1p22,
                    max_window_bytes = 0x1p30;

/* What a lane has of a block. */
typedef struct piece {
    const order_block *block;
    uint64_t index, end; /* its first sample, and where it ends in the window */
} piece;

typedef struct lane {
    tally_span span;
    uint64_t phase; /* of its positions, modulo L */
    const order_block *block;
    size_t blocks, windows;

    /* The current window, which has samples [start, start + rows) of the lane's epoch. */
    uint64_t epoch, start, rows;
    size_t window, pieces;
    piece *piece;
    /* requested: 1 + the last window that was read ahead, counted over all epochs. */
    uint64_t requested;
} lane;

struct order_shuffle {
    shuffle_options options;
    uint64_t count;
    size_t lanes;
    lane *lane;
    /* lock: taken once per batch; Hogwild's threads share the windows. */
    pthread_mutex_t lock;
    tally_arena memory;
};

/* ---- the windows of a lane ---- */

/* Consecutive dealt blocks are spread evenly over the input, so their order is only rotated. */
static const order_block *block_of(const order_shuffle *s, const lane *l,
                                   uint64_t epoch, uint64_t i)
{
    const uint64_t drawn = tally_random_permute(
        s->options.seed, TALLY_FOR_SHARDS, epoch * s->lanes + l->phase, l->blocks, 0);

    return l->block + (drawn + i) % l->blocks;
}

static tally_span blocks_of(const lane *l, size_t window)
{
    return tally_shard(l->blocks, (int)window, (int)l->windows);
}

static void load_window(const order_shuffle *s, lane *l, size_t window)
{
    const tally_span blocks = blocks_of(l, window);

    l->window = window;
    l->pieces = blocks.count;
    l->rows = 0;
    for (size_t i = 0; i < blocks.count; i++) {
        const order_block *b = block_of(s, l, l->epoch, blocks.first + i);
        const uint64_t index = tally_max(b->index, l->span.first);

        l->rows +=
            tally_min(b->index + b->count, l->span.first + l->span.count) - index;
        l->piece[i] = (piece){b, index, l->rows};
    }
}

static void seek(const order_shuffle *s, lane *l, uint64_t epoch, uint64_t sample)
{
    if (l->epoch != epoch || !l->rows) {
        l->epoch = epoch;
        l->start = 0;
        load_window(s, l, 0);
    }
    while (sample < l->start) {
        load_window(s, l, l->window - 1);
        l->start -= l->rows;
    }
    while (sample >= l->start + l->rows) {
        l->start += l->rows;
        load_window(s, l, l->window + 1);
    }
}

static uint64_t window_row(const lane *l, uint64_t i)
{
    size_t low = 0, high = l->pieces - 1;

    while (low < high) {
        const size_t middle = low + (high - low) / 2;

        if (l->piece[middle].end <= i)
            low = middle + 1;
        else
            high = middle;
    }
    return order_block_row(l->piece[low].block,
                           l->piece[low].index + i - (low ? l->piece[low - 1].end : 0));
}

static uint64_t row_at(const order_shuffle *s, lane *l, uint64_t epoch, uint64_t sample)
{
    seek(s, l, epoch, sample);
    const uint64_t key = (epoch * l->windows + l->window) * s->lanes + l->phase;

    return window_row(l, tally_random_permute(s->options.seed, TALLY_FOR_ORDER, key,
                                              l->rows, sample - l->start));
}

/* ---- reading ahead ---- */

/* A lane's first and last block may be in use by its neighbors. */
static bool is_in_use(const order_shuffle *s, const lane *l, const order_block *b)
{
    const lane *end = l + 1 < s->lane + s->lanes ? l + 2 : l + 1;

    for (const lane *k = l > s->lane ? l - 1 : l; k < end; k++)
        for (size_t i = 0; i < k->pieces; i++)
            if (k->piece[i].block == b) return true;
    return false;
}

/* window: counted over all epochs. */
static void advise(const order_shuffle *s, const lane *l, uint64_t window,
                   bool is_needed)
{
    const tally_span blocks = blocks_of(l, window % l->windows);

    for (size_t i = 0; i < blocks.count; i++) {
        const order_block *b = block_of(s, l, window / l->windows, blocks.first + i);

        if (!b->extent.store) continue;
        if (is_needed)
            tally_store_will_need(b->extent.store, b->extent.block);
        else if (!is_in_use(s, l, b))
            tally_store_done_with(b->extent.store, b->extent.block);
    }
}

/* In the middle of a window, the next one takes the memory of the previous one. */
static void read_ahead(const order_shuffle *s, lane *l, uint64_t sample)
{
    const uint64_t window = l->epoch * l->windows + l->window;

    if (l->requested <= window) {
        advise(s, l, window, true);
        l->requested = window + 1;
    }
    if (l->requested > window + 1 || 2 * (sample - l->start + 1) < l->rows) return;
    if (s->options.releases && window > 0) advise(s, l, window - 1, false);
    advise(s, l, window + 1, true);
    l->requested = window + 2;
}

/* ---- batches ---- */

/* How many of the positions before this one are the lane's. */
static uint64_t samples_before(const order_shuffle *s, const lane *l, uint64_t position)
{
    return (position + s->lanes - 1 - l->phase) >> __builtin_ctzll(s->lanes);
}

/* The lane's samples in the part.  *place: where the lane starts in the sorted batch; it moves on. */
static tally_span samples_of(const order_shuffle *s, const lane *l,
                             const shuffle_batch *b, uint64_t *place)
{
    const uint64_t first = samples_before(s, l, b->first), start = *place;

    *place += samples_before(s, l, b->first + b->count) - first;
    const uint64_t low = tally_max(start, b->part.first),
                   high = tally_min(*place, b->part.first + b->part.count),
                   from = first + low - start;

    if (low >= high || from >= l->span.count) return (tally_span){0, 0};
    return (tally_span){from, tally_min(high - low, l->span.count - from)};
}

uint64_t order_shuffle_count(const order_shuffle *s, shuffle_batch batch)
{
    uint64_t place = 0, count = 0;

    if (batch.first + batch.count <= s->count) return batch.part.count;
    for (const lane *l = s->lane; l < s->lane + s->lanes; l++)
        count += samples_of(s, l, &batch, &place).count;
    return count;
}

size_t order_shuffle_take(order_shuffle *s, shuffle_batch batch, uint64_t *rows)
{
    uint64_t place = 0;
    size_t count = 0;

    pthread_mutex_lock(&s->lock);
    for (lane *l = s->lane; l < s->lane + s->lanes; l++) {
        const tally_span own = samples_of(s, l, &batch, &place);

        for (uint64_t i = own.first; i < own.first + own.count; i++) {
            rows[count++] = row_at(s, l, batch.epoch, i);
            if (s->options.reads_ahead) read_ahead(s, l, i);
        }
    }
    pthread_mutex_unlock(&s->lock);
    return count;
}

/* The lanes of a part repeat after at most L steps. */
tally_span order_shuffle_reach(const order_shuffle *s, uint64_t count, tally_span part)
{
    uint64_t low = UINT64_MAX, high = 0;

    for (uint64_t step = 0; step < s->lanes && step * count < s->count; step++) {
        const shuffle_batch batch = {0, step * count, count, part};
        uint64_t place = 0;

        for (const lane *l = s->lane; l < s->lane + s->lanes; l++) {
            if (!samples_of(s, l, &batch, &place).count) continue;
            low = tally_min(low, l->span.first);
            high = tally_max(high, l->span.first + l->span.count);
        }
    }
    return high ? (tally_span){low, high - low} : (tally_span){0, 0};
}

static bool window_has_block_of(const lane *l, uint64_t row)
{
    for (const piece *p = l->piece; p < l->piece + l->pieces; p++)
        if (row - p->block->extent.first < p->block->extent.rows) return true;
    return false;
}

uint64_t order_shuffle_partner(order_shuffle *s, shuffle_batch batch, uint64_t row,
                               double u)
{
    uint64_t place = 0, partner = row;
    bool found = false;

    pthread_mutex_lock(&s->lock);
    for (lane *l = s->lane; !found && l < s->lane + s->lanes; l++) {
        const tally_span own = samples_of(s, l, &batch, &place);

        for (uint64_t i = own.first; !found && i < own.first + own.count; i++) {
            seek(s, l, batch.epoch, i);
            found = window_has_block_of(l, row) && row_at(s, l, batch.epoch, i) == row;
        }
        if (found) partner = window_row(l, (uint64_t)(u * (double)l->rows));
    }
    pthread_mutex_unlock(&s->lock);
    return partner;
}

/* ---- opening ---- */

static uint64_t reverse_bits(uint64_t x, uint64_t limit)
{
    uint64_t reversed = 0;

    for (; limit > 1; limit /= 2, x /= 2)
        reversed = 2 * reversed + x % 2;
    return reversed;
}

static size_t count_blocks(const order_split *train, tally_span range)
{
    return (size_t)(order_block_at(train, range.first + range.count - 1) -
                    order_block_at(train, range.first)) +
           1;
}

static double window_fraction(const order_split *train, const shuffle_options *options)
{
    const double bytes = (double)train->bytes + 1;
    const double min = MIN_LANES * MIN_WINDOW_BLOCKS / (double)train->blocks;

    if (options->window > 0) return options->window;
    return fmin(fmax(fmax(default_window, min) * bytes, min_window_bytes),
                max_window_bytes) /
           bytes;
}

static void open_lanes(order_shuffle *s, const order_split *train, uint64_t first)
{
    const double fraction = fmin(window_fraction(train, &s->options), 1);

    for (size_t i = 0; i < s->lanes; i++) {
        lane *l = &s->lane[i];

        l->phase = reverse_bits(i, s->lanes);
        l->span = (tally_span){first, samples_before(s, l, s->count)};
        if (!l->span.count) continue;
        l->block = order_block_at(train, first);
        l->blocks = count_blocks(train, l->span);
        l->windows = (size_t)fmin(round(1 / fraction), (double)l->blocks);
        l->piece =
            tally_arena_allocate(&s->memory, blocks_of(l, 0).count, sizeof *l->piece);
        first += l->span.count;
    }
}

tally_status order_shuffle_open(order_shuffle **shuffle, const order_split *train,
                                tally_span range, shuffle_options options)
{
    order_shuffle *s = *shuffle = malloc(sizeof *s);

    if (!s) return TALLY_FAIL(MEMORY, "no memory for the sample order");
    *s = (order_shuffle){.options = options, .count = range.count, .lanes = MIN_LANES};
    pthread_mutex_init(&s->lock, NULL);
    while (s->lanes < MAX_LANES &&
           s->lanes * BLOCKS_PER_LANE < count_blocks(train, range))
        s->lanes *= 2;
    s->lane = tally_arena_allocate(&s->memory, s->lanes, sizeof *s->lane);
    if (s->lane) open_lanes(s, train, range.first);
    return tally_arena_check(&s->memory, "the sample order");
}

void order_shuffle_close(order_shuffle *s)
{
    if (!s) return;
    pthread_mutex_destroy(&s->lock);
    tally_arena_free(&s->memory);
    free(s);
}
