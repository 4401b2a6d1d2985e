/* fingerprints.h — sets of 48-bit hashes, by which a run recognizes samples wherever they have moved. */

#ifndef TALLY_DATA_SPLIT_FINGERPRINTS_H
#define TALLY_DATA_SPLIT_FINGERPRINTS_H

#include "tally/source.h"

#include "base/strbuf.h"

#include <jansson.h>

/* The key of the record in a run's description, or in the schema of a text or a graph. */
#define TALLY_SAMPLES_KEY "samples"

/* In the schema of a text or a graph: an earlier run may have trained on what is now held out. */
#define TALLY_OVERLAP_KEY "overlaps_training"

enum {
    TALLY_RECORDED_SAMPLES_MAX =
        250000,           /* of one run; each takes 8 bytes of its manifests */
    TALLY_UNRECORDED = -1 /* in place of a split */
};

uint64_t tally_fingerprint(const void *bytes, size_t n, uint64_t seed);

/* Starts as {0}.  Sort it between adding and searching. */
typedef struct tally_fingerprints {
    tally_strbuf values; /* uint64_t */
} tally_fingerprints;

void tally_fingerprints_add(tally_fingerprints *f, uint64_t fingerprint);
void tally_fingerprints_add_all(tally_fingerprints *f, const tally_fingerprints *other);

/* Also removes duplicates.  Returns TALLY_MEMORY if an addition has failed. */
tally_status tally_fingerprints_sort(tally_fingerprints *f);
size_t tally_fingerprints_count(const tally_fingerprints *f);
bool tally_fingerprints_has(const tally_fingerprints *f, uint64_t fingerprint);
bool tally_fingerprints_intersect(const tally_fingerprints *a,
                                  const tally_fingerprints *b);

/* Sorts the set, and returns it as a string; NULL if out of memory. */
json_t *tally_fingerprints_print(tally_fingerprints *f);

/* Fills an empty set; NULL adds nothing.  Returns TALLY_FORMAT or TALLY_MEMORY. */
tally_status tally_fingerprints_parse(tally_fingerprints *f, const json_t *json);

void tally_fingerprints_close(tally_fingerprints *f);
#define TALLY_SCOPED_FINGERPRINTS                                                      \
    __attribute__((cleanup(tally_fingerprints_close))) tally_fingerprints

/* ---- a set for each split ---- */

typedef struct tally_split_record {
    tally_fingerprints of[3];
} tally_split_record;

/* The split of a sample, or TALLY_UNRECORDED.  One with a duplicate in training counts as trained. */
int tally_split_record_find(const tally_split_record *r, uint64_t fingerprint);

/* These work as for one set, with an object that has a key for each split. */
json_t *tally_split_record_print(tally_split_record *r);
tally_status tally_split_record_parse(tally_split_record *r, const json_t *json);

void tally_split_record_close(tally_split_record *r);
#define TALLY_SCOPED_SPLIT_RECORD                                                      \
    __attribute__((cleanup(tally_split_record_close))) tally_split_record

#endif
