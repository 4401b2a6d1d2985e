/* search.h — how the next values to train with are chosen.
 *
 * A search sees the trials so far as places in a cube and what came of them.  It has no
 * clock and no ranks: trials end in any order, and some are under way when it is asked.
 *
 * One member is one file and a line in list.def. */

#ifndef TALLY_OPTIM_SEARCH_SEARCH_H
#define TALLY_OPTIM_SEARCH_SEARCH_H

#include "tally/option.h"

#include "optim/search/range.h"

enum { TALLY_RUNGS_MOST = 16 };

typedef enum tally_trial_state {
    TALLY_TRIAL_NEW,
    TALLY_TRIAL_UNDER_WAY,
    TALLY_TRIAL_ENDED
} tally_trial_state;

typedef struct tally_trial {
    double at[TALLY_RANGES_MOST]; /* of each range its place */
    double loss;                  /* on held-out rows; INFINITY: it came to nothing */
    double accuracy, seconds;     /* NAN: there is none */
    uint64_t epochs;
    double judged[TALLY_RUNGS_MOST]; /* loss where it was judged; NAN: not yet */
    char why[256];                   /* it came to nothing; "": it did not */
    tally_trial_state state;
    bool cut; /* it was ended since others were better */
} tally_trial;

typedef struct tally_search tally_search;

typedef struct tally_search_ops {
    tally_about about;
    /* s->trials[i].at <- where it goes.  Returns TALLY_MEMORY. */
    tally_status (*propose)(tally_search *s, size_t i);
    /* Optional, both or none: the epoch after `epoch` behind which trials are judged, and
     * whether trial i, which has this loss after such an epoch, goes on. */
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

/* spec: "gaussian", "halving:eta=4".  ranges, trials and seed are set.  Local. */
tally_status tally_search_open(tally_search *s, const char *spec);
void tally_search_close(tally_search *s);

/* trials[i] <- under way, at a place whose values can be typed.  Local. */
tally_status tally_search_start(tally_search *s, size_t i);

/* The best trial that ended; NULL: none came to anything. */
const tally_trial *tally_search_best(const tally_search *s);

/* x[n][ranges], y[n] <- places and losses of the trials that ended; one that came to
 * nothing counts as the worst that did not.  Returns n. */
size_t tally_search_seen(const tally_search *s, double *x, double *y);

/* Models see log(1 + (loss - least) / half), half being how far the median is above the
 * least: beside a loss of 1000 there would be no difference between 0.1 and 0.2. */
typedef struct tally_loss_view {
    double least, half;
} tally_loss_view;

/* y <- so, n >= 1. */
tally_loss_view tally_loss_view_take(double *y, size_t n);
double tally_loss_view_back(tally_loss_view view, double y);

/* at <- trial i of plain chance. */
void tally_search_draw(const tally_search *s, size_t i, double *at);

#endif
