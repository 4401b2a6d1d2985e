/* activation.c — elementwise activation functions and their derivatives.
 *
 * The equations and their sources are in the layers of the same names (model/layer).
 * Each function is inlined into a vector loop of its own. */

#include "kernels/vector/activation.h"

#include "kernels/vector/exp_negative.h"

static const tally_real rsqrt_2 = (tally_real)0.70710678118654752440;
static const tally_real rsqrt_2_pi = (tally_real)0.39894228040143267794;
static const tally_real sqrt_2_over_pi = (tally_real)0.79788456080286535588;
static const tally_real gelu_cubic = (tally_real)0.044715;

/* Uses erfc, because 1 + erf would cancel for negative x. */
INLINE tally_lanes normal_cdf(tally_lanes x)
{
    return tally_lanes_erfc(-x * rsqrt_2) / 2;
}

/* (1 + tanh u) / 2 = sigmoid 2u, which is faster and does not cancel for negative x. */
INLINE tally_lanes gelu_tanh_gate(tally_lanes x)
{
    return tally_lanes_sigmoid(2 * sqrt_2_over_pi * (x + gelu_cubic * x * x * x));
}

INLINE tally_lanes gelu_tanh_derivative(tally_lanes x)
{
    tally_lanes s = gelu_tanh_gate(x);
    tally_lanes inner = 2 * sqrt_2_over_pi * (1 + 3 * gelu_cubic * x * x);

    return s + x * s * (1 - s) * inner;
}

/* A NaN passes through, so that divergence stays visible. */
INLINE tally_lanes relu(tally_lanes x)
{
    return tally_lanes_choose(x <= 0, (tally_lanes){0}, x);
}

INLINE tally_lanes value(tally_activation_kind kind, tally_real slope, tally_lanes x)
{
    const tally_lanes zero = {0};

    switch (kind) {
    case TALLY_ACTIVATION_IDENTITY:
        break;
    case TALLY_ACTIVATION_RELU:
        return relu(x);
    case TALLY_ACTIVATION_LEAKY_RELU:
        return tally_lanes_choose(x > 0, x, slope * x);
    case TALLY_ACTIVATION_TANH:
        return tally_lanes_tanh(x);
    case TALLY_ACTIVATION_SIGMOID:
        return 1 / (1 + tally_lanes_exp(-x));
    case TALLY_ACTIVATION_STEP:
        return tally_lanes_choose(x > 0, zero + 1, zero);
    case TALLY_ACTIVATION_GELU:
        return x * normal_cdf(x);
    case TALLY_ACTIVATION_GELU_TANH:
        return x * gelu_tanh_gate(x);
    case TALLY_ACTIVATION_SILU:
        return x / (1 + tally_lanes_exp(-x));
    case TALLY_ACTIVATION_SOFTPLUS:
        return relu(x) + tally_lanes_log1p(tally_lanes_exp(-tally_lanes_abs(x)));
    }
    return x;
}

/* v: the saved output or input. */
INLINE tally_lanes gradient(tally_activation_kind kind, tally_real slope, tally_lanes v,
                            tally_lanes dy)
{
    const tally_lanes zero = {0};

    switch (kind) {
    case TALLY_ACTIVATION_IDENTITY:
        break;
    case TALLY_ACTIVATION_RELU:
        return tally_lanes_choose(v > 0, dy, zero);
    case TALLY_ACTIVATION_LEAKY_RELU:
        return tally_lanes_choose(v > 0, dy, slope * dy);
    case TALLY_ACTIVATION_TANH:
        return dy * (1 - v * v);
    case TALLY_ACTIVATION_SIGMOID:
        return dy * v * (1 - v);
    case TALLY_ACTIVATION_STEP:
        return zero;
    case TALLY_ACTIVATION_GELU:
        return dy * (normal_cdf(v) + v * rsqrt_2_pi * tally_lanes_exp(-v * v / 2));
    case TALLY_ACTIVATION_GELU_TANH:
        return dy * gelu_tanh_derivative(v);
    case TALLY_ACTIVATION_SILU: {
        tally_lanes s = 1 / (1 + tally_lanes_exp(-v));

        return dy * s * (1 + v * (1 - s));
    }
    case TALLY_ACTIVATION_SOFTPLUS:
        return dy / (1 + tally_lanes_exp(-v));
    }
    return dy;
}

typedef struct arguments {
    tally_real slope;
    const tally_real *v, *dy; /* dy: backward pass only */
    size_t n;
    tally_real *to;
} arguments;

INLINE void loop(tally_activation_kind kind, bool backward, arguments a)
{
    for (size_t i = 0; i < a.n; i += TALLY_LANES) {
        tally_lanes v = tally_lanes_load(a.v + i, a.n - i);

        v = backward ? gradient(kind, a.slope, v, tally_lanes_load(a.dy + i, a.n - i))
                     : value(kind, a.slope, v);
        tally_lanes_store(v, a.to + i, a.n - i);
    }
}

/* Makes the kind a constant, so that no loop branches on it. */
INLINE void dispatch(tally_activation_kind kind, bool backward, arguments a)
{
    switch (kind) {
    case TALLY_ACTIVATION_IDENTITY:
        loop(TALLY_ACTIVATION_IDENTITY, backward, a);
        break;
    case TALLY_ACTIVATION_RELU:
        loop(TALLY_ACTIVATION_RELU, backward, a);
        break;
    case TALLY_ACTIVATION_LEAKY_RELU:
        loop(TALLY_ACTIVATION_LEAKY_RELU, backward, a);
        break;
    case TALLY_ACTIVATION_TANH:
        loop(TALLY_ACTIVATION_TANH, backward, a);
        break;
    case TALLY_ACTIVATION_SIGMOID:
        loop(TALLY_ACTIVATION_SIGMOID, backward, a);
        break;
    case TALLY_ACTIVATION_STEP:
        loop(TALLY_ACTIVATION_STEP, backward, a);
        break;
    case TALLY_ACTIVATION_GELU:
        loop(TALLY_ACTIVATION_GELU, backward, a);
        break;
    case TALLY_ACTIVATION_GELU_TANH:
        loop(TALLY_ACTIVATION_GELU_TANH, backward, a);
        break;
    case TALLY_ACTIVATION_SILU:
        loop(TALLY_ACTIVATION_SILU, backward, a);
        break;
    case TALLY_ACTIVATION_SOFTPLUS:
        loop(TALLY_ACTIVATION_SOFTPLUS, backward, a);
        break;
    }
}

void tally_activation_forward(const tally_activation *a, const tally_real *x, size_t n,
                              tally_real *y)
{
    dispatch((tally_activation_kind)a->kind, false,
             (arguments){(tally_real)a->negative_slope, x, NULL, n, y});
}

void tally_activation_backward(const tally_activation *a, const tally_real *saved,
                               const tally_real *dy, size_t n, tally_real *dx)
{
    dispatch((tally_activation_kind)a->kind, true,
             (arguments){(tally_real)a->negative_slope, saved, dy, n, dx});
}
