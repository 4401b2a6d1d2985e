/* facts.h — all that a plan knows about the data, the model and the machine. */

#ifndef TALLY_PLAN_FACTS_H
#define TALLY_PLAN_FACTS_H

#include "tally/run.h"

#include "plan/recipe/ridge.h"

typedef struct batch_norm_facts {
    /* The values per channel and sample in the narrowest such layer; 0: there is none. */
    uint64_t values;
    bool may_share; /* a layer may take its statistics over several ranks */
} batch_norm_facts;

/* An invalid model has the sizes 1, and is reported when the run opens it. */
typedef struct model_facts {
    double fan_in; /* inputs of a unit: the mean over all weights */
    double width;  /* inputs of the output layer */
    double weights, matrices;
    double uses;        /* multiplications with a weight per sample, as a mean */
    double activations; /* of a sample */
    double dropout;     /* in the config.json of a language model */
    bool is_transformer, has_convolutions, gets_new_head;
    /* The width of an embedding bag that reads the samples; 0: there is none. */
    double table_width;
    bool needs_batches;    /* a layer cannot normalize a single sample */
    uint64_t norm_values;  /* of a pipeline: see run_batch_norm_values */
    batch_norm_facts norm; /* only under --batch-norm auto */
} model_facts;

/* If these facts are all zero, the samples get a full shuffle. */
typedef struct order_facts {
    uint64_t bytes;              /* of the training samples */
    uint64_t max_shuffled_bytes; /* the smallest limit of any rank */
    bool is_inherited;           /* an earlier run decides the order */
    bool had_blocks;             /* that run had block order */
    bool fixes_holdout;          /* it also decides the held-out samples */
} order_facts;

/* The facts hold no pointers, so a caller can copy them and change the machine. */
typedef struct plan_facts {
    double rows, held_out; /* the rows include those held out */
    double features, classes;
    double tokens;  /* of a sample, as a mean; 1 unless the model predicts tokens */
    double columns; /* of a table, however many features each has; else the features */
    double entries; /* nonzero features of a sample, as a mean; 0: the data is dense */
    double unused; /* the share of a graph's features that are scaled down to nothing */
    model_facts model;
    ridge_facts ridge;
    order_facts order;
    uint64_t max_micro_batch; /* that fits the memory of every rank; 0: any */
    int ranks, hosts;
    int host_divisor; /* the greatest common one of the hosts' ranks; 0: they are equal */
    int workers; /* the ranks that take a batch; a parameter server counts its own */
    bool only_evaluates, has_validation_files;
    bool survives; /* the launcher lets the job continue without lost ranks */
} plan_facts;

#endif
