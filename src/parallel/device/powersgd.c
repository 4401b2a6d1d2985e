/* powersgd.c — PowerSGD on a program's tensors.  Only the factors, and the tensors that have none, leave a GPU.
 *
 * During a step the residual's memory holds M, so the device needs no other vector.  The pass that stores the
 * approximation in the tensors also turns M into the new residual. */

#include "parallel/exchange/powersgd.h"

#include "parallel/device/device_exchange.h"

enum { ERROR_SLOT = 0 };

typedef struct low_rank {
    device_factors factors;
    bool holds_matrices; /* the residual's memory */
} low_rank;

static device_factors *factors_of(const device_exchange *e)
{
    return &((low_rank *)e->inner)->factors;
}

static bool suits(const device_exchange *e)
{
    return exchange_is_powersgd(e->gradient->exchange);
}

static tally_status open(device_exchange *e)
{
    return powersgd_open_factors(e->gradient->exchange, factors_of(e), e->device);
}

static void close(device_exchange *e)
{
    device_factors_close(factors_of(e));
}

static tally_status begin(device_exchange *e)
{
    device_factors *f = factors_of(e);

    f->matrices = f->residual = device_state_slot(&e->state, ERROR_SLOT);
    return powersgd_begin(e->gradient->exchange, f, e->gradient->round);
}

static tally_status take(device_exchange *e, device_tensors tensors, tally_span span)
{
    const add_residual_arguments a = {tensors, span, .nonzero = e->nonzeros.bits,
                                      .has_zeros = e->nonzeros.flags.there};

    return powersgd_take(e->gradient->exchange, factors_of(e), a);
}

static tally_status start(device_exchange *e, size_t first)
{
    TALLY_TRY(
        device_nonzeros_download_flags(&e->nonzeros, device_exchange_unsent(e, first)));
    e->gradient->unsent = 0;
    return powersgd_send(e->gradient->exchange, factors_of(e));
}

static tally_status finish(device_exchange *e)
{
    e->result = (device_result){e->device};
    e->gradient->unfinished = 0;
    TALLY_TRY(device_exchange_agree_on_zeros(e));
    ((low_rank *)e->inner)->holds_matrices = true;
    return powersgd_agree(e->gradient->exchange, factors_of(e));
}

static tally_status store(device_exchange *e, device_tensors tensors)
{
    const low_rank_arguments a = {.tensors = tensors, .mask = e->result.mask};
    low_rank *l = e->inner;

    if (!l->holds_matrices) return device_factors_expand(&l->factors, a);
    l->holds_matrices = false;
    return powersgd_finish(e->gradient->exchange, &l->factors, a);
}

static tally_status discard(device_exchange *e)
{
    return store(e, (device_tensors){0});
}

const device_method device_method_powersgd = {.suits = suits,
                                              .has_kernels = true,
                                              .inner_bytes = sizeof(low_rank),
                                              .open = open,
                                              .begin = begin,
                                              .take = take,
                                              .start = start,
                                              .finish = finish,
                                              .store = store,
                                              .discard = discard,
                                              .close = close};
