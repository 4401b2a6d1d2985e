/* recipe.h — how a method of distributed training changes the recipe of all-reduce.
 *
 * run/plan derives the recipe of all-reduce for every method that uses gradients.  A method has only its
 * corrections, in a recipe.c beside its cost, and each correction has the reason that a dry run prints.
 * All functions are local. */

#ifndef TALLY_PLAN_RECIPE_RECIPE_H
#define TALLY_PLAN_RECIPE_RECIPE_H

#include "tally/run.h"

#include "base/declaration.h"
#include "plan/recipe/recipe_constants.h"

enum { RECIPE_REASON_MAX = 256 };

typedef struct recipe recipe;

/* A name is that of an option, or of a key such as "rule.beta1". */
struct recipe {
    bool (*has)(const recipe *r, const char *word); /* of a declaration */
    /* Returns 0 if the member has no such key. */
    double (*get)(const recipe *r, const char *name);
    /* Returns the given value of a key; .at is NULL if there is none. */
    tally_substring (*given)(const recipe *r, const char *key);
    bool (*is_open)(const recipe *r, const char *name);
    /* Has no effect unless the value is open. */
    void (*choose)(recipe *r, const char *name, const char *value, const char *reason);

    double workers, hosts, weights;
    bool learns_attention; /* the model is a transformer with random weights */
    /* The run derives its options again when it resumes, so its rules cannot change. */
    bool derives_on_resume;
    bool keeps_batch;    /* of all-reduce, to compare with it */
    double steps, batch; /* of the run, and of one worker */
    double rate;         /* as derived so far, even if another is given */
    char rate_reason[RECIPE_REASON_MAX];
};

/* Chooses a number, rounded to two digits or to a count. */
void recipe_set(recipe *r, const char *name, double value, const char *reason, ...)
    TALLY_PRINTF(4, 5);
void recipe_set_count(recipe *r, const char *name, double count, const char *reason,
                      ...) TALLY_PRINTF(4, 5);

/* These round r->rate to two digits, and add to its reason. */
void recipe_set_rate(recipe *r, double rate, const char *reason, ...)
    TALLY_PRINTF(3, 4);
void recipe_scale_rate(recipe *r, double factor, const char *cause);

/* Sets the momentum of Adam or Signum, or both of Muon's. */
void recipe_set_momentum(recipe *r, double momentum, const char *reason);

/* For a new transformer; no effect unless the optimizer has a learning rate for embeddings.  The second
 * scales the rates of the hidden layers and of the embeddings. */
void recipe_set_embedding_ratio(recipe *r, double ratio);
void recipe_scale_layers(recipe *r, double hidden, double embeddings,
                         const char *cause);

double recipe_clamp(double x, double min, double max);

/* ---- recipe_corrections.c ---- */

/* The global batch size that a method tolerates, as a share of all-reduce's. */
typedef struct batch_correction {
    double share;       /* 0: each update has the batch of one worker */
    const char *reason; /* NULL: the method has no correction */
    double min_steps;   /* that the batch size must leave; 0: as many as all-reduce's */
} batch_correction;

batch_correction recipe_correct_batch(const recipe *r);

/* Corrects all-reduce's learning rate and optimizer, and the keys of a compressor. */
void recipe_correct(recipe *r);

/* ---- synchronous/compression_recipe.c ---- */

batch_correction compression_correct_batch(const recipe *r);
void compression_correct_optimizer(recipe *r);
void compression_choose_block(recipe *r);

/* ---- synchronous/recipe.c ---- */

bool synchronous_has_vote_feedback(const recipe *r);

/* Whether such a vote may get nearly the learning rate of Adam. */
bool synchronous_raises_vote_rate(const recipe *r, bool is_transformer);

/* growth: the steps of one rank whose work a step does.  width: of the hidden layers; 1 if there are none. */
void synchronous_adapt_to_signs(recipe *r, double growth, bool is_transformer,
                                double width);
void synchronous_adapt_to_row_votes(recipe *r);
bool synchronous_sizes_buckets(const recipe *r);
bool synchronous_averages_halves(const recipe *r);
void synchronous_choose_buckets(recipe *r);

/* ---- server/recipe.c ---- */

void server_choose_consistency(recipe *r);
batch_correction server_correct_batch(const recipe *r);
void server_correct_optimizer(recipe *r);

/* ---- local/recipe.c: for local steps and gossip ---- */

batch_correction local_correct_batch(const recipe *r);
void local_correct_optimizer(recipe *r);

void rounds_choose_last(recipe *r);

/* preset: the steps of a round in the strategy. */
void rounds_adapt(recipe *r, double preset);

/* ---- admm/plan/recipe.c: for pdADMM ---- */

/* Whether a given key was chosen for the trainer's own defaults of the others.  accepts_near: not
 * if it is within a factor of 2 of the recipe's value, or only selects a fixed grid. */
bool admm_is_hand_tuned(const recipe *r, bool accepts_near);
void admm_choose_keys(recipe *r);
void admm_choose_grid(recipe *r); /* after the other keys */

/* penalty: per row, the largest that a ridge regression on the table tolerates. */
void admm_adapt_to_table(recipe *r, double features, double penalty);

#endif
