/* search.h — hyperparameter search: chooses the values of the next trial.
 *
 * A search sees the trials so far as points in a unit cube with their losses.  It knows
 * nothing of time or ranks: trials end in any order, and some are running when it
 * proposes the next.
 *
 * Each member is one file and a line in list.def. */

#ifndef TALLY_OPTIM_SEARCH_SEARCH_H
#define TALLY_OPTIM_SEARCH_SEARCH_H

#include "tally/option.h"

#include "base/family.h"
#include "optim/search/range.h"

enum { TALLY_RUNGS_MOST = 16 };

typedef enum tally_trial_state {
    TALLY_TRIAL_NEW,
    TALLY_TRIAL_RUNNING,
    TALLY_TRIAL_ENDED
} tally_trial_state;

typedef struct tally_trial {
    double at[TALLY_RANGES_MOST]; /* position in each range */
    double loss;                  /* validation loss; INFINITY: the trial failed */
    double accuracy, seconds;     /* NAN: there is none */
    uint64_t epochs;
    double judged[TALLY_RUNGS_MOST]; /* loss at each rung; NAN: not reached */
    char why[256];                   /* why it failed; "": it did not */
    tally_trial_state state;
    bool cut; /* pruned, because others were better */
} tally_trial;

typedef struct tally_search tally_search;

typedef struct tally_search_ops {
    tally_about about;
    /* s->trials[i].at <- the next point.  Returns TALLY_MEMORY. */
    tally_status (*propose)(tally_search *s, size_t i);
    /* Optional, both or neither: the next epoch after `epoch` at which trials are
     * pruned, and whether trial i continues with this loss after such an epoch. */
    uint64_t (*next)(const tally_search *s, uint64_t epoch);
    bool (*goes_on)(tally_search *s, size_t i, uint64_t epoch, double loss);
} tally_search_ops;

struct tally_search {
    const tally_search_ops *ops;
    void *options; /* owned */
    uint64_t seed;
    const tally_range *ranges; /* borrowed */
    size_t range_count;
    tally_trial *trials; /* borrowed */
    size_t count;
};

#define SEARCH(name) extern const tally_search_ops tally_search_##name;
#include "optim/search/list.def"
#undef SEARCH

extern const tally_family tally_search_family;

/* spec: "gaussian", "halving:eta=4".  ranges, trials and seed must be set.  Local. */
tally_status tally_search_open(tally_search *s, const char *spec);
void tally_search_close(tally_search *s);

/* Starts trial i at a proposed point, rounded to printable values.  Local. */
tally_status tally_search_start(tally_search *s, size_t i);

/* The best finished trial; NULL if none succeeded. */
const tally_trial *tally_search_best(const tally_search *s);

/* x[n][ranges], y[n] <- the points and losses of the finished trials; a failed one gets
 * the worst finite loss.  Returns n. */
size_t tally_search_observations(const tally_search *s, double *x, double *y);

/* The surrogate model fits log(1 + (loss - least) / half), where half is the median
 * minus the minimum.  Otherwise a loss of 1000 would hide the difference between 0.1
 * and 0.2. */
typedef struct tally_loss_transform {
    double least, half;
} tally_loss_transform;

/* Transforms y in place; n >= 1. */
tally_loss_transform tally_loss_transform_fit(double *y, size_t n);
double tally_loss_transform_invert(tally_loss_transform view, double y);

/* The `propose` of a random search. */
tally_status tally_search_draw(tally_search *s, size_t i);

#endif
