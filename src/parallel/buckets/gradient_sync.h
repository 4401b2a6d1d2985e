/* gradient_sync.h — synchronizes one gradient over all ranks, bucket by bucket.
 *
 *     gradient_sync_begin(&s, round, rate, &g);      g: where to write the gradient
 *     gradient_sync_ready(&s, first);                g[first...] is written; any number
 *     gradient_sync_finish(&s, consume, context);    the result, last bucket first
 *
 * The buckets are the plan of the exchange.  A bucket is sent only after all buckets
 * behind it, so all ranks start the same ones in the same order.  Nothing allocates. */

#ifndef TALLY_PARALLEL_BUCKETS_GRADIENT_SYNC_H
#define TALLY_PARALLEL_BUCKETS_GRADIENT_SYNC_H

#include "tally/exchange.h"

#include "parallel/buckets/comm_timer.h"

/* *v <- what this rank sends for a bucket.  v->bits is set where the exchange takes bits. */
typedef tally_status gradient_sync_producer(void *context, tally_span bucket,
                                            tally_view *v);

/* Receives a part of the result, which is valid until the next begin. */
typedef tally_status gradient_sync_consumer(void *context, tally_span part,
                                            tally_view result);

typedef struct gradient_sync {
    /* Set by the owner, and borrowed; the other fields start at 0. */
    tally_exchange *exchange;        /* open by the first begin */
    tally_real *buffer;              /* for the gradient, unless the exchange has one */
    gradient_sync_producer *produce; /* NULL: the gradient is sent as it is */
    void *context;
    comm_timer *timer; /* NULL: nothing is timed */
    struct zero_mask *
        zeros; /* NULL: results are the exchange's own; else g is written before ready */

    tally_real *g;
    uint64_t round;
    bool had_no_rate;  /* the last use had a rate of 0 */
    size_t unsent;     /* buckets [0, unsent) have not been started */
    size_t unfinished; /* buckets [0, unfinished) have not been received */
} gradient_sync;

/* Begins use number `round` of the exchange, from 0.  rate: the learning rate, by which
 * error feedback is scaled; 0: unknown.  *g <- the exchange's own memory, once the other
 * ranks have read the last result there, or else s->buffer.  Collective. */
tally_status gradient_sync_begin(gradient_sync *s, uint64_t round, double rate,
                                 tally_real **g);

/* Whether begin with that rate changes the exchange's state. */
static inline bool gradient_sync_converts_state(const gradient_sync *s, double rate)
{
    return s->had_no_rate && rate > 0;
}

/* Starts every bucket that begins at index `first` or behind it.  Local: never waits. */
tally_status gradient_sync_ready(gradient_sync *s, size_t first);

/* The same with another producer than s->produce, which has marked s->zeros. */
tally_status gradient_sync_ready_from(gradient_sync *s, size_t first,
                                      gradient_sync_producer *produce, void *context);

/* Waits for the oldest started buckets, until at most `pending` are in progress, and passes
 * their results to `consume`.  Not with s->zeros.  Collective. */
tally_status gradient_sync_receive(gradient_sync *s, size_t pending,
                                   gradient_sync_consumer *consume, void *context);

/* Starts the remaining buckets, waits for each and passes its result to `consume`, or
 * discards it if that is NULL.  Does nothing if no round is in progress.  Collective. */
tally_status gradient_sync_finish(gradient_sync *s, gradient_sync_consumer *consume,
                                  void *context);

/* Finishes all buckets, with the result as numbers in the whole vector v, which may be
 * s->buffer. */
tally_status gradient_sync_finish_into(gradient_sync *s, tally_real *v);

#endif
