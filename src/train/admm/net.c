/* net.c — which runs can be trained layer by layer: dense layers, with a piecewise
 * linear activation or none between them, and the loss whose last z is solved for. */

#include "model/net.h"

#include "base/declaration.h"
#include "train/admm/admm.h"

static bool is_step(const tally_layer *l)
{
    return tally_provides(&l->ops->about, NULL, "unit_step");
}

static tally_status refuse_layer(const tally_layer *l)
{
    return TALLY_FAIL(
        UNSUPPORTED,
        "trainer admm: layer %s has no closed-form update for z; expected dense "
        "layers with relu, leaky_relu, step or no activation between them",
        l->name);
}

static tally_status check_source(const tally_source *s)
{
    if (s->labels > 1)
        return TALLY_FAIL(
            UNSUPPORTED,
            "trainer admm supports one label per sample, not the %zu of data %s",
            s->labels, s->ops->about.name);
    return TALLY_OK;
}

/* The proofs of the sequential methods, and the boxes of mdlam, want a slope. */
static tally_status read_activation(const admm_options *o, const tally_layer *l,
                                    admm_branch *f)
{
    *f = (admm_branch){.steps = !l->ops->slope};
    if (l->ops->slope) f->slope = l->ops->slope(l);
    if (l->ops->slope || o->method == ADMM_PDADMM) return TALLY_OK;
    return TALLY_FAIL(
        UNSUPPORTED,
        "trainer admm: layer %s has no usable derivative, which only method pdadmm "
        "supports",
        l->name);
}

/* A dense layer begins a new shape, an activation says what follows the one before. */
tally_status admm_read_net(const admm *a, admm_shape *shapes, size_t *count)
{
    bool activated = true;
    size_t layers;

    TALLY_TRY(check_source(a->net->source));
    const tally_layer *l = tally_net_layers(a->net, &layers);
    *count = 0;
    for (size_t i = 0; i < layers; i++, l++) {
        if (!tally_provides(&l->ops->about, NULL, "fully_connected")) {
            if (activated || !(l->ops->slope || is_step(l))) return refuse_layer(l);
            TALLY_TRY(read_activation(a->o, l, &shapes[*count - 1].f));
            activated = true;
            continue;
        }
        activated = false;
        if (*count == ADMM_LAYERS_MOST)
            return TALLY_FAIL(UNSUPPORTED, "trainer admm: more than %d layers",
                              ADMM_LAYERS_MOST);
        tally_real *w = a->w ? a->w + l->span.first : NULL;

        shapes[(*count)++] = (admm_shape){.in = l->in,
                                          .out = l->out,
                                          .f = {.slope = 1},
                                          .w = w,
                                          .b = w ? w + l->in * l->out : NULL};
    }
    if (activated) return refuse_layer(l - 1);
    shapes[*count - 1].last = true;
    return TALLY_OK;
}

size_t admm_read_sizes(const tally_layer *l, size_t layers, admm_shape *shapes)
{
    size_t count = 0;

    for (size_t i = 0; i < layers && count < ADMM_LAYERS_MOST; i++)
        if (tally_provides(&l[i].ops->about, NULL, "fully_connected"))
            shapes[count++] = (admm_shape){.in = l[i].in, .out = l[i].out};
    if (count) shapes[count - 1].last = true;
    return count;
}
