/* bowls.h — 16 ranks with a function each, and a run that looks for their least sum.
 *
 *     f_r(w) = sum over i of a_ri / 2 (w_i - b_ri)^2 */

#ifndef TEST_MIX_BOWLS_H
#define TEST_MIX_BOWLS_H

#include "tally/layout.h"

enum { BOWLS_RANKS = 16, BOWLS_LENGTH = 3, BOWLS_STEPS = 2001 };

typedef struct bowl {
    double a, b, start; /* start: of the weight */
} bowl;

extern bowl bowls[BOWLS_RANKS][BOWLS_LENGTH];

/* The weights of each rank after each step, from 1. */
extern tally_real bowls_seen[BOWLS_STEPS][BOWLS_RANKS][BOWLS_LENGTH];

/* Unequal ones, which begin at 0. */
void bowls_fill(void);

/* rule sgd, and the test fails when the run does. */
void bowls_run(const char *mix, int steps, double rate);

/* How far the worst rank was from the least sum after a step. */
double bowls_miss(int step);

#endif
