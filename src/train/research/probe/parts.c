/* parts.c — mini-batch gradients, distributed over the ranks. */

#include "train/research/probe/parts.h"

#include "model/buffers.h"
#include "train/research/probe/surface.h"

#include <stdlib.h>

size_t probe_parts(const tally_surface *s, size_t each)
{
    return s->count > each ? s->count / each : 1;
}

static tally_status visit(tally_surface *s, size_t each, tally_real *g,
                          void (*accumulate)(void *, const tally_real *), void *context)
{
    const tally_comm *c = s->comm;
    tally_span mine = tally_shard(probe_parts(s, each), c->rank, c->size);

    if (each > s->count) each = s->count;
    for (size_t i = mine.first; i < mine.first + mine.count; i++) {
        tally_score score = {0};
        tally_samples part = tally_surface_part(s, i * each, each);

        TALLY_TRY(
            s->f->ops->gradient(s->f, s->w, part, g, (tally_listener){0}, &score));
        accumulate(context, g);
    }
    return TALLY_OK;
}

tally_status probe_parts_visit(tally_surface *s, size_t each,
                               void (*accumulate)(void *context, const tally_real *g),
                               void *context)
{
    tally_real *g = tally_allocate(s->f->layout.length, sizeof *g), *buffers = NULL;
    tally_status status = g ? tally_buffers_allocate(s->f, &buffers)
                            : TALLY_FAIL(MEMORY, "no memory for a gradient");

    if (!status) {
        tally_buffers_save(s->f, buffers);
        status = visit(s, each, g, accumulate, context);
        tally_buffers_restore(s->f, buffers);
    }
    free(buffers);
    free(g);
    return tally_agree(s->comm, status);
}
