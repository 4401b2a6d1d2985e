/* order.c — a sample order in which each rank reads only some blocks of the data. */

#include "data/order/order.h"

#include "base/scalar.h"
#include "data/order/layout.h"

#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

/* A rank's part of its host's samples, if ranks [first, end) divide them. */
static tally_span part_of_host(const tally_order *o, tally_split split, int rank,
                               int first, int end)
{
    const tally_span all = order_host_span(&o->layout.of[split], o->host[rank]);
    int place = 0, ranks = 0;

    for (int r = first; r < end; r++) {
        place += r < rank && o->host[r] == o->host[rank];
        ranks += o->host[r] == o->host[rank];
    }
    const tally_span part = tally_shard(all.count, place, ranks);

    return (tally_span){all.first + part.first, part.count};
}

tally_span tally_order_share(const tally_order *o, tally_split split, int rank,
                             int size)
{
    if (!o->host) return tally_shard(o->layout.of[split].count, rank, size);
    if (size == 1) return order_host_span(&o->layout.of[split], o->host[o->rank]);
    return part_of_host(o, split, rank, 0, size);
}

uint64_t tally_order_row(const tally_order *o, tally_split split, uint64_t index)
{
    return order_block_row(order_block_at(&o->layout.of[split], index), index);
}

tally_span tally_order_reach(const tally_order *o, const tally_sampler *p, int worker)
{
    const int servers = o->ranks - p->size;

    if (o->host)
        return part_of_host(o, TALLY_TRAIN, servers + worker, servers, o->ranks);
    return order_shuffle_reach(o->shuffle, p->batch * (uint64_t)p->size,
                               (tally_span){p->batch * (uint64_t)worker, p->batch});
}

static tally_status assign_to_workers(tally_order *o, const tally_sampler *p,
                                      const int *host)
{
    o->host = calloc((size_t)o->ranks, sizeof *o->host);
    o->shards.ranks = (size_t)p->size;
    o->shards.count = calloc(o->shards.ranks, sizeof *o->shards.count);
    if (!o->host || !o->shards.count)
        return TALLY_FAIL(MEMORY, "no memory for the shards of %d ranks", o->ranks);
    memcpy(o->host, host, (size_t)o->ranks * sizeof *host);
    for (int worker = 0; worker < p->size; worker++)
        o->shards.count[worker] = tally_order_reach(o, p, worker).count;
    return TALLY_OK;
}

static uint64_t hash_blocks(const order_split *train)
{
    uint64_t hash = 0;

    for (const order_block *b = train->block; b < train->block + train->blocks; b++) {
        const uint64_t fields[] = {b->extent.first, b->extent.rows};

        hash = XXH3_64bits_withSeed(fields, sizeof fields, hash);
    }
    return hash;
}

tally_status tally_order_open(tally_order *o, tally_sampler *p, const tally_source *s,
                              order_ranks ranks, shuffle_options options)
{
    const int worker = ranks.rank - (ranks.ranks - p->size);
    tally_span range = {0, p->train_count};

    *o = (tally_order){.shards.order = o, .rank = ranks.rank, .ranks = ranks.ranks};
    TALLY_TRY(order_layout_open(&o->layout, s, p));
    o->hash = hash_blocks(&o->layout.of[TALLY_TRAIN]);
    TALLY_TRY(order_deal(&o->layout));
    if (ranks.host) {
        TALLY_TRY(assign_to_workers(o, p, ranks.host));
        range = worker < 0 ? (tally_span){0, 0} : tally_order_reach(o, p, worker);
    }
    if (range.count)
        TALLY_TRY(order_shuffle_open(&o->shuffle, &o->layout.of[TALLY_TRAIN], range,
                                     options));
    p->shards = &o->shards;
    return TALLY_OK;
}

void tally_order_close(tally_order *o)
{
    order_shuffle_close(o->shuffle);
    order_layout_close(&o->layout);
    free(o->shards.count);
    free(o->host);
    *o = (tally_order){0};
}

void tally_order_add_usage(const tally_sampler *p, int worker, uint64_t batches,
                           order_usage *sum)
{
    const uint64_t count = p->shards->count[worker],
                   steps = tally_divide_up(count, p->batch);
    const uint64_t uses = batches / steps * count + batches % steps * p->batch;

    sum->unused += count - tally_min(uses, count);
    sum->repeated += uses - tally_min(uses, count);
}
