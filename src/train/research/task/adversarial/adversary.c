/* adversary.c — the family of adversaries, and the ball that they stay in.
 *
 *     x <- clip(x + way sign(d loss / d x)),   |x_i - clean_i| <= eps,  black <= x_i <= white
 */

#include "train/research/task/adversarial/adversary.h"

#include "data/image/image_schema.h"

#include <math.h>
#include <string.h>

static const tally_about *const members[] = {
#define ADVERSARY(name) &tally_adversary_##name.about,
#include "train/research/task/adversarial/list.def"
#undef ADVERSARY
    NULL};

const tally_family tally_adversary_family = {
    .name = "adversary",
    .flag = "--adversary",
    .brief = "adversarial training: the attack that perturbs the samples",
    .members = members,
};

/* What black and white are to the model. */
static tally_status bound(tally_adversary *a, const tally_source *s)
{
    tally_image_schema schema;
    tally_status status = tally_image_schema_parse(&schema, s->schema);
    size_t pixels = schema.shape[0] * schema.shape[1] * schema.shape[2];
    double white = schema.white > 0 ? schema.white : 255;

    a->unit = 1;
    if (!status && pixels == a->features && schema.by > 0 && schema.white >= 0) {
        a->unit = white / schema.by;
        a->least = tally_arena_allocate(&a->memory, pixels, sizeof *a->least);
        a->greatest = tally_arena_allocate(&a->memory, pixels, sizeof *a->greatest);
        status = tally_arena_check(&a->memory, "the bounds of %zu pixels", pixels);
    }
    for (size_t i = 0; a->least && a->greatest && !status && i < a->features; i++) {
        double mean = schema.mean ? (double)schema.mean[i] : 0;

        a->least[i] = (tally_real)(-schema.from / schema.by - mean);
        a->greatest[i] = (tally_real)(a->unit - schema.from / schema.by - mean);
    }
    tally_image_schema_close(&schema);
    return status;
}

static tally_status open_member(tally_adversary *a, const char *spec,
                                const tally_source *s)
{
    const tally_about *about;

    TALLY_TRY(tally_family_open(&tally_adversary_family, spec, &about, &a->options));
    a->ops = (const tally_adversary_ops *)(const void *)about;
    a->clean = tally_arena_allocate(&a->memory, a->most, a->features * sizeof *a->x);
    a->slope = tally_arena_allocate(&a->memory, a->most, a->features * sizeof *a->x);
    TALLY_TRY(tally_arena_check(&a->memory, "adversary %s: %zu samples", about->name,
                                a->most));
    return bound(a, s);
}

tally_status tally_adversary_open(tally_adversary *a, const char *spec,
                                  const tally_source *s, size_t most)
{
    *a = (tally_adversary){.most = most, .features = s->features};
    if (strcmp(spec, "none") == 0) return TALLY_OK;
    if (s->label_bytes[TALLY_TRAIN] > 0)
        return TALLY_FAIL(
            OPTION,
            "--adversary %s perturbs real-valued inputs, but the data is text; "
            "remove --adversary",
            spec);
    tally_status status = open_member(a, spec, s);

    if (status) tally_adversary_close(a);
    return status;
}

void tally_adversary_close(tally_adversary *a)
{
    if (a->ops) tally_options_close(&a->ops->about, a->options);
    tally_arena_free(&a->memory);
    *a = (tally_adversary){0};
}

tally_status tally_adversary_move(tally_adversary *a, const tally_victim *victim)
{
    a->victim = victim;
    a->x = victim->x;
    memcpy(a->clean, a->x, victim->count * a->features * sizeof *a->x);
    return a->ops->move(a, victim->count);
}

tally_status tally_adversary_climb(tally_adversary *a, size_t count, double way,
                                   double eps)
{
    const tally_real step = (tally_real)(way * a->unit),
                     most = (tally_real)(eps * a->unit);

    TALLY_TRY(a->victim->ask(a->victim->context, a->slope));
    for (size_t i = 0; i < count * a->features; i++) {
        const size_t k = i % a->features;
        tally_real least = a->clean[i] - most, greatest = a->clean[i] + most,
                   to = a->x[i];

        if (a->least && least < a->least[k]) least = a->least[k];
        if (a->greatest && greatest > a->greatest[k]) greatest = a->greatest[k];
        if (a->slope[i] > 0) to += step;
        if (a->slope[i] < 0) to -= step;
        a->x[i] = to < least ? least : to > greatest ? greatest : to;
    }
    return TALLY_OK;
}
