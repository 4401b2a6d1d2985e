/* rope.h — the frequencies of a rotary position embedding (RoPE).
 *
 *     f[i] = theta^(-2i/D)                          D: the rotated values of a head
 *     linear:    f / factor
 *     llama3:    f (s + (1 - s) / factor),  s = (L f / 2 pi - low) / (high - low) in [0, 1]
 *     yarn:      the same, where s falls linearly in i, from the pair that makes `high`
 *                turns in L positions to the one that makes `low`
 *     longrope:  f / divisor[i], with other divisors in sequences longer than L
 *
 * L is the context length before it was extended.  Su et al., RoFormer, 2021,
 * arXiv:2104.09864; linear: Chen et al., Extending Context Window of Large Language Models
 * via Positional Interpolation, 2023, arXiv:2306.15595; llama3: as in Llama 3.1; Peng et al.,
 * YaRN, 2023, arXiv:2309.00071, in the form of its code; Ding et al., LongRoPE, 2024,
 * arXiv:2402.13753. */

#ifndef TALLY_GRAPH_OP_ROPE_H
#define TALLY_GRAPH_OP_ROPE_H

#include "kernels/vector/elementary.h"

#include <math.h>
#include <stddef.h>

/* The choices of an option, in the order of tally_rope_scaling. */
#define TALLY_ROPE_BASIC_SCALINGS "none|linear|llama3"
#define TALLY_ROPE_SCALINGS       TALLY_ROPE_BASIC_SCALINGS "|yarn|longrope"

typedef enum tally_rope_scaling {
    TALLY_ROPE_UNSCALED,
    TALLY_ROPE_LINEAR,
    TALLY_ROPE_LLAMA3,
    TALLY_ROPE_YARN,
    TALLY_ROPE_LONGROPE
} tally_rope_scaling;

enum { TALLY_ROPE_MAX_DIVISORS = 128 };

/* It has no padding, because nodes compare their options byte by byte. */
typedef struct tally_rope {
    double theta;
    size_t scaling; /* a tally_rope_scaling */
    double factor;
    double low, high, context;
    size_t unrounded; /* yarn; 1: the ends of its ramp are not rounded to whole pairs */
    double magnitude; /* the factor of rotated values; 0 is 1 */
    float divisors[2][TALLY_ROPE_MAX_DIVISORS]; /* longrope: short and long sequences */
} tally_rope;

typedef struct tally_angles_options {
    tally_rope rope;
    size_t width;  /* the rotated values of a head */
    size_t length; /* positions in the table; 0: an operand has that of each row */
    size_t has_sequence_length; /* 1: it is the second operand; 0: rows are packed */
} tally_angles_options;

typedef struct tally_rotate_options {
    size_t count; /* the values to rotate, in whole heads */
    size_t head;  /* the width of a head; its first values are rotated */
    size_t back;  /* 1: the transpose */
} tally_rotate_options;

/* The options of a struct with the fields rope_theta, rope_scaling, ...; and their values. */
/* clang-format off */
#define TALLY_ROPE_OPTIONS(type, scalings)                                             \
    TALLY_OPTION(REAL, type, rope_theta, "10000", "(0, inf)",                          \
                 "base of the rotary frequencies"),                                    \
    TALLY_OPTION(CHOICE, type, rope_scaling, "none", scalings,                         \
                 "linear: divide all rotary frequencies by rope_factor; llama3: only " \
                 "the low ones, as Llama 3.1 does"),                                   \
    TALLY_OPTION(REAL, type, rope_factor, "1", "(0, inf)", "factor of rope_scaling"),  \
    TALLY_OPTION(COUNT, type, rope_context, "8192", "[1, 2147483647]",                 \
                 "the context length before rope_scaling"),                            \
    TALLY_OPTION(REAL, type, rope_low, "1", "(0, inf)",                                \
                 "frequencies with fewer turns in rope_context are scaled"),           \
    TALLY_OPTION(REAL, type, rope_high, "4", "(0, inf)",                               \
                 "frequencies with more turns in rope_context are kept")
#define TALLY_ROPE_OF(o)                                                               \
    {(o)->rope_theta, (size_t)(o)->rope_scaling, (o)->rope_factor, (o)->rope_low,      \
     (o)->rope_high, (double)(o)->rope_context}

/* clang-format on */

#define TALLY_ROPE_TURN 6.283185307179586477

/* YaRN's magnitude for a factor, where the config gives none. */
static inline double tally_yarn_magnitude(double factor, double slope)
{
    return factor > 1 ? 1 + 0.1 * slope * tally_math_log(factor) : 1;
}

static inline double tally_yarn_kept(const tally_rope *r, size_t i, size_t width)
{
    const double pairs = (double)width / (2 * tally_math_log(r->theta));
    double first = pairs * tally_math_log(r->context / (TALLY_ROPE_TURN * r->high));
    double last = pairs * tally_math_log(r->context / (TALLY_ROPE_TURN * r->low));

    first = fmax(r->unrounded ? first : floor(first), 0);
    last = fmin(r->unrounded ? last : ceil(last), (double)width - 1);
    return 1 - ((double)i - first) / (fabs(last - first) > 0 ? last - first : 0.001);
}

/* In radians per position: of pair i of `width` values, in a sequence of that length. */
static inline double tally_rope_frequency(const tally_rope *r, size_t i, size_t width,
                                          double length)
{
    const double f = tally_math_pow(r->theta, -2.0 * (double)i / (double)width);

    if (r->scaling == TALLY_ROPE_UNSCALED) return f;
    if (r->scaling == TALLY_ROPE_LINEAR) return f / r->factor;
    if (r->scaling == TALLY_ROPE_LONGROPE)
        return f / (double)r->divisors[length > r->context][i];
    const double turns = r->context * f / TALLY_ROPE_TURN;
    const double kept = r->scaling == TALLY_ROPE_YARN
                            ? tally_yarn_kept(r, i, width)
                            : (turns - r->low) / (r->high - r->low);
    const double s = fmin(fmax(kept, 0), 1);

    return f * (s + (1 - s) / r->factor);
}

#endif
