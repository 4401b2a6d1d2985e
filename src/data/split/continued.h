/* continued.h — the split of a source that shares samples with an earlier run. */

#ifndef TALLY_DATA_SPLIT_CONTINUED_H
#define TALLY_DATA_SPLIT_CONTINUED_H

#include "data/split/summary.h"

typedef struct tally_continued_split {
    const tally_split_record *earlier;
    tally_rows_summary summary; /* of the earlier run */
    bool is_evaluation;
    bool may_be_edited; /* unrecorded rows may be trained ones with other values */
    bool omits_test;    /* so may all of the test set */
    double size;        /* of the validation set, as in data/holdout.h */
    uint64_t seed;      /* with which the sampler holds rows out */
    bool is_new_run; /* otherwise only recorded samples are held out, and all of them */
    bool has_blocks; /* the sampler will follow the blocks */

    /* The results.  The omitted rows are the last ones of the source's own validation and test sets. */
    uint64_t held_out, omitted[3];
} tally_continued_split;

/* How the samples of a source relate to a record. */
typedef struct tally_split_match {
    uint64_t order; /* see tally_marked_rows */
    size_t held_out,
        fresh; /* rows of the training set that were held out, and that are new */
    bool shares_most;   /* it has most of the trained rows, and not by chance */
    bool replaces;      /* trained rows are gone, and new ones may be edits of them */
    size_t moved;       /* rows of the other sets that are to be omitted */
    bool is_trained[3]; /* an evaluated set is mostly training data, and stays whole */
    bool is_own[3];     /* it is the one that the run has scored */
} tally_split_match;

/* It needs only the first three fields of c. */
tally_status tally_split_match_find(tally_split_match *m, const tally_source *s,
                                    const tally_continued_split *c);

/* Renumbers the rows of s, so that a sampler that holds out c->held_out rows takes no trained ones. */
tally_status tally_source_continue_split(tally_source *s, tally_continued_split *c);

#endif
