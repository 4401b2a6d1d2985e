/* prox.c — the family of proximal operators, applied to tensors with weight decay. */

#include "optim/prox/prox.h"

#include <math.h>
#include <string.h>

static const tally_about *const members[] = {
#define PROX(name) &tally_prox_##name.about,
#include "optim/prox/list.def"
#undef PROX
    NULL};

const tally_family tally_prox_family = {
    .name = "prox",
    .flag = "--prox",
    .brief = "proximal operator applied to the weights after each step; "
             "none: off",
    .members = members,
};

tally_status tally_register_prox(const tally_prox_ops *ops)
{
    if (!ops->each == !ops->group)
        return TALLY_FAIL(OPTION,
                          "prox %s needs exactly one of the callbacks each and group",
                          ops->about.name);
    return tally_family_register(&tally_prox_family, &ops->about);
}

tally_status tally_prox_open(tally_prox *p, const char *spec)
{
    const tally_about *about;

    *p = (tally_prox){0};
    if (strcmp(spec, "none") == 0) return TALLY_OK;
    TALLY_TRY(tally_family_open(&tally_prox_family, spec, &about, &p->options));
    p->ops = (const tally_prox_ops *)about;
    return TALLY_OK;
}

void tally_prox_close(tally_prox *p)
{
    if (p->ops) tally_options_close(&p->ops->about, p->options);
    *p = (tally_prox){0};
}

double tally_prox_norm(size_t count, size_t stride, const tally_real *w)
{
    double sum = 0;

    for (size_t i = 0; i < count; i++)
        sum += (double)w[i * stride] * (double)w[i * stride];
    return sqrt(sum);
}

/* A tensor is a matrix of shape[0] rows; one of a single dimension is one row. */
static void apply_to_groups(const tally_prox *p, const tally_tensor *t, double rate,
                            tally_real *w)
{
    tally_prox_of of = (tally_prox_of) * (const int *)p->options;
    size_t rows = t->dimensions > 1 ? t->shape[0] : 1, columns = t->span.count / rows;

    if (of == TALLY_PROX_TENSOR) p->ops->group(p->options, rate, t->span.count, 1, w);
    for (size_t r = 0; of == TALLY_PROX_ROW && r < rows; r++)
        p->ops->group(p->options, rate, columns, 1, w + r * columns);
    for (size_t c = 0; of == TALLY_PROX_COLUMN && c < columns; c++)
        p->ops->group(p->options, rate, rows, columns, w + c);
}

void tally_prox_apply(const tally_prox *p, const tally_layout *layout, double rate,
                      tally_real *w)
{
    for (size_t k = 0; k < layout->count; k++) {
        const tally_tensor *t = &layout->tensors[k];

        if (t->decays && p->ops->each)
            p->ops->each(p->options, rate, t->span.count, w + t->span.first);
        else if (t->decays)
            apply_to_groups(p, t, rate, w + t->span.first);
    }
}
