/* send.c — sends the blocks that hosts have requested, and stores them as excerpts.
 *
 * In each round a rank sends the next few megabytes of its units, so that neither the memory nor the
 * disk of a host holds much of the data twice.  A message is a series of block numbers, each followed
 * by the block. */

#include "base/scalar.h"
#include "data/blocks/complete.h"
#include "data/blocks/excerpt.h"
#include "data/progress.h"

#include <stdlib.h>
#include <string.h>

enum { ROUND_BYTES = 4 << 20, MB = 1000000 };

/* One block for one rank. */
typedef struct delivery {
    size_t block;
    int to;
} delivery;

/* What comes from one rank. */
typedef struct inbox {
    excerpt_writer writer;
    size_t unit, missing; /* blocks of the excerpt that is being written */
} inbox;

typedef struct transfer {
    block_exchange *x;
    const tally_store_index *index;
    tally_strbuf deliveries; /* of this rank, by block */
    size_t next;
    uint64_t done, total; /* their bytes */
    bool *is_expected;    /* for each block */
    size_t finished;      /* units before this one have been sent */
    tally_strbuf *out;
    tally_passage *messages;
    inbox *in;
} transfer;

static const block_record *record_of(const transfer *t, size_t block)
{
    const size_t unit = t->index->block[block].unit;

    return &((const unit_record *)t->x->store->unit[unit].record.at)
                ->block[block - t->index->unit[unit].first_block];
}

/* ---- the plan ---- */

static int compare_deliveries(const void *a, const void *b)
{
    const delivery *x = a, *y = b;

    return x->block != y->block ? (x->block > y->block) - (x->block < y->block)
                                : x->to - y->to;
}

static void add_delivery(transfer *t, size_t block, int to)
{
    tally_strbuf_add(&t->deliveries, &(delivery){block, to}, sizeof(delivery));
    t->total += excerpt_block_bytes(record_of(t, block));
}

static void plan_requests(transfer *t)
{
    block_exchange *x = t->x;

    for (int r = 0; r < x->group->size; r++) {
        size_t count;
        const size_t *blocks = exchange_requests_of(x, r, &count);

        for (const size_t *b = blocks; b < blocks + count; b++) {
            const int sender = x->sender[t->index->block[*b].unit];

            if (sender == r) continue; /* it has failed to build the unit */
            if (sender == x->group->rank) add_delivery(t, *b, r);
            if (r == x->group->rank) t->is_expected[*b] = true;
            x->bytes += excerpt_block_bytes(record_of(t, *b));
        }
    }
}

/* A rank sends itself the excerpts that replace its units. */
static void plan_replacements(transfer *t)
{
    const block_exchange *x = t->x;

    for (size_t unit = 0; unit < t->index->units; unit++) {
        const tally_unit_info *u = &t->index->unit[unit];
        TALLY_SCOPED_STRBUF excerpt = {0};

        if (!x->is_replaced[unit]) continue;
        excerpt_load(x->store, unit, &excerpt);
        for (size_t i = 0, b = u->first_block; i < u->blocks; i++, b++) {
            t->is_expected[b] =
                x->needed[b] ||
                (excerpt.n && ((const unit_record *)excerpt.at)->block[i].rows);
            if (t->is_expected[b]) add_delivery(t, b, x->group->rank);
        }
    }
}

/* ---- a round ---- */

static bool append_block(tally_strbuf *out, const excerpt_source *from, size_t block,
                         const block_record *r)
{
    const size_t bytes = sizeof block + excerpt_block_bytes(r);
    char *at = tally_strbuf_extend(out, bytes);

    if (!at) return false;
    memcpy(at, &block, sizeof block);
    if (excerpt_source_read(from, r, at + sizeof block)) return true;
    out->n -= bytes;
    return false;
}

static tally_status fill_messages(transfer *t)
{
    const delivery *list = t->deliveries.at;
    const size_t count = t->deliveries.n / sizeof *list;
    excerpt_source from = {-1, -1};
    size_t bytes = 0, opened = SIZE_MAX;

    for (int r = 0; r < t->x->group->size; r++)
        tally_strbuf_close(&t->out[r]);
    for (; t->next < count && bytes < ROUND_BYTES; t->next++) {
        const delivery *d = &list[t->next];
        const block_record *r = record_of(t, d->block);
        const size_t unit = t->index->block[d->block].unit;

        if (unit != opened) {
            excerpt_source_close(&from);
            excerpt_source_open(&from, t->x->store, opened = unit);
        }
        if (append_block(&t->out[d->to], &from, d->block, r))
            bytes += sizeof d->block + excerpt_block_bytes(r);
        t->done += excerpt_block_bytes(r);
    }
    excerpt_source_close(&from);
    for (int r = 0; r < t->x->group->size; r++) {
        TALLY_TRY(tally_strbuf_status(&t->out[r]));
        t->messages[r] = tally_strbuf_text(&t->out[r]);
    }
    return TALLY_OK;
}

static tally_status store_block(const transfer *t, inbox *in, size_t block,
                                const char *bytes)
{
    const size_t unit = t->index->block[block].unit;
    const tally_unit_info *u = &t->index->unit[unit];

    if (unit != in->unit) {
        in->unit = unit;
        in->missing = 0;
        for (size_t b = u->first_block; b < u->first_block + u->blocks; b++)
            in->missing += t->is_expected[b];
        TALLY_TRY(excerpt_begin(&in->writer, t->x->store, unit));
    }
    if (!in->writer.record.n) return TALLY_OK; /* an earlier block has failed */
    TALLY_TRY(excerpt_add(&in->writer, block - u->first_block, bytes));
    return --in->missing ? TALLY_OK : excerpt_commit(&in->writer);
}

/* A host that cannot store an excerpt builds the unit later, which reports a lasting cause. */
static void store_message(const transfer *t, inbox *in, tally_passage message)
{
    for (size_t at = 0, block; at < message.n;) {
        memcpy(&block, message.at + at, sizeof block);
        at += sizeof block;
        if (store_block(t, in, block, message.at + at)) {
            excerpt_discard(&in->writer);
            tally_error_clear();
        }
        at += excerpt_block_bytes(record_of(t, block));
        tally_progress_advance();
    }
}

static void remove_sent_units(transfer *t)
{
    tally_block_store *s = t->x->store;
    const delivery *list = t->deliveries.at;
    const size_t end = t->next < t->deliveries.n / sizeof *list
                           ? t->index->block[list[t->next].block].unit
                           : t->index->units;

    for (; t->finished < end; t->finished++)
        if (t->x->is_replaced[t->finished])
            tally_cache_remove(&s->cache, s->key[t->finished]);
}

static tally_status take_rounds(transfer *t)
{
    for (bool any = true; any;) {
        TALLY_SCOPED_GATHERED received = {0};

        TALLY_TRY(fill_messages(t));
        TALLY_TRY(tally_group_all_to_all("blocks", t->messages, &received, &any));
        for (int r = 0; any && r < t->x->group->size; r++)
            store_message(t, &t->in[r], received.of[r]);
        remove_sent_units(t);
        if (any)
            tally_progress_report(tally_divide_up(t->done, MB),
                                  tally_divide_up(t->total, MB),
                                  "MB of blocks are exchanged");
    }
    return TALLY_OK;
}

tally_status exchange_send_blocks(block_exchange *x)
{
    const size_t ranks = (size_t)x->group->size;
    TALLY_SCOPED_ARENA arena = {0};
    transfer t = {.x = x, .index = &x->store->index};

    t.is_expected =
        tally_arena_allocate(&arena, t.index->blocks, sizeof *t.is_expected);
    t.out = tally_arena_allocate(&arena, ranks, sizeof *t.out);
    t.messages = tally_arena_allocate(&arena, ranks, sizeof *t.messages);
    t.in = tally_arena_allocate(&arena, ranks, sizeof *t.in);
    TALLY_TRY(tally_arena_check(&arena, "an exchange of %zu blocks", t.index->blocks));
    for (size_t r = 0; r < ranks; r++)
        t.in[r].unit = SIZE_MAX;
    plan_requests(&t);
    plan_replacements(&t);
    if (t.deliveries.n)
        qsort(t.deliveries.at, t.deliveries.n / sizeof(delivery), sizeof(delivery),
              compare_deliveries);
    const tally_status status =
        t.deliveries.failed ? tally_strbuf_status(&t.deliveries) : take_rounds(&t);

    for (size_t r = 0; r < ranks; r++) {
        excerpt_discard(&t.in[r].writer);
        tally_strbuf_close(&t.out[r]);
    }
    tally_strbuf_close(&t.deliveries);
    return status;
}
