/* earlier_samples.h — which samples the weights of a run have been trained on. */

#ifndef TALLY_RUN_SETUP_EARLIER_SAMPLES_H
#define TALLY_RUN_SETUP_EARLIER_SAMPLES_H

#include "tally/run.h"

#include "data/split/continued.h"
#include "run/checkpoint/saved_schema.h"

/* In a description: the split follows from the record of the samples, and not from the seed. */
#define CONTINUED_SPLIT_KEY "continues_split"

/* How the data relates to that of the earlier run.  Of the answers of several ranks, the last counts. */
typedef enum sample_relation {
    SAMPLES_UNRELATED,
    SAMPLES_SAME,      /* the same seed gives the same split */
    SAMPLES_CONTINUED, /* the record tells which samples it has trained on */
    SAMPLES_UNKNOWN    /* it may have trained on any of them */
} sample_relation;

typedef struct earlier_samples {
    sample_relation relation;
    tally_split_record record; /* empty if the earlier run has none */
    tally_split_match match;   /* with SAMPLES_CONTINUED */
    tally_continued_split split;
    bool is_related; /* by its path or its statistics; the same on all ranks */
    bool follows_record;
    bool has_overlap; /* a text or a graph holds out what may have been trained on */
    bool
        is_trained[3]; /* an evaluation scores this set, although it is training data */
} earlier_samples;

/* Compares the open data with that of the run that is resumed, evaluated or gives the initial weights.
 * description: of that run, or NULL.  Collective for a new run; otherwise local. */
tally_status run_compare_samples(tally_run *run, const tally_saved_schema *earlier,
                                 const json_t *description);

/* What to do about held-out samples that may have been trained on. */
const char *run_overlap_advice(const tally_run *run);

/* Returns TALLY_MISMATCH if an evaluation may score trained samples as this split.  Collective. */
tally_status run_check_scored_split(const tally_run *run, tally_split split);

/* Whether an evaluation's score on this split is one on training data.  Rank 0 knows. */
bool run_scores_training_data(const tally_run *run, tally_split split);

/* Adds the record of this run's samples to its description.  Fails as fetch does.  Local. */
tally_status run_describe_samples(const tally_run *run, json_t *description);

void run_close_samples(tally_run *run);

#endif
