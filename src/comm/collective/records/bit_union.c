/* bit_union.c — the ranks compare a hash of their sets.  If these differ, they all-gather run-length codes,
 * or all-reduce the words if that takes fewer bytes.
 *
 * A code is a list of LEB128 numbers, which 0 ends.  A run of set bits is 1 + 2 gap if it has one bit, and
 * otherwise 2 + 2 gap and its length. */

#include "comm/collective/records/bit_union.h"

#include "tally/process_group.h"

#include "base/allocation.h"
#include "base/scalar.h"
#include "comm/comm.h"
#include "comm/progress.h"

#include <xxhash.h>

/* Without bytes, its length is only counted. */
typedef struct code {
    unsigned char *bytes;
    size_t capacity, length;
} code;

static void put_number(code *c, size_t number)
{
    do {
        const unsigned char more = number > 0x7f ? 0x80 : 0;

        if (c->bytes) c->bytes[c->length] = (number & 0x7f) | more;
        c->length++;
        number >>= 7;
    } while (number);
}

static size_t take_number(code *c)
{
    size_t number = 0;

    for (unsigned shift = 0; c->length < c->capacity && shift < 64; shift += 7) {
        const unsigned char byte = c->bytes[c->length++];

        number |= (size_t)(byte & 0x7f) << shift;
        if (byte < 0x80) break;
    }
    return number;
}

/* The first bit from `at` on that has this value, or else 64 count. */
static size_t find_bit(const uint64_t *words, size_t count, size_t at, bool value)
{
    for (; at < 64 * count; at += 64 - at % 64) {
        const uint64_t rest = (value ? words[at / 64] : ~words[at / 64]) >> at % 64;

        if (rest) return at + (size_t)__builtin_ctzll(rest);
    }
    return 64 * count;
}

/* Stops once the code exceeds its capacity. */
static void encode(const uint64_t *words, size_t count, code *c)
{
    for (size_t end = 0; c->length <= c->capacity;) {
        const size_t first = find_bit(words, count, end, true), gap = first - end;

        if (first == 64 * count) return;
        end = find_bit(words, count, first, false);
        const bool is_long = end - first > 1;

        put_number(c, 1 + 2 * gap + is_long);
        if (is_long) put_number(c, end - first);
    }
}

static void add_runs(code c, uint64_t *words, size_t count)
{
    for (size_t at = 0, head; (head = take_number(&c)) > 0;) {
        at += (head - 1) / 2;
        const size_t end = tally_min(at + (head % 2 ? 1 : take_number(&c)), 64 * count);

        for (size_t n; at < end; at += n) {
            n = tally_min(end - at, 64 - at % 64);
            words[at / 64] |= UINT64_MAX >> (64 - n) << at % 64;
        }
    }
}

static tally_status reduce(tally_comm *c, reduce_workspace *kept, tally_pg_dtype type,
                           tally_pg_reduction how, void *values, size_t count)
{
    const tally_pg_call call = {TALLY_PG_ALL_REDUCE, type, how};

    if (c->size == 1) return TALLY_OK;
    TALLY_SCOPED_PROGRESS(c);
    return reduce_by_messages(c, kept, &call, values, count);
}

/* length: that of the longest code. */
static tally_status gather_runs(tally_comm *c, uint64_t *words, size_t count,
                                size_t length)
{
    const size_t ranks = (size_t)c->size;
    TALLY_SCOPED unsigned char *codes = tally_allocate(ranks + 1, length);

    if (!codes) return TALLY_FAIL(MEMORY, "no memory for codes of %zu bytes", length);
    code own = {codes + ranks * length, length};

    encode(words, count, &own);
    TALLY_TRY(comm_gather_all(c, own.bytes, length, codes));
    for (size_t rank = 0; rank < ranks; rank++)
        add_runs((code){codes + rank * length, length}, words, count);
    return TALLY_OK;
}

tally_status bit_union_of_flags(tally_comm *c, reduce_workspace *kept, uint8_t *flags,
                                size_t count)
{
    return reduce(c, kept, TALLY_PG_UINT8, TALLY_PG_BOR, flags, count);
}

tally_status bit_union(tally_comm *c, reduce_workspace *kept, uint64_t *words,
                       size_t count)
{
    if (c->size == 1 || count == 0) return TALLY_OK;
    /* A rank sends n - 1 codes, or 2 (n - 1) / n times the words. */
    const size_t bytes = count * sizeof *words, limit = 2 * bytes / (size_t)c->size;
    const uint64_t hash = XXH3_64bits(words, bytes);
    code counted = {NULL, limit};

    encode(words, count, &counted);
    uint64_t most[] = {hash, ~hash, counted.length};

    TALLY_TRY(reduce(c, kept, TALLY_PG_UINT64, TALLY_PG_MAX, most, 3));
    if (most[0] == ~most[1]) return TALLY_OK;
    if (most[2] < limit) return gather_runs(c, words, count, most[2]);
    return reduce(c, kept, TALLY_PG_UINT64, TALLY_PG_BOR, words, count);
}
