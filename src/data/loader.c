/* loader.c — the data loader: turns sample indices into batches of tensors. */

#include "data/loader.h"

#include "data/holdout.h"
#include "data/pairs.h"
#include "data/source.h"

#include <assert.h>
#include <string.h>

/* An array for a micro-batch. */
static void *allocate(tally_loader *l, size_t per_sample, size_t bytes)
{
    return tally_arena_allocate(&l->memory, l->capacity, per_sample * bytes);
}

size_t tally_loader_capacity(const tally_source *s, size_t batch)
{
    const tally_sequences *q = tally_sequences_of(s);

    if (tally_source_is_padded(s)) return tally_padded_capacity(s->features, batch);
    return q ? tally_packing_capacity(q, batch) : batch;
}

static tally_status open_loader(tally_loader *l, const tally_source *s, size_t batch,
                                bool is_sparse)
{
    const size_t capacity = tally_loader_capacity(s, batch);

    *l = (tally_loader){.source = s,
                        .capacity = capacity,
                        .is_sparse = is_sparse,
                        .sequences = tally_sequences_of(s)};
    const bool is_packed = l->sequences || tally_source_is_padded(s);

    if (is_packed) {
        l->position = allocate(l, 1, sizeof *l->position);
        l->example_number = allocate(l, 1, sizeof *l->example_number);
        l->token_number = allocate(l, 2, sizeof *l->token_number);
    }
    if (!is_sparse) l->x = allocate(l, is_packed ? 1 : s->features, sizeof *l->x);
    l->label = allocate(l, s->labels ? s->labels : 1, sizeof *l->label);
    l->prefetched.rows = allocate(l, 1, sizeof *l->prefetched.rows);
    return tally_arena_check(&l->memory, "%zu %s", capacity,
                             is_packed ? "tokens" : "samples");
}

tally_status tally_loader_open(tally_loader *l, const tally_source *s, size_t batch)
{
    return open_loader(l, s, batch, false);
}

tally_status tally_loader_open_sparse(tally_loader *l, const tally_source *s,
                                      size_t batch)
{
    return open_loader(l, s, batch, true);
}

void tally_loader_close(tally_loader *l)
{
    tally_sparse_batch_close(&l->sparse);
    tally_arena_free(&l->memory);
    tally_unpadded_close(&l->texts);
    tally_augment_close(&l->augment);
    *l = (tally_loader){0};
}

tally_status tally_loader_augment(tally_loader *l, const char *spec,
                                  tally_partners partners)
{
    TALLY_TRY(tally_augment_open(&l->augment, spec, l->source, partners, l->capacity));
    if (!l->augment.mixes) return TALLY_OK;
    l->target = allocate(l, l->source->classes, sizeof *l->target);
    return tally_arena_check(&l->memory, "the soft targets of %zu samples, %zu classes",
                             l->capacity, l->source->classes);
}

/* Augmented samples are valid only for training, and only in their own step. */
static bool is_prefetched(const tally_loader *l, tally_samples s, bool training)
{
    bool valid = l->augment.count == 0 || (training && l->prefetched.step == s.step);

    return valid && l->prefetched.count == s.count && l->prefetched.split == s.split &&
           memcmp(l->prefetched.rows, s.rows, s.count * sizeof *s.rows) == 0;
}

static tally_status augment(tally_loader *l, tally_samples s)
{
    if (l->augment.count > 0 && s.split == TALLY_TRAIN)
        return tally_augment_samples(&l->augment, s.step, s.rows, s.count, l->x,
                                     l->label, l->target);
    if (l->target) tally_augment_label(&l->augment, s.count, l->label, l->target);
    return TALLY_OK;
}

tally_split tally_stored_split(const tally_source *source, tally_split split)
{
    return split == TALLY_VALIDATE && source->validate_count == 0 ? TALLY_TRAIN : split;
}

static tally_status fetch(tally_loader *l, tally_samples s, bool training)
{
    const tally_source *source = l->source;
    bool prefetched = is_prefetched(l, s, training);

    l->prefetched.count = 0;
    if (prefetched) return TALLY_OK;
    if (l->is_sparse)
        return tally_sparse_fetch(source, tally_stored_split(source, s.split), s.rows,
                                  s.count, &l->sparse, l->label);
    TALLY_TRY(tally_source_fetch(source, tally_stored_split(source, s.split), s.rows,
                                 s.count, l->x, l->label));
    return training ? augment(l, s) : TALLY_OK;
}

/* ---- packed examples ---- */

tally_status tally_loader_begin(tally_loader *l, tally_samples s, size_t parts)
{
    if (l->sequences)
        return tally_packing_plan(&l->packing, l->source, s, l->capacity, parts);
    if (!l->position) return TALLY_OK;
    TALLY_TRY(tally_unpadded_fetch(
        &l->texts, l->source, tally_stored_split(l->source, s.split), s.rows, s.count));
    tally_packing_plan_texts(&l->packing, l->texts.starts.at, s.count, l->capacity,
                             parts);
    return TALLY_OK;
}

/* tally_packing_plan has read it, so this cannot fail. */
static void append_example(tally_loader *l, tally_split split, uint64_t number,
                           tally_batch *batch)
{
    tally_sequence example;

    if (tally_sequence_read(l->source, split, number, &example)) return;
    const uint32_t *token = example.token;

    number += tally_stored_span(l->source, split).first;
    for (size_t k = 0, start = 0; k + 1 < example.count; k++) {
        const size_t row = batch->samples.count++;
        const bool counted = token[k + 1] & TALLY_COUNTED;

        if (token[k] & TALLY_RESTARTS) start = k;
        l->x[row] = (tally_real)tally_token_id(token[k]);
        l->label[row] =
            counted ? (int32_t)(token[k + 1] & ~TALLY_COUNTED) : TALLY_NOT_COUNTED;
        l->position[row] = (tally_real)(k - start);
        l->token_number[row] = example.first + k;
        l->example_number[row] = number;
        batch->counted += counted;
    }
}

static void load_texts(tally_loader *l, tally_samples s, tally_span part,
                       tally_batch *batch)
{
    const size_t *start = l->packing.start + part.first;
    const size_t count = start[part.count] - start[0];

    for (size_t i = 0, row = 0; i < part.count; i++) {
        const uint64_t example = s.rows[part.first + i];

        l->token_number[count + i] = example;
        for (size_t k = 0; k < start[i + 1] - start[i]; k++, row++) {
            l->x[row] = ((const tally_real *)l->texts.tokens.at)[start[i] + k];
            l->position[row] = (tally_real)k;
            l->token_number[row] = example * l->source->features + k;
        }
    }
    batch->label = (const int32_t *)l->texts.labels.at + part.first;
    batch->samples.count = count;
    batch->counted = batch->examples = part.count;
}

static void load_packed(tally_loader *l, tally_samples s, size_t index,
                        tally_batch *batch)
{
    assert(index < l->packing.parts);
    const tally_span part = tally_packing_part(&l->packing, l->source, s, index);

    *batch = (tally_batch){.samples = s,
                           .x = l->x,
                           .label = l->label,
                           .index = index,
                           .is_last = index + 1 == l->packing.parts,
                           .position = l->position};
    batch->samples.rows = l->token_number;
    if (!l->sequences) {
        load_texts(l, s, part, batch);
        return;
    }
    batch->samples.count = 0;
    batch->samples.weight = l->packing.weight;
    batch->example = l->example_number;
    for (size_t i = part.first; i < part.first + part.count; i++)
        append_example(l, s.split, s.rows[i], batch);
}

/* ---- any request ---- */

size_t tally_loader_parts(const tally_loader *l, tally_samples s)
{
    const size_t longest = s.peers && s.most > s.count ? s.most : s.count;

    if (l->position) return l->packing.parts;
    return longest ? 1 + (longest - 1) / l->capacity : 1;
}

void tally_loader_describe(tally_loader *l, tally_samples s, size_t index,
                           tally_batch *batch)
{
    if (l->position) {
        load_packed(l, s, index, batch);
        return;
    }
    static const tally_sparse_batch empty = {0};
    const size_t first = index * l->capacity, parts = tally_loader_parts(l, s);
    const size_t left = s.count > first ? s.count - first : 0;

    s.count = left < l->capacity ? left : l->capacity;
    if (s.count > 0) s.rows += first;
    *batch = (tally_batch){.samples = s,
                           .x = l->x,
                           .label = l->label,
                           .target = l->target,
                           .index = index,
                           .is_last = index + 1 >= parts,
                           .sparse = s.count > 0 ? &l->sparse : &empty};
}

tally_status tally_loader_load(tally_loader *l, tally_samples s, size_t index,
                               bool training, tally_batch *batch)
{
    tally_loader_describe(l, s, index, batch);
    if (l->position || batch->samples.count == 0) return TALLY_OK;
    return fetch(l, batch->samples, training);
}

tally_status tally_loader_prefetch(tally_loader *l, tally_samples s)
{
    tally_batch batch;

    if (s.count == 0 || l->position) return TALLY_OK; /* packing is only a copy */
    TALLY_TRY(tally_loader_load(l, s, 0, true, &batch));
    memcpy(l->prefetched.rows, s.rows, batch.samples.count * sizeof *s.rows);
    l->prefetched.count = batch.samples.count;
    l->prefetched.split = s.split;
    l->prefetched.step = s.step;
    return TALLY_OK;
}
