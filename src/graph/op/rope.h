/* rope.h — the frequencies of a rotary position embedding (RoPE).
 *
 *     f[i] = theta^(-2i/D)                          D: the width of a head
 *     linear:  f / factor
 *     llama3:  f (s + (1 - s) / factor),  s = (L f / 2 pi - low) / (high - low) in [0, 1]
 *
 * Su et al., RoFormer, 2021, arXiv:2104.09864; linear: Chen et al., Extending Context
 * Window of Large Language Models via Positional Interpolation, 2023, arXiv:2306.15595;
 * llama3: as in Llama 3.1, where L is the context length before it was extended. */

#ifndef TALLY_GRAPH_OP_ROPE_H
#define TALLY_GRAPH_OP_ROPE_H

#include <math.h>
#include <stddef.h>

/* The choices of an option, in the order of tally_rope_scaling. */
#define TALLY_ROPE_SCALINGS "none|linear|llama3"

typedef enum tally_rope_scaling {
    TALLY_ROPE_UNSCALED,
    TALLY_ROPE_LINEAR,
    TALLY_ROPE_LLAMA3
} tally_rope_scaling;

typedef struct tally_rope {
    double theta;
    size_t scaling; /* a tally_rope_scaling */
    double factor;
    double low, high, context; /* of llama3 */
} tally_rope;

/* The options of a struct with the fields rope_theta, rope_scaling, ...; and their values. */
/* clang-format off */
#define TALLY_ROPE_OPTIONS(type)                                                       \
    TALLY_OPTION(REAL, type, rope_theta, "10000", "(0, inf)",                          \
                 "base of the rotary frequencies"),                                    \
    TALLY_OPTION(CHOICE, type, rope_scaling, "none", TALLY_ROPE_SCALINGS,              \
                 "divide all rotary frequencies by rope_factor, or only the low ones " \
                 "as Llama 3.1 does"),                                                 \
    TALLY_OPTION(REAL, type, rope_factor, "1", "(0, inf)", "factor of rope_scaling"),  \
    TALLY_OPTION(COUNT, type, rope_context, "8192", "[1, 2147483647]",                 \
                 "llama3: the context length before scaling"),                         \
    TALLY_OPTION(REAL, type, rope_low, "1", "(0, inf)",                                \
                 "llama3: frequencies with fewer turns in rope_context are scaled"),   \
    TALLY_OPTION(REAL, type, rope_high, "4", "(0, inf)",                               \
                 "llama3: frequencies with more turns in rope_context are kept")
#define TALLY_ROPE_OF(o)                                                               \
    {(o)->rope_theta, (size_t)(o)->rope_scaling, (o)->rope_factor, (o)->rope_low,      \
     (o)->rope_high, (double)(o)->rope_context}

/* clang-format on */

/* In radians per position, of pair i of a head of `width` values. */
static inline double tally_rope_frequency(const tally_rope *r, size_t i, size_t width)
{
    const double f = pow(r->theta, -2.0 * (double)i / (double)width);

    if (r->scaling == TALLY_ROPE_UNSCALED) return f;
    if (r->scaling == TALLY_ROPE_LINEAR) return f / r->factor;
    const double turns = r->context * f / 6.283185307179586477;
    const double s = fmin(fmax((turns - r->low) / (r->high - r->low), 0), 1);

    return f * (s + (1 - s) / r->factor);
}

#endif
