/* sync.h — gradient synchronization for programs with their own training loop.
 *
 *     tally_comm_open(&comm, "auto");
 *     tally_sync_new(&s);
 *     tally_sync_set(s, "strategy", "vote");                  as on the command line
 *     tally_sync_add(s, "dense1.weight", TALLY_WEIGHT, 2, (size_t[]){512, 784});
 *     tally_sync_open(s, comm);
 *     for (;;) {
 *         tally_sync_begin(s, rate, &g);                      g: the gradient buffer
 *         ... write tensor i of g, times its share of the batch; tally_sync_ready(s, i) ...
 *         tally_sync_finish(s, &agreed);                      then update the weights
 *     }
 *     tally_sync_end(s);
 *     tally_sync_close(s);
 *     tally_comm_close(comm);
 *
 * The options mean what they do in `tally train`, and open keys are derived as there.  The vote
 * has error feedback; exchange vote:feedback=0 is the plain majority of the signs.
 *
 * Under the vote, PowerSGD and the compressor sign, a weight whose gradient stays zero on all ranks
 * gets the result zero.  For this the ranks exchange a byte per tensor and step, and the changes of
 * their zeros; the ledger does not count these.
 *
 * The library prints nothing, installs no signal handlers and changes no thread counts.
 * All ranks must declare the same tensors and options, and take the same steps. */

#ifndef TALLY_SYNC_H
#define TALLY_SYNC_H

#include "tally/exchange.h"

#ifdef __cplusplus
extern "C" {
#endif

typedef struct tally_sync tally_sync;

/* *s <- a synchronizer without tensors, which tally_sync_close frees. Local. */
TALLY_API tally_status tally_sync_new(tally_sync **s);

/* Sets an option of `tally train`, before open: strategy (allreduce, vote or powersgd);
 * exchange, compression and aggregate with their keys; bucket, seed, stall_timeout and
 * timeout; and for logging output, log_every, trace and trace_spans. Local. */
TALLY_API tally_status tally_sync_set(tally_sync *s, const char *name,
                                      const char *value);

/* Declares the next tensor, before open. Use the order of the forward pass: gradients
 * are sent in the reverse order, as the backward pass produces them. Local. */
TALLY_API tally_status tally_sync_add(tally_sync *s, const char *name,
                                      tally_tensor_kind kind, size_t dimensions,
                                      const size_t *shape);

/* Sets a callback, before open, that a thread of the library calls with a message
 * naming the rank that stalls the others. With or without it, a wait of `timeout`
 * seconds ends the process. */
TALLY_API void tally_sync_watch(tally_sync *s,
                                void (*stalled)(void *context, const char *sentence),
                                void *context);

/* Checks that the options combine, and that all ranks have the same program, options and
 * tensors. comm must outlive s, and may serve several synchronizers whose steps overlap.
 * Collective. */
TALLY_API tally_status tally_sync_open(tally_sync *s, tally_comm *comm);

/* The offsets of the tensors in the flat vector; borrowed. */
TALLY_API const tally_layout *tally_sync_layout(const tally_sync *s);

/* *g <- the gradient buffer, layout->length values at the same address in every step.
 * `rate` is the step's learning rate, by which error feedback rescales its residual; 0
 * if unknown. Collective. */
TALLY_API tally_status tally_sync_begin(tally_sync *s, double rate, tally_real **g);

/* Marks tensor i as written; call it once per step, in any order. Starts sending the
 * buckets that are complete, from the last one on, and progresses those in flight.
 * Local; never blocks. */
TALLY_API tally_status tally_sync_ready(tally_sync *s, size_t i);

/* Completes the exchange. Tensors that were not marked ready are sent as they are in g.
 * *agreed <- the combined gradient, decoded; it has the same address in every step, is
 * valid until the next begin, and may alias g. Collective. */
TALLY_API tally_status tally_sync_finish(tally_sync *s, tally_real **agreed);

/* One whole step, in place, for gradients that are in the program's own memory.  It copies
 * less than begin and finish do, and does not overlap the backward pass.
 *
 * tensors   one pointer per tensor, to memory that no other shares; NULL: this rank sends
 *           zeros and does not want the result
 * weights   one factor per tensor, such as this rank's share of the batch
 *
 * Unlike with begin and finish, the error feedback keeps no spike, follows a lasting change of
 * scale, and is left alone for a tensor that is zero on all ranks.  Where it would keep a value
 * that is not finite, all results are NaN instead.  For this, an all-reduce of 16 bytes per tensor
 * precedes an exchange with error feedback; the ledger does not count it.
 *
 * Returns TALLY_OPTION between begin and finish.  Collective. */
TALLY_API tally_status tally_sync_reduce(tally_sync *s, double rate,
                                         tally_real *const *tensors,
                                         const double *weights);

/* The parts of tally_sync_reduce, for a framework that overlaps the backward pass: any calls of
 * send, then summarize, a sum of the summary over the ranks, and complete, which is collective.
 *
 * send      may start to send some tensors, and ignores an index that is out of range
 * earlier   NULL, or for each tensor NULL or a part of it that all ranks have, and is not sent
 * summary   1 + 2 layout->count values, of which an exact exchange has only the first.  Value
 *           1 + 2 i is 0 if tensor i is unused, and not finite if it has overflowed.
 * scale     multiplies the results, unless they are signs
 *
 * send and summarize are local, but the first step must not use send.  summarize takes all
 * tensors, and borrows their memory until complete returns.  All ranks pass the same `kind`. */
typedef enum tally_sync_result {
    TALLY_SYNC_MEAN,
    TALLY_SYNC_SIGNS,        /* numbers are scaled to the size of signs */
    TALLY_SYNC_SCALED_SIGNS, /* signs are scaled to the gradients, and no spike shows */
    TALLY_SYNC_REPEAT,       /* none: the step will be taken again */
    TALLY_SYNC_OVERFLOW      /* NaN */
} tally_sync_result;

TALLY_API tally_status tally_sync_send(tally_sync *s, double rate, size_t count,
                                       const size_t *indices,
                                       tally_real *const *tensors,
                                       const tally_real *const *earlier,
                                       const double *weights);
TALLY_API tally_status tally_sync_summarize(tally_sync *s, tally_real *const *tensors,
                                            const tally_real *const *earlier,
                                            const double *weights, double *summary);
TALLY_API tally_status tally_sync_complete(tally_sync *s, double rate,
                                           const double *summary,
                                           tally_sync_result kind, double scale);

/* The type of the values of tensor i, and of its `earlier`, in the calls of reduce, send and
 * summarize that follow.  At first it is tally_real.  It may differ between ranks and steps.  After
 * open; local. */
typedef enum tally_sync_type {
    TALLY_SYNC_FLOAT32,
    TALLY_SYNC_FLOAT64,
    TALLY_SYNC_BFLOAT16,
    TALLY_SYNC_FLOAT16
} tally_sync_type;

TALLY_API tally_status tally_sync_set_type(tally_sync *s, size_t i,
                                           tally_sync_type type);

/* The same three calls for tensors in the memory of one NVIDIA GPU.  The arrays of pointers and of
 * weights, and the summary, are in host memory.
 *
 * stream    a cudaStream_t or CUstream of the GPU's primary context, which is the CUDA runtime's;
 *           NULL: the default stream.  A call queues its work there, and returns when that is
 *           done.  complete uses the stream of summarize.
 *
 * The vote, PowerSGD, and the mean under the compressors bf16, fp16, qsgd, sign, topk and chunk_topk keep their error
 * feedback on the GPU, and copy only their messages.  Other methods copy the gradient to the host.  Results and saved states have the same bits as with
 * tensors in host memory, so ranks may use either, and may change between steps.
 *
 * The first pointer loads the CUDA driver and NVRTC, compiles the kernels, and compares their
 * results with the CPU's.  Returns TALLY_UNSUPPORTED if one of these libraries is missing or CUDA
 * fails, and TALLY_MISMATCH if a result differs.  After that, as after any failure within a step,
 * close s and exit with an error, which ends the other ranks. */
TALLY_API tally_status tally_sync_reduce_cuda(tally_sync *s, double rate,
                                              void *const *tensors,
                                              const double *weights, void *stream);
TALLY_API tally_status tally_sync_send_cuda(tally_sync *s, double rate, size_t count,
                                            const size_t *indices, void *const *tensors,
                                            const void *const *earlier,
                                            const double *weights, void *stream);
TALLY_API tally_status tally_sync_summarize_cuda(tally_sync *s, void *const *tensors,
                                                 const void *const *earlier,
                                                 const double *weights, double *summary,
                                                 void *stream);

/* Takes GPU memory from the program, such as from a framework's cache, and not from the driver.
 * `allocate` returns memory of the tensors' GPU that is ready for the stream of the current call and
 * aligned to 16 bytes, or NULL.  Both are called only within calls on s.  Before the first step. */
TALLY_API void tally_sync_allocator(tally_sync *s,
                                    void *(*allocate)(void *context, size_t bytes),
                                    void (*release)(void *context, void *at),
                                    void *context);

/* Before complete: 1 if two thirds of the rows of tensor i have next to no gradient, as in an
 * embedding table, which a vote learns badly; -1 if not; 0 if it has no gradient, or after a
 * failure, which complete then returns.  Local. */
TALLY_API int tally_sync_is_table(const tally_sync *s, size_t i);

/* Reports that the weights were updated, on all ranks or on none.  Each tally_sync_reduce between
 * two updates then has its own error feedback, so a discarded result affects no other.  Local. */
TALLY_API void tally_sync_optimizer_step(tally_sync *s);

/* Reports that the next result will be added to the last one, on all ranks or on none.  The two
 * may then share their error feedback, and their number may vary between updates.  Local. */
TALLY_API void tally_sync_accumulate(tally_sync *s);

/* For each tensor the running mean that scales its signs; borrowed.  NULL without error feedback. */
TALLY_API tally_real *tally_sync_magnitudes(tally_sync *s);

/* The number of finished steps, including those of a restored state. */
TALLY_API uint64_t tally_sync_steps(const tally_sync *s);

/* Logs a metric of the last finished step, such as "train/loss". Has no effect without
 * a run folder or on ranks other than 0. Local. */
TALLY_API tally_status tally_sync_metric(tally_sync *s, const char *name, double value);

/* *ledger <- the bytes that this process has communicated in all steps; on rank 0,
 * those of all ranks. The caller closes it. Collective. */
TALLY_API tally_status tally_sync_ledger(tally_sync *s, tally_ledger *ledger);

/* Serializes this rank's exchange state, such as the error-feedback residual, for the
 * program's own checkpoint; free *bytes with free(). restore needs the same rank, world
 * size, tensors, exchange and compressor, and otherwise returns TALLY_MISMATCH. Keys that
 * the program has not set take their stored values. Call both between steps. Local. In the
 * first step of a compressor or vote, all ranks take the step count and the method of the
 * latest state that any has restored. After that, restore on all ranks or on none.
 * Restoring NULL clears the state, and is collective. */
TALLY_API tally_status tally_sync_save(tally_sync *s, void **bytes, size_t *size);
TALLY_API tally_status tally_sync_restore(tally_sync *s, const void *bytes,
                                          size_t size);

/* Ends training and completes the run folder and the trace. A rank that takes another
 * step gets a mismatch error. Collective. */
TALLY_API tally_status tally_sync_end(tally_sync *s);
TALLY_API void tally_sync_close(tally_sync *s); /* local; accepts NULL */

#ifdef __cplusplus
}
#endif
#endif
