/* reference_file.c — OUT/reference.safetensors: the reference log-probabilities of a run on
 * preference pairs.
 *
 *     tokens_xxh3          U64, pairs: the hash of a pair's tokens, by which it is found
 *     log_probabilities    F64, pairs × 2: of the chosen and the rejected answer
 *
 * The metadata has the identifier of the run, the hash of the weights, and that of the values. */

#include "run/setup/reference_file.h"

#include "data/compare.h"
#include "data/holdout.h"
#include "model/weights/safetensors.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

static const char file_name[] = "reference.safetensors", hashes_name[] = "tokens_xxh3",
                  values_name[] = "log_probabilities";

/* A pair that cannot be read, as that of another host, is known by its place in this data set. */
static uint64_t hash_pair(const net_pairs *p, size_t i)
{
    const tally_split split = tally_stored_split_of(p->source, i);
    tally_sequence pair;

    if (tally_sequence_read(p->source, split,
                            i - tally_stored_span(p->source, split).first, &pair))
        return XXH3_64bits_withSeed(&(uint64_t){i}, sizeof(uint64_t), p->source->hash);
    return XXH3_64bits(pair.token, pair.count * sizeof *pair.token);
}

static uint64_t checksum(const tally_array *hashes, const tally_array *values)
{
    return XXH3_64bits_withSeed(values->data, values->bytes,
                                XXH3_64bits(hashes->data, hashes->bytes));
}

tally_status tally_reference_write(const net_pairs *p, const char *out,
                                   tally_reference_origin origin)
{
    char path[TALLY_PATH_MOST], text[3][17];
    TALLY_SCOPED uint64_t *hashes = tally_allocate(p->count, sizeof *hashes);
    TALLY_SCOPED void *bytes = NULL;
    const size_t shape[] = {p->count, 2};
    size_t n;

    if (!hashes) return TALLY_FAIL(MEMORY, "no memory for %zu pairs", p->count);
    for (size_t i = 0; i < p->count; i++)
        hashes[i] = hash_pair(p, i);
    const tally_array arrays[] = {
        {hashes_name, "U64", 1, shape, hashes,       p->count * sizeof *hashes      },
        {values_name, "F64", 2, shape, p->reference, p->count * sizeof *p->reference}
    };
    const uint64_t numbers[] = {origin.run, origin.weights,
                                checksum(arrays, arrays + 1)};

    for (size_t i = 0; i < 3; i++)
        snprintf(text[i], sizeof text[i], "%016" PRIx64, numbers[i]);
    TALLY_TRY(tally_safetensors_pack(
        arrays, 2,
        (const char *[]){"run", text[0], "weights", text[1], "xxh3", text[2], NULL},
        &bytes, &n));
    TALLY_TRY(tally_path(path, "%s/%s", out, file_name));
    return tally_file_replace(path, bytes, n);
}

/* ---- reading ---- */

typedef struct entry {
    uint64_t hash; /* first, for compare_hashes */
    double reference[2];
} entry;

/* Equal pairs may differ by rounding, so a pair in its old place gets its own values. */
static void look_up(net_pairs *p, entry *stored, size_t count)
{
    size_t same = 0;

    for (; same < p->count && same < count && stored[same].hash == hash_pair(p, same);
         same++)
        memcpy(p->reference[same], stored[same].reference, sizeof *p->reference);
    qsort(stored, count, sizeof *stored, tally_compare_uint64);
    for (size_t i = same; i < p->count; i++) {
        const entry *found = bsearch(&(uint64_t){hash_pair(p, i)}, stored, count,
                                     sizeof *stored, tally_compare_uint64);

        if (found) memcpy(p->reference[i], found->reference, sizeof *p->reference);
    }
}

static uint64_t number_of(const tally_safetensors *file, const char *key)
{
    const char *text = tally_safetensors_metadata(file, key);

    return text ? strtoull(text, NULL, 16) : 0;
}

static tally_status read_file(net_pairs *p, const char *path,
                              tally_reference_origin *origin)
{
    TALLY_SCOPED char *bytes = NULL;
    TALLY_SCOPED_SAFETENSORS file = {0};
    size_t n;

    TALLY_TRY(tally_file_read(path, SIZE_MAX / 2, &bytes, &n));
    const bool parses = tally_safetensors_parse(&file, path, bytes, n) == TALLY_OK;
    const tally_array *hashes =
                          parses ? tally_safetensors_find(&file, hashes_name) : NULL,
                      *values =
                          parses ? tally_safetensors_find(&file, values_name) : NULL;

    if (!hashes || !values || values->bytes != 2 * hashes->bytes ||
        checksum(hashes, values) != number_of(&file, "xxh3"))
        return TALLY_FAIL(
            CORRUPT, "%s is corrupt; remove it to compute the reference again", path);
    if (number_of(&file, "run") != origin->run) return TALLY_OK;
    const size_t count = hashes->bytes / sizeof(uint64_t);
    TALLY_SCOPED entry *stored = tally_allocate(count, sizeof *stored);

    if (!stored) return TALLY_FAIL(MEMORY, "no memory to read %s", path);
    for (size_t i = 0; i < count; i++) {
        memcpy(&stored[i].hash, (const char *)hashes->data + i * sizeof stored->hash,
               sizeof stored->hash);
        memcpy(stored[i].reference,
               (const char *)values->data + i * sizeof stored->reference,
               sizeof stored->reference);
    }
    origin->weights = number_of(&file, "weights");
    look_up(p, stored, count);
    return TALLY_OK;
}

tally_status tally_reference_read(net_pairs *p, const char *path,
                                  tally_reference_origin *origin)
{
    char file[TALLY_PATH_MOST];
    bool exists;

    for (int up = 0; up <= 3; up++) {
        TALLY_TRY(tally_path(file, "%s/%.*s%s", path, 3 * up, "../../../", file_name));
        TALLY_TRY(tally_file_look(file, &exists, NULL));
        if (exists) return read_file(p, file, origin);
    }
    return TALLY_OK;
}
