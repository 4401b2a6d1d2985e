/* sparse.c — some values and where they stand. */

#include "parallel/codec/sparse.h"

#include "base/scalar.h"
#include "kernels/vector/arrays.h"
#include "kernels/vector/ranges.h"
#include "parallel/codec/pack.h"

#include <math.h>
#include <string.h>

size_t tally_sparse_bytes(size_t c, size_t n)
{
    return c * sizeof(float) + tally_packed_bytes(c, tally_packed_bits(n));
}

/* Threads take groups of 8 entries, whose indices fill whole bytes. */
enum { GROUP = 8, GROUP_COST = 256 /* in values of an elementwise loop */ };

typedef struct writing {
    const tally_real *v;
    const size_t *index;
    size_t c;
    unsigned bits;
    unsigned char *to;
} writing;

static void write_groups(const void *context, size_t first, size_t end)
{
    const writing w = *(const writing *)context;
    tally_packer packer = {.to = w.to + w.c * sizeof(float) + first * w.bits};

    for (size_t j = first * GROUP; j < tally_min(end * GROUP, w.c); j++) {
        float x = (float)w.v[w.index[j]];

        memcpy(w.to + j * sizeof x, &x, sizeof x);
        tally_pack(&packer, w.index[j], w.bits);
    }
    tally_pack_end(&packer);
}

void tally_sparse_write(const tally_real *v, const size_t *index, size_t c, size_t n,
                        void *bytes)
{
    tally_share_range(tally_divide_up(c, GROUP), GROUP_COST, write_groups,
                      &(writing){v, index, c, tally_packed_bits(n), bytes});
}

typedef struct reading {
    const char *name;
    const unsigned char *from;
    size_t c, n;
    tally_real *v;
} reading;

/* Starts a group early, for the index that precedes its own. */
static tally_status read_groups(const void *context, size_t first, size_t end)
{
    const reading r = *(const reading *)context;
    const unsigned bits = tally_packed_bits(r.n);
    tally_unpacker unpacker = {.from = r.from + r.c * sizeof(float) +
                                       (first ? first - 1 : 0) * bits};
    size_t least = 0; /* that the next index may be */

    for (size_t j = 0; first > 0 && j < GROUP; j++)
        least = tally_unpack(&unpacker, bits) + 1;
    for (size_t j = first * GROUP; j < tally_min(end * GROUP, r.c); j++) {
        size_t i = tally_unpack(&unpacker, bits);
        float x;

        memcpy(&x, r.from + j * sizeof x, sizeof x);
        if (i < least || i >= r.n)
            return TALLY_FAIL(
                FORMAT, "compressor %s: entry %zu has index %zu, expected %zu to %zu",
                r.name, j, i, least, r.n - 1);
        if (!isfinite(x))
            return TALLY_FAIL(FORMAT, "compressor %s: entry %zu is not finite", r.name,
                              j);
        if (r.v) r.v[i] = (tally_real)x;
        least = i + 1;
    }
    if (tally_unpack_ended(&unpacker)) return TALLY_OK;
    return TALLY_FAIL(FORMAT, "compressor %s: bits are set beyond the %zu entries",
                      r.name, r.c);
}

tally_status tally_sparse_read(const tally_codec *k, const void *bytes, size_t c,
                               size_t n, tally_real *v)
{
    if (v) tally_vector_zero(n, v);
    return tally_try_range(tally_divide_up(c, GROUP), GROUP_COST, read_groups,
                           &(reading){k->ops->about.name, bytes, c, n, v});
}
