/* fingerprints.c — sets of 48-bit hashes, by which a run recognizes samples wherever they have moved.
 *
 * A set is stored in base64, in ascending order, with the least significant byte of each hash first. */

#include "data/split/fingerprints.h"

#include "data/compare.h"
#include "data/files/base64.h"
#include "data/files/list.h"

#include <stdlib.h>
#include <xxhash.h>

enum { BYTES = 6 };

uint64_t tally_fingerprint(const void *bytes, size_t n, uint64_t seed)
{
    return XXH3_64bits_withSeed(bytes, n, seed) >> (64 - 8 * BYTES);
}

void tally_fingerprints_add(tally_fingerprints *f, uint64_t fingerprint)
{
    tally_strbuf_add(&f->values, &fingerprint, sizeof fingerprint);
}

void tally_fingerprints_add_all(tally_fingerprints *f, const tally_fingerprints *other)
{
    if (other->values.n)
        tally_strbuf_add(&f->values, other->values.at, other->values.n);
}

size_t tally_fingerprints_count(const tally_fingerprints *f)
{
    return f->values.n / sizeof(uint64_t);
}

tally_status tally_fingerprints_sort(tally_fingerprints *f)
{
    const size_t count = tally_fingerprints_count(f);
    uint64_t *value = f->values.at;
    size_t kept = 0;

    if (count) qsort(value, count, sizeof *value, tally_compare_uint64);
    for (size_t i = 0; i < count; i++)
        if (!kept || value[i] != value[kept - 1]) value[kept++] = value[i];
    f->values.n = kept * sizeof *value;
    return tally_strbuf_status(&f->values);
}

bool tally_fingerprints_has(const tally_fingerprints *f, uint64_t fingerprint)
{
    return f->values.n &&
           bsearch(&fingerprint, f->values.at, tally_fingerprints_count(f),
                   sizeof fingerprint, tally_compare_uint64);
}

bool tally_fingerprints_intersect(const tally_fingerprints *a,
                                  const tally_fingerprints *b)
{
    const uint64_t *value = a->values.at;

    for (size_t i = 0; i < tally_fingerprints_count(a); i++)
        if (tally_fingerprints_has(b, value[i])) return true;
    return false;
}

json_t *tally_fingerprints_print(tally_fingerprints *f)
{
    TALLY_SCOPED_STRBUF bytes = {0};

    if (tally_fingerprints_sort(f)) return NULL;
    const uint64_t *value = f->values.at;
    const size_t n = BYTES * tally_fingerprints_count(f);

    if (!n) return json_string("");
    uint8_t *to = tally_strbuf_extend(&bytes, n);

    if (!to) return NULL;
    for (size_t i = 0; i < n; i++)
        to[i] = (uint8_t)(value[i / BYTES] >> (8 * (i % BYTES)));
    return tally_base64_encode(to, n);
}

tally_status tally_fingerprints_parse(tally_fingerprints *f, const json_t *json)
{
    TALLY_SCOPED_STRBUF bytes = {0};

    if (!json_string_length(json)) return TALLY_OK;
    const bool is_valid = tally_base64_decode(json_string_value(json), &bytes);
    const uint8_t *from = bytes.at;

    TALLY_TRY(tally_strbuf_status(&bytes));
    if (!is_valid || bytes.n % BYTES)
        return TALLY_FAIL(FORMAT, "the run's record of its samples is damaged");
    for (size_t first = 0; first < bytes.n; first += BYTES) {
        uint64_t value = 0;

        for (size_t k = 0; k < BYTES; k++)
            value |= (uint64_t)from[first + k] << (8 * k);
        tally_fingerprints_add(f, value);
    }
    return tally_strbuf_status(&f->values);
}

void tally_fingerprints_close(tally_fingerprints *f)
{
    tally_strbuf_close(&f->values);
}

/* ---- a set for each split ---- */

int tally_split_record_find(const tally_split_record *r, uint64_t fingerprint)
{
    for (int split = TALLY_TRAIN; split <= TALLY_TEST; split++)
        if (tally_fingerprints_has(&r->of[split], fingerprint)) return split;
    return TALLY_UNRECORDED;
}

json_t *tally_split_record_print(tally_split_record *r)
{
    json_auto_t *json = json_object();

    for (int split = TALLY_TRAIN; split <= TALLY_TEST; split++)
        if (json_object_set_new(json, tally_split_words[split],
                                tally_fingerprints_print(&r->of[split])))
            return NULL;
    return json_incref(json);
}

tally_status tally_split_record_parse(tally_split_record *r, const json_t *json)
{
    for (int split = TALLY_TRAIN; split <= TALLY_TEST; split++)
        TALLY_TRY(tally_fingerprints_parse(
            &r->of[split], json_object_get(json, tally_split_words[split])));
    return TALLY_OK;
}

void tally_split_record_close(tally_split_record *r)
{
    for (int split = TALLY_TRAIN; split <= TALLY_TEST; split++)
        tally_fingerprints_close(&r->of[split]);
}
