/* delta.c — a table of records, encoded as the bytes in which each differs from the one before.
 *
 *     code    the first record, and then until the table is full:
 *             number of unchanged bytes | number of changed bytes | those bytes
 *
 * The numbers are LEB128.  Equal records cost nothing, and a field that the consecutive ranks of a
 * host share costs a few bytes for each host. */

#include "comm/collective/records/delta.h"

#include <string.h>

static size_t put_number(size_t number, unsigned char *code, size_t used)
{
    do {
        if (code)
            code[used] = (unsigned char)(number % 128 + (number >= 128 ? 128 : 0));
        used++;
        number /= 128;
    } while (number);
    return used;
}

static size_t take_number(const unsigned char **code)
{
    size_t number = 0;

    for (size_t unit = 1;; unit *= 128) {
        const size_t byte = *(*code)++;

        number += byte % 128 * unit;
        if (byte < 128) return number;
    }
}

size_t tally_delta_encode(const unsigned char *table, size_t bytes, size_t record,
                          unsigned char *code)
{
    size_t used = record;

    if (code) memcpy(code, table, record);
    for (size_t at = record, end; at < bytes; at = end) {
        size_t first = at;

        while (first < bytes && table[first] == table[first - record])
            first++;
        for (end = first; end < bytes && table[end] != table[end - record];)
            end++;
        used = put_number(end - first, code, put_number(first - at, code, used));
        if (code) memcpy(code + used, table + first, end - first);
        used += end - first;
    }
    return used;
}

void tally_delta_decode(const unsigned char *code, size_t bytes, size_t record,
                        unsigned char *table)
{
    memcpy(table, code, record);
    code += record;
    for (size_t at = record; at < bytes;) {
        const size_t first = at + take_number(&code), changed = take_number(&code);

        /* The unchanged bytes are periodic, so each copy may be twice as long as the last. */
        for (size_t back = record; at < first; back *= 2) {
            const size_t n = first - at < back ? first - at : back;

            memcpy(table + at, table + at - back, n);
            at += n;
        }
        memcpy(table + at, code, changed);
        code += changed;
        at += changed;
    }
}
