/* loss.c — the family of losses, and what they share. */

#include "model/loss/loss.h"

#include "base/family.h"
#include "kernels/vector/elementary.h"

static const tally_about *const *const compiled[] = TALLY_EACH_ISA(tally_loss_members);

const tally_family tally_loss_family = {
    .name = "loss",
    .flag = "--loss",
    .brief = "loss function applied to the network's output",
    .members = tally_loss_members,
};

tally_status tally_register_loss(const tally_loss_ops *ops)
{
    return tally_family_register(&tally_loss_family, &ops->about);
}

tally_status tally_loss_open(tally_loss *l, const char *spec)
{
    const tally_about *about;

    *l = (tally_loss){0};
    TALLY_TRY(tally_family_open(&tally_loss_family, spec, &about, &l->options));
    l->ops = (const tally_loss_ops *)tally_isa_twin(about, compiled);
    return TALLY_OK;
}

void tally_loss_close(tally_loss *l)
{
    if (l->ops) tally_options_close(&l->ops->about, l->options);
    *l = (tally_loss){0};
}

/* The rows of t, each repeated until there are as many as z has. */
static tally_node *repeat(tally_graph *g, tally_node *t, const tally_node *z)
{
    size_t rows = t->shape.size[0], classes = t->shape.size[1];
    tally_shape apart = tally_rows_of(2, (size_t[]){1, classes});

    if (rows == z->shape.size[0]) return t;
    apart.size[0] = rows;
    t = tally_reshape(g, t, apart);
    apart.size[1] = z->shape.size[0] / rows;
    return tally_reshape(g, tally_spread(g, t, apart), z->shape);
}

tally_node *tally_loss_rows(tally_graph *g, const tally_loss *l, tally_node *z,
                            tally_node *target)
{
    tally_graph_name(g, l->ops->about.name); /* a constant, so it may stay */
    if (!l->ops->define)
        return tally_graph_refuse(g, TALLY_UNSUPPORTED,
                                  "score gives only a first derivative; higher-order "
                                  "derivatives and soft targets need define");
    return l->ops->define(l, g, z, repeat(g, target, z));
}

size_t tally_loss_choice(const tally_real *z, size_t classes)
{
    size_t best = 0;

    for (size_t j = 1; j < classes; j++)
        if (z[j] > z[best]) best = j;
    return best;
}

double tally_softmax(const double *z, size_t classes, double *s)
{
    double most = z[0], sum = 0;

    for (size_t j = 1; j < classes; j++)
        most = z[j] > most ? z[j] : most;
    for (size_t j = 0; j < classes; j++) {
        double power = tally_math_exp(z[j] - most);

        if (s) s[j] = power;
        sum += power;
    }
    for (size_t j = 0; s && j < classes; j++)
        s[j] /= sum;
    return tally_math_log(sum) + most;
}
