/* chunk_topk.c — top-k within each chunk, with quantized values and entropy-coded indices.
 *
 *     for each chunk of n consecutive values:
 *         keep the c = ceil(k n) largest magnitudes; of equal ones the first
 *         quantize them, and code the gaps between their indices (kernels/bits/chunks.h)
 *
 * The compressor of Sarfi, Thérien, Lidin, Belilovsky, Communication Efficient LLM
 * Pre-training with SparseLoCo, 2025, arXiv:2508.15706.  Every part of the model gets the same
 * density, whatever the scale of its values.  Biased: it needs error feedback.
 *
 * Departures: a chunk is not a tile, and has its own levels.  The mean is over all ranks, where
 * the authors' code divides by the senders.
 *
 * Message: the size in bytes of every section but the last, then the sections, which threads
 * code independently.  A section is a stream of bits for consecutive chunks: each has its table
 * of levels, then c pairs of an index and a value.  NaN is larger than all values, and its
 * message is refused. */

#include "parallel/codec/chunk_topk.h"

#include "base/scalar.h"
#include "kernels/bits/half.h"
#include "kernels/vector/arrays.h"
#include "kernels/vector/ranges.h"
#include "kernels/vector/sign_bits.h"
#include "parallel/codec/codec.h"

#include <math.h>
#include <stddef.h>
#include <string.h>

static const tally_option options[] = {
    TALLY_OPTION(REAL, chunk_topk, k, "0.03125", "(0, 1]",
                 "fraction of each chunk's values to send"),
    TALLY_OPTION(COUNT, chunk_topk, chunk, "4096", "[1, 2147483647]",
                 "consecutive values per chunk; a chunk ends with its bucket"),
    TALLY_OPTION(CHOICE, chunk_topk, values, "two_bit", "two_bit|sign|sigma|fp32",
                 "a sign and one of two magnitudes; a sign; 2 bits in steps of 1.5 "
                 "standard deviations; or not quantized"),
    TALLY_OPTION(CHOICE, chunk_topk, indices, "rice", "rice|plain",
                 "Rice codes of the gaps, or log2(chunk) bits each"),
    TALLY_END,
};

/* The workspace for one chunk; the arrays follow it in k->inner. */
typedef struct workspace {
    size_t threads;
    /* magnitude: a chunk for each: the bits of |v| as a float, ordered like |v|. */
    int32_t *magnitude;
    int32_t *candidate; /* a chunk for each: the indices of values that may be kept */
    uint32_t *index;    /* of the kept values of all chunks, as are the next two */
    float *value;
    unsigned char *code;
} workspace;

static tally_status open(tally_codec *k)
{
    const chunk_topk *o = k->options;
    const size_t n = tally_min((size_t)o->chunk, k->most);
    const size_t c = tally_codec_share(o->k, n);
    const size_t chunks = tally_divide_up(k->most, (size_t)o->chunk);
    const size_t threads = tally_range_parts(chunks, n);

    TALLY_TRY(tally_codec_allocate(
        k, sizeof(workspace) + 2 * threads * n * sizeof(int32_t) +
               chunks * c * (sizeof(uint32_t) + sizeof(float) + 1)));
    workspace *w = k->inner;

    w->threads = threads;
    w->magnitude = (void *)(w + 1);
    w->candidate = w->magnitude + threads * n;
    w->index = (void *)(w->candidate + threads * n);
    w->value = (void *)(w->index + chunks * c);
    w->code = (void *)(w->value + chunks * c);
    return TALLY_OK;
}

static size_t max_bits(const chunk_topk *o, size_t n)
{
    return n ? tally_chunk_max_bits(format_of(o), tally_codec_share(o->k, n), n) : 0;
}

static size_t max_section_bytes(const chunk_topk *o, size_t count)
{
    const size_t chunk = (size_t)o->chunk;

    return tally_divide_up(
        count / chunk * max_bits(o, chunk) + max_bits(o, count % chunk), 8);
}

/* Does not fall as count grows, so a buffer for the longest piece holds any other. */
static size_t bound(const tally_codec *k, size_t count)
{
    const chunk_topk *o = k->options;
    const size_t n = section_values(o);

    return header_bytes(o, count) + count / n * max_section_bytes(o, n) +
           max_section_bytes(o, count % n);
}

static double distortion(const tally_codec *k, size_t count)
{
    const chunk_topk *o = k->options;

    (void)count;
    return o->values != TALLY_UNQUANTIZED ? 1 : (o->chunk > 1 ? 1 - o->k : 0) + 1e-6;
}

/* ---- selection ---- */

static size_t count_at_least(const int32_t *magnitude, size_t n, int32_t cut)
{
    uint32_t count = 0;

    for (size_t i = 0; i < n; i++)
        count += magnitude[i] >= cut;
    return count;
}

/* A cut with at least c magnitudes at or above it, and at most c above it.  It is built bit by
 * bit, in passes that vectorize. */
static int32_t find_cut(const int32_t *magnitude, size_t n, size_t c, size_t *above)
{
    int32_t cut = 0;

    *above = 0;
    for (int32_t bit = INT32_C(1) << 30; bit > 0; bit >>= 1) {
        const size_t count = count_at_least(magnitude, n, cut | bit);

        if (count <= c) *above = count;
        if (count == c) return (cut | bit) - 1;
        if (count > c) cut |= bit;
    }
    return cut;
}

/* At least c magnitudes reach the cut among the maxima of disjoint groups, and few more. */
static int32_t bound_cut(const int32_t *restrict magnitude, size_t n, size_t c,
                         int32_t *restrict maxima)
{
    const size_t groups = tally_round_up(2 * c, TALLY_SIGN_VALUES);
    size_t above;

    if (2 * groups > n) return 0;
    memcpy(maxima, magnitude, groups * sizeof *maxima);
    for (size_t at = groups; at + groups <= n; at += groups)
        for (size_t i = 0; i < groups; i++)
            maxima[i] = magnitude[at + i] > maxima[i] ? magnitude[at + i] : maxima[i];
    return find_cut(maxima, groups, c, &above);
}

/* Lists the magnitudes that reach `min` and moves them to the front.  Returns their number.
 * One that equals `min` and follows c others is never kept, so most of those are left out. */
static size_t keep_candidates(int32_t *magnitude, size_t n, size_t c, int32_t min,
                              int32_t *candidate)
{
    size_t count = 0, i = 0;

    for (; i + TALLY_SIGN_VALUES <= n; i += TALLY_SIGN_VALUES) {
        const int32_t below = min - (count < c);
        tally_lanes_mask reaches[TALLY_SIGN_VECTORS];

        for (size_t k = 0; k < TALLY_SIGN_VECTORS; k++) {
            int32_t x __attribute__((vector_size(sizeof(int32_t) * TALLY_LANES)));

            memcpy(&x, magnitude + i + k * TALLY_LANES, sizeof x);
            reaches[k] = __builtin_convertvector(x > below, tally_lanes_mask);
        }
        for (uint64_t bits = tally_sign_bits(reaches); bits; bits &= bits - 1)
            candidate[count++] = (int32_t)i + __builtin_ctzll(bits);
    }
    for (; i < n; i++)
        if (magnitude[i] >= min) candidate[count++] = (int32_t)i;
    for (i = 0; i < count; i++)
        magnitude[i] = magnitude[candidate[i]];
    return count;
}

static void select_largest(const workspace *w, const tally_real *v, size_t n, size_t c)
{
    int32_t *magnitude = w->magnitude;
    size_t above;

    for (size_t i = 0; i < n; i++)
        magnitude[i] = (int32_t)tally_float_bits(fabsf((float)v[i]));
    const int32_t min = bound_cut(magnitude, n, c, w->candidate);
    const int32_t cut = find_cut(
        magnitude, keep_candidates(magnitude, n, c, min, w->candidate), c, &above);

    for (size_t i = 0, j = 0, ties = c - above; j < c; i++) {
        const bool is_kept_tie = magnitude[i] == cut && ties > 0;

        w->index[j] = (uint32_t)w->candidate[i];
        w->value[j] = (float)v[w->candidate[i]];
        ties -= is_kept_tie;
        j += magnitude[i] > cut || is_kept_tie;
    }
}

/* The workspace of one chunk on one thread. */
static workspace workspace_of(const tally_codec *k, size_t thread, size_t chunk)
{
    const chunk_topk *o = k->options;
    const size_t n = tally_min((size_t)o->chunk, k->most),
                 c = tally_codec_share(o->k, n);
    workspace w = *(const workspace *)k->inner;

    w.magnitude += thread * n;
    w.candidate += thread * n;
    w.index += chunk * c;
    w.value += chunk * c;
    w.code += chunk * c;
    return w;
}

static void select_chunks(const void *coding, size_t thread, size_t first, size_t end)
{
    const tally_coding *c = coding;
    const chunk_topk *o = c->k->options;

    for (size_t i = first; i < end; i++) {
        const size_t at = i * (size_t)o->chunk,
                     n = tally_min((size_t)o->chunk, c->piece.count - at);
        const workspace w = workspace_of(c->k, thread, i);

        select_largest(&w, (const tally_real *)c->from + at, n,
                       tally_codec_share(o->k, n));
    }
}

/* ---- messages ---- */

typedef struct message {
    const tally_codec *k;
    size_t count, sections;
    unsigned char *bytes;
    size_t *last_size; /* of the last section */
} message;

typedef struct received {
    const chunk_topk *options;
    size_t count;
    const unsigned char *bytes;
    size_t size;
    tally_real *v;
} received;

/* Where a section starts if those before it have their maximum size. */
static unsigned char *spaced_start(const message *m, size_t section)
{
    const chunk_topk *o = m->k->options;

    return m->bytes + header_bytes(o, m->count) +
           section * max_section_bytes(o, section_values(o));
}

static void write_sections(const void *context, size_t first, size_t end)
{
    const message *m = context;
    const chunk_topk *o = m->k->options;
    const size_t chunk = (size_t)o->chunk, n = section_values(o);

    for (size_t s = first; s < end; s++) {
        tally_packer to = {.to = spaced_start(m, s)};

        for (size_t at = s * n; at < tally_min((s + 1) * n, m->count); at += chunk) {
            const workspace w = workspace_of(m->k, 0, at / chunk);
            const size_t count = tally_min(chunk, m->count - at);

            tally_chunk_write(format_of(o),
                              (tally_chunk_entries){w.index, w.value, w.code},
                              tally_codec_share(o->k, count), count, &to);
        }
        tally_pack_end(&to);
        const section_size size = (section_size)(to.to - spaced_start(m, s));

        if (s + 1 < m->sections)
            memcpy(m->bytes + s * sizeof size, &size, sizeof size);
        else
            *m->last_size = (size_t)size;
    }
}

static tally_status encode(tally_codec *k, tally_piece piece, const tally_real *v,
                           void *bytes, size_t *size)
{
    const chunk_topk *o = k->options;
    const size_t chunk = (size_t)o->chunk, chunks = tally_divide_up(piece.count, chunk);
    const size_t threads = ((const workspace *)k->inner)->threads;
    size_t last_size = 0;
    const message m = {k, piece.count, tally_divide_up(piece.count, section_values(o)),
                       bytes, &last_size};

    tally_share_parts(chunks, tally_min(tally_range_parts(chunks, chunk), threads),
                      select_chunks, &(tally_coding){k, piece, v});
    tally_share_range(m.sections, section_values(o), write_sections, &m);
    *size = header_bytes(o, piece.count);
    for (size_t s = 0; s < m.sections; s++) {
        const size_t n = s + 1 < m.sections ? stated_size(m.bytes, s) : last_size;

        memmove(m.bytes + *size, spaced_start(&m, s), n);
        *size += n;
    }
    return TALLY_OK;
}

static tally_status read_section(const chunk_topk *o, tally_bit_reader *from,
                                 size_t count, tally_real *v)
{
    const size_t chunk = (size_t)o->chunk;

    for (size_t i = 0; i < count; i += chunk)
        TALLY_TRY(read_chunk(o, from, tally_min(chunk, count - i), v + i));
    return check_section_end(from);
}

static tally_status read_sections(const void *context, size_t first, size_t end)
{
    const received *m = context;
    const size_t n = section_values(m->options);
    tally_bit_reader from = {0};

    for (size_t s = 0; s < end; s++) {
        TALLY_TRY(next_section(m->options, m->count, m->bytes, m->size, s, &from));
        if (s >= first)
            TALLY_TRY(read_section(m->options, &from, tally_min(n, m->count - s * n),
                                   m->v + s * n));
    }
    return TALLY_OK;
}

static tally_status decode(tally_codec *k, tally_piece piece, const void *bytes,
                           size_t size, tally_real *v)
{
    const chunk_topk *o = k->options;
    const size_t n = section_values(o);

    tally_vector_zero(piece.count, v);
    return tally_try_range(tally_divide_up(piece.count, n), n, read_sections,
                           &(received){o, piece.count, bytes, size, v});
}

const tally_codec_ops tally_codec_chunk_topk = {
    .about = {.name = "chunk_topk",
              .brief = "top-k per chunk, with 2-bit values and Rice-coded indices",
              .paper = "Sarfi et al. 2025, arXiv:2508.15706",
              .options = options,
              .options_size = sizeof(chunk_topk)},
    .bytes =
        "4 + c (2 + log2(4 / k)) / 8 per chunk of m values, c = ceil(k m), with the "
        "default coding",
    .biased = true,
    .variable = true,
    .open = open,
    .bound = bound,
    .distortion = distortion,
    .encode = encode,
    .decode = decode,
    .close = tally_codec_free,
};
