/* dist_optimizer.h — the training strategies, for a program that owns its loop.
 *
 *     tally_dist_optimizer_new(&o);
 *     tally_dist_optimizer_set(o, "mix", "outer:every=16");      as in `tally train`
 *     tally_dist_optimizer_add(o, "dense1.weight", TALLY_WEIGHT, 2, (size_t[]){512, 784});
 *     tally_dist_optimizer_open(o, comm, w);
 *     for (...) {
 *         ... g <- this rank's gradient at w ...
 *         tally_dist_optimizer_step(o, lr, g, w);
 *     }
 *     tally_dist_optimizer_finish(o, w);                         the same w on all ranks
 *     tally_dist_optimizer_close(o);
 *
 *     strategy                 options
 *     majority vote            strategy=vote
 *     local SGD                mix=outer:every=H
 *     DiLoCo                   strategy=diloco  [mix.every=H]  [mix.delay=1]
 *     either, compressed       compression=topk:k=0.01
 *     gossip                   mix=gossip:graph=ring
 *     parameter server         strategy=async
 *     with bounded staleness   strategy=async  consistency=ssp:bound=B
 *     that only adds updates   strategy=async  optimizer=sgd
 *
 * The steps are those of `tally train`, by the same trainers, and so are all derived options
 * that need no data.  Where tally/sync.h returns a gradient, these calls return weights. */

#ifndef TALLY_DIST_OPTIMIZER_H
#define TALLY_DIST_OPTIMIZER_H

#include "tally/comm.h"
#include "tally/layout.h"

#ifdef __cplusplus
extern "C" {
#endif

typedef struct tally_dist_optimizer tally_dist_optimizer;

/* Allocates an optimizer with the default options and no tensors; tally_dist_optimizer_close
 * frees it.  On failure *o is NULL.  Local. */
TALLY_API tally_status tally_dist_optimizer_new(tally_dist_optimizer **o);

/* Before open, sets an option of `tally train`: strategy, trainer, consistency, optimizer,
 * mix, outer, groups, exchange, codec, aggregate, bucket, seed, patience or timeout; and
 * output, log_every, trace or trace_spans for a record of the communication.
 *
 * A vote has signum, and a strategy with local steps or a server has adamw, unless the program
 * sets the trainer's key `servers`.  A robust aggregate has local_momentum, which takes SGD's
 * learning rate.  Otherwise the default optimizer is sgd, which also applies the update of the
 * program's own optimizer if that is passed as the gradient, with a learning rate of 1.
 *
 * With any optimizer but sgd a parameter server follows the recipe of `tally train`: it uses
 * look-ahead, and adapts the learning rate, SGD's momentum and Adam's unset betas to the
 * number of ranks.  So pass the values of all-reduce, preferably with a warm-up.  Local. */
TALLY_API tally_status tally_dist_optimizer_set(tally_dist_optimizer *o,
                                                const char *name, const char *value);

/* Before open, *value <- the value that an option has with all that were set, such as
 * "streaming:every=5,..." for "mix".  It is valid until the next call.  Local. */
TALLY_API tally_status tally_dist_optimizer_get(tally_dist_optimizer *o,
                                                const char *name, const char **value);

/* Like get, but as the derived recipe of `tally train` adapts the rounds of a strategy to a
 * run of so many steps.  Sets no option.  Local. */
TALLY_API tally_status tally_dist_optimizer_derive(tally_dist_optimizer *o,
                                                   uint64_t steps, const char *name,
                                                   const char **value);

/* Like derive, for the whole method.  *json <- an object that the caller frees with free():
 *
 * "options"       the value of each option and each key, such as "mix" and "mix.every"
 * "given"         the keys that the program has set
 * "capabilities"  those that the components provide (tally/option.h), such as "local_steps"
 *
 * Local. */
TALLY_API tally_status tally_dist_optimizer_describe(tally_dist_optimizer *o,
                                                     uint64_t steps, char **json);

/* Before open, measures the links and finds what `tally train --strategy auto` would choose
 * for the declared tensors.  Sets no option.
 *
 * step_seconds  the computation of one step, as the program has timed it
 * steps         the expected length of the run
 * *flags        options of `tally train`, such as "--strategy sparseloco --mix.every 8"
 * *reason       one sentence for the user; o owns both
 *
 * Collective. */
TALLY_API tally_status tally_dist_optimizer_recommend(
    tally_dist_optimizer *o, tally_comm *comm, double step_seconds, uint64_t steps,
    const char **flags, const char **reason);

/* Returns the seconds that this rank needs for one exchange of its gradients with these options of
 * `tally train`, or for one round if they have local steps, when it is the only rank.  INFINITY
 * rules the method out.  It must not communicate, and must not use the optimizer that calls it. */
typedef double tally_method_timer(void *context, const char *flags);

/* Gives recommend the costs on the program's device, in place of the library's on the CPU.  The
 * slowest rank counts for each method.  The vote is then a candidate too, for a program that takes
 * TALLY_SYNC_SCALED_SIGNS from it.  All ranks must call it, or none.
 *
 * gpu_pass  the seconds to copy this rank's tensors within its GPU; 0 without one
 * gpu_copy  the seconds to copy them to the host; 0 without one
 *
 * Local. */
TALLY_API void tally_dist_optimizer_costs(tally_dist_optimizer *o, double gpu_pass,
                                          double gpu_copy, tally_method_timer *timer,
                                          void *context);

/* Before open, compares the declared tensors between the ranks, for a program that updates them
 * itself.  Compares nothing if the ranks have declared different tensors.
 *
 * tolerance  of the estimated distance between two ranks' tensors, relative to their norm
 * step       for the error message
 * notes      lines such as "learning rate 0.1"; the message has the first one that differs
 *
 * Returns TALLY_MISMATCH on all ranks if the weights differ.  Collective. */
TALLY_API tally_status tally_dist_optimizer_compare(tally_dist_optimizer *o,
                                                    tally_comm *comm,
                                                    const tally_real *w,
                                                    double tolerance, uint64_t step,
                                                    const char *notes);

/* Before open, declares the next tensor.  The vectors of weights and of gradients hold the
 * tensors one after another, without gaps.  Give a matrix its shape, which PowerSGD and Muon
 * need.  Local. */
TALLY_API tally_status tally_dist_optimizer_add(tally_dist_optimizer *o,
                                                const char *name,
                                                tally_tensor_kind kind,
                                                size_t dimensions, const size_t *shape);

/* Before open, sets a function that receives warnings and reports of stalled ranks, on any
 * thread.  Local. */
TALLY_API void tally_dist_optimizer_watch(tally_dist_optimizer *o,
                                          void (*report)(void *context,
                                                         const char *message),
                                          void *context);

/* Starts training from the weights of rank 0, which replace w on the other ranks.
 *
 * comm must outlive o, and the program may use it between steps.  The parameter server
 * serves from a thread while the program computes, and from inside the program's
 * collectives on comm; until finish, use no communicator that was split from comm earlier.
 *
 * Returns TALLY_OPTION or TALLY_UNSUPPORTED for options that do not combine.  Collective. */
TALLY_API tally_status tally_dist_optimizer_open(tally_dist_optimizer *o,
                                                 tally_comm *comm, tally_real *w);

/* Takes one step.
 *
 * lr   the learning rate of this step, 0 or more
 * g    the mean gradient of this rank's batch at w; NULL: zeros, which a parameter server
 *      does not apply
 * w    in: this rank's weights, which the program may have changed unless a parameter
 *      server holds them; out: the weights for the next gradient
 *
 * Returns TALLY_DIVERGED for a gradient that is not finite; a parameter server drops it and
 * warns.  Every 100 steps, returns TALLY_MISMATCH if the ranks should have the same weights
 * but do not.  After an error of the trainer only close is left.  Collective, except that with a
 * parameter server ranks may take different numbers of steps. */
TALLY_API tally_status tally_dist_optimizer_step(tally_dist_optimizer *o, double lr,
                                                 const tally_real *g, tally_real *w);

/* After open: whether the next function accepts the method.  That holds for a parameter server, and for the rounds
 * of DiLoCo and SparseLoCo with the optimizer sgd: in general for mix outer or streaming without a delay, fragments or
 * groups, with the outer optimizer sgd or nesterov and no weight decay, and with most exchanges.  Local. */
TALLY_API bool tally_dist_optimizer_takes_cuda(const tally_dist_optimizer *o);

/* The same step for g and w in the memory of one NVIDIA GPU.  The stream, and the failures of CUDA, are as for
 * tally_sync_reduce_cuda; TALLY_UNSUPPORTED is also returned for another method.
 *
 * The state moves to the GPU, which encodes and decodes the messages.  The results have the same bits as with host
 * memory, so ranks may use either, and may change between steps.  Open, merge and finish take host memory. */
TALLY_API tally_status tally_dist_optimizer_step_cuda(tally_dist_optimizer *o,
                                                      double lr, const tally_real *g,
                                                      tally_real *w, void *stream);

/* As tally_sync_allocator.  Before the first step on a GPU. */
TALLY_API void tally_dist_optimizer_allocator(
    tally_dist_optimizer *o, void *(*allocate)(void *context, size_t bytes),
    void (*release)(void *context, void *at), void *context);

/* Whether the next step only applies this rank's gradient: it is within a round of mix outer,
 * with the optimizer sgd and without groups.  A program may then update its weights itself, with any
 * decay, and pass NULL as g and w.  The next step that gets w checks that it is finite.  Local. */
TALLY_API bool tally_dist_optimizer_is_local(const tally_dist_optimizer *o);

/* Takes a step without a gradient that ends the round like the last one of a run (option
 * mix.last), so that all ranks have the same w.  Training may continue, with the state of
 * the outer optimizer.  Returns TALLY_UNSUPPORTED without averaged rounds.  Collective. */
TALLY_API tally_status tally_dist_optimizer_merge(tally_dist_optimizer *o,
                                                  tally_real *w);

/* w <- the weights that all ranks have in common since the last round, without their local steps
 * and unsent updates.  Returns TALLY_UNSUPPORTED without averaged rounds.  Local. */
TALLY_API tally_status tally_dist_optimizer_common(const tally_dist_optimizer *o,
                                                   tally_real *w);

/* The same for w in the memory of a GPU. */
TALLY_API tally_status tally_dist_optimizer_common_cuda(tally_dist_optimizer *o,
                                                        tally_real *w, void *stream);

/* Completes the current round, or serves until all ranks have arrived here.  w: in, as for
 * step; out, the final weights, identical on all ranks.  No step may follow.
 *
 * Returns TALLY_MISMATCH if the ranks of a synchronous strategy took different numbers of
 * steps, or if their weights differ by more than rounding.  Collective. */
TALLY_API tally_status tally_dist_optimizer_finish(tally_dist_optimizer *o,
                                                   tally_real *w);

/* Serializes this rank's step count, momentum, outer optimizer and error feedback; the
 * program saves the weights.  The caller frees *bytes with free().  Waits for a delayed
 * round that is in progress.  The error feedback of a parameter server is not saved. */
TALLY_API tally_status tally_dist_optimizer_save(tally_dist_optimizer *o, void **bytes,
                                                 size_t *size);

/* Restores that state, between open and the first step.  To resume exactly, each rank
 * passes its own state here and its own weights to the first step.  A synchronous strategy
 * continues with the stored optimizer and keys, except those that the program has set.  A
 * parameter server continues from the weights that rank 0 passed to open, and each rank's
 * state holds the moments of its own slice; after finish, those of all.
 *
 * Returns TALLY_MISMATCH on all ranks if the tensors, the strategy or the number of ranks
 * have changed, or if the states are of different steps; o is then as before.  Collective. */
TALLY_API tally_status tally_dist_optimizer_restore(tally_dist_optimizer *o,
                                                    const void *bytes, size_t size);

/* Frees o, also without finish.  NULL is allowed.  Local. */
TALLY_API void tally_dist_optimizer_close(tally_dist_optimizer *o);

#ifdef __cplusplus
}
#endif
#endif
