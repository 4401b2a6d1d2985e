/* gzip.c — decompresses gzip data that arrives in pieces.
 *
 *     member:  1F 8B | 08 | flags | ... | deflate | CRC-32 | length mod 2^32
 *
 * Deutsch, GZIP file format specification 4.3, 1996, RFC 1952.  A file is one or more
 * members, as pigz and bgzip write them, and only zeros may follow, with which
 * tar fills its last block. */

#define ZLIB_CONST
#include "data/io/gzip.h"

#include "base/scalar.h"
#include "data/io/unpack.h"

#include <stdlib.h>
#include <string.h>
#include <zlib.h>

/* Bytes per call of zlib, which counts in 32 bits; the bomb check runs after each. */
enum { MAX_PIECE = 1 << 24 };

struct tally_gzip {
    z_stream z;
    const char *name;
    tally_gzip_input *more;
    void *context;
    const uint8_t *input;
    size_t available;            /* bytes at `input` */
    uint64_t consumed, produced; /* over all members */
    bool ended;
};

tally_status tally_gzip_open(tally_gzip **g, const char *name, const uint8_t *first,
                             size_t count, tally_gzip_input *more, void *context)
{
    *g = malloc(sizeof **g);
    if (*g) {
        **g = (tally_gzip){.name = name,
                           .more = more,
                           .context = context,
                           .input = first,
                           .available = count};
        if (inflateInit2(&(*g)->z, 16 + MAX_WBITS) == Z_OK) return TALLY_OK;
    }
    free(*g);
    *g = NULL;
    return TALLY_FAIL(MEMORY, "%s: no memory to decompress it", name);
}

void tally_gzip_close(tally_gzip *g)
{
    if (g) inflateEnd(&g->z);
    free(g);
}

static tally_status refill(tally_gzip *g)
{
    if (g->available > 0 || !g->more) return TALLY_OK;
    return g->more(g->context, &g->input, &g->available);
}

/* zlib has consumed a wrong checksum or length up to its last byte. */
static tally_status refuse(const tally_gzip *g, int code)
{
    const char *reason = g->z.msg ? g->z.msg : "no deflate data";
    const unsigned long long at = g->consumed;

    if (code == Z_MEM_ERROR)
        return TALLY_FAIL(MEMORY, "%s: no memory to decompress it", g->name);
    if (strcmp(reason, "incorrect data check") == 0)
        return TALLY_FAIL(
            FORMAT, "%s: the CRC-32 at byte %llu does not match the decompressed data",
            g->name, at - 4);
    if (strcmp(reason, "incorrect length check") == 0)
        return TALLY_FAIL(
            FORMAT, "%s: the length at byte %llu is not %lu, the decompressed size",
            g->name, at - 4, g->z.total_out);
    return TALLY_FAIL(FORMAT, "%s: corrupt gzip data at byte %llu: %s", g->name, at,
                      reason);
}

static tally_status next_member(tally_gzip *g)
{
    const uint64_t end = g->consumed;

    TALLY_TRY(refill(g));
    while (g->available && *g->input == 0) {
        g->input++;
        g->available--;
        g->consumed++;
        TALLY_TRY(refill(g));
    }
    g->ended = g->available == 0;
    if (!g->ended && (*g->input != 0x1f || g->consumed > end))
        return TALLY_FAIL(FORMAT, "%s: garbage follows its gzip member, from byte %llu",
                          g->name, (unsigned long long)end);
    inflateReset(&g->z);
    return TALLY_OK;
}

tally_status tally_gzip_read(tally_gzip *g, uint8_t *to, size_t capacity, size_t *got)
{
    for (*got = 0; *got < capacity && !g->ended;) {
        TALLY_TRY(refill(g));
        if (g->available == 0)
            return TALLY_FAIL(FORMAT,
                              "%s: the file ends inside its gzip member, at byte %llu",
                              g->name, (unsigned long long)g->consumed);
        g->z.next_in = g->input;
        g->z.avail_in = (uInt)tally_min(g->available, MAX_PIECE);
        g->z.next_out = to + *got;
        g->z.avail_out = (uInt)tally_min(capacity - *got, MAX_PIECE);
        const int code = inflate(&g->z, Z_NO_FLUSH);
        const size_t in = (size_t)(g->z.next_in - g->input);
        const size_t out = (size_t)(g->z.next_out - to) - *got;

        g->input += in;
        g->available -= in;
        g->consumed += in;
        g->produced += out;
        *got += out;
        if (code != Z_OK && code != Z_BUF_ERROR && code != Z_STREAM_END)
            return refuse(g, code);
        TALLY_TRY(tally_unpack_check(g->name, g->consumed, g->produced));
        if (code == Z_STREAM_END) TALLY_TRY(next_member(g));
    }
    return TALLY_OK;
}
