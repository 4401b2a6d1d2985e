/* ragged.c — blocks of rows that differ in length.
 *
 *     hash of n rows = sum over i of XXH3(row i) BASE^(n - 1 - i)    mod 2^64 */

#include "data/units/ragged.h"

#include <xxhash.h>

uint64_t tally_row_hash_join(uint64_t hash, uint64_t more, uint64_t rows)
{
    for (uint64_t power = UINT64_C(0x9e3779b97f4a7c15); rows;
         rows >>= 1, power *= power)
        if (rows & 1) hash *= power;
    return hash + more;
}

static uint64_t hash_end(const tally_strbuf *array, size_t bytes, uint64_t seed)
{
    return array->n && bytes
               ? XXH3_64bits_withSeed((const char *)array->at + array->n - bytes, bytes,
                                      seed)
               : seed;
}

tally_status tally_ragged_end_row(tally_ragged_writer *w, uint64_t key)
{
    tally_strbuf *starts = &w->array[TALLY_RAGGED_STARTS];
    size_t bytes = 0;

    if (w->rows++ == 0) tally_strbuf_add(starts, &w->ids, sizeof w->ids);
    for (size_t i = 0; i < TALLY_BLOCK_ARRAYS; i++) {
        TALLY_TRY(tally_strbuf_status(&w->array[i]));
        bytes += w->array[i].n;
    }
    const size_t n = w->array[TALLY_RAGGED_IDS].n / sizeof(uint32_t) -
                     (w->ids - *(const uint64_t *)starts->at);

    key = hash_end(&w->array[TALLY_RAGGED_IDS], n * sizeof(uint32_t), key);
    key = hash_end(&w->array[TALLY_RAGGED_VALUES], n * sizeof(tally_real), key);
    w->hash = tally_row_hash_join(w->hash, key, 1);
    w->ids += n;
    tally_strbuf_add(starts, &w->ids, sizeof w->ids);
    TALLY_TRY(tally_strbuf_status(starts));
    return bytes < w->block_bytes ? TALLY_OK : tally_ragged_flush(w);
}

tally_status tally_ragged_flush(tally_ragged_writer *w)
{
    tally_block_array arrays[TALLY_BLOCK_ARRAYS];
    const size_t rows = w->rows;

    if (!w->to) return TALLY_OK;
    for (size_t i = 0; i < TALLY_BLOCK_ARRAYS; i++) {
        arrays[i] =
            (tally_block_array){tally_strbuf_text(&w->array[i]).at, w->array[i].n};
        w->array[i].n = 0;
    }
    w->rows = 0;
    return tally_unit_add_block(w->to, rows, arrays, TALLY_BLOCK_ARRAYS);
}

void tally_ragged_close(tally_ragged_writer *w)
{
    for (size_t i = 0; i < TALLY_BLOCK_ARRAYS; i++)
        tally_strbuf_close(&w->array[i]);
    *w = (tally_ragged_writer){0};
}
