/* prepare.c — divides the units among ranks, and gives each rank the index of all.
 *
 *     1. The ranks tell each other whether they have the index.  If all do, that is all.
 *     2. Each builds its units, or finds them in the cache, and their records are all-gathered.
 *     3. Small data was built by the first rank of each host, which shares its memory.
 *
 * Ranks whose input has other sizes use another topic, and so prepare their data apart.
 * So do hosts whose copies have other bytes.  The run then compares the samples, which may still
 * be equal, as in two archives of one file. */

#include "base/status.h"
#include "base/system/memory.h"
#include "data/blocks/hosts.h"
#include "data/blocks/internal.h"
#include "data/blocks/lanes.h"
#include "data/blocks/replay.h"
#include "data/progress.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <xxhash.h>

typedef struct rank_state {
    uint64_t units;
    uint32_t on_disk, has_index;
} rank_state;

/* In a message it precedes a unit_record or, after a failure, the error message. */
typedef struct unit_header {
    uint64_t unit;
    int32_t lane;
    int16_t status, cause;
} unit_header;

typedef struct preparation {
    tally_block_store *store;
    const tally_data_group *group;
    tally_arena arena;
    tally_gathered states, records, host_records;
    uint64_t topic;
    bool has_index, all_have_index;
    bool all_hosts; /* divide the units; otherwise each host builds all of its own */
    int builders, builder; /* ranks that divide this input; this one's place, or -1 */
    int *lane, *builder_of;
} preparation;

static uint64_t topic_of(const tally_store_input *in, bool local)
{
    uint64_t hash =
        XXH3_64bits_withSeed(in->kind, strlen(in->kind), local ? 0 : in->settings);

    for (size_t i = 0; i < in->count && !local; i++)
        hash = XXH3_64bits_withSeed(&in->units[i].bytes, sizeof(uint64_t), hash);
    return hash;
}

static const rank_state *state_of(const preparation *p, int rank)
{
    return (const void *)p->states.of[rank].at;
}

/* ---- who builds what ---- */

static bool needs_disk(const tally_block_store *s)
{
    const tally_store_input *in = &s->input;

    return !in->transient && in->count &&
           (in->persistent || in->only_summaries || in->bytes >= s->cache.min_bytes ||
            in->bytes > tally_memory_limit() / 8);
}

static tally_status open_cache(preparation *p)
{
    tally_block_store *s = p->store;

    s->index.on_disk = true;
    s->index.folder = s->cache.folder;
    TALLY_TRY(tally_cache_locate(&s->cache));
    TALLY_TRY(tally_cache_keep(&s->cache, s->key, 2 * s->input.count + 1));
    s->replay_name = tally_replay_next(p->topic);
    p->has_index = store_load_index(s);
    return TALLY_OK;
}

static tally_status exchange_states(preparation *p)
{
    tally_block_store *s = p->store;
    const tally_data_group *g = p->group;

    if (needs_disk(s)) TALLY_TRY(open_cache(p));
    const rank_state own = {s->input.count, s->index.on_disk, p->has_index};

    TALLY_TRY(tally_group_gather_on("states", p->topic, TALLY_PER_JOB,
                                    (tally_passage){(const char *)&own, sizeof own},
                                    &p->states));
    p->all_have_index = true;
    for (int r = 0; r < g->size; r++) {
        const rank_state *state = state_of(p, r);

        if (!state && g->local) return tally_group_refuse_absent();
        if (!state) continue;
        if (g->host[r] == g->host[g->rank] && state->units != own.units)
            return tally_group_refuse_absent();
        if (state->on_disk && !s->index.on_disk) TALLY_TRY(open_cache(p));
        if (!state->has_index) p->all_have_index = false;
    }
    return TALLY_OK;
}

static tally_status deal(preparation *p)
{
    const tally_block_store *s = p->store;
    const tally_data_group *g = p->group;
    const size_t count = s->input.count;
    bool copies_differ = false;

    p->all_hosts = s->index.on_disk && !g->local;
    if (p->all_hosts && g->hosts > 1 && !p->all_have_index)
        TALLY_TRY(store_compare_copies(s, p->topic, &copies_differ));
    if (copies_differ) p->all_hosts = false;
    p->builder = -1;
    for (int r = 0; r < g->size && (s->index.on_disk || !p->builders); r++) {
        if (!state_of(p, r) || (!p->all_hosts && g->host[r] != g->host[g->rank]))
            continue;
        if (r == g->rank) p->builder = p->builders;
        p->builders++;
    }
    p->lane = tally_arena_allocate(&p->arena, count + 1, sizeof *p->lane);
    p->builder_of = tally_arena_allocate(&p->arena, count + 1, sizeof *p->builder_of);
    TALLY_TRY(tally_arena_check(&p->arena, "a list of %zu units", count));
    tally_lanes_deal(s->input.units, count, p->builders, p->lane, p->builder_of);
    return TALLY_OK;
}

/* ---- the records ---- */

/* Keeps the rows and the bytes of each block.  A checksum could confirm a guess of the rows. */
static void add_sizes(tally_strbuf *to, const unit_header *h)
{
    const unit_record *r = (const void *)(h + 1);
    const unit_record head = {sizeof *r + r->blocks * sizeof *r->block,
                              .blocks = r->blocks};

    tally_strbuf_add(to, h, sizeof *h);
    tally_strbuf_add(to, &head, sizeof head);
    for (const block_record *b = r->block; b < r->block + r->blocks; b++) {
        block_record sizes = {.rows = b->rows};

        for (size_t i = 0; i < TALLY_BLOCK_ARRAYS; i++)
            sizes.array->bytes += b->array[i].bytes;
        tally_strbuf_add(to, &sizes, sizeof sizes);
    }
}

/* The other hosts get the sizes of the blocks, and after a failure nothing. */
static tally_status gather_privately(preparation *p, tally_passage message,
                                     bool has_records)
{
    TALLY_SCOPED_STRBUF sizes = {0};

    TALLY_TRY(tally_group_gather_on("summaries", p->topic, TALLY_PER_HOST, message,
                                    &p->host_records));
    for (size_t at = 0; has_records && at < message.n;) {
        const unit_header *h = (const void *)(message.at + at);

        add_sizes(&sizes, h);
        at += sizeof *h + ((const unit_record *)(h + 1))->size;
    }
    TALLY_TRY(tally_strbuf_status(&sizes));
    TALLY_TRY(tally_group_gather_on(has_records ? "records" : "failure", p->topic,
                                    TALLY_PER_JOB, tally_strbuf_text(&sizes),
                                    &p->records));
    for (int r = 0; r < p->group->size; r++)
        if (p->group->host[r] == p->group->host[p->group->rank])
            p->records.of[r] = p->host_records.of[r];
    return TALLY_OK;
}

static tally_status build_and_gather(preparation *p)
{
    tally_block_store *s = p->store;
    size_t *own = tally_arena_allocate(&p->arena, s->input.count + 1, sizeof *own);
    size_t count = 0, failed = 0;
    TALLY_SCOPED_STRBUF message = {0};

    TALLY_TRY(tally_arena_check(&p->arena, "a list of %zu units", s->input.count));
    for (size_t i = 0; i < s->input.count; i++)
        if (p->builder_of[i] == p->builder) own[count++] = i;
    const tally_status status =
        p->has_index ? TALLY_OK : store_build_units(s, own, count, &failed);

    if (status) {
        tally_strbuf_add(
            &message,
            &(unit_header){failed, 0, (int16_t)status, (int16_t)tally_error_cause()},
            sizeof(unit_header));
        tally_strbuf_add(&message, tally_error_sentence(),
                         strlen(tally_error_sentence()) + 1);
    }
    for (size_t i = 0; i < count && !status; i++) {
        const tally_strbuf *record = &s->unit[own[i]].record;

        TALLY_TRY(tally_strbuf_status(record));
        tally_strbuf_add(&message, &(unit_header){own[i], p->lane[own[i]], 0},
                         sizeof(unit_header));
        tally_strbuf_add(&message, record->at, record->n);
    }
    TALLY_TRY(tally_strbuf_status(&message));
    if (s->is_private) return gather_privately(p, tally_strbuf_text(&message), !status);
    return tally_group_gather_on("records", p->topic,
                                 p->all_hosts ? TALLY_PER_JOB : TALLY_PER_HOST,
                                 tally_strbuf_text(&message), &p->records);
}

static tally_status first_failure(const preparation *p)
{
    const unit_header *first = NULL;

    for (int r = 0; r < p->group->size; r++) {
        const unit_header *h = (const void *)p->records.of[r].at;

        if (p->records.of[r].n && h->status && (!first || h->unit < first->unit))
            first = h;
    }
    if (!first) return TALLY_OK;
    return tally_error_set_cause(tally_fail((tally_status)first->status, __FILE__,
                                            __LINE__, __func__, "%s",
                                            (const char *)(first + 1)),
                                 (tally_cause)first->cause);
}

static tally_status add_own_unit(const preparation *p, size_t i, int host)
{
    tally_block_store *s = p->store;

    TALLY_TRY(tally_strbuf_status(&s->unit[i].record));
    store_index_add(s, s->unit[i].record.at,
                    (tally_unit_info){.path = s->input.units[i].path,
                                      .input = i,
                                      .lane = p->lane[i],
                                      .host = host});
    return TALLY_OK;
}

/* Adds the units that the ranks of a host have sent; -1: of all hosts. */
static tally_status add_received(preparation *p, int host, size_t count)
{
    tally_block_store *s = p->store;
    const tally_data_group *g = p->group;
    const unit_header **header =
        tally_arena_allocate(&p->arena, count + 1, sizeof(void *));

    TALLY_TRY(tally_arena_check(&p->arena, "a list of %zu units", count));
    for (int r = 0; r < g->size; r++)
        for (size_t at = 0;
             (host < 0 || g->host[r] == host) && at < p->records.of[r].n;) {
            const unit_header *h = (const void *)(p->records.of[r].at + at);

            if (h->unit < count) header[h->unit] = h;
            at += sizeof *h + ((const unit_record *)(h + 1))->size;
        }
    for (size_t i = 0; i < count; i++) {
        if (!header[i]) return tally_group_refuse_absent();
        const unit_record *record = (const void *)(header[i] + 1);

        if (host >= 0 && host != g->host[g->rank]) {
            store_index_add(s, record,
                            (tally_unit_info){.input = SIZE_MAX,
                                              .lane = header[i]->lane,
                                              .host = host});
            continue;
        }
        s->unit[i].record.n = 0;
        tally_strbuf_add(&s->unit[i].record, record, record->size);
        TALLY_TRY(add_own_unit(p, i, host));
    }
    return TALLY_OK;
}

static tally_status add_each_host(preparation *p)
{
    const tally_data_group *g = p->group;

    for (int host = 0; host < g->hosts; host++) {
        int rank = 0;

        while (g->host[rank] != host)
            rank++;
        TALLY_TRY(add_received(p, host, state_of(p, rank)->units));
    }
    return TALLY_OK;
}

/* ---- small data ---- */

static size_t data_bytes(const unit_state *u)
{
    return ((const unit_record *)u->record.at)->data_bytes;
}

static void move_to_shared_memory(tally_block_store *s)
{
    char *at = s->shared.at;

    for (size_t i = 0; i < s->input.count; i++) {
        unit_state *u = &s->unit[i];

        if (u->memory.at) memcpy(at, u->memory.at, data_bytes(u));
        store_unmap(&u->memory);
        u->data = at;
        at += data_bytes(u);
    }
}

/* A rank that cannot reach the memory builds the units that it reads. */
static tally_status share_memory(const preparation *p, int host_ranks)
{
    tally_block_store *s = p->store;
    TALLY_SCOPED_GATHERED all = {0};
    TALLY_SCOPED char *text = NULL;
    size_t bytes = 0;

    for (size_t i = 0; i < s->input.count; i++)
        bytes += data_bytes(&s->unit[i]);
    if (p->builder == 0 && host_ranks > 1 && bytes &&
        tally_shared_array_grow(&s->shared, bytes)) {
        json_auto_t *handle = tally_shared_array_export(&s->shared);

        move_to_shared_memory(s);
        text = json_dumps(handle, JSON_COMPACT);
    }
    TALLY_TRY(tally_group_gather_on("memory", p->topic, TALLY_PER_HOST,
                                    tally_passage_of(text), &all));
    for (int r = 0; r < p->group->rank; r++) {
        if (!all.of[r].n) continue;
        json_auto_t *handle = json_loadb(all.of[r].at, all.of[r].n, 0, NULL);

        if (!tally_shared_array_attach(&s->shared, handle)) move_to_shared_memory(s);
        tally_error_clear();
    }
    return TALLY_OK;
}

static tally_status prepare(preparation *p)
{
    tally_block_store *s = p->store;
    const bool local = p->group->local;
    int place;
    const int host_ranks = tally_group_host_ranks(&place);

    s->fits_memory = !s->input.transient &&
                     s->input.bytes < tally_memory_limit() / 2 / (uint64_t)host_ranks;
    /* A folder or a limit that the user has set is not ignored. */
    s->may_skip_cache = s->fits_memory && s->cache.is_default &&
                        s->cache.limit == UINT64_MAX && !s->input.persistent;
    s->is_private = tally_hosts_are_private();
    TALLY_TRY(exchange_states(p));
    TALLY_TRY(deal(p));
    if (p->all_have_index && !local) {
        for (size_t i = 0; i < s->input.count; i++)
            TALLY_TRY(add_own_unit(p, i, -1));
        return store_save_index(s, false);
    }
    TALLY_TRY(build_and_gather(p));
    TALLY_TRY(first_failure(p));
    TALLY_TRY(local ? add_each_host(p) : add_received(p, -1, s->input.count));
    if (!s->index.on_disk) return share_memory(p, host_ranks);
    return store_save_index(s, place == 0 && !p->all_have_index && !s->cache_failed);
}

tally_status store_prepare(tally_block_store *s)
{
    const tally_data_group *g = tally_group_get();
    preparation p = {.store = s,
                     .group = g,
                     .topic = topic_of(&s->input, g->local) + s->input.transient};
    const tally_status status = prepare(&p);

    tally_progress_report(0, 0, NULL);
    tally_gathered_close(&p.states);
    tally_gathered_close(&p.records);
    tally_gathered_close(&p.host_records);
    tally_arena_free(&p.arena);
    TALLY_TRY(status);
    return store_index_finish(s);
}
