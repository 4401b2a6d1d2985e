/* hosts.c — what the hosts agree on when each has its own images. */

#include "data/image/hosts.h"

#include "data/blocks/hosts.h"
#include "data/compare.h"

#include <stdlib.h>
#include <string.h>

tally_status tally_hosts_sum(uint64_t *v, uint64_t *before, size_t n)
{
    TALLY_SCOPED_GATHERED all = {0};

    TALLY_TRY(tally_hosts_gather("image counts", TALLY_OK,
                                 &(tally_strbuf){(void *)v, n * sizeof *v}, &all));
    memset(v, 0, n * sizeof *v);
    for (size_t h = 0; h < all.count; h++) {
        const uint64_t *other = (const void *)all.of[h].at;

        if (all.of[h].n != n * sizeof *v) return tally_group_refuse_absent();
        if (before && h == tally_hosts_own()) memcpy(before, v, n * sizeof *v);
        for (size_t i = 0; i < n; i++)
            v[i] += other[i];
    }
    return TALLY_OK;
}

/* names: distinct, each with its NUL. */
static tally_status add_classes(tally_image_schema *s, tally_passage names)
{
    const size_t sorted = s->classes;

    for (const char *name = names.at; name < names.at + names.n;
         name += strlen(name) + 1)
        if (!sorted ||
            !bsearch(&name, s->name, sorted, sizeof *s->name, tally_compare_strings))
            TALLY_TRY(tally_image_schema_add_class(s, name));
    if (s->classes > sorted)
        qsort(s->name, s->classes, sizeof *s->name, tally_compare_strings);
    return TALLY_OK;
}

tally_status tally_hosts_join_classes(tally_image_schema *schema)
{
    TALLY_SCOPED_GATHERED all = {0};
    TALLY_SCOPED_STRBUF own = {0};

    if (!tally_group_get()->local) return TALLY_OK;
    for (size_t i = 0; i < schema->classes; i++)
        tally_strbuf_add(&own, schema->name[i], strlen(schema->name[i]) + 1);
    TALLY_TRY(tally_hosts_gather("image classes", TALLY_OK, &own, &all));
    for (size_t h = 0; h < all.count; h++)
        TALLY_TRY(add_classes(schema, all.of[h]));
    return TALLY_OK;
}
