/* loader.c — the data loader: turns sample indices into batches of tensors. */

#include "data/loader.h"

#include <stdlib.h>
#include <string.h>

/* NULL if the size overflows or there is no memory. */
static void *allocate(const tally_loader *l, size_t per_sample, size_t bytes)
{
    if (per_sample > SIZE_MAX / 64 / l->capacity) return NULL;
    return tally_allocate(l->capacity * per_sample, bytes);
}

tally_status tally_loader_open(tally_loader *l, const tally_source *s, size_t capacity)
{
    *l = (tally_loader){.source = s, .capacity = capacity};
    l->x = allocate(l, s->features, sizeof *l->x);
    l->label = allocate(l, s->labels ? s->labels : 1, sizeof *l->label);
    l->prefetched.rows = allocate(l, 1, sizeof *l->prefetched.rows);
    if (l->x && l->label && l->prefetched.rows) return TALLY_OK;
    return TALLY_FAIL(MEMORY, "no memory for %zu samples", capacity);
}

void tally_loader_close(tally_loader *l)
{
    free(l->x);
    free(l->label);
    free(l->target);
    free(l->prefetched.rows);
    tally_augment_close(&l->augment);
    *l = (tally_loader){0};
}

tally_status tally_loader_augment(tally_loader *l, const char *spec,
                                  tally_partners partners)
{
    TALLY_TRY(tally_augment_open(&l->augment, spec, l->source, partners, l->capacity));
    if (!l->augment.mixes) return TALLY_OK;
    l->target = allocate(l, l->source->classes, sizeof *l->target);
    if (l->target) return TALLY_OK;
    return TALLY_FAIL(MEMORY,
                      "no memory for the soft targets of %zu samples, %zu classes",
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

static tally_status fetch(tally_loader *l, tally_samples s, bool training)
{
    const tally_source *source = l->source;
    /* Without a validation set of its own, a source holds out training samples. */
    bool held_out = s.split == TALLY_VALIDATE && source->validate_count == 0;
    bool prefetched = is_prefetched(l, s, training);

    l->prefetched.count = 0;
    if (prefetched) return TALLY_OK;
    TALLY_TRY(source->ops->fetch(source, held_out ? TALLY_TRAIN : s.split, s.rows,
                                 s.count, l->x, l->label));
    return training ? augment(l, s) : TALLY_OK;
}

tally_status tally_loader_load(tally_loader *l, tally_samples s, size_t index,
                               bool training, tally_batch *batch)
{
    const size_t first = index * l->capacity;
    const size_t longest = s.peers && s.most > s.count ? s.most : s.count;
    const size_t left = s.count > first ? s.count - first : 0;

    s.count = left < l->capacity ? left : l->capacity;
    if (s.count > 0) s.rows += first;
    *batch = (tally_batch){.samples = s,
                           .x = l->x,
                           .label = l->label,
                           .target = l->target,
                           .index = index,
                           .is_last = first + l->capacity >= longest};
    return s.count > 0 ? fetch(l, s, training) : TALLY_OK;
}

tally_status tally_loader_prefetch(tally_loader *l, tally_samples s)
{
    tally_batch batch;

    if (s.count == 0) return TALLY_OK;
    TALLY_TRY(tally_loader_load(l, s, 0, true, &batch));
    memcpy(l->prefetched.rows, s.rows, batch.samples.count * sizeof *s.rows);
    l->prefetched.count = batch.samples.count;
    l->prefetched.split = s.split;
    l->prefetched.step = s.step;
    return TALLY_OK;
}
