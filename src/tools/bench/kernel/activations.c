/* activations.c — layers that keep their shape and hold no weights, in the cache.
 *
 * Bytes: forward reads and writes a vector; backward reads two and writes one. */

#include "model/layer/layer.h"
#include "tools/bench/kernel/kernel.h"

#include <stdio.h>

static tally_status forward(kernel *k)
{
    const tally_layer *l = k->what;

    l->ops->forward(l, NULL, k->on->a, KERNEL_BATCH, k->on->c);
    return TALLY_OK;
}

/* Any y will do: what it is changes no branch. */
static tally_status backward(kernel *k)
{
    const tally_layer *l = k->what;

    l->ops->backward(l, NULL, k->on->a, k->on->b, k->on->b, KERNEL_BATCH, k->on->c,
                     NULL);
    return TALLY_OK;
}

static tally_status measure(kernel_bench *b, tally_layer *l)
{
    const size_t values = KERNEL_BATCH * KERNEL_WIDTH;
    const double vector = (double)values * sizeof(tally_real);
    kernel k = {
        .run = forward, .on = b, .bytes = 2 * vector, .values = values, .what = l};

    snprintf(k.shape, sizeof k.shape, "%dx%d", KERNEL_BATCH, KERNEL_WIDTH);
    TALLY_TRY(kernel_measure(&k, "%s forward", l->ops->about.name));
    k.run = backward;
    k.bytes = 3 * vector;
    return kernel_measure(&k, "%s backward", l->ops->about.name);
}

/* Layers that need options are none, nor are those without a kernel. */
static bool opens(tally_layer *l, const char *name, tally_layout *layout)
{
    if (tally_layer_open(l, name, KERNEL_WIDTH, 1, layout) == TALLY_OK)
        return l->in == l->out && l->span.count == 0 && l->ops->forward &&
               l->ops->backward;
    tally_error_clear();
    return false;
}

tally_status kernel_activations(kernel_bench *b)
{
    const tally_about *about;

    for (size_t i = 0; (about = tally_family_at(&tally_layer_family, i)); i++) {
        tally_layout layout = {0};
        tally_layer l = {0};
        tally_status status =
            opens(&l, about->name, &layout) ? measure(b, &l) : TALLY_OK;

        tally_layer_close(&l);
        tally_layout_close(&layout);
        TALLY_TRY(status);
    }
    return TALLY_OK;
}
