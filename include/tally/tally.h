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
 * layout.h what vectors, spans and views are; status.h how failures travel. */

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

#define TALLY_VERSION "0.9.0"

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
