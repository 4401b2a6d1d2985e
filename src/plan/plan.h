/* plan.h — decides the options of a run: plan = f(request, facts, candidate).
 *
 *     request.c, inheritance.c   what a command asks for: settings, each with its origin
 *     plan/resume/options.c       the stored options of a run that continues
 *     facts.c                    the data, the model and the machine
 *     components.c, precision.c  what needs no facts: the mode, optimizer, schedule and precision
 *     order.c                    the order of the samples
 *     sparse.c                   the model, epochs and rate for sparse features
 *     batch.c                    batch size, accumulation and epochs
 *     scaling.c                  the largest batch size that keeps the quality; what a long run is
 *     rate.c                     learning rate, warm-up and weight decay
 *     objective.c                the rules that need no data, for a program's own gradient
 *     exchange/form.c            the levels, replies and buckets of the exchange
 *     batch_norm.c               whose statistics batch normalization uses
 *     plan/recipe/recipe_constants.h   the tuned constants of all rules
 *     plan/recipe/recipe.h             what each method changes
 *     describe.c, report.c       a plan as JSON, and its messages
 *     preset.c                   the plan of a strategy, for help
 *
 * A request and a plan are settings.  A plan keeps each derived value with its
 * reason (plan/method/derived.h).  All functions are local. */

#ifndef TALLY_PLAN_PLAN_H
#define TALLY_PLAN_PLAN_H

#include "plan/facts.h"
#include "plan/method/candidate.h"

/* The options of which a plan may set the value or a key. */
#define PLANNED_OPTIONS                                                                \
    "augment rule rate schedule warmup clip batch accumulate epochs trainer consistency mix outer exchange codec bucket"

/* Resolves the request for a new run.  start: the description of the run of --init-from, or NULL. */
tally_status plan_prepare(settings *request, const json_t *start);

/* Resolves a request in place, as far as that needs no facts.  May be called again. */
tally_status plan_resolve(settings *request);

/* *plan <- the options of the request on this data and machine.  It depends only on the arguments,
 * and measures nothing.  facts NULL: as plan_resolve.  candidate: takes the place of --strategy, or is
 * NULL.  The caller closes the plan with tally_settings_close, after a failure too. */
tally_status plan_compute(const settings *request, const plan_facts *facts,
                          const plan_candidate *candidate, settings *plan);

/* Gives a run that plan of its own settings.  What tally_settings_record has set stays. */
tally_status plan_apply(settings *run, const plan_facts *facts,
                        const plan_candidate *candidate);

/* Only the rules for a strategy's rounds, for a resolved run without data. */
tally_status plan_rounds(settings *run, uint64_t steps);

#endif
