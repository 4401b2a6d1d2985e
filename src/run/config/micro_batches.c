/* micro_batches.c — divides the batch so that a pipeline fills.
 *
 * With 4 micro-batches for each stage, a pipeline idles for less than a fifth of a step.
 * The result replaces --batch-size and
 * --accumulate, so a stored run has the same micro-batches under any other split. */

#include "run/config/micro_batches.h"

#include "run/checkpoint/description.h"

#include <stdlib.h>

enum { FOR_EACH_STAGE = 4 };

/* The largest divisor up to that number; but at least one micro-batch for each stage. */
static uint64_t count_parts(uint64_t batch, uint64_t stages)
{
    uint64_t parts = FOR_EACH_STAGE * stages;

    while (batch % parts != 0)
        parts--;
    if (parts >= stages) return parts;
    for (uint64_t size = batch / stages; size > 1; size--)
        if (batch % size == 0) return batch / size;
    return batch;
}

void tally_micro_batches_divide(tally_config *o)
{
    if (o->pipeline == 1 || o->accumulate != 1) return;
    o->accumulate = count_parts(o->batch, o->pipeline);
    o->batch /= o->accumulate;
}

static bool divides(const settings *s, const tally_config *o)
{
    const setting *stages = tally_settings_winner(s, "pipeline");
    const setting *given = tally_settings_winner(s, "accumulate");

    return stages && o->pipeline > 1 &&
           (!given ||
            (given->origin < stages->origin && strtoull(given->value, NULL, 10) == 1));
}

void tally_micro_batches_resolve(const settings *s, tally_config *o)
{
    if (divides(s, o)) tally_micro_batches_divide(o);
}

bool tally_micro_batches_are_default(const settings *s)
{
    return s->inherits_micro_batches || divides(s, s->resolved);
}

void tally_micro_batches_inherit(tally_run *run, const tally_run *given)
{
    ((settings *)run->config)->inherits_micro_batches =
        tally_micro_batches_are_default(given->config);
}

/* ---- resuming ---- */

void tally_micro_batches_read(resumed_batch *b, const json_t *description)
{
    const uint64_t stages = tally_description_count(description, "pipeline");
    const json_int_t ranks = json_integer_value(json_object_get(description, "ranks"));
    const uint64_t share = tally_description_count(description, "batch") *
                           tally_description_count(description, "accumulate");

    b->stages = stages ? stages : 1;
    b->replicas = (uint64_t)ranks / b->stages;
    b->has_idle_ranks = json_integer_value(json_object_get(
                            json_object_get(description, "auto"), "idle_ranks")) > 0;
    b->global = share * b->replicas;
    b->requested = share ? tally_description_count(description, "global_batch") : 0;
    b->servers = b->requested && b->requested < b->global
                     ? (b->global - b->requested) / share
                     : 0;
}

static bool derives(const resumed_batch *stored, const tally_config *o)
{
    return stored->global && o->accumulate && (stored->stages > 1 || o->pipeline > 1);
}

/* Micro-batches do not grow, so that the run still fits in memory. */
static uint64_t largest_divisor(uint64_t of, uint64_t most)
{
    while (of % most != 0)
        most--;
    return most;
}

bool tally_micro_batches_fit(const resumed_batch *stored, uint64_t ranks,
                             tally_config *o)
{
    if (stored->has_idle_ranks && ranks > stored->replicas && o->pipeline == 1 &&
        !stored->gives_batch && !stored->gives_accumulate)
        return false;
    const bool is_requested = stored->requested && o->accumulate && !o->global_batch;
    const uint64_t global = is_requested ? stored->requested : stored->global;
    const uint64_t replicas =
        (ranks > stored->servers ? ranks - stored->servers : ranks) / o->pipeline;

    if (!(is_requested || derives(stored, o)) || !replicas || global % replicas != 0)
        return false;
    const uint64_t share = global / replicas;
    const uint64_t given = stored->gives_accumulate ? o->accumulate : o->batch;

    if (o->batch * o->accumulate == share) return true;
    if (stored->gives_batch && stored->gives_accumulate) return false;
    if (!stored->gives_batch && !stored->gives_accumulate)
        o->batch = largest_divisor(share, o->batch);
    else if (share % given != 0)
        return false;
    else if (stored->gives_accumulate)
        o->batch = share / given;
    o->accumulate = share / o->batch;
    if (!stored->gives_accumulate) tally_micro_batches_divide(o);
    return true;
}

uint64_t tally_micro_batches_ranks(const resumed_batch *stored, const tally_config *o)
{
    if (!derives(stored, o)) return 0;
    const uint64_t ranks = stored->replicas * o->pipeline;
    const uint64_t given = (stored->gives_batch ? o->batch : 1) *
                           (stored->gives_accumulate ? o->accumulate : 1);
    tally_config same = *o;

    if (tally_micro_batches_fit(stored, ranks, &same) || stored->global % given != 0)
        return ranks;
    return stored->global / given * o->pipeline;
}
