/* mode.h — what a request is, and how much of its recipe is derived. */

#ifndef TALLY_PLAN_MODE_H
#define TALLY_PLAN_MODE_H

#include <stdbool.h>
#include <stdint.h>

/* The values of --recipe. */
enum { RECIPE_FIXED, RECIPE_AUTO, RECIPE_DERIVED, RECIPE_MANUAL };

/* A program's request begins as all false; see request_prepare_program. */
typedef struct request_kind {
    /* Its run loads the stored options when it resumes, so it may get every rule.  Any other run
     * derives its options again, by rules that therefore never change. */
    bool has_full_plan;
    bool is_copy; /* of the resolved options of another run */
    bool derives_precision;
    bool is_resumed;            /* its settings include the stored options */
    bool changes_method;        /* except those that method.c has dropped */
    bool is_repeated;           /* the run has seen this command */
    bool is_outdated;           /* and a later one has changed one of its flags */
    bool is_auto_resumed;       /* it has --auto-resume instead of --resume */
    bool keeps_tensors;         /* a program may load its weights without their run */
    bool omits_dropout;         /* that --init-from would pass on */
    bool allows_fewer_hosts;    /* see run/auto/hosts.h */
    bool isolates_rate;         /* a given learning rate changes no other option */
    const char *complete_specs; /* options whose given spec gets no derived keys */
    uint64_t command_hash;      /* see run/checkpoint/rewind/resume_point.h */
} request_kind;

/* A mode that is all zero selects the fixed defaults. */
typedef struct plan_mode {
    bool derives;       /* every value that is not given */
    bool derives_fully; /* derives, and has the full plan */
    bool derives_anew;  /* derives fully, and is new or changes its method */
    bool limits_batch;  /* of a run that has the fixed defaults otherwise */
    bool limits_rate;   /* of momentum SGD */
    bool is_table;      /* it has the base recipe of a table, under any strategy */
    /* Validation chooses the length, and the epochs are only its limit. */
    bool has_epoch_limit;
    /* --lr may be meant for SGD, which only the derived rate can tell. */
    bool depends_on_rate;
    const char *why_fixed; /* if --recipe auto keeps the fixed defaults; else NULL */
} plan_mode;

/* What a run warns of; 0: nothing. */
typedef struct plan_warnings {
    uint64_t useful_workers; /* the job is too small for more */
    /* A --global-batch-size, and the number of batches that does not divide it. */
    uint64_t wanted_batch, batches;
    uint64_t divided_batch; /* of a rank, if it runs as micro-batches to save memory */
    double higher_rate;     /* the derived one, if a far lower one is given */
} plan_warnings;

#endif
