/* plan.h — decides the options of a run, in four steps.  A request and a plan are both `settings`.
 *
 *     parse    request/, resume/   flags, a run file and a stored run become settings, each with its origin
 *     select   method/             the strategy's components and the defaults that they imply; conflicts
 *     derive   recipe/             the mode, and all-reduce's values for the facts (facts.h);
 *              corrections/        what each method changes of them;
 *              exchange/           the levels, replies and buckets
 *     store    store/              the options as JSON, for a manifest or a run file
 *
 * An option has the first of these values: a setting, a derived value, the strategy's (request/strategy.c),
 * the default that a component implies, its own default (request/options.c).  So a learning rate that no
 * flag gives comes from recipe/rate.c and the method's file in corrections/, with the numbers of
 * recipe/recipe_constants.h; in the fixed mode it comes from the last three.  Each derived value keeps its
 * reason, which a dry run prints.  cost/ compares plans for --strategy auto.  All functions are local. */

#ifndef TALLY_PLAN_PLAN_H
#define TALLY_PLAN_PLAN_H

#include "plan/facts.h"
#include "plan/method/candidate.h"

/* The options of which a plan may set the value or a key. */
#define PLANNED_OPTIONS                                                                \
    "augment rule rate schedule warmup clip batch accumulate epochs trainer consistency mix outer exchange codec bucket"

/* Completes and resolves the request for a new run; resume/resume.h has those for a run that continues.
 *  start: the description of the run of --init-from, or NULL. */
tally_status plan_prepare(settings *request, const json_t *start);

/* Selects the method and the mode of a request, in place.  That needs no facts.  May be called again. */
tally_status plan_resolve(settings *request);

/* Derives the options of the request for this data and machine.  It depends only on the arguments,
 * and measures nothing.  facts NULL: as plan_resolve.  candidate: takes the place of --strategy, or is
 * NULL.  The caller closes the plan with tally_settings_close, after a failure too. */
tally_status plan_compute(const settings *request, const plan_facts *facts,
                          const plan_candidate *candidate, settings *plan);

/* Replaces settings by that plan of theirs.  What tally_settings_record has set stays. */
tally_status plan_apply(settings *s, const plan_facts *facts,
                        const plan_candidate *candidate);

/* Only the rules for a strategy's rounds, for a resolved run without data. */
tally_status plan_rounds(settings *s, uint64_t steps);

/* ---- store/describe.c ---- */

/* *options <- all options of a prepared request, with the values of `plan`, which may be the request
 * itself.  Those that the request leaves to the plan are null, and the keys that were given for them are
 * added.  has_chosen: `plan` has the method that a search has found.  The caller owns *options, also after a
 * failure. */
tally_status plan_describe(const settings *request, const settings *plan,
                           bool has_chosen, json_t **options);

#endif
