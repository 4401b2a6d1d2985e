/* threshold.c — every value above a threshold, and where it stands.
 *
 *     Q(v)_i = v_i where |v_i| > t, 0 elsewhere
 *
 * Strom, Scalable Distributed DNN Training Using Commodity GPU Cloud Computing, 2015;
 * Dutta et al., On the Discrepancy between the Theoretical Analysis and Practical
 * Implementations of Compressed Communication for Distributed Deep Learning, 2019,
 * arXiv:1911.08250.  A message is as long as the values make it, between 8 bytes and
 * that of `most` n entries: when more of them pass, t is raised by factors of 1.3, as
 * DGC's released code adapts its own (Lin et al. 2017, arXiv:1712.01887); when a raise
 * leaves none at all, the first `most` from before it go.  Biased: wants error
 * feedback. NaN passes.  A sample suggests the level, and counts of all values confirm
 * or correct it.  Strom sends the threshold in place of each value.
 *
 * Message: the number of entries (8 bytes), the values as floats, the indices of
 * ceil(log2 n) bits each, ascending.  What is dropped is at most all of v. */

#include "base/scalar.h"
#include "kernels/machine/team.h"
#include "kernels/vector/lanes.h"
#include "kernels/vector/ranges.h"
#include "parallel/codec/codec.h"
#include "parallel/codec/sparse.h"

#include <float.h>
#include <math.h>
#include <stddef.h>
#include <string.h>

typedef struct codec_threshold {
    double threshold, most;
} codec_threshold;

static const tally_option options[] = {
    TALLY_OPTION(REAL, codec_threshold, threshold, "0.001", "[0, inf)",
                 "values of larger magnitude are sent"),
    TALLY_OPTION(REAL, codec_threshold, most, "0.1", "(0, 1]",
                 "largest fraction of the values in one message"),
    TALLY_END,
};

static size_t most_of(const tally_codec *k, size_t count)
{
    return tally_codec_share(((const codec_threshold *)k->options)->most, count);
}

/* What the thresholds can be, ascending: the first, and its raises. */
typedef struct room {
    size_t levels;
    size_t *index; /* of what is sent; follows the levels */
    double level[];
} room;

/* From 0, and where a factor is lost in rounding, to below the least float. */
static double raised(double t)
{
    return t * 1.3 > t ? t * 1.3 : 1e-45;
}

static tally_status open(tally_codec *k)
{
    const double first = ((const codec_threshold *)k->options)->threshold;
    size_t levels = 1;

    for (double t = first; t < 1e300; t = raised(t))
        levels++;
    TALLY_TRY(tally_codec_allocate(k, sizeof(room) + levels * sizeof(double) +
                                          most_of(k, k->most) * sizeof(size_t)));
    room *r = k->inner;

    r->levels = levels;
    r->index = (void *)(r->level + levels);
    r->level[0] = first;
    for (size_t j = 1; j < r->levels; j++)
        r->level[j] = raised(r->level[j - 1]);
    return TALLY_OK;
}

static size_t bound(const tally_codec *k, size_t count)
{
    return sizeof(uint64_t) + tally_sparse_bytes(most_of(k, count), count);
}

static double distortion(const tally_codec *k, size_t count)
{
    const codec_threshold *o = k->options;

    return (o->threshold > 0 || most_of(k, count) < count ? 1 : 0) + 1e-6;
}

/* The greatest number that is at most t: as good as t to compare values with. */
static tally_real number_below(double t)
{
    if (sizeof(tally_real) > sizeof(float)) return (tally_real)t;
    float x = (float)fmin(t, (double)FLT_MAX);

    return (tally_real)((double)x > t ? nextafterf(x, 0) : x);
}

/* The values that pass one level. */
typedef struct passing {
    const tally_real *v;
    size_t n, parts;
    tally_real threshold;
    size_t *index;
    size_t start[TALLY_TEAM_MOST +
                 1]; /* of each part's entries in index, and the end of the last */
} passing;

/* The lanes that pass, among the `left` values from v on.  NaN passes. */
static inline tally_lanes_mask passes(const tally_real *v, size_t left, tally_real t)
{
    const tally_lanes x = tally_lanes_load(v, left);

    return ~((x <= t) & (x >= -t));
}

/* In runs, for counters as narrow as the values. */
static void count_part(const void *context, size_t part, size_t first, size_t end)
{
    passing *p = *(passing *const *)context;
    size_t count = 0;

    for (; first < end; first += TALLY_LONG_RUN) {
        tally_lanes_mask sum = {0};

        for (size_t i = first; i < tally_min(first + TALLY_LONG_RUN, end);
             i += TALLY_LANES)
            sum -= passes(p->v + i, end - i, p->threshold);
        for (size_t k = 0; k < TALLY_LANES; k++)
            count += (size_t)sum[k];
    }
    p->start[part + 1] = count;
}

static size_t count_passing(passing *p, double level)
{
    p->threshold = number_below(level);
    tally_share_parts(p->n, p->parts, count_part, &p);
    for (size_t part = 0; part < p->parts; part++)
        p->start[part + 1] += p->start[part];
    return p->start[p->parts];
}

/* The first level that at most `most` values pass, or else the last; *p <- its counts.  The
 * search moves away from level j in steps that double, and then bisects. */
static size_t find_level(const room *r, passing *p, size_t most, size_t j)
{
    size_t low = 0,
           high = r->levels; /* too many pass below low, and not from high on */
    passing trial = *p;

    for (size_t step = 1; low < high; step *= 2) {
        if (count_passing(&trial, r->level[j]) <= most || j == r->levels - 1) {
            *p = trial;
            high = j;
            j -= tally_min(step, (high - low + 1) / 2);
        } else {
            low = j + 1;
            j += tally_min(step, (high - low) / 2 + 1);
        }
    }
    return high;
}

static size_t guess_level(const room *r, const tally_real *v, size_t n, size_t most)
{
    enum { SAMPLE = 1024, MIN_STRIDE = 17 };

    const size_t stride = tally_max(n / SAMPLE, MIN_STRIDE) | 1;
    tally_real sample[SAMPLE];
    passing p = {sample, tally_min(tally_divide_up(n, stride), SAMPLE), 1};

    for (size_t i = 0; i < p.n; i++)
        sample[i] = v[i * stride];
    return find_level(r, &p, most / stride, 0);
}

static void collect_part(const void *context, size_t part, size_t first, size_t end)
{
    enum { RUN = 64 };

    const passing *p = context;
    const size_t stop = p->start[part + 1];

    for (size_t c = p->start[part]; first < end && c < stop; first += RUN) {
        uint64_t bits = 0;

        for (size_t i = first; i < tally_min(first + RUN, end); i += TALLY_LANES)
            bits |= tally_lanes_bits(passes(p->v + i, end - i, p->threshold))
                    << (i - first);
        for (; bits && c < stop; bits &= bits - 1)
            p->index[c++] = first + (size_t)__builtin_ctzll(bits);
    }
}

/* Infinities and NaN pass any level: then the first `most` go. */
static tally_status encode(tally_codec *k, tally_piece piece, const tally_real *v,
                           void *bytes, size_t *size)
{
    const room *r = k->inner;
    const size_t n = piece.count, most = most_of(k, n);
    passing p = {v, n, tally_range_parts(n, 1), .index = r->index};
    const size_t j = find_level(r, &p, most, guess_level(r, v, n, most));

    if (p.start[p.parts] == 0 && j > 0) count_passing(&p, r->level[j - 1]);
    for (size_t part = 1; part <= p.parts; part++)
        p.start[part] = tally_min(p.start[part], most);
    tally_share_parts(n, p.parts, collect_part, &p);
    const uint64_t c = p.start[p.parts];

    memcpy(bytes, &c, sizeof c);
    tally_sparse_write(v, r->index, c, n, (uint64_t *)bytes + 1);
    *size = sizeof c + tally_sparse_bytes(c, n);
    return TALLY_OK;
}

static tally_status decode(tally_codec *k, tally_piece piece, const void *bytes,
                           size_t size, tally_real *v)
{
    uint64_t c = 0;

    if (size >= sizeof c) memcpy(&c, bytes, sizeof c);
    if (size < sizeof c || c > most_of(k, piece.count) ||
        size != sizeof c + tally_sparse_bytes(c, piece.count))
        return TALLY_FAIL(FORMAT,
                          "compressor threshold: a message of %zu bytes declares "
                          "%llu entries for %zu values, expected at most %zu",
                          size, (unsigned long long)c, piece.count,
                          most_of(k, piece.count));
    return tally_sparse_read(k, (const uint64_t *)bytes + 1, c, piece.count, v);
}

const tally_codec_ops tally_codec_threshold = {
    .about = {.name = "threshold",
              .brief =
                  "sparsification: the values above a threshold, with their indices", .paper = "Strom 2015; Dutta et al. 2019, arXiv:1911.08250",
              .options = options,
              .options_size = sizeof(codec_threshold)},
    .bytes = "8 + 4 c + ceil(c ceil(log2 n) / 8), c <= ceil(most n)",
    .biased = true,
    .variable = true,
    .open = open,
    .bound = bound,
    .distortion = distortion,
    .encode = encode,
    .decode = decode,
    .close = tally_codec_free,
};
