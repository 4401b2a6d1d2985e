/* sync_reduce.c — reduces gradients where the program keeps them.
 *
 *     for each bucket, last first:   multiply by the weights, send, store the result
 *
 * A bucket of the plain all-reduce that lies inside one tensor is summed there.  Any other
 * is copied to the exchange's vector and back.  On one host only PIPELINE buckets are in
 * progress, so each value is read from memory once and stays in the cache until its result
 * is stored. */

#include "api/sync.h"
#include "base/declaration.h"
#include "base/scalar.h"

#include <string.h>

enum { PIPELINE = 1 }; /* buckets that stay in progress while the next is prepared */

typedef struct reduction {
    const tally_layout *layout;
    const sync_input *inputs;
    tally_real *vector, *buffer; /* the exchange's input; a workspace of that length */
    bool in_place;               /* the exchange sums a bucket wherever it is */
} reduction;

/* The front of a span that lies inside one tensor. */
typedef struct piece {
    size_t count;
    tally_real *values; /* NULL: the program has none */
    tally_real weight;
} piece;

static piece first_piece(const reduction *r, size_t first, size_t end)
{
    size_t t = (size_t)(tally_layout_tensor(r->layout, first) - r->layout->tensors);
    tally_span tensor = r->layout->tensors[t].span;
    size_t left = tensor.first + tensor.count - first;
    tally_real *values = r->inputs[t].values;

    return (piece){.count = tally_min(left, end - first),
                   .values = values ? values + (first - tensor.first) : NULL,
                   .weight = (tally_real)r->inputs[t].weight};
}

/* to may be p.values.  A weight of 0 gives zeros even of values that are not finite. */
static void weigh(piece p, tally_real *to)
{
    if (!p.values || !(p.weight < 0 || p.weight > 0)) {
        memset(to, 0, p.count * sizeof *to);
    } else if (to == p.values) {
        for (size_t i = 0; i < p.count; i++)
            to[i] *= p.weight;
    } else {
        for (size_t i = 0; i < p.count; i++)
            to[i] = p.values[i] * p.weight;
    }
}

static tally_status produce(void *context, tally_span bucket, tally_view *v)
{
    const reduction *r = context;
    size_t end = bucket.first + bucket.count;
    piece p = first_piece(r, bucket.first, end);

    if (r->in_place && p.values && p.count == bucket.count) {
        weigh(p, p.values);
        *v = (tally_view){.values = p.values - bucket.first};
        return TALLY_OK;
    }
    for (size_t first = bucket.first; first < end; first += p.count) {
        p = first_piece(r, first, end);
        weigh(p, r->vector + first);
    }
    *v = (tally_view){.values = r->vector};
    return TALLY_OK;
}

static tally_status consume(void *context, tally_span part, tally_view result)
{
    const reduction *r = context;
    size_t end = part.first + part.count;
    const tally_real *from = result.bits ? r->buffer : result.values;
    piece p;

    if (result.bits) tally_view_numbers(result, part, r->buffer);
    for (size_t first = part.first; first < end; first += p.count) {
        p = first_piece(r, first, end);
        if (p.values && p.values != from + first)
            memcpy(p.values, from + first, p.count * sizeof *from);
    }
    return TALLY_OK;
}

static tally_status reduce_buckets(tally_sync *s, reduction *r)
{
    size_t pending = r->in_place && s->comm->nodes == 1 ? PIPELINE : s->bucket_count;

    for (size_t k = s->bucket_count; k-- > 0;) {
        TALLY_TRY(gradient_sync_ready(&s->gradient, s->buckets[k].first));
        TALLY_TRY(tally_poll(s->comm));
        TALLY_TRY(gradient_sync_receive(&s->gradient, pending, consume, r));
    }
    return gradient_sync_finish(&s->gradient, consume, r);
}

bool sync_can_reduce_in_place(const tally_sync *s)
{
    if (!device_is_host(s->device) || s->on_device.method->has_kernels) return false;
    if (s->gradient.zeros) return false;
    for (const sync_input *in = s->inputs; in < s->inputs + s->layout.count; in++)
        if (in->values && (in->earlier || in->type != DEVICE_REAL)) return false;
    return true;
}

tally_status sync_reduce_in_place(tally_sync *s, double rate)
{
    reduction r = {&s->layout, s->inputs};

    TALLY_TRY(tally_sync_begin(s, rate, &r.vector));
    r.buffer = s->gradient.buffer;
    r.in_place = r.vector == r.buffer &&
                 tally_provides(&s->exchange.ops->about, NULL, "in_place_reduction");
    s->gradient.produce = produce;
    s->gradient.context = &r;
    tally_status status = reduce_buckets(s, &r);
    s->gradient.produce = NULL;
    s->gradient.context = NULL;
    TALLY_TRY(status);
    return sync_end_step(s, s->began);
}
