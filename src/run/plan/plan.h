/* plan.h — decides the options of a run: plan = f(request, facts, candidate).
 *
 *     request.c, inheritance.c   what a command asks for: settings, each with its origin
 *     run/resume/options.c       the stored options of a run that continues
 *     facts.c                    the data, the model and the machine
 *     components.c, precision.c  what needs no facts: the mode, optimizer, schedule and precision
 *     order.c                    the order of the samples
 *     sparse.c                   the model, epochs and rate for sparse features
 *     batch.c                    batch size, accumulation and epochs
 *     scaling.c                  the largest batch size that keeps the quality; what a long run is
 *     rate.c                     learning rate, warm-up and weight decay
 *     exchange/form.c            the levels, replies and buckets of the exchange
 *     batch_norm.c               whose statistics batch normalization uses
 *     plan/recipe/recipe_constants.h   the tuned constants of all rules
 *     plan/recipe/recipe.h             what each method changes
 *     describe.c, report.c       a plan as JSON, and its messages
 *     preset.c                   the plan of a strategy, for help
 *
 * A request and a plan are runs that have only options.  A plan keeps each derived value with its
 * reason (run/config/derived.h).  All functions are local. */

#ifndef TALLY_RUN_PLAN_PLAN_H
#define TALLY_RUN_PLAN_PLAN_H

#include "run/plan/facts.h"

/* Resolves a request in place, as far as that needs no facts.  May be called again. */
tally_status plan_resolve(tally_run *request);

/* *plan <- the options of the request on this data and machine.  It depends only on the arguments,
 * and measures nothing.  facts NULL: as plan_resolve.  candidate: flags with their values that take
 * the place of --strategy, such as "--strategy vote --batch-size 64", or NULL.  The caller closes it
 * with tally_config_close, after a failure too. */
tally_status plan_compute(const tally_run *request, const plan_facts *facts,
                          const char *candidate, tally_run *plan);

/* Gives a run that plan of its own settings.  What tally_config_record has set stays. */
tally_status plan_apply(tally_run *run, const plan_facts *facts, const char *candidate);

/* Only the rules for a strategy's rounds, for a resolved run without data. */
tally_status plan_rounds(tally_run *run, uint64_t steps);

#endif
