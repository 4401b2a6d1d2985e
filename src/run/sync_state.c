/* sync_state.c — what an exchange remembers, as bytes in a program's own checkpoint.
 *
 * The bytes are a safetensors file: "exchange.memory" and the like, with what must be the
 * same when they are read in its metadata. */

#include "run/checkpoint/arrays.h"
#include "run/sync.h"

#include <inttypes.h>
#include <stdio.h>

enum { PARTS = 2, CHECKED = 6 };

static const char who[] = "the state of the exchange";

typedef struct metadata {
    char layout[17], ranks[12], rank[12], step[24];
    const char *pairs[2 * CHECKED + 3]; /* keys and values, then the step, then NULL */
} metadata;

static tally_status describe(tally_sync *s, metadata *m, tally_arrays *a)
{
    const tally_part parts[PARTS] = {
        {"exchange",  &s->exchange.state           },
        {"aggregate", &s->exchange.aggregator.state}
    };

    if (!s->opened)
        return TALLY_FAIL(OPTION, "%s is available only after tally_sync_open", who);
    if (s->in_step)
        return TALLY_FAIL(OPTION, "%s is available only between steps", who);
    *m = (metadata){
        .pairs = {"format", "tally exchange 1", "exchange", s->options->exchange,
                  "codec", s->options->codec, "layout", m->layout, "ranks", m->ranks,
                  "rank", m->rank, "step", m->step}
    };
    snprintf(m->layout, sizeof m->layout, "%016" PRIx64, tally_layout_hash(&s->layout));
    snprintf(m->ranks, sizeof m->ranks, "%d", s->comm->size);
    snprintf(m->rank, sizeof m->rank, "%d", s->comm->rank);
    snprintf(m->step, sizeof m->step, "%" PRIu64, s->step);
    return tally_arrays_open(a,
                             &(tally_checkpoint){.parts = parts, .part_count = PARTS},
                             TALLY_ARRAYS_SHARED | TALLY_ARRAYS_OWN);
}

tally_status tally_sync_save(tally_sync *s, void **bytes, size_t *size)
{
    TALLY_SCOPED_ARRAYS a = {0};
    metadata m;

    TALLY_TRY(describe(s, &m, &a));
    return tally_safetensors_pack(a.at, a.count, m.pairs, bytes, size);
}

tally_status tally_sync_restore(tally_sync *s, const void *bytes, size_t size)
{
    TALLY_SCOPED_SAFETENSORS file = {0};
    TALLY_SCOPED_ARRAYS a = {0};
    uint64_t step;
    metadata m;

    TALLY_TRY(describe(s, &m, &a));
    TALLY_TRY(tally_safetensors_parse(&file, who, bytes, size));
    TALLY_TRY(tally_metadata_match(m.pairs, who, &file, &step));
    TALLY_TRY(tally_arrays_match(&a, who, &file));
    tally_arrays_fill(&a, &file);
    s->step = step;
    return TALLY_OK;
}
