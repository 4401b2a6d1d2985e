/* hosts.c — what the hosts agree on when each has its own images. */

#include "data/image/hosts.h"

#include "base/allocation.h"
#include "data/blocks/group.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

/* Only the first rank of each host sends, so the messages are in host order. */
static tally_status gather(const char *topic, const void *own, size_t bytes,
                           tally_gathered *all)
{
    int place;

    tally_group_host_ranks(&place);
    TALLY_TRY(tally_group_gather(topic, (tally_passage){own, place ? 0 : bytes}, all));
    for (int r = 0; r < tally_group_get()->size; r++)
        if (!all->of[r].at) return tally_group_refuse_absent();
    return TALLY_OK;
}

tally_status tally_hosts_sum(uint64_t *v, uint64_t *before, size_t n)
{
    const tally_data_group *g = tally_group_get();
    TALLY_SCOPED_GATHERED all = {0};

    if (before) memset(before, 0, n * sizeof *v);
    if (!g->local) return TALLY_OK;
    TALLY_TRY(gather("image counts", v, n * sizeof *v, &all));
    memset(v, 0, n * sizeof *v);
    for (int r = 0; r < g->size; r++) {
        const uint64_t *other = (const void *)all.of[r].at;

        if (!all.of[r].n) continue;
        if (all.of[r].n != n * sizeof *v) return tally_group_refuse_absent();
        if (before && g->host[r] == g->host[g->rank]) memcpy(before, v, n * sizeof *v);
        for (size_t i = 0; i < n; i++)
            v[i] += other[i];
    }
    return TALLY_OK;
}

static int compare_names(const void *a, const void *b)
{
    return strcmp(*(char *const *)a, *(char *const *)b);
}

/* names: distinct, each with its NUL. */
static tally_status add_classes(tally_image_schema *s, tally_passage names)
{
    const size_t sorted = s->classes;
    size_t capacity = sorted;

    for (const char *name = names.at; name < names.at + names.n;
         name += strlen(name) + 1) {
        if (bsearch(&name, s->name, sorted, sizeof *s->name, compare_names)) continue;
        TALLY_TRY(
            tally_array_reserve(&s->name, &capacity, s->classes + 1, sizeof *s->name));
        if (!(s->name[s->classes++] = strdup(name)))
            return TALLY_FAIL(MEMORY, "no memory for classes");
    }
    if (s->classes > sorted) qsort(s->name, s->classes, sizeof *s->name, compare_names);
    return TALLY_OK;
}

tally_status tally_hosts_join_classes(tally_image_schema *schema)
{
    TALLY_SCOPED_GATHERED all = {0};
    TALLY_SCOPED_STRBUF own = {0};

    if (!tally_group_get()->local) return TALLY_OK;
    for (size_t i = 0; i < schema->classes; i++)
        tally_strbuf_add(&own, schema->name[i], strlen(schema->name[i]) + 1);
    TALLY_TRY(tally_strbuf_status(&own));
    TALLY_TRY(gather("image classes", own.at, own.n, &all));
    for (int r = 0; r < tally_group_get()->size; r++)
        TALLY_TRY(add_classes(schema, all.of[r]));
    return TALLY_OK;
}

typedef struct moments {
    double count, mean, squares; /* of the deviations */
} moments;

/* Chan, Golub and LeVeque (1979). */
static void merge(moments *a, const moments *b)
{
    if (!(b->count > 0)) return;
    const double distance = b->mean - a->mean, share = b->count / (a->count + b->count);

    a->squares += b->squares + distance * distance * a->count * share;
    a->mean += distance * share;
    a->count += b->count;
}

tally_status tally_hosts_measure_target(tally_column *c, const double *values, size_t n)
{
    TALLY_SCOPED_GATHERED all = {0};
    moments own = {0}, m = {0};

    if (!tally_group_get()->local) {
        tally_target_measure(c, values, n);
        return TALLY_OK;
    }
    for (size_t i = 0; i < n; i++)
        merge(&own, &(moments){1, values[i], 0});
    TALLY_TRY(gather("image targets", &own, sizeof own, &all));
    for (int r = 0; r < tally_group_get()->size; r++)
        if (all.of[r].n) merge(&m, (const void *)all.of[r].at);
    c->from = c->empty = m.mean;
    c->by = m.squares > 0 ? sqrt(m.squares / m.count) : 1;
    return TALLY_OK;
}
