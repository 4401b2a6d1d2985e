/* summary.c — what a run records of its rows beside their fingerprints.
 *
 *     {"training": ..., "validation": ..., "test": ...,
 *      "orders": [HASH, HASH, HASH], "ends": [HASH, HASH], "trained": 180, "duplicates": 0.02} */

#include "data/split/summary.h"

#include "base/allocation.h"
#include "data/compare.h"
#include "data/source.h"
#include "data/split/renumbered.h"

#include <math.h>
#include <stdlib.h>

/* Sorts the rows. */
static double share_of_duplicates(tally_marked_rows *m)
{
    size_t count = 0;

    qsort(m->at, m->count, sizeof *m->at, tally_compare_uint64);
    for (size_t i = 0; i < m->count; i++)
        count += (i > 0 && m->at[i - 1].fingerprint == m->at[i].fingerprint) ||
                 (i + 1 < m->count && m->at[i + 1].fingerprint == m->at[i].fingerprint);
    return (double)count / (double)m->count;
}

static uint64_t fingerprint_of_original(const tally_source *s,
                                        const tally_marked_rows *m, uint64_t row)
{
    uint64_t swapped;

    return m->at[*tally_original_rows(s, TALLY_TRAIN, &row, 1, &swapped)].fingerprint;
}

static tally_status add_training_rows(tally_split_record *r,
                                      tally_rows_summary *summary,
                                      const tally_source *s, const tally_sampler *p)
{
    TALLY_SCOPED_MARKED_ROWS m = {0};
    TALLY_SCOPED_FINGERPRINTS trained = {0};
    TALLY_SCOPED bool *is_held_out =
        tally_allocate(s->train_count, sizeof *is_held_out);
    tally_sampler alone = *p;

    if (!is_held_out)
        return TALLY_FAIL(MEMORY, "no memory for a list of %zu samples",
                          s->train_count);
    TALLY_TRY(tally_marked_rows_read(&m, s, TALLY_TRAIN));
    if (!m.count) return TALLY_OK;
    alone.size = 1;
    for (uint64_t i = 0, row; p->held_out && i < p->validate_count; i++) {
        tally_sampler_rows(&alone, TALLY_VALIDATE, 0, i, 1, &row);
        is_held_out[row] = true;
    }
    for (size_t i = 0; i < m.count; i++)
        tally_fingerprints_add(is_held_out[i] ? &r->of[TALLY_VALIDATE] : &trained,
                               m.at[i].fingerprint);
    TALLY_TRY(tally_fingerprints_sort(&trained));
    tally_fingerprints_add_all(&r->of[TALLY_TRAIN], &trained);
    summary->order[TALLY_TRAIN] = m.order;
    summary->first = fingerprint_of_original(s, &m, 0);
    summary->last = fingerprint_of_original(s, &m, m.count - 1);
    summary->trained = tally_fingerprints_count(&trained);
    summary->duplicates = share_of_duplicates(&m);
    return TALLY_OK;
}

/* The source's own validation or test set, of which the sampler scores the first rows. */
static tally_status add_own_set(tally_split_record *r, tally_rows_summary *summary,
                                const tally_source *s, tally_split split, size_t scored)
{
    TALLY_SCOPED_MARKED_ROWS m = {0};

    TALLY_TRY(tally_marked_rows_read(&m, s, split));
    for (size_t i = scored; i < m.count; i++)
        tally_fingerprints_add(&r->of[TALLY_TEST], m.at[i].fingerprint);
    summary->order[split] = m.order;
    return TALLY_OK;
}

static json_t *print_summary(const tally_rows_summary *s)
{
    return json_pack("{s:[I, I, I], s:[I, I], s:I, s:f}", "orders",
                     (json_int_t)s->order[TALLY_TRAIN],
                     (json_int_t)s->order[TALLY_VALIDATE],
                     (json_int_t)s->order[TALLY_TEST], "ends", (json_int_t)s->first,
                     (json_int_t)s->last, "trained", (json_int_t)s->trained,
                     "duplicates", s->duplicates);
}

tally_status tally_rows_record_print(tally_split_record *r, const tally_source *s,
                                     const tally_sampler *p, json_t **json)
{
    tally_rows_summary summary = {0};

    TALLY_TRY(add_training_rows(r, &summary, s, p));
    TALLY_TRY(add_own_set(r, &summary, s, TALLY_VALIDATE, p->validate_count));
    TALLY_TRY(add_own_set(r, &summary, s, TALLY_TEST, p->test_count));
    json_auto_t *printed = tally_split_record_print(r);

    if (json_object_update_new(printed, print_summary(&summary)))
        return TALLY_FAIL(MEMORY, "no memory for a record of samples");
    *json = json_incref(printed);
    return TALLY_OK;
}

static uint64_t hash_at(const json_t *json, const char *key, size_t i)
{
    return (uint64_t)json_integer_value(json_array_get(json_object_get(json, key), i));
}

tally_rows_summary tally_rows_summary_parse(const json_t *json)
{
    tally_rows_summary s = {
        .first = hash_at(json, "ends", 0),
        .last = hash_at(json, "ends", 1),
        .trained = (uint64_t)json_integer_value(json_object_get(json, "trained")),
        .duplicates = json_number_value(json_object_get(json, "duplicates"))};

    for (size_t split = TALLY_TRAIN; split <= TALLY_TEST; split++)
        s.order[split] = hash_at(json, "orders", split);
    return s;
}

/* The share of duplicates estimates the probability that a new sample has one (Good-Turing).  The bound is three
 * standard deviations of the difference between two such shares. */
bool tally_duplicates_are_chance(const tally_rows_summary *earlier, size_t known,
                                 size_t count)
{
    const double p = earlier->duplicates, n = (double)count;
    const double variance =
        p * (1 - p) * (1 / n + 2 / fmax(1, (double)earlier->trained));

    return !known || (double)known / n <= p + 3 * sqrt(variance);
}
