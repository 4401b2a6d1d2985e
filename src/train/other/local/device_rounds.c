/* device_rounds.c — the rounds of a program whose weights are on a GPU: see rounds.c for their equations. */

#include "train/other/local/device_rounds.h"

#include "base/declaration.h"
#include "base/spec/option_value.h"
#include "parallel/exchange/gather.h"
#include "train/other/local/rounds.h"

#include <assert.h>
#include <string.h>

static mix_rounds *rounds_of(const device_rounds *on)
{
    return on->mix->inner;
}

static size_t vector_bytes(const device_rounds *on)
{
    return on->mix->layout->length * sizeof(tally_real);
}

/* A vector of the state; NULL if there is none. */
static tally_real *find_vector(const tally_state *s, const char *name)
{
    for (size_t k = 0; k < s->count; k++)
        if (strcmp(s->slots[k].name, name) == 0 && s->bytes[k]) return s->at[k];
    return NULL;
}

/* ---- what has kernels ---- */

static double number_of(const tally_rule *r, const char *option)
{
    return tally_options_number(&r->ops->about, r->options, option);
}

static bool is_without_decay(const tally_rule *r, const char *name)
{
    return strcmp(r->ops->about.name, name) == 0 && number_of(r, "l2") == 0 &&
           number_of(r, "decay") == 0;
}

static bool has_one_exchange_in_flight(const tally_mix *m)
{
    const tally_about *about = &m->ops->about;

    if (strcmp(about->name, "outer") == 0)
        return tally_options_number(about, m->options, "delay") == 0;
    return strcmp(about->name, "streaming") == 0 &&
           tally_options_number(about, m->options, "fragments") == 1;
}

/* The result of a round is a part of the state where it may arrive before it is merged. */
static device_exchange exchange_for(const tally_mix *m, device *d)
{
    return (device_exchange){&((mix_rounds *)m->inner)->sync, d,
                             .overlaps = find_vector(&m->state, "agreed")};
}

/* A rank's next weights may depend on the residual, which must then be on the device too.  A rank that moves its
 * state receives the round in flight, and cannot wait for calls of the other ranks. */
static bool has_suitable_exchange(const tally_mix *m)
{
    const tally_exchange *x = m->terms.exchange;
    const device_exchange e = exchange_for(m, &(device){0});

    if (x->ops->form != TALLY_NUMBERS) return false;
    if (find_vector(&x->state, "error") && !device_exchange_method(&e)->has_kernels)
        return false;
    return !e.overlaps || gather_is_plain(x) ||
           tally_provides(&x->ops->about, x->options, "exact_mean");
}

bool device_rounds_suit(const tally_mix *m)
{
    if (!m->ops || !has_one_exchange_in_flight(m) || m->group) return false;
    const tally_rule *outer = &m->outer;
    const bool is_nesterov =
        is_without_decay(outer, "nesterov") &&
        tally_provides(&outer->ops->about, outer->options, "gradient_at_weights");

    return is_without_decay(m->terms.learner->rule, "sgd") &&
           (is_nesterov || is_without_decay(outer, "sgd")) && has_suitable_exchange(m);
}

/* ---- the state ---- */

static tally_status add_vector(device_rounds *on, tally_real *here, bool is_state)
{
    if (!here) return TALLY_OK;
    typeof(*on->vectors) *v = &on->vectors[on->vector_count++];

    *v = (typeof(*v)){here, NULL, is_state};
    return device_arena_allocate(&on->arena, DEVICE_MEMORY, vector_bytes(on),
                                 (void *)&v->there);
}

tally_status device_rounds_open(device_rounds *on, tally_mix *m, device *d)
{
    const mix_rounds *r = m->inner;

    *on = (device_rounds){m, {d}, exchange_for(m, d), .produce = r->sync.produce};
    TALLY_TRY(add_vector(on, r->common.w, true));
    TALLY_TRY(add_vector(on, r->v, on->exchange.overlaps));
    TALLY_TRY(add_vector(on, find_vector(&m->state, "sent"), true));
    TALLY_TRY(add_vector(on, find_vector(&m->outer.state, "m"), true));
    TALLY_TRY(device_arena_allocate(&on->arena, DEVICE_PINNED,
                                    m->layout->count * sizeof *on->tensors,
                                    (void *)&on->tensors));
    on->exchange.vector = device_rounds_vector(on, r->v);
    for (size_t t = 0; t < m->layout->count; t++) {
        const tally_span span = m->layout->tensors[t].span;

        on->tensors[t] = (device_tensor){span, on->exchange.vector + span.first, NULL,
                                         1, DEVICE_REAL};
    }
    return device_exchange_open(&on->exchange);
}

void device_rounds_close(device_rounds *on)
{
    device_exchange_close(&on->exchange);
    device_arena_free(&on->arena);
    *on = (device_rounds){0};
}

bool device_rounds_are_placed(const device_rounds *on)
{
    return on->mix && rounds_of(on)->on_device;
}

/* sgd and nesterov propose the update as it is. */
static tally_status move(device_rounds *on, bool places)
{
    mix_rounds *r = rounds_of(on);

    if (places == device_rounds_are_placed(on)) return TALLY_OK;
    TALLY_TRY(on->mix->ops->pause(on->mix));
    for (size_t k = 0; k < on->vector_count; k++) {
        tally_real *here = on->vectors[k].here, *there = on->vectors[k].there;

        if (on->vectors[k].is_state)
            TALLY_TRY(device_copy(
                on->arena.device, places ? DEVICE_UPLOAD : DEVICE_DOWNLOAD,
                places ? there : here, places ? here : there, vector_bytes(on)));
    }
    TALLY_TRY(places ? device_state_place(&on->exchange.state)
                     : device_state_fetch(&on->exchange.state));
    r->on_device = places ? on : NULL;
    r->sync.produce = places ? NULL : on->produce;
    return TALLY_OK;
}

tally_status device_rounds_place(device_rounds *on)
{
    return move(on, true);
}

tally_status device_rounds_fetch(device_rounds *on)
{
    return on->mix ? move(on, false) : TALLY_OK;
}

tally_real *device_rounds_vector(const device_rounds *on, const tally_real *here)
{
    const tally_state *residuals = &on->mix->terms.exchange->state;

    for (size_t k = 0; k < on->vector_count; k++)
        if (on->vectors[k].here == here) return on->vectors[k].there;
    for (size_t k = 0; here && k < residuals->count; k++)
        if (residuals->at[k] == here) return device_state_slot(&on->exchange.state, k);
    assert(!here);
    return NULL;
}

/* ---- a round ---- */

tally_status device_rounds_send(device_rounds *on, uint64_t round, double share)
{
    on->is_in_flight = true;
    TALLY_TRY(device_exchange_begin(&on->exchange, round - 1, rounds_of(on)->rate));
    for (size_t t = on->mix->layout->count; t-- > 0;) {
        device_tensor weighted = on->tensors[t];

        weighted.factor = (tally_real)share;
        TALLY_TRY(device_exchange_add(&on->exchange, t, weighted));
        if (device_exchange_has_batch(&on->exchange))
            TALLY_TRY(device_exchange_send(&on->exchange, t));
    }
    return device_exchange_send(&on->exchange, 0);
}

tally_status device_rounds_receive(device_rounds *on)
{
    if (!on->is_in_flight) return TALLY_OK;
    on->is_in_flight = false;
    TALLY_TRY(device_exchange_finish_into(&on->exchange, on->tensors));
    return device_wait(on->arena.device); /* the next round writes the same table */
}

tally_status device_rounds_apply(const device_rounds *on)
{
    const mix_rounds *r = rounds_of(on);
    const tally_rule *outer = &on->mix->outer;
    tally_real *m = device_rounds_vector(on, find_vector(&outer->state, "m"));
    const descend_arguments a = {
        {0, on->mix->layout->length},
        device_rounds_vector(on, r->common.w),
        m,
        on->exchange.vector,
        (tally_real)r->rate,
        m ? (tally_real)number_of(outer, "beta") : 0
    };

    return device_run(on->arena.device, KERNEL_descend, &a, device_items(a.span));
}
