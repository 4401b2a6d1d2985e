/* topk.c — the greatest values, and where they stand.
 *
 *     Q(v)_i = v_i where |v_i| is among the c = ceil(k n) greatest, 0 elsewhere
 *
 * Aji, Heafield, Sparse Communication for Distributed Gradient Descent, 2017,
 * arXiv:1704.05021; Stich, Cordonnier, Jaggi, Sparsified SGD with Memory, 2018,
 * arXiv:1809.07599.  Biased: without error feedback most values would never be heard.
 * Of equals the first are taken.  NaN is greater than all.  Deep Gradient Compression
 * (gather.c) uses this exact selection in place of its sampled threshold, and has no warm-up
 * of the sparsity.
 *
 * The cut is found by radix selection on the bits of |v| as a float, whose order is that of the
 * values.  Threads count their parts of v until few candidates remain, usually after one pass,
 * and list them.  The selection then continues among the candidates.
 *
 * Message: c floats, then c indices of ceil(log2 n) bits, ascending.  What is dropped
 * is at most 1 - c / n of the square. */

#include "base/scalar.h"
#include "kernels/bits/half.h"
#include "kernels/vector/lanes.h"
#include "kernels/vector/ranges.h"
#include "parallel/codec/codec.h"
#include "parallel/codec/sparse.h"

#include <stddef.h>
#include <string.h>

typedef struct codec_topk {
    double k;
} codec_topk;

static const tally_option options[] = {
    TALLY_OPTION(REAL, codec_topk, k, "0.01", "(0, 1]",
                 "fraction of the values to send"),
    TALLY_END,
};

enum { DIGIT = 11, BINS = 1 << DIGIT, MAGNITUDE_BITS = 31, MAX_PARTS = 64, RUN = 64 };

typedef struct part {
    uint32_t bin[BINS];
    size_t above,
        equal;    /* its values beyond the prefix, and those to list that have it */
    size_t first; /* of its entries in the list */
} part;

typedef struct workspace {
    size_t parts;
    part *part;
    size_t *candidate, *chosen; /* indices: of v, and of the candidates */
    tally_real *value;          /* of the candidates */
} workspace;

/* The cut lies among the values whose magnitude >> shift is `prefix`. */
typedef struct selection {
    const tally_real *v;
    size_t n, parts;
    part *part;
    uint32_t prefix;
    unsigned shift;
    size_t wanted; /* entries that must have the prefix */
    size_t *index;
    tally_real *value; /* of the listed entries; may be NULL */
} selection;

static size_t kept_of(const tally_codec *k, size_t count)
{
    return tally_codec_share(((const codec_topk *)k->options)->k, count);
}

static size_t max_candidates(size_t c, size_t n)
{
    return tally_min(2 * c + BINS, n);
}

/* No bin can overflow. */
static size_t count_parts(size_t n)
{
    return tally_min(tally_max(tally_range_parts(n, 1), (n >> 31) + 1), MAX_PARTS);
}

static tally_status open(tally_codec *k)
{
    const size_t c = kept_of(k, k->most), m = max_candidates(c, k->most),
                 parts = count_parts(k->most);

    TALLY_TRY(tally_codec_allocate(k, sizeof(workspace) + parts * sizeof(part) +
                                          (m + c) * sizeof(size_t) +
                                          m * sizeof(tally_real)));
    workspace *w = k->inner;

    w->parts = parts;
    w->part = (void *)(w + 1);
    w->candidate = (void *)(w->part + parts);
    w->chosen = w->candidate + m;
    w->value = (void *)(w->chosen + c);
    return TALLY_OK;
}

static size_t bound(const tally_codec *k, size_t count)
{
    return tally_sparse_bytes(kept_of(k, count), count);
}

static double distortion(const tally_codec *k, size_t count)
{
    return 1 - (double)kept_of(k, count) / (double)count + 1e-6;
}

static uint32_t magnitude(tally_real v)
{
    return tally_float_bits((float)v) & 0x7fffffff;
}

static unsigned next_digit(const selection *s)
{
    return s->shift < DIGIT ? s->shift : DIGIT;
}

/* A bit for each of the first RUN of `left` values: set if its magnitude is at least `min`. */
static inline uint64_t find_at_least(const tally_real *v, size_t left, uint32_t min)
{
    typedef float floats __attribute__((vector_size(sizeof(float) * TALLY_LANES)));
    typedef int32_t integers __attribute__((vector_size(sizeof(floats))));

    uint64_t bits = 0;

    for (size_t i = 0; i < RUN && i < left; i += TALLY_LANES) {
        const integers x = (integers) __builtin_convertvector(
            tally_lanes_load(v + i, left - i), floats);

        bits |= tally_lanes_bits(__builtin_convertvector(
                    (x & INT32_MAX) > (int32_t)(min - 1), tally_lanes_mask))
                << i;
    }
    return left < RUN ? bits & ((UINT64_C(1) << left) - 1) : bits;
}

/* Zeros are counted apart: increments of one bin would wait for each other.  Once enough values lie
 * above a bin, it cannot hold the cut, and its count no longer matters. */
static void count_digits(const void *context, size_t p, size_t first, size_t end)
{
    const selection s = *(const selection *)context;
    const unsigned bits = next_digit(&s), shift = s.shift - bits;
    uint32_t *bin = s.part[p].bin, lowest = 0;
    size_t skipped = end - first, above = 0;

    memset(bin, 0, BINS * sizeof *bin);
    for (; first < end; first += RUN) {
        const uint32_t min = (s.prefix << bits | lowest) << shift;
        uint64_t rest = find_at_least(s.v + first, end - first, min ? min : 1);

        for (; rest; rest &= rest - 1, skipped--) {
            const size_t i = first + (size_t)__builtin_ctzll(rest);
            const uint32_t digit = (magnitude(s.v[i]) >> shift) - (s.prefix << bits);

            if (digit >> bits) continue;
            bin[digit]++;
            above += digit > lowest;
        }
        while (above >= s.wanted)
            above -= bin[++lowest];
    }
    if (s.prefix == 0) bin[0] += (uint32_t)skipped;
}

/* Extends the prefix by a digit, and returns how many values have it. */
static size_t refine(selection *s)
{
    enum { GROUP = 64 }; /* bins that are passed over at a time */

    const unsigned bits = next_digit(s);
    size_t count, digit = (size_t)1 << bits;

    tally_share_parts(s->n, s->parts, count_digits, s);
    for (size_t width = GROUP; width > 0;) {
        uint32_t of_part[MAX_PARTS];

        count = 0;
        for (size_t p = 0; p < s->parts; p++) {
            uint32_t sum = 0;

            for (size_t b = digit - width; b < digit; b++)
                sum += s->part[p].bin[b];
            count += of_part[p] = sum;
        }
        if (count >= s->wanted) {
            width /= GROUP;
            continue;
        }
        for (size_t p = 0; p < s->parts; p++)
            s->part[p].above += of_part[p];
        s->wanted -= count;
        digit -= width;
    }
    for (size_t p = 0; p < s->parts; p++)
        s->part[p].equal = s->part[p].bin[digit - 1];
    s->prefix = s->prefix << bits | (uint32_t)(digit - 1);
    s->shift -= bits;
    return count;
}

static void list_entries(const void *context, size_t p, size_t first, size_t end)
{
    const selection s = *(const selection *)context;
    size_t at = s.part[p].first, equal = s.part[p].equal;

    for (; first < end; first += RUN) {
        uint64_t passing = find_at_least(s.v + first, end - first,
                                         (s.prefix + (equal == 0)) << s.shift);

        for (; passing; passing &= passing - 1) {
            const size_t i = first + (size_t)__builtin_ctzll(passing);
            const bool has_prefix = magnitude(s.v[i]) >> s.shift == s.prefix;

            if (has_prefix && equal == 0) continue;
            equal -= has_prefix;
            if (s.value) s.value[at] = s.v[i];
            s.index[at++] = i;
        }
    }
}

/* s->index <- at most `limit` ascending indices, among which are those of the c greatest.
 * Returns their number. */
static size_t select_at_most(selection *s, size_t c, size_t limit)
{
    size_t equal, listed = 0;

    do
        equal = refine(s);
    while (c - s->wanted + equal > limit && s->shift > 0);
    if (s->shift == 0) equal = s->wanted;
    for (part *p = s->part; p < s->part + s->parts; p++) {
        p->first = listed;
        p->equal = tally_min(p->equal, equal);
        equal -= p->equal;
        listed += p->above + p->equal;
    }
    tally_share_parts(s->n, s->parts, list_entries, s);
    return listed;
}

/* Returns the ascending indices of the c greatest. */
static const size_t *select_greatest(const workspace *w, const tally_real *v, size_t n,
                                     size_t c)
{
    selection s = {v,
                   n,
                   tally_min(count_parts(n), w->parts),
                   w->part,
                   0,
                   MAGNITUDE_BITS,
                   c,
                   w->candidate,
                   w->value};

    for (size_t p = 0; p < s.parts; p++)
        s.part[p].above = 0;
    const size_t candidates = select_at_most(&s, c, max_candidates(c, n));

    if (candidates == c) return w->candidate;
    s = (selection){w->value, candidates, 1,        w->part,
                    s.prefix, s.shift,    s.wanted, w->chosen};
    s.part->above = c - s.wanted;
    select_at_most(&s, c, c);
    for (size_t j = 0; j < c; j++)
        w->chosen[j] = w->candidate[w->chosen[j]];
    return w->chosen;
}

static tally_status encode(tally_codec *k, tally_piece piece, const tally_real *v,
                           void *bytes, size_t *size)
{
    const size_t n = piece.count, c = kept_of(k, n);

    tally_sparse_write(v, select_greatest(k->inner, v, n, c), c, n, bytes);
    *size = bound(k, n);
    return TALLY_OK;
}

static tally_status decode(tally_codec *k, tally_piece piece, const void *bytes,
                           size_t size, tally_real *v)
{
    (void)size;
    return tally_sparse_read(k, bytes, kept_of(k, piece.count), piece.count, v);
}

const tally_codec_ops tally_codec_topk = {
    .about = {.name = "topk",
              .brief =
                  "top-k sparsification: the largest magnitudes, with their indices", .paper = "Aji, Heafield 2017, arXiv:1704.05021; Stich 2018, 1809.07599",
              .options = options,
              .options_size = sizeof(codec_topk),
              .brings = "provides largest_values"},
    .bytes = "4 c + ceil(c ceil(log2 n) / 8), c = ceil(k n)",
    .biased = true,
    .open = open,
    .bound = bound,
    .distortion = distortion,
    .encode = encode,
    .decode = decode,
    .close = tally_codec_free,
};
