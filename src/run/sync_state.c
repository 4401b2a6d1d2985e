/* sync_state.c — what an exchange remembers, as bytes in a program's own checkpoint.
 *
 * The bytes are a safetensors file: "exchange.memory" and the like, with what must be the
 * same when they are read in its metadata. */

#include "run/checkpoint/arrays.h"
#include "run/sync.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { PARTS = 2 };

static const char who[] = "the state of the exchange", format[] = "tally exchange 1";

/* What must be the same. */
typedef struct facts {
    char layout[17], ranks[12], rank[12];
} facts;

static facts facts_of(const tally_sync *s)
{
    facts f;

    snprintf(f.layout, sizeof f.layout, "%016" PRIx64, tally_layout_hash(&s->layout));
    snprintf(f.ranks, sizeof f.ranks, "%d", s->comm->size);
    snprintf(f.rank, sizeof f.rank, "%d", s->comm->rank);
    return f;
}

static tally_status find(tally_sync *s, tally_arrays *a)
{
    const tally_part parts[PARTS] = {
        {"exchange",  &s->exchange.state           },
        {"aggregate", &s->exchange.aggregator.state}
    };

    return tally_arrays_of_all_state(a, parts, PARTS);
}

static tally_status check_step(const tally_sync *s)
{
    if (!s->opened)
        return TALLY_FAIL(OPTION, "%s is available only after tally_sync_open", who);
    if (s->in_step)
        return TALLY_FAIL(OPTION, "%s is available only between steps", who);
    return TALLY_OK;
}

tally_status tally_sync_save(tally_sync *s, void **bytes, size_t *size)
{
    TALLY_TRY(check_step(s));
    facts f = facts_of(s);
    char step[24];
    const char *metadata[] = {"format",   format,
                              "exchange", s->options->exchange,
                              "codec",    s->options->codec,
                              "layout",   f.layout,
                              "ranks",    f.ranks,
                              "rank",     f.rank,
                              "step",     step,
                              NULL};
    tally_arrays a = {0};

    snprintf(step, sizeof step, "%" PRIu64, s->step);
    tally_status status = find(s, &a);
    if (!status) status = tally_safetensors_pack(a.at, a.count, metadata, bytes, size);
    tally_arrays_close(&a);
    return status;
}

static tally_status expect(const tally_safetensors *file, const char *key,
                           const char *ours)
{
    const char *theirs = tally_safetensors_metadata(file, key);

    if (theirs && strcmp(theirs, ours) == 0) return TALLY_OK;
    return TALLY_FAIL(MISMATCH, "%s was saved with %s %.200s, but this run has %.200s",
                      who, key, theirs ? theirs : "unknown", ours);
}

static tally_status check(const tally_sync *s, const tally_safetensors *file)
{
    facts f = facts_of(s);

    TALLY_TRY(expect(file, "format", format));
    TALLY_TRY(expect(file, "exchange", s->options->exchange));
    TALLY_TRY(expect(file, "codec", s->options->codec));
    TALLY_TRY(expect(file, "layout", f.layout));
    TALLY_TRY(expect(file, "ranks", f.ranks));
    TALLY_TRY(expect(file, "rank", f.rank));
    if (tally_safetensors_metadata(file, "step")) return TALLY_OK;
    return TALLY_FAIL(FORMAT, "%s has no step count", who);
}

tally_status tally_sync_restore(tally_sync *s, const void *bytes, size_t size)
{
    tally_safetensors file = {0};
    tally_arrays a = {0};

    TALLY_TRY(check_step(s));
    tally_status status = tally_safetensors_parse(&file, who, bytes, size);
    if (!status) status = check(s, &file);
    if (!status) status = find(s, &a);
    if (!status) status = tally_arrays_match(&a, who, &file);
    if (!status) {
        tally_arrays_fill(&a, &file);
        s->step = strtoull(tally_safetensors_metadata(&file, "step"), NULL, 10);
    }
    tally_arrays_close(&a);
    tally_safetensors_close(&file);
    return status;
}
