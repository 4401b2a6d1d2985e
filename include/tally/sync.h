/* sync.h — the gradients of a program that owns its loop, agreed on by all ranks.
 *
 *     tally_comm_open(&comm, "auto");
 *     tally_sync_new(&s);
 *     tally_sync_set(s, "exchange", "vote");                  as on the command line
 *     tally_sync_add(s, "dense1.weight", TALLY_WEIGHT, 2, (size_t[]){512, 784});
 *     tally_sync_open(s, comm);
 *     for (;;) {
 *         tally_sync_begin(s, rate, &g);                      g: where to write
 *         ... write tensor i of g, times its share of the batch; tally_sync_ready(s, i) ...
 *         tally_sync_finish(s, &agreed);                      move the weights by it
 *     }
 *     tally_sync_end(s);
 *     tally_sync_close(s);
 *     tally_comm_close(comm);
 *
 * The library prints nothing, handles no signals and sets no number of threads.  All ranks
 * declare the same tensors and options, and take the same steps. */

#ifndef TALLY_SYNC_H
#define TALLY_SYNC_H

#include "tally/exchange.h"

#ifdef __cplusplus
extern "C" {
#endif

typedef struct tally_sync tally_sync;

TALLY_API tally_status tally_sync_new(tally_sync **s);

/* Before open, one option of `tally train`: exchange, codec and aggregate with their keys,
 * bucket, seed, patience and timeout; and for the records out, log_every, trace and
 * trace_spans.  Local. */
TALLY_API tally_status tally_sync_set(tally_sync *s, const char *name,
                                      const char *value);

/* Before open, the next tensor, in the order in which the model uses them: gradients come
 * last first, and travel so.  Local. */
TALLY_API tally_status tally_sync_add(tally_sync *s, const char *name,
                                      tally_tensor_kind kind, size_t dimensions,
                                      const size_t *shape);

/* Told, by a thread of the library, who holds up the others: one sentence.  Before open;
 * without it nobody is told, and a wait of `timeout` seconds still ends the process. */
TALLY_API void tally_sync_watch(tally_sync *s,
                                void (*stalled)(void *context, const char *sentence),
                                void *context);

/* Agrees that all ranks have the same program, options and tensors.  comm must outlive s,
 * and may have several, whose steps overlap.  Collective. */
TALLY_API tally_status tally_sync_open(tally_sync *s, tally_comm *comm);

/* The tensors' places in the vector; borrowed. */
TALLY_API const tally_layout *tally_sync_layout(const tally_sync *s);

/* *g <- where this step's gradient is to be written: layout->length values, the same memory
 * at each step.  rate: of the step, by which codecs with error memory scale it; 0: not known.
 * Collective. */
TALLY_API tally_status tally_sync_begin(tally_sync *s, double rate, tally_real **g);

/* Tensor i is in its place, once a step, in any order.  What is complete from the end on
 * starts to travel; what travels moves on.  Local: never waits. */
TALLY_API tally_status tally_sync_ready(tally_sync *s, size_t i);

/* Waits for the rest.  Tensors that were not ready are taken as they lie in g.  *agreed <-
 * what the ranks agree on, as numbers: the same memory at each step, until the next begin;
 * it may be g.  Collective. */
TALLY_API tally_status tally_sync_finish(tally_sync *s, tally_real **agreed);

/* One whole step, in place, for gradients that are in the program's own memory.  It copies
 * less than begin and finish do, and does not overlap the backward pass.
 *
 * tensors   one pointer per tensor, to memory that no other shares; NULL: this rank sends
 *           zeros and does not want the result
 * weights   one factor per tensor, such as this rank's share of the batch
 *
 * Returns TALLY_OPTION between begin and finish.  Collective. */
TALLY_API tally_status tally_sync_reduce(tally_sync *s, double rate,
                                         tally_real *const *tensors,
                                         const double *weights);

/* Steps that were finished, those before a restored state included. */
TALLY_API uint64_t tally_sync_steps(const tally_sync *s);

/* A number of the last finished step for the run folder, such as "train/loss"; nothing
 * without one, and on ranks other than 0.  Local. */
TALLY_API tally_status tally_sync_metric(tally_sync *s, const char *name, double value);

/* *ledger <- the bytes of all steps of this process, on rank 0 those of all ranks; the
 * caller closes it.  Collective. */
TALLY_API tally_status tally_sync_ledger(tally_sync *s, tally_ledger *ledger);

/* What the exchange remembers of this rank, such as what a codec has left out, for the
 * program's own checkpoint: *bytes is freed by free().  restore takes it on the same rank of
 * as many, with the same tensors and exchange; else TALLY_MISMATCH.  Between steps; local. */
TALLY_API tally_status tally_sync_save(tally_sync *s, void **bytes, size_t *size);
TALLY_API tally_status tally_sync_restore(tally_sync *s, const void *bytes,
                                          size_t size);

/* No step follows on any rank: one that takes another is told of as a mismatch.  Completes
 * run folder and trace.  Collective. */
TALLY_API tally_status tally_sync_end(tally_sync *s);
TALLY_API void tally_sync_close(tally_sync *s); /* local; NULL is fine */

#ifdef __cplusplus
}
#endif
#endif
