/* recipe.h — the rules that derive the options which a request leaves open.
 *
 * The files of this folder derive the recipe of all-reduce for every method that uses gradients.  A method
 * has only its corrections, in plan/corrections.  Each value has the reason that a dry run prints.  All
 * functions are local. */

#ifndef TALLY_PLAN_RECIPE_RECIPE_H
#define TALLY_PLAN_RECIPE_RECIPE_H

#include "plan/facts.h"
#include "plan/recipe/recipe_constants.h"
#include "plan/request/settings.h"

enum { RECIPE_REASON_MAX = 256 };

typedef enum recipe_kind {
    RECIPE_GENERAL,
    RECIPE_IMAGE_FOLDER, /* with its default model and optimizer */
    RECIPE_TABLE,
    RECIPE_HEAD, /* of a published classifier, on cached features */
    RECIPE_CLASSIFIER,
    RECIPE_LANGUAGE_MODEL /* a published one */
} recipe_kind;

typedef struct recipe {
    settings *settings;
    /* The facts are NULL while components are chosen, which are resolved afterwards. */
    const plan_facts *facts;
    bool has[CAPABILITY_COUNT]; /* what the selected components provide */
    recipe_kind kind;
    double workers, hosts, weights;
    bool learns_attention; /* the model is a transformer with random weights */
    bool is_step_limited;  /* scaling_is_step_limited, for the corrections */
    bool is_noise_limited; /* noise limits the rate before stability does */
    bool keeps_batch;      /* of all-reduce, to compare with it */
    bool overrides_keys;   /* given ones too, to see what the rules derive */
    double steps, global_batch;
    double rate;             /* as derived so far, even if another is given */
    double synchronous_rate; /* the derived rate, before the method corrects it */
    char rate_reason[RECIPE_REASON_MAX];
    tally_status status; /* of the first value that could not be stored */
} recipe;

/* ---- job.c ---- */

/* The recipe of a resolved run, before any rule. */
recipe recipe_of(settings *s, const plan_facts *facts);

bool trains_model_on_data(const recipe *r);

/* Whether options define the update or its learning rate themselves. */
bool changes_update(const recipe *r);

/* Whether the fixed defaults adapt to the job, as those of all-reduce do. */
bool is_standard_method(const recipe *r);

/* Whether a fixed batch size, or the fixed rate of momentum SGD, is lowered for a job that it does not suit. */
bool plan_limits_batch(const recipe *r);
bool plan_limits_rate(const recipe *r);

/* Whether the run has the base recipe of a table, under any strategy. */
bool plan_has_table_recipe(const recipe *r);

/* Whether the rules for messages apply. */
bool plan_chooses_messages(const recipe *r);

/* Whether the --strategy that was asked for provides that capability. */
bool plan_strategy_has(const settings *s, const char *word);

/* Whether run/auto may choose the hosts, messages and local steps of a parameter server. */
bool plan_fits_server(const settings *s);

/* The steps of a round in the strategy whose local steps the run takes; 0 if there is none. */
double plan_preset_round(const recipe *r);

/* The learning rate that an optimizer has under the fixed defaults, unless the job implies another. */
double plan_declared_rate(const tally_about *optimizer);

/* Whether the rules for AdamW's learning rate and keys apply, if need be with a factor. */
bool plan_follows_adam(const recipe *r);

/* Whether the ranks vote on the signs of each step. */
bool plan_votes(const recipe *r);

/* What an optimizer that sends signs takes them of: Adam's update, or a momentum, as Signum does. */
bool plan_votes_on_adam_updates(const recipe *r);
bool plan_sends_momentum_signs(const recipe *r);

/* Whether the optimizer gets signs in place of a gradient. */
bool plan_gets_signs(const recipe *r);

/* Whether the model has no hidden layer, however it is spelled. */
bool plan_is_linear(const recipe *r);

/* Whether the rate and the weight decay are those of a table, and its number of inputs. */
bool plan_has_table_rules(const recipe *r);
double plan_count_inputs(const recipe *r);

bool plan_is_tabular(const recipe *r);
bool plan_predicts_tokens(const recipe *r);

/* Whether a published image classifier starts from random weights. */
bool plan_pretrains_on_images(const recipe *r);

/* The model's default batch size, and the global one of one rank, which a large table raises. */
double plan_default_batch(const recipe *r);
double plan_base_batch(const recipe *r);

/* ---- recipe.c: a name is that of an option, or of a key such as "rule.beta1" ---- */

const tally_choice *plan_choice(const recipe *r, const char *option);

/* Whether a setting decides the option itself. */
bool plan_is_given(const settings *s, const char *option);

/* Whether the run begins, or a resume that changes the method derives the option again. */
bool plan_is_new_option(const settings *s, const char *option);

/* Whether any of these names, separated by spaces, differs from its default. */
bool recipe_uses(const recipe *r, const char *names);

/* Returns 0 if the member has no such key, or if it is unset. */
double recipe_number(const recipe *r, const char *key);

/* Returns the given value of a key; .at is NULL if there is none. */
tally_substring recipe_given(const recipe *r, const char *key);

bool recipe_is_open(const recipe *r, const char *name);

/* recipe_choose stores only a value that is open. */
void recipe_store(recipe *r, const char *name, const char *value, const char *reason);
void recipe_choose(recipe *r, const char *name, const char *value, const char *reason);

/* Rounds to the two digits with which a number is stored. */
double recipe_round(double value);

/* Chooses a number, rounded to two digits or to a count. */
void recipe_set(recipe *r, const char *name, double value, const char *reason, ...)
    TALLY_PRINTF(4, 5);
void recipe_set_count(recipe *r, const char *name, double count, const char *reason,
                      ...) TALLY_PRINTF(4, 5);

/* These round r->rate to two digits, and add to its reason. */
void recipe_set_rate(recipe *r, double rate, const char *reason, ...)
    TALLY_PRINTF(3, 4);
void recipe_scale_rate(recipe *r, double factor, const char *cause);

/* Sets the momentum of an optimizer whose steps it does not lengthen. */
void recipe_set_momentum(recipe *r, double momentum, const char *reason);

/* For a new transformer; no effect unless the optimizer has a learning rate for embeddings.  The second
 * scales the rates of the hidden layers and of the embeddings. */
void recipe_set_embedding_ratio(recipe *r, double ratio);
void recipe_scale_layers(recipe *r, double hidden, double embeddings,
                         const char *cause);

double recipe_clamp(double x, double min, double max);

/* ---- the steps of a plan ---- */

/* components.c: plan_resolve, with the answer for a mode that depends on the rate. */
tally_status plan_choose_components(settings *request, bool rate_is_for_sgd);

/* components.c: whether the default optimizer is not one that the method needs. */
bool plan_has_general_optimizer(const recipe *r);

/* components.c: whether the trainer is pdADMM, with derived keys. */
bool plan_has_admm_recipe(const recipe *r);

/* objective.c: the rules for a program's own gradient, without and with the facts. */
void objective_choose_components(recipe *r);
void objective_choose_numbers(recipe *r);

/* precision.c: chooses auto or float, if no precision is given. */
void plan_choose_precision(recipe *r);

/* order.c: chooses the order of the samples before any number, and resolves the plan again. */
tally_status plan_choose_order(settings *plan, const plan_facts *facts);

/* batch_norm.c: chooses local or shared statistics, once the batch size is known. */
void plan_choose_batch_norm(recipe *r);

/* batch.c: whether neither --batch-size nor --accumulate was asked for. */
bool plan_may_divide_batch(const settings *s);

/* batch.c: chooses batch size, accumulation and epochs, and sets the steps and the batch of r-> */
tally_status plan_choose_batch(recipe *r);

/* optimizer.c: chooses the moments, the weight decay, clipping and the warm-up. */
void plan_choose_optimizer_keys(recipe *r);
void plan_choose_warmup(recipe *r);

/* rate.c: chooses the learning rate, after those keys. */
void plan_choose_rate(recipe *r);

/* length.c: chooses cycles and a validation set for a table. */
void plan_choose_length(recipe *r);

/* ---- corrections/corrections.c ---- */

/* The global batch size that a method tolerates, as a share of all-reduce's. */
typedef struct batch_correction {
    double share;       /* 0: each update has the batch of one worker */
    const char *reason; /* NULL: the method has no correction */
    double min_steps;   /* that the batch size must leave; 0: as many as all-reduce's */
    bool adds_epochs;   /* if no batch size leaves them */
} batch_correction;

batch_correction recipe_correct_batch(const recipe *r);

/* Corrects all-reduce's learning rate and optimizer, and the keys of a compressor. */
void recipe_correct(recipe *r);

/* ---- corrections/compression.c ---- */

batch_correction compression_correct_batch(const recipe *r);
void compression_correct_optimizer(recipe *r);
void compression_choose_block(recipe *r);

/* ---- corrections/synchronous.c ---- */

bool synchronous_has_vote_feedback(const recipe *r);

/* growth: the steps of one rank whose work a step does. */
void synchronous_adapt_to_signs(recipe *r, double growth);
void synchronous_choose_buckets(recipe *r);

/* ---- corrections/majority.c ---- */

/* Chooses scaled signs where the vote would not follow the samples, and says whether it did.  optimizer: NULL
 * keeps the strategy's. */
bool majority_replace_vote(recipe *r, const char *optimizer);

/* The default optimizer of a robust aggregate; NULL if it needs none of its own. */
const char *majority_optimizer(const recipe *r);

/* ---- corrections/server.c ---- */

void server_choose_consistency(recipe *r);
batch_correction server_correct_batch(const recipe *r);
void server_correct_optimizer(recipe *r);

/* The rounds of local steps that a run needs to keep the quality of one host. */
double server_needed_rounds(bool is_transformer);

/* ---- corrections/local.c: for local steps and gossip ---- */

batch_correction local_correct_batch(const recipe *r);
void local_correct_optimizer(recipe *r);

/* Gossip runs between hosts: chooses --groups, before the learning rate. */
void gossip_choose_groups(recipe *r);

void rounds_choose_keys(recipe *r);

/* Sets the outer learning rate if the ranks vote on their updates, after the inner one. */
void rounds_adapt_to_signs(recipe *r);

/* preset: the steps of a round in the strategy. */
void rounds_adapt(recipe *r, double preset);

/* ---- corrections/admm.c: for pdADMM ---- */

void admm_choose_keys(recipe *r);
void admm_choose_grid(recipe *r); /* after the other keys */

/* penalty: per row, the largest that a ridge regression on the table tolerates. */
void admm_adapt_to_table(recipe *r, double features, double penalty);

#endif
