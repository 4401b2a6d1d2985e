/* workload.h — what the ranks compute in a run, in seconds. */

#ifndef TALLY_PLAN_COST_WORKLOAD_H
#define TALLY_PLAN_COST_WORKLOAD_H

#include "train/common/cost.h"

/* The times that a step computes are relative to the slowest replica's mean with equal batches.  0: the
 * run cannot divide its work in that way. */
typedef struct auto_speeds {
    double given;    /* with the shares that the user has asked for */
    double balanced; /* with --balance added */
    double waiting;  /* what a synchronous step adds, since step times vary */
    bool differ;     /* by more than noise, between replicas or between steps */
    /* The time of a pass over the weights that the fastest CPU saves, relative to the slowest's. */
    double max_saving;
} auto_speeds;

/* The share of steps that took much longer than usual, and what they add to the mean, in usual steps. */
typedef struct late_steps {
    double share, excess;
} late_steps;

/* It has no pointers, so ranks can gather it. */
typedef struct workload {
    cost_sizes sizes;
    double per_sample, per_batch; /* of a gradient; a batch is a micro-batch */
    double update;                /* of an elementwise optimizer */
    double per_flop;              /* of a matrix product */
    double per_evaluated;         /* sample */
    double features; /* of all samples, if a frozen backbone's are cached */
    /* The FLOPs and weights of the hidden matrices, for Muon: all of them, and the largest. */
    double matrix_flops, max_matrix_flops, matrix_weights, max_matrix_weights;
    double first_matrix_weights; /* of the one that the backward pass completes last */
    double bytes_per_sample;     /* of memory traffic */
    double rows, test_rows,
        epoch_rows;    /* trained; evaluated at the end, and in each epoch */
    bool updates_rows; /* the update of the table is then part of per_sample */
    size_t timed;      /* gradients, also where only a real rank would time them */
    late_steps late;   /* among those */
} workload;

/* The seconds of a step, without Muon's orthogonalization. */
double workload_step(const workload *w, double batch, double micro_batches);

/* The same with the batch of these options. */
double workload_step_of(const workload *w, const tally_config *o);

/* Scales the times for a rank that needs `factor` times as long. */
void workload_scale(workload *w, double factor);

#endif
