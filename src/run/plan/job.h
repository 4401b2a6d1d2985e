/* job.h — what the rules of a plan work on.  Private to this folder. */

#ifndef TALLY_RUN_PLAN_JOB_H
#define TALLY_RUN_PLAN_JOB_H

#include "plan/corrections/admm_layout.h"
#include "plan/recipe/recipe.h"
#include "run/config/derived.h"
#include "run/plan/facts.h"

typedef enum recipe_kind {
    RECIPE_GENERAL,
    RECIPE_IMAGE_FOLDER, /* with its default model and optimizer */
    RECIPE_TABLE,
    RECIPE_HEAD, /* of a published classifier, on cached features */
    RECIPE_CLASSIFIER,
    RECIPE_LANGUAGE_MODEL /* a published one */
} recipe_kind;

typedef struct plan_job {
    recipe recipe; /* first: its functions get this address */
    settings *settings;
    /* The facts are NULL while components are chosen, which are resolved afterwards. */
    const plan_facts *facts;
    recipe_kind kind;
    bool keeps_steps;        /* the given learning rate is too low for a large batch */
    double synchronous_rate; /* the derived rate, before the method corrects it */
    tally_status status;     /* of the first value that could not be set */
} plan_job;

/* The job of a resolved run. */
plan_job plan_job_of(const tally_run *run, const plan_facts *facts);

bool plan_has(const plan_job *j, const char *word);
const tally_choice *plan_choice(const plan_job *j, const char *option);

/* Whether a setting decides the option itself. */
bool plan_is_given(const settings *s, const char *option);

/* Whether the rules for messages apply. */
bool plan_chooses_messages(const plan_job *j);

/* Whether the run begins, and has the full plan. */
bool plan_is_new(const settings *s);

/* The same for one option, which a resume that changes the method may derive again. */
bool plan_is_new_option(const settings *s, const char *option);

/* Whether the --strategy that was asked for provides that capability. */
bool plan_strategy_has(const settings *s, const char *word);

/* Whether run/auto may choose the hosts, messages and local steps of a parameter server. */
bool plan_fits_server(const settings *s);

/* The steps of a round in the strategy whose local steps the run takes; 0 if there is none. */
double plan_preset_round(const plan_job *j);

bool plan_is_tabular(const plan_job *j);
bool plan_predicts_tokens(const plan_job *j);

/* Whether a published image classifier starts from random weights. */
bool plan_pretrains_on_images(const plan_job *j);

/* The model's default batch size, and the global one of one rank, which a large table raises. */
double plan_default_batch(const plan_job *j);
double plan_base_batch(const plan_job *j);

/* components.c: plan_resolve, with the answer for a mode that depends on the rate. */
tally_status plan_choose_components(tally_run *request, bool rate_is_for_sgd);

/* components.c: whether the legacy rules apply to a compressor whose default optimizer is plain SGD. */
bool plan_compressor_needs_sgd(const plan_job *j);

/* For a job with facts, whose trainer is pdADMM. */
admm_layout_job plan_admm_job(const plan_job *j);

/* components.c: whether the trainer is pdADMM, with derived keys. */
bool plan_has_admm_recipe(const plan_job *j);

/* precision.c: chooses auto or float, if no precision is given. */
void plan_choose_precision(plan_job *j);

/* order.c: chooses the order of the samples before any number, and resolves the plan again. */
tally_status plan_choose_order(tally_run *plan, const plan_facts *facts);

/* batch_norm.c: chooses local or shared statistics, once the batch size is known. */
void plan_choose_batch_norm(plan_job *j);

/* batch.c: whether neither --batch-size nor --accumulate was asked for. */
bool plan_may_divide_batch(const settings *s);

/* batch.c: chooses batch size, accumulation and epochs, and sets the steps and the batch of j->recipe. */
tally_status plan_choose_batch(plan_job *j);

/* scaling.c: whether rate.c has rules for the optimizer. */
bool plan_derives_rate(const plan_job *j);

/* rate.c: sets j->recipe.rate, the warm-up, and keys of the optimizer. */
void plan_choose_rate(plan_job *j);

#endif
