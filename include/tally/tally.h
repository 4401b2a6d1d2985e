/* tally.h — distributed training over MPI: the whole library, and its tour.
 *
 * A run is a trainer driving an objective over a comm.  Lockstep training is five
 * verbs:
 *
 *     gradient   g <- grad f(w; batch)          objective.h   model.h, graph.h,
 *                                                             source.h, estimator.h
 *     propose    g <- what this rank says       rule.h
 *     exchange   g <- what the ranks agree on   exchange.h    codec.h, collective.h,
 *                                                             comm.h
 *     apply      w <- w moved by g              rule.h        schedule.h
 *     mix        w <- averaged with neighbours  mix.h
 *
 * and what is measured on the way: probe.h
 *
 * inference.h uses the trained model.
 *
 * run.h ties the five together; sync.h has the exchange alone, for programs with a loop of
 * their own.  environment.h is for those who learn by acting.  option.h says how a table becomes options, help and state;
 * layout.h what vectors, spans and views are; status.h how failures travel.
 *
 * The interface has two tiers.  A compiled program runs with every later library of the
 * same major version.
 *
 *     application  sync.h, dist_optimizer.h, inference.h, process_group.h, plugin.h and
 *                  status.h; tally_run_{set,open,train,score,close} with the run's inputs,
 *                  options, w, step and result; tally_*signal*; tally_launch, tally_abort
 *                  and tally_comm_{open*,split,close,*rank,*size};
 *                  tally_{barrier,broadcast,gather_all,all_reduce,agree}; tally_version
 *                  and tally_real_dtype
 *     component    the rest: the tally_*_ops tables, tally_register_*, and what their
 *                  callbacks receive and call
 *
 * Only the library may allocate a tally_config, tally_comm, tally_window, tally_layer,
 * tally_loss, tally_environment, tally_surface or tally_tale, because these can grow.
 *
 * Names in the headers, and what the manual calls them:
 *
 *     rule, rate, codec, mix   optimizer, learning rate, compressor, model averaging
 *     net, source, row         network, data set, sample
 *     slope, curve             gradient or directional derivative, Hessian-vector product
 *     most, _MOST, room        maximum, _MAX, workspace or capacity
 *     span                     slice of the flat weight vector
 *     sentence, note           error or other message, status of a received message
 *     about, brings            a component's description, its requirements and defaults
 *     ops, inner, state        its functions, its private data, what checkpoints store
 *     liar, lie, tamper        Byzantine rank, alter the gradient, corrupt the message
 *     tale, crew               server statistics, communicator of the ranks that hold weights
 *     bill, tell               byte count, visit each message or notify
 *     spend, nap, say          charge simulated time, sleep, log or send
 *     ragged, cramped          has lost ranks, short of shared memory
 *     patience, census         stall timeout, check for values that are not finite
 *     apart, breathe           with local steps, progress callback
 *     ticket, passage          batch assignment, string view
 *
 * The fields of tally_config have the flags' older names, which remain as aliases. */

#ifndef TALLY_H
#define TALLY_H

#include "tally/aggregate.h"
#include "tally/attack.h"
#include "tally/codec.h"
#include "tally/collective.h"
#include "tally/comm.h"
#include "tally/dist_optimizer.h"
#include "tally/environment.h"
#include "tally/estimator.h"
#include "tally/exchange.h"
#include "tally/game.h"
#include "tally/graph.h"
#include "tally/inference.h"
#include "tally/layout.h"
#include "tally/ledger.h"
#include "tally/mix.h"
#include "tally/model.h"
#include "tally/objective.h"
#include "tally/option.h"
#include "tally/penalty.h"
#include "tally/precision.h"
#include "tally/probe.h"
#include "tally/process_group.h"
#include "tally/prox.h"
#include "tally/rule.h"
#include "tally/run.h"
#include "tally/schedule.h"
#include "tally/source.h"
#include "tally/status.h"
#include "tally/sync.h"

/* The version of these headers. */
#define TALLY_VERSION "2.0.0"

#define TALLY_VERSION_MAJOR 2
#define TALLY_VERSION_MINOR 0
#define TALLY_VERSION_PATCH 0

/* Whether these headers have that version or a later one, for use in #if. */
#define TALLY_VERSION_AT_LEAST(major, minor, patch)                                    \
    (TALLY_VERSION_MAJOR != (major)   ? TALLY_VERSION_MAJOR > (major)                  \
     : TALLY_VERSION_MINOR != (minor) ? TALLY_VERSION_MINOR > (minor)                  \
                                      : TALLY_VERSION_PATCH >= (patch))

#ifdef __cplusplus
extern "C" {
#endif

/* Of the library that runs, for languages that read no headers: TALLY_VERSION and
 * TALLY_REAL_DTYPE. */
TALLY_API const char *tally_version(void);
TALLY_API const char *tally_real_dtype(void);

#ifdef __cplusplus
}
#endif

#endif
