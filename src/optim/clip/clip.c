/* clip.c — the family of bounds on a gradient. */

#include "optim/clip/clip.h"

#include "kernels/machine/team.h"
#include "kernels/vector/ranges.h"

#include <math.h>
#include <string.h>

static const tally_about *const members[] = {
#define CLIP(name) &tally_clip_##name.about,
#include "optim/clip/list.def"
#undef CLIP
    NULL};

static const tally_clip_steps *const steps[] = {
#define CLIP(name) &tally_clip_steps_##name,
#include "optim/clip/list.def"
#undef CLIP
};

const tally_family tally_clip_family = {
    .name = "clip",
    .flag = "--clip",
    .brief = "gradient clipping; none: no clipping",
    .members = members,
};

tally_status tally_register_clip(const tally_clip_ops *ops)
{
    if (!ops->bound)
        return TALLY_FAIL(OPTION, "clip %s lacks the callback bound", ops->about.name);
    return tally_family_register(&tally_clip_family, &ops->about);
}

tally_status tally_clip_open(tally_clip *c, const char *spec)
{
    const tally_about *about;

    *c = (tally_clip){0};
    if (strcmp(spec, "none") == 0) return TALLY_OK;
    TALLY_TRY(tally_family_open(&tally_clip_family, spec, &about, &c->options));
    c->ops = (const tally_clip_ops *)about;
    return TALLY_OK;
}

void tally_clip_close(tally_clip *c)
{
    if (c->ops) tally_options_close(&c->ops->about, c->options);
    *c = (tally_clip){0};
}

const tally_clip_steps *tally_clip_steps_of(const tally_clip *c)
{
    for (size_t i = 0; members[i]; i++)
        if (members[i] == &c->ops->about) return steps[i];
    return NULL;
}

void tally_clip_size_add(tally_clip_size *size, tally_clip_size other)
{
    size->squares += other.squares;
    if (isnan(other.greatest) || other.greatest > size->greatest)
        size->greatest = other.greatest;
}

typedef struct search {
    const tally_real *v;
    double *of_part;
} search;

static void search_part(const void *context, size_t part, size_t first, size_t end)
{
    const search *s = context;
    double max = 0;

    for (size_t i = first; i < end; i++) {
        const double x = fabs((double)s->v[i]);

        if (x > max || isnan(x)) max = x;
    }
    s->of_part[part] = max;
}

double tally_clip_greatest(const tally_real *v, size_t length)
{
    const size_t parts = tally_range_parts(length, 1);
    double of_part[TALLY_TEAM_MOST];
    tally_clip_size size = {0};

    tally_share_parts(length, parts, search_part, &(search){v, of_part});
    for (size_t p = 0; p < parts; p++)
        tally_clip_size_add(&size, (tally_clip_size){.greatest = of_part[p]});
    return size.greatest;
}

tally_clip_scope tally_clip_scope_of(const tally_clip *c)
{
    return c->ops ? (tally_clip_scope) * (const int *)c->options : TALLY_CLIP_AGREED;
}
