/* complete.c — gives each host the blocks that its ranks read.
 *
 *     1. The ranks of a host merge their lists, and request what the host lacks.
 *     2. The rank that prepares a unit (lanes.h) builds it, unless it has done so already.
 *     3. It sends the blocks that are still missing, and each host keeps them as an excerpt.
 *     4. It replaces a unit that it has just built by the excerpt that its own host needs.
 *
 * So each unit is built once, and a host stores only its blocks.  Hosts that share the cache folder
 * have nothing to request in step 3.  Finally a host builds whatever it still lacks. */

#include "data/blocks/complete.h"

#include "tally/layout.h"

#include "data/blocks/excerpt.h"
#include "data/blocks/lanes.h"
#include "data/io/private.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* ---- what a host has ---- */

static bool has_whole_unit(const tally_block_store *s, size_t unit)
{
    const unit_record *record = s->unit[unit].record.at;

    return (!record->data_bytes || store_is_built(s, unit)) &&
           (!store_is_in_place(s, unit) || store_has_files(s, unit));
}

/* Whether this host lacks a block of a unit of the index that it needs.  *excerpt <- the record of
 * its excerpt, if that was looked up. */
static bool lacks(const block_exchange *x, const tally_unit_info *u,
                  tally_strbuf *excerpt)
{
    const bool *needed = x->needed + u->first_block;

    if (u->input == SIZE_MAX || !memchr(needed, true, u->blocks) ||
        has_whole_unit(x->store, u->input))
        return false;
    if (!excerpt_load(x->store, u->input, excerpt)) return true;
    for (size_t i = 0; i < u->blocks; i++)
        if (needed[i] && !((const unit_record *)excerpt->at)->block[i].rows)
            return true;
    return false;
}

/* The ranks of a host often need the same units, so each starts at another place. */
static tally_status build_missing(const block_exchange *x)
{
    tally_block_store *s = x->store;
    const size_t units = s->index.units;
    size_t count = 0, failed;

    for (size_t i = 0; i < units; i++) {
        const tally_unit_info *u =
            &s->index
                 .unit[(i + units * (size_t)x->place / (size_t)x->host_ranks) % units];
        TALLY_SCOPED_STRBUF excerpt = {0};

        if (lacks(x, u, &excerpt)) x->units[count++] = u->input;
    }
    return count ? store_build_units(s, x->units, count, &failed) : TALLY_OK;
}

/* ---- requests ---- */

/* x->agreed becomes false if a rank has failed, or has other blocks. */
static tally_status gather(block_exchange *x, const char *phase, tally_passage own,
                           tally_gathered *all)
{
    TALLY_TRY(
        tally_group_gather_on(phase, x->store->index.hash, TALLY_PER_JOB, own, all));
    for (int r = 0; r < x->group->size; r++)
        if (!all->of[r].at) x->agreed = false;
    return TALLY_OK;
}

static tally_status wait_for_all(block_exchange *x)
{
    TALLY_SCOPED_GATHERED all = {0};

    return gather(x, "barrier", (tally_passage){0}, &all);
}

static tally_status merge_needs(block_exchange *x, const size_t *blocks, size_t count)
{
    TALLY_SCOPED_GATHERED all = {0};

    TALLY_TRY(tally_group_gather_on(
        "needs", x->store->index.hash, TALLY_PER_HOST,
        (tally_passage){(const char *)blocks, count * sizeof *blocks}, &all));
    for (const tally_passage *p = all.of; p < all.of + x->group->size; p++)
        for (size_t i = 0; i < p->n / sizeof *blocks; i++)
            x->needed[((const size_t *)(const void *)p->at)[i]] = true;
    return TALLY_OK;
}

/* One rank of each host receives what a rank sends to that host. */
static bool receives(const block_exchange *x, size_t unit)
{
    const tally_data_group *g = x->group;
    const int sender = x->sender[unit];

    return g->host[sender] == g->host[g->rank] ? sender == g->rank
                                               : sender % x->host_ranks == x->place;
}

/* A new excerpt also has the blocks of the one that it replaces, which another job may use. */
static void list_requests(const block_exchange *x, tally_strbuf *list)
{
    for (size_t unit = 0; unit < x->store->index.units; unit++) {
        const tally_unit_info *u = &x->store->index.unit[unit];
        TALLY_SCOPED_STRBUF excerpt = {0};

        if (!receives(x, unit) || !lacks(x, u, &excerpt)) continue;
        for (size_t i = 0, block = u->first_block; i < u->blocks; i++, block++)
            if (x->needed[block] ||
                (excerpt.n && ((const unit_record *)excerpt.at)->block[i].rows))
                tally_strbuf_add(list, &block, sizeof block);
    }
}

/* *any <- whether the ranks agree and some host lacks a block. */
static tally_status gather_requests(block_exchange *x, bool *any)
{
    TALLY_SCOPED_STRBUF own = {0};

    list_requests(x, &own);
    TALLY_TRY(tally_strbuf_status(&own));
    TALLY_TRY(gather(x, "requests", tally_strbuf_text(&own), &x->requests));
    *any = false;
    memset(x->is_requested, 0, x->store->index.units * sizeof *x->is_requested);
    for (int r = 0; r < x->group->size && x->agreed; r++) {
        size_t count;
        const size_t *blocks = exchange_requests_of(x, r, &count);

        for (size_t i = 0; i < count; i++)
            *any = x->is_requested[x->store->index.block[blocks[i]].unit] = true;
    }
    return TALLY_OK;
}

static tally_status build_requested(const block_exchange *x)
{
    tally_block_store *s = x->store;
    size_t count = 0, failed;

    for (size_t unit = 0; unit < s->index.units; unit++)
        if (x->is_requested[unit] && x->sender[unit] == x->group->rank &&
            !has_whole_unit(s, unit) && store_has_files(s, unit))
            x->units[count++] = unit;
    return count ? store_build_units(s, x->units, count, &failed) : TALLY_OK;
}

/* ---- the exchange ---- */

/* Another host's whole copy of a unit may be the sender's file, in a shared folder. */
static tally_status find_replaceable(block_exchange *x)
{
    const tally_block_store *s = x->store;
    TALLY_SCOPED_GATHERED all = {0};
    size_t count = 0;

    for (size_t unit = 0; unit < s->index.units; unit++) {
        const tally_unit_info *u = &s->index.unit[unit];
        const bool *needed = x->needed + u->first_block;

        if (x->sender[unit] == x->group->rank)
            x->is_replaced[unit] = s->unit[unit].is_new &&
                                   !store_is_in_place(s, unit) &&
                                   memchr(needed, false, u->blocks);
        else if (receives(x, unit) && memchr(needed, true, u->blocks) &&
                 has_whole_unit(s, unit))
            x->units[count++] = unit;
    }
    TALLY_TRY(gather(x, "whole",
                     (tally_passage){(const char *)x->units, count * sizeof *x->units},
                     &all));
    for (const tally_passage *p = all.of; p < all.of + x->group->size; p++)
        for (size_t i = 0; i < p->n / sizeof *x->units; i++) {
            const size_t unit = ((const size_t *)(const void *)p->at)[i];

            if (!x->is_requested[unit]) x->is_replaced[unit] = false;
        }
    return TALLY_OK;
}

/* *has_sent <- whether any host has got blocks of another. */
static tally_status exchange(block_exchange *x, bool may_replace, bool *has_sent)
{
    TALLY_TRY(gather_requests(x, has_sent));
    if (*has_sent) {
        TALLY_TRY(build_requested(x));
        TALLY_TRY(wait_for_all(x));
        TALLY_TRY(gather_requests(x, has_sent));
    }
    memset(x->is_replaced, 0, x->store->index.units * sizeof *x->is_replaced);
    if (may_replace && x->agreed) TALLY_TRY(find_replaceable(x));
    if (!x->agreed) return TALLY_OK;
    TALLY_TRY(exchange_send_blocks(x));
    return wait_for_all(x);
}

/* If only some hosts share a folder, one may have relied on a unit that its sender has replaced.  It
 * gets its blocks in a second exchange. */
static tally_status exchange_among_hosts(block_exchange *x, const size_t *blocks,
                                         size_t count)
{
    const size_t units = x->store->input.count;
    bool has_sent = false;

    x->sender = tally_arena_allocate(&x->arena, units, sizeof *x->sender);
    x->is_requested = tally_arena_allocate(&x->arena, units, sizeof *x->is_requested);
    x->is_replaced = tally_arena_allocate(&x->arena, units, sizeof *x->is_replaced);
    TALLY_TRY(tally_arena_check(&x->arena, "a list of %zu units", units));
    TALLY_TRY(tally_store_list_senders(x->store, x->group->size, x->sender));
    TALLY_TRY(merge_needs(x, blocks, count));
    TALLY_TRY(exchange(x, true, &has_sent));
    return has_sent && x->agreed ? exchange(x, false, &has_sent) : TALLY_OK;
}

static tally_status complete(block_exchange *x, const size_t *blocks, size_t count)
{
    tally_block_store *s = x->store;

    x->needed = tally_arena_allocate(&x->arena, s->index.blocks, sizeof *x->needed);
    x->units = tally_arena_allocate(&x->arena, s->index.units, sizeof *x->units);
    TALLY_TRY(tally_arena_check(&x->arena, "a list of %zu blocks", s->index.blocks));
    if (x->group->hosts > 1 && !x->group->local)
        TALLY_TRY(exchange_among_hosts(x, blocks, count));
    memset(x->needed, 0, s->index.blocks * sizeof *x->needed);
    for (size_t i = 0; i < count; i++)
        x->needed[blocks[i]] = true;
    return build_missing(x);
}

tally_status tally_store_complete(tally_block_store *s, const size_t *blocks,
                                  size_t count, uint64_t *exchanged)
{
    block_exchange x = {.store = s, .group = tally_group_get(), .agreed = true};

    if (!s->index.on_disk || !s->index.blocks || tally_private_is_forbidden())
        return TALLY_OK;
    x.host_ranks = tally_group_host_ranks(&x.place);
    store_stop_reading(s);
    const tally_status status = complete(&x, blocks, count);

    for (size_t unit = 0; unit < s->input.count; unit++)
        s->unit[excerpt_of(s, unit)].data = NULL; /* the file may have been replaced */
    *exchanged += x.bytes;
    tally_gathered_close(&x.requests);
    tally_arena_free(&x.arena);
    return status;
}

bool tally_store_has_block(const tally_block_store *s, size_t block)
{
    const tally_unit_info *u = &s->index.unit[s->index.block[block].unit];
    TALLY_SCOPED_STRBUF excerpt = {0};

    return u->input != SIZE_MAX &&
           (has_whole_unit(s, u->input) ||
            (excerpt_load(s, u->input, &excerpt) &&
             ((const unit_record *)excerpt.at)->block[block - u->first_block].rows));
}

tally_status tally_store_list_senders(const tally_block_store *s, int ranks, int *rank)
{
    TALLY_SCOPED int *lane = tally_allocate(s->input.count + 1, sizeof *lane);

    if (!lane) return TALLY_FAIL(MEMORY, "no memory for %zu units", s->input.count);
    tally_lanes_deal(s->input.units, s->input.count, ranks, lane, rank);
    return TALLY_OK;
}
