/* device_exchange.h — a step of an exchange on a program's tensors, in the memory of any device.
 *
 *     device_exchange_begin(&e, round, rate);
 *     device_exchange_add(&e, i, tensor);         for each tensor, in any order
 *     device_exchange_send(&e, first);            any number of times
 *     device_exchange_finish(&e);
 *     device_exchange_store(&e, tensors);         or both at once: device_exchange_finish_into
 *
 * Messages, routes and counting are the exchange's, and stay on the host.  Only the passes over the
 * gradient run on the device.  After a failure, wait for the device and close. */

#ifndef TALLY_PARALLEL_DEVICE_DEVICE_EXCHANGE_H
#define TALLY_PARALLEL_DEVICE_DEVICE_EXCHANGE_H

#include "kernels/device/memory.h"
#include "parallel/buckets/gradient_sync.h"
#include "parallel/device/nonzeros.h"
#include "parallel/device/state.h"

/* A whole vector, as the kernel `store` reads it. */
typedef struct device_result {
    device *device; /* that has it: the exchange's, or the host */
    tally_real *values;
    const uint64_t *bits, *mask;
    half_rows rows;
} device_result;

typedef struct device_exchange device_exchange;

/* How a kind of exchange gets from tensors to messages, and back. */
typedef struct device_method {
    bool (*suits)(
        const device_exchange *e); /* which has only the fields that its owner sets */
    bool
        has_kernels; /* its private state is on the device, and it needs no vector on the host */
    bool
        has_long_messages; /* their copies take long enough that the first should travel meanwhile */
    size_t inner_bytes;
    tally_status (*open)(device_exchange *e);
    /* Reads the tensors of a span, for the last time before their results are stored. */
    tally_status (*take)(device_exchange *e, device_tensors tensors, tally_span span);
    /* Starts the buckets [first, e->gradient->unsent), last first. */
    tally_status (*start)(device_exchange *e, size_t first);
    /* Waits for all buckets, and sets e->result. */
    tally_status (*finish)(device_exchange *e);

    /* The others are optional. */
    tally_status (*begin)(device_exchange *e);
    /* Works on the messages that have arrived, without waiting for more. */
    tally_status (*advance)(device_exchange *e);
    /* For a result that the kernel `store` cannot read. */
    tally_status (*store)(device_exchange *e, device_tensors tensors);
    /* For a method that completes its state when it stores. */
    tally_status (*discard)(device_exchange *e);
    /* Stores each part of the result while the next ones travel. */
    tally_status (*finish_into)(device_exchange *e, device_tensors tensors);
    void (*close)(device_exchange *e);
} device_method;

extern const device_method device_method_vote, device_method_powersgd,
    device_method_halves, device_method_gather, device_method_staged;

/* Starts as {0}. */
struct device_exchange {
    /* Set by the owner before open, and borrowed. */
    gradient_sync *gradient;
    device *device; /* NULL: it is closed */
    bool overlaps;  /* the program computes between the last send and finish */
    tally_real *
        vector; /* optional: a flat vector that a step may overwrite, and of which the tensors may be parts */

    const device_method *method;
    void *inner;
    device_arena arena;
    device_state state;
    device_mirror tensors;         /* one device_tensor for each of the layout */
    device_mirror vector_table;    /* one for the vector, once a method needs it */
    size_t first_added, end_added; /* a run of tensors that the device has not seen */
    tally_real *pinned; /* takes the place of the gradient's buffer; may be NULL */
    device_nonzeros
        nonzeros; /* open if the method has kernels, and the gradient a zero mask */
    device_result result; /* valid from finish to the next begin */
};

/* The method that open would take. */
const device_method *device_exchange_method(const device_exchange *e);

/* The exchange of e->gradient is open.  Local. */
tally_status device_exchange_open(device_exchange *e);

/* State that was not fetched is lost.  After a failure, close the exchange first: its messages may be in
 * e's memory. */
void device_exchange_close(device_exchange *e);

static inline bool device_exchange_needs_buffer(const device_exchange *e)
{
    return !e->method->has_kernels && !e->pinned;
}

/* As gradient_sync_begin.  gradient->buffer exists if it is needed. */
tally_status device_exchange_begin(device_exchange *e, uint64_t round, double rate);

/* The tensor's memory is read at the latest by the wait that follows the next send. */
tally_status device_exchange_add(device_exchange *e, size_t i, device_tensor tensor);

/* Whether so much was added that it should be sent before more is. */
bool device_exchange_has_batch(const device_exchange *e);

/* Starts the buckets that begin at or after a tensor, from which on all were added.  Local. */
tally_status device_exchange_send(device_exchange *e, size_t first_tensor);

/* All tensors were added.  The state is complete once the result is stored or discarded.  Collective. */
tally_status device_exchange_finish(device_exchange *e);

/* Writes e->result, or with `has_result` false the value 1, to one tensor for each of the layout. */
tally_status device_exchange_store(device_exchange *e, const device_tensor *tensors,
                                   bool has_result);

static inline tally_status device_exchange_discard(device_exchange *e)
{
    return e->method->discard ? e->method->discard(e) : TALLY_OK;
}

/* finish and store, for tensors whose factors do not depend on the result.  It sets no e->result. */
tally_status device_exchange_finish_into(device_exchange *e,
                                         const device_tensor *tensors);

/* Gives a result of numbers its `values`, for which it may allocate a flat vector. */
tally_status device_exchange_expand(device_exchange *e);

/* ---- for the methods: method.c ---- */

/* The coordinates of the buckets [first, e->gradient->unsent). */
static inline tally_span device_exchange_unsent(const device_exchange *e, size_t first)
{
    const tally_span *plan = e->gradient->exchange->plan,
                     last = plan[e->gradient->unsent - 1];

    return (tally_span){plan[first].first, last.first + last.count - plan[first].first};
}

/* Allocates e->vector unless there is one. */
tally_status device_exchange_open_vector(device_exchange *e);

static inline device_tensors device_exchange_vector_table(const device_exchange *e)
{
    return (device_tensors){e->vector_table.there, 1};
}

/* For a method with kernels and a result of numbers: sets e->result.mask if that needs one.  Collective. */
tally_status device_exchange_agree_on_zeros(device_exchange *e);

#endif
