/* group.c — the ranks that open a data set together. */

#include "data/blocks/group.h"

#include "tally/layout.h"

#include "base/status.h"
#include "data/blocks/cache.h"
#include "data/blocks/replay.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

static const int only_host;
static const tally_data_group alone = {.size = 1, .hosts = 1, .host = &only_host};
static thread_local const tally_data_group *current;

const tally_data_group *tally_group_set(const tally_data_group *group)
{
    const tally_data_group *previous = current;

    current = group;
    return previous;
}

const tally_data_group *tally_group_get(void)
{
    return current ? current : &alone;
}

tally_data_group tally_group_of_one(size_t threads)
{
    tally_data_group g = alone;

    g.threads = threads;
    return g;
}

int tally_group_host_ranks(int *place)
{
    const tally_data_group *g = tally_group_get();
    int count = 1;

    *place = 0;
    for (int r = 0; r < g->size; r++) {
        if (r == g->rank || g->host[r] != g->host[g->rank]) continue;
        *place += r < g->rank;
        count++;
    }
    return count;
}

void tally_gathered_close(tally_gathered *g)
{
    free(g->of);
    free(g->bytes);
    *g = (tally_gathered){0};
}

tally_status tally_group_gather(const char *topic, tally_group_scope scope,
                                tally_passage own, tally_gathered *all)
{
    const tally_data_group *g = tally_group_get();

    tally_gathered_close(all);
    all->count = (size_t)g->size;
    if (g->size > 1)
        return g->gather(g->context, scope,
                         XXH3_64bits_withSeed(topic, strlen(topic), scope), own, all);
    all->of = tally_allocate(1, sizeof *all->of);
    all->bytes = tally_allocate(own.n + 1, 1);
    if (!all->of || !all->bytes)
        return TALLY_FAIL(MEMORY, "no memory for %zu bytes", own.n);
    if (own.n) memcpy(all->bytes, own.at, own.n);
    all->of[0] = (tally_passage){all->bytes, own.n};
    return TALLY_OK;
}

tally_status tally_group_gather_on(const char *phase, uint64_t hash,
                                   tally_group_scope scope, tally_passage own,
                                   tally_gathered *all)
{
    char topic[64];

    snprintf(topic, sizeof topic, "%s %" PRIx64, phase, hash);
    return tally_group_gather(topic, scope, own, all);
}

tally_status tally_group_all_to_all(const char *topic, const tally_passage *to,
                                    tally_gathered *from, bool *any)
{
    const tally_data_group *g = tally_group_get();

    assert(g->all_to_all);
    return g->all_to_all(g->context, XXH3_64bits(topic, strlen(topic)), to, from, any);
}

tally_status tally_group_refuse_absent(void)
{
    return TALLY_FAIL(
        ABORTED,
        "the hosts have different data: all need the same format, columns and splits");
}

tally_status tally_group_refuse_remote(void)
{
    return TALLY_FAIL(
        UNSUPPORTED,
        "this needs a sample of another host, which --shards local keeps there");
}

/* ---- once ---- */

typedef struct computation {
    const char *topic;
    uint64_t key;
    tally_status (*compute)(void *context, tally_strbuf *out);
    void *context;
} computation;

static tally_status load_or_compute(const computation *c, tally_strbuf *out)
{
    const uint64_t key = XXH3_64bits_withSeed(c->topic, strlen(c->topic), c->key);
    const tally_data_group one = tally_group_of_one(tally_group_get()->threads);
    tally_cache cache;

    if (c->key) {
        TALLY_TRY(tally_cache_open(&cache, NULL));
        TALLY_TRY(tally_cache_locate(&cache));
        if (tally_cache_load(&cache, key, out, NULL)) return TALLY_OK;
    }
    const tally_data_group *group = tally_group_set(&one);
    const tally_status status = c->compute(c->context, out);

    tally_group_set(group);
    TALLY_TRY(status);
    TALLY_TRY(tally_strbuf_status(out));
    if (c->key) tally_cache_save(&cache, key, tally_strbuf_text(out));
    return TALLY_OK;
}

static tally_status replay_or_compute(const computation *c, tally_strbuf *out)
{
    const uint64_t name =
        c->key ? tally_replay_next(XXH3_64bits(c->topic, strlen(c->topic))) : 0;

    if (tally_replay_load(name, out)) return TALLY_OK;
    TALLY_TRY(load_or_compute(c, out));
    return tally_replay_save(name, tally_strbuf_text(out));
}

/* The result or the error message and a byte with its cause, and then a byte with the status. */
static void answer(const computation *c, tally_strbuf *out)
{
    const uint8_t status = (uint8_t)replay_or_compute(c, out);

    if (status) {
        tally_strbuf_close(out);
        tally_strbuf_add_text(out, tally_error_sentence());
        tally_strbuf_add(out, &(uint8_t){(uint8_t)tally_error_cause()}, 1);
    }
    tally_strbuf_add(out, &status, 1);
}

tally_status tally_group_once(const char *topic, tally_group_scope scope, uint64_t key,
                              tally_status (*compute)(void *context, tally_strbuf *out),
                              void *context, tally_strbuf *result)
{
    const computation c = {topic, key, compute, context};
    const tally_data_group *g = tally_group_get();
    TALLY_SCOPED_GATHERED all = {0};
    TALLY_SCOPED_STRBUF own = {0};
    int first = 0;

    while (scope == TALLY_PER_HOST && g->host[first] != g->host[g->rank])
        first++;
    if (g->rank == first) answer(&c, &own);
    TALLY_TRY(tally_strbuf_status(&own));
    const bool is_private = scope == TALLY_PER_JOB && g->local && g->hosts > 1;
    tally_passage got = tally_strbuf_text(&own);

    if (g->size > 1)
        TALLY_TRY(tally_group_gather(
            topic, scope,
            is_private && got.n && got.at[got.n - 1] ? (tally_passage){"", 0} : got,
            &all));
    if (all.of && g->rank != first) got = all.of[first];
    if (!got.n && is_private) return tally_group_refuse_absent();
    if (!got.n) { /* the first rank is absent */
        answer(&c, &own);
        TALLY_TRY(tally_strbuf_status(&own));
        got = tally_strbuf_text(&own);
    }
    const tally_status status = (tally_status)got.at[--got.n];

    if (status)
        return tally_error_set_cause(tally_fail(status, __FILE__, __LINE__, __func__,
                                                "%.*s", (int)got.n - 1, got.at),
                                     (tally_cause)got.at[got.n - 1]);
    tally_strbuf_add(result, got.at, got.n);
    return tally_strbuf_status(result);
}
