/* augment.c — the family of augmentations, and their composition.
 *
 *     "crop+flip+mixup:alpha=0.2"     single-sample transforms first, in this order,
 *                                     then those that mix two samples
 *
 * The mixing partner is any training sample outside the validation set (from the rank's
 * own partition if the data is partitioned), transformed as it would be in this step.
 * Random numbers depend only on the seed, the step, the sample and the position in the
 * spec (rng.c), so there is no state, and the result does not depend on the number of
 * ranks or on how a batch is split. */

#include "data/augment/augment.h"

#include "base/scalar.h"
#include "data/shards.h"
#include "data/source.h"
#include "kernels/random/random.h"
#include "kernels/vector/ranges.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

static const tally_about *const members[] = {
#define AUGMENT(name) &tally_augment_##name.about,
#include "data/augment/list.def"
#undef AUGMENT
    NULL};

const tally_family tally_augment_family = {
    .name = "augment",
    .flag = "--augment",
    .brief = "data augmentation; join several with +; none: off",
    .members = members,
};

/* A + inside a number, as in 1e+5, is not a separator. */
const char *tally_augment_next(const char *spec, size_t *length)
{
    const char *end = strchr(spec, '+');

    while (end && isdigit((unsigned char)end[1]))
        end = strchr(end + 1, '+');
    *length = end ? (size_t)(end - spec) : strlen(spec);
    return end ? end + 1 : NULL;
}

/* ---- opening ---- */

static bool has_images(const tally_source *s)
{
    return s->shape[0] * s->shape[1] * s->shape[2] == s->features;
}

static tally_status check(const tally_augment_ops *ops, const tally_source *s)
{
    const char *name = ops->about.name;

    if (ops->needs_images && !has_images(s))
        return TALLY_FAIL(
            OPTION, "augment %s needs images, and the data has none; remove --augment",
            name);
    if (ops->mix && s->labels > 1)
        return TALLY_FAIL(
            OPTION,
            "augment %s needs one label per sample, and the data has %zu: "
            "remove it",
            name, s->labels);
    return TALLY_OK;
}

static tally_status add(tally_augment *a, const char *spec, size_t length)
{
    char one[256];
    const tally_about *about;

    if (a->count == TALLY_AUGMENTS_MOST || length >= sizeof one)
        return TALLY_FAIL(OPTION, "augment %.100s... is too long", spec);
    snprintf(one, sizeof one, "%.*s", (int)length, spec);
    TALLY_TRY(tally_family_open(&tally_augment_family, one, &about,
                                &a->at[a->count].options));
    const tally_augment_ops *ops = (const tally_augment_ops *)(const void *)about;
    a->at[a->count++].ops = ops;
    a->mixes = a->mixes || ops->mix;
    return check(ops, a->source);
}

static tally_status open_all(tally_augment *a, const char *spec)
{
    const size_t features = a->source->features;

    for (size_t length; spec; spec += length + 1) {
        const char *next = tally_augment_next(spec, &length);

        TALLY_TRY(add(a, spec, length));
        if (!next) break;
    }
    a->threads = tally_range_parts(a->most, features);
    a->scratch =
        tally_arena_allocate(&a->memory, a->threads, features * sizeof *a->scratch);
    if (a->mixes) {
        a->partner = tally_arena_allocate(&a->memory, a->most, sizeof *a->partner);
        a->label = tally_arena_allocate(&a->memory, a->most, sizeof *a->label);
        a->other =
            tally_arena_allocate(&a->memory, a->most, features * sizeof *a->other);
    }
    if (!a->memory.failed) return TALLY_OK;
    return TALLY_FAIL(MEMORY, "no memory to mix %zu samples", a->most);
}

tally_status tally_augment_open(tally_augment *a, const char *spec,
                                const tally_source *s, tally_partners partners,
                                size_t most)
{
    *a = (tally_augment){.source = s, .partners = partners, .most = most};
    if (strcmp(spec, "none") == 0) return TALLY_OK;
    memcpy(a->shape, has_images(s) ? s->shape : (size_t[]){1, 1, s->features},
           sizeof a->shape);
    tally_status status = open_all(a, spec);
    if (status) tally_augment_close(a);
    return status;
}

void tally_augment_close(tally_augment *a)
{
    for (size_t k = 0; k < a->count; k++)
        tally_options_close(&a->at[k].ops->about, a->at[k].options);
    tally_arena_free(&a->memory);
    *a = (tally_augment){0};
}

/* ---- applying ---- */

static uint64_t rng_key(const tally_augment *a, uint64_t step, size_t k)
{
    return tally_random(a->partners.sampler->seed, TALLY_FOR_SAMPLES, step, k);
}

typedef struct samples {
    const tally_augment *a;
    uint64_t step;
    const uint64_t *rows;
    tally_real *x;
    size_t mixer; /* the member that mixes them, and their targets */
    tally_real *target;
} samples;

static void transform_range(const void *context, size_t part, size_t first, size_t end)
{
    const samples *s = context;
    const tally_augment *a = s->a;
    const size_t features = a->source->features;

    for (size_t k = 0; k < a->count; k++) {
        const tally_augment_ops *ops = a->at[k].ops;
        tally_augment_rng rng = {.key = rng_key(a, s->step, k)};

        for (size_t i = first; ops->transform && i < end; i++) {
            rng.row = s->rows[i];
            ops->transform(a->at[k].options, &rng, a->shape, s->x + i * features,
                           a->scratch + part * features);
        }
    }
}

static void transform(const tally_augment *a, uint64_t step, const uint64_t *rows,
                      size_t n, tally_real *x)
{
    tally_share_parts(n,
                      tally_min(tally_range_parts(n, a->source->features), a->threads),
                      transform_range, &(samples){a, step, rows, x});
}

static uint64_t choose_partner(const tally_augment *a, uint64_t step, uint64_t row,
                               double u)
{
    tally_sampler all = *a->partners.sampler;
    const tally_shards *own = all.shards;

    if (tally_sampler_order(&all)) return tally_sampler_partner(&all, step, row, u);
    const uint64_t other =
        (uint64_t)(u * (double)(own ? own->count[a->partners.rank] : all.train_count));

    all.size = 1;
    tally_sampler_rows(&all, TALLY_TRAIN, 0, own ? own->mine[other] : other, 1, &row);
    return row;
}

/* Fetches a partner for each sample, chosen by the last number of its random stream. */
static tally_status fetch_partners(tally_augment *a, uint64_t step,
                                   tally_augment_rng rng, const uint64_t *rows,
                                   size_t n)
{
    for (size_t i = 0; i < n; i++) {
        rng.row = rows[i];
        a->partner[i] = choose_partner(a, step, rows[i],
                                       tally_augment_rng_uniform(&rng, UINT64_MAX));
    }
    TALLY_TRY(
        tally_source_fetch(a->source, TALLY_TRAIN, a->partner, n, a->other, a->label));
    transform(a, step, a->partner, n, a->other);
    return TALLY_OK;
}

/* target <- target + lambda label. */
static void add_label(const tally_augment *a, double lambda, int32_t label,
                      tally_real *target)
{
    if (a->source->classes == 1)
        *target += (tally_real)(lambda * label * TALLY_TARGET_UNIT);
    else
        target[label] += (tally_real)lambda;
}

static void mix_range(const void *context, size_t first, size_t end)
{
    const samples *s = context;
    const tally_augment *a = s->a;
    const size_t features = a->source->features, classes = a->source->classes,
                 k = s->mixer;
    tally_augment_rng rng = {.key = rng_key(a, s->step, k)};

    for (size_t i = first; i < end; i++) {
        tally_real *target = s->target + i * classes;

        rng.row = s->rows[i];
        double lambda = a->at[k].ops->mix(a->at[k].options, &rng, a->shape,
                                          a->other + i * features, s->x + i * features);

        for (size_t j = 0; j < classes; j++)
            target[j] *= (tally_real)lambda;
        add_label(a, 1 - lambda, a->label[i], target);
    }
}

static tally_status mix(tally_augment *a, size_t k, uint64_t step, const uint64_t *rows,
                        size_t n, tally_real *x, tally_real *target)
{
    TALLY_TRY(fetch_partners(a, step, (tally_augment_rng){.key = rng_key(a, step, k)},
                             rows, n));
    tally_share_range(n, a->source->features, mix_range,
                      &(samples){a, step, rows, x, k, target});
    return TALLY_OK;
}

void tally_augment_label(const tally_augment *a, size_t n, const int32_t *label,
                         tally_real *target)
{
    const size_t classes = a->source->classes;

    memset(target, 0, n * classes * sizeof *target);
    for (size_t i = 0; i < n; i++)
        add_label(a, 1, label[i], target + i * classes);
}

tally_status tally_augment_samples(tally_augment *a, uint64_t step,
                                   const uint64_t *rows, size_t n, tally_real *x,
                                   const int32_t *label, tally_real *target)
{
    transform(a, step, rows, n, x);
    if (!a->mixes) return TALLY_OK;
    tally_augment_label(a, n, label, target);
    for (size_t k = 0; k < a->count; k++)
        if (a->at[k].ops->mix) TALLY_TRY(mix(a, k, step, rows, n, x, target));
    return TALLY_OK;
}
