/* multiplicative.h — the multiplicative update that Madam and its variants share. */

#ifndef TALLY_OPTIM_OPTIMIZER_MULTIPLICATIVE_H
#define TALLY_OPTIM_OPTIMIZER_MULTIPLICATIVE_H

#include "tally/rule.h"

/* Their option structs start with this. */
typedef struct tally_multiplicative {
    double beta, clip;
    double bound; /* maximum weight, relative to its tensor's initial RMS */
    double zeros;
} tally_multiplicative;

#define TALLY_MULTIPLICATIVE_OPTIONS                                                   \
    TALLY_OPTION(REAL, tally_multiplicative, beta, "0.999", "[0, 1)",                  \
                 "decay rate of the second moment"),                                   \
        TALLY_OPTION(REAL, tally_multiplicative, clip, "10", "(0, inf)",               \
                     "clipping threshold of the normalized gradient"),                 \
        TALLY_OPTION(REAL, tally_multiplicative, bound, "3", "(0, inf)",               \
                     "maximum weight, as a multiple of its tensor's initial RMS"),     \
        TALLY_OPTION(REAL, tally_multiplicative, zeros, "0.1", "(0, inf)",             \
                     "initial magnitude of zero weights, which multiplication "        \
                     "cannot change")

/* Slots 0 and 1: "v", and "most" for each tensor. */
#define TALLY_MULTIPLICATIVE_SLOTS                                                     \
    {"v", TALLY_SHARED, TALLY_EACH_WEIGHT},                                            \
    {                                                                                  \
        "most", TALLY_SHARED, TALLY_EACH_TENSOR                                        \
    }

/* Gives zero weights a magnitude with alternating signs, and fills "most". */
tally_status tally_multiplicative_start(tally_rule *r, tally_real *w);

enum { TALLY_MULTIPLICATIVE_BLOCK = 256 };

/* A block of weights of one tensor, bounded by `most`. */
typedef struct tally_multiplicative_piece {
    size_t first, count; /* count <= TALLY_MULTIPLICATIVE_BLOCK */
    tally_real most;
    tally_real h[TALLY_MULTIPLICATIVE_BLOCK]; /* their normalised gradients */
} tally_multiplicative_piece;

/* Updates v with g and calls `move` for each block of s. */
void tally_multiplicative_walk(tally_rule *r, const tally_step *t, tally_span s,
                               const tally_real *g, tally_real *w,
                               void (*move)(tally_rule *r, const tally_step *t,
                                            tally_multiplicative_piece *p,
                                            tally_real *w));

/* w <- w exp(-sign(w) p->h), clamped to p->most.  The caller has scaled h. */
void tally_multiplicative_scale(const tally_multiplicative_piece *p, tally_real *w);

#endif
