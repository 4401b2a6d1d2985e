/* activation.h — elementwise activation functions and their derivatives. */

#ifndef TALLY_KERNELS_VECTOR_ACTIVATION_H
#define TALLY_KERNELS_VECTOR_ACTIVATION_H

#include "tally/layout.h"

typedef enum tally_activation_kind {
    TALLY_ACTIVATION_IDENTITY,
    TALLY_ACTIVATION_RELU,
    TALLY_ACTIVATION_LEAKY_RELU,
    TALLY_ACTIVATION_TANH,
    TALLY_ACTIVATION_SIGMOID,
    TALLY_ACTIVATION_STEP,
    TALLY_ACTIVATION_GELU,
    TALLY_ACTIVATION_GELU_TANH, /* the tanh approximation of GELU */
    TALLY_ACTIVATION_SILU,
    TALLY_ACTIVATION_SOFTPLUS
} tally_activation_kind;

/* Has no padding, because graphs compare the options of nodes byte by byte. */
typedef struct tally_activation {
    uint64_t kind;         /* a tally_activation_kind */
    double negative_slope; /* of leaky ReLU; otherwise 0 */
} tally_activation;

/* Whether the derivative can be computed from the output, so that the input need not be
 * kept for the backward pass. */
static inline bool tally_activation_saves_output(const tally_activation *a)
{
    return a->kind < TALLY_ACTIVATION_GELU;
}

/* y <- f(x) for n values; y may be x. */
void tally_activation_forward(const tally_activation *a, const tally_real *x, size_t n,
                              tally_real *y);

/* dx <- dy f'(x) for n values; dx may be dy.  saved: y if tally_activation_saves_output,
 * otherwise x. */
void tally_activation_backward(const tally_activation *a, const tally_real *saved,
                               const tally_real *dy, size_t n, tally_real *dx);

#endif
