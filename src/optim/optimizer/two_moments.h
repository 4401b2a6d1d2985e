/* two_moments.h — the arithmetic that adam and its variants share. */

#ifndef TALLY_OPTIM_OPTIMIZER_TWO_MOMENTS_H
#define TALLY_OPTIM_OPTIMIZER_TWO_MOMENTS_H

#include "tally/rule.h"

typedef struct tally_two_moments {
    double beta1, beta2, epsilon;
    double nu;    /* of adam and adamw; 0 or NAN: 1 */
    double l2;    /* coupled: added to the gradient */
    double decay; /* decoupled weight decay */
    double embedding_ratio,
        output_ratio; /* of adamw: see embedding_rate.h and output_rate.h */
    char *output;
} tally_two_moments;

/* For an options struct that begins with a tally_two_moments. */
#define TALLY_BETA_OPTIONS                                                             \
    TALLY_OPTION(REAL, tally_two_moments, beta1, "0.9", "[0, 1)",                      \
                 "decay rate of the first moment"),                                    \
        TALLY_OPTION(REAL, tally_two_moments, beta2, "0.999", "[0, 1)",                \
                     "decay rate of the second moment")
#define TALLY_EPSILON_OPTION                                                           \
    TALLY_OPTION(REAL, tally_two_moments, epsilon, "1e-8", "(0, inf)",                 \
                 "added to the denominator for numerical stability")
#define TALLY_ADAMW_DECAY_OPTIONS                                                      \
    TALLY_OPTION(REAL, tally_two_moments, decay, "0.01", "[0, inf)",                   \
                 "decoupled weight decay"),                                            \
    {                                                                                  \
        .name = "coupled_decay", .kind = TALLY_REAL,                                   \
        .offset = offsetof(tally_two_moments, l2), .range = "[0, inf)",                \
        .help =                                                                        \
            "L2 penalty that is added to the gradient, as in adam; default: 0, or "    \
            "derived for tables"                                                       \
    }
#define TALLY_NU_OPTION                                                                \
    TALLY_OPTION(REAL, tally_two_moments, nu, NULL, "(0, 1]",                          \
                 "weight of the first moment in the update, as in QHAdam; the "        \
                 "current gradient has the rest; default: 1")

/* Slots "m" and "v" with the meaning that they have in Adam.  A resume keeps the state between
 * optimizers that point to one table, so equal names are no reason to share it. */
extern const tally_slot tally_two_moments_slots[];

/* The coefficients of one step.  step: the learning rate with the bias correction of m;
 * root: 1 / sqrt(1 - beta2^t). */
typedef struct tally_two_moments_weights {
    tally_real beta1, rest1, beta2, rest2, epsilon, step, root;
} tally_two_moments_weights;

tally_two_moments_weights tally_two_moments_weights_of(const tally_two_moments *o,
                                                       const tally_step *t);

/* apply of adam and adamw; their options are a tally_two_moments. */
tally_status tally_two_moments_apply(tally_rule *r, const tally_step *t, tally_span s,
                                     tally_real *w, tally_view agreed);

#endif
