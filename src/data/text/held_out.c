/* held_out.c — keeps the held-out end of a text when the text changes.
 *
 *     "samples": [{"validation": BYTES, "test": BYTES, "passage": HASH, "options": ..., "anchors": ...}]
 *
 * The schema has such a record for each text that the weights have been trained on.  A rolling hash finds the
 * held-out passage in a changed text, all the rest of which is for training.  If the passage has changed itself,
 * the anchors, short pieces from all over the training text, tell whether the new end has been trained on. */

#include "data/text/held_out.h"

#include "base/allocation.h"
#include "base/scalar.h"
#include "data/json.h"
#include "data/split/fingerprints.h"

enum {
    ANCHORS = 1024,
    ANCHOR_BYTES = 32,
    RELATED_ONE_IN = 16, /* unrelated texts have fewer anchors in common */
    FILTER_SIZE = 1 << 16
};

static const uint64_t multiplier = 0x9e3779b97f4a7c15;

static size_t held_out_bytes(const tally_divided_text *t)
{
    return t->bytes[TALLY_VALIDATE] + t->bytes[TALLY_TEST];
}

static size_t all_bytes(const tally_divided_text *t)
{
    return t->bytes[TALLY_TRAIN] + held_out_bytes(t);
}

/* ---- a window that moves toward the start of the text ---- */

typedef struct window {
    const char *at;
    size_t n;
    uint64_t sum, power; /* sum of at[i] multiplier^i, and multiplier^n */
} window;

static window window_at(const char *at, size_t n)
{
    window w = {at, n, 0, 1};

    for (size_t i = 0; i < n; i++, w.power *= multiplier)
        w.sum += (uint8_t)at[i] * w.power;
    return w;
}

static void move_back(window *w)
{
    w->at--;
    w->sum = w->sum * multiplier + (uint8_t)w->at[0] - (uint8_t)w->at[w->n] * w->power;
}

/* It has the size of a fingerprint. */
static uint64_t hash_of(window w)
{
    return w.sum * multiplier >> 16;
}

/* ---- the passage ---- */

static size_t count_at(const json_t *record, const char *key)
{
    return (size_t)json_integer_value(json_object_get(record, key));
}

static json_int_t hash_options(const tally_text *o)
{
    return (json_int_t)tally_fingerprint(&o->validate, sizeof o->validate,
                                         o->test != NULL);
}

/* Its last occurrence, or NULL. */
static const char *find_passage(const tally_divided_text *t, const json_t *record)
{
    const size_t n = count_at(record, "validation") + count_at(record, "test");
    const uint64_t hash =
        (uint64_t)json_integer_value(json_object_get(record, "passage"));

    if (!n || n >= all_bytes(t)) return NULL;
    for (window w = window_at(t->at + all_bytes(t) - n, n);; move_back(&w)) {
        if (hash_of(w) == hash) return w.at;
        if (w.at == t->at) return NULL;
    }
}

static tally_status move_to_end(tally_divided_text *t, const char *passage,
                                const json_t *record)
{
    const size_t total = all_bytes(t), first = (size_t)(passage - t->at);

    t->bytes[TALLY_VALIDATE] = count_at(record, "validation");
    t->bytes[TALLY_TEST] = count_at(record, "test");
    t->bytes[TALLY_TRAIN] = total - held_out_bytes(t);
    const size_t n = held_out_bytes(t);
    TALLY_SCOPED char *copy = tally_allocate(n, 1);

    if (!copy) return TALLY_FAIL(MEMORY, "no memory for %zu bytes of text", n);
    memcpy(copy, passage, n);
    memmove(t->at + first, passage + n, total - first - n);
    memcpy(t->at + total - n, copy, n);
    return TALLY_OK;
}

/* ---- the anchors ---- */

/* An anchor begins with a line if it can, since the lines may be reordered. */
static json_t *print_anchors(const tally_divided_text *t)
{
    const size_t n = t->bytes[TALLY_TRAIN], step = tally_max(n / ANCHORS, ANCHOR_BYTES);
    TALLY_SCOPED_FINGERPRINTS anchors = {0};

    for (size_t i = 0; i + step + ANCHOR_BYTES <= n; i += step) {
        const char *newline = memchr(t->at + i, '\n', step);

        tally_fingerprints_add(
            &anchors,
            hash_of(window_at(newline ? newline + 1 : t->at + i, ANCHOR_BYTES)));
    }
    return tally_fingerprints_print(&anchors);
}

/* Sets *has_overlap if the text is a version of the recorded one, with an anchor in its held-out part. */
static tally_status find_anchors(const tally_divided_text *t, const json_t *record,
                                 bool *has_overlap)
{
    TALLY_SCOPED_FINGERPRINTS anchors = {0}, found = {0};
    TALLY_SCOPED bool *may_match = tally_allocate(FILTER_SIZE, sizeof *may_match);
    bool is_held_out = false;

    if (!may_match) return TALLY_FAIL(MEMORY, "no memory to compare two texts");
    if (held_out_bytes(t) < ANCHOR_BYTES) return TALLY_OK;
    TALLY_TRY(tally_fingerprints_parse(&anchors, json_object_get(record, "anchors")));
    for (size_t i = 0; i < tally_fingerprints_count(&anchors); i++)
        may_match[((const uint64_t *)anchors.values.at)[i] % FILTER_SIZE] = true;
    for (window w = window_at(t->at + all_bytes(t) - ANCHOR_BYTES, ANCHOR_BYTES);
         w.at > t->at; move_back(&w)) {
        const bool is_in_training = w.at < t->at + t->bytes[TALLY_TRAIN];

        if (is_in_training && !is_held_out) return TALLY_OK;
        if (!may_match[hash_of(w) % FILTER_SIZE] ||
            !tally_fingerprints_has(&anchors, hash_of(w)))
            continue;
        is_held_out = true;
        tally_fingerprints_add(&found, hash_of(w));
    }
    TALLY_TRY(tally_fingerprints_sort(&found));
    *has_overlap |= tally_fingerprints_count(&found) * RELATED_ONE_IN >
                    tally_fingerprints_count(&anchors);
    return TALLY_OK;
}

/* ---- the records ---- */

static json_t *print_record(const tally_divided_text *t, const tally_text *o)
{
    const window passage = window_at(t->at + t->bytes[TALLY_TRAIN], held_out_bytes(t));

    return json_pack("{s:I, s:I, s:I, s:I, s:o}", "validation",
                     (json_int_t)t->bytes[TALLY_VALIDATE], "test",
                     (json_int_t)t->bytes[TALLY_TEST], "passage",
                     (json_int_t)hash_of(passage), "options", hash_options(o),
                     "anchors", print_anchors(t));
}

/* The newest record whose passage the text has counts, and the new record replaces it.  An older one was checked
 * when that passage was chosen. */
static tally_status follow_records(tally_divided_text *t, const tally_text *o,
                                   json_t *records, bool *has_overlap)
{
    for (size_t i = json_array_size(records); i-- > 0;) {
        const json_t *record = json_array_get(records, i);
        const bool has_same_options =
            json_integer_value(json_object_get(record, "options")) == hash_options(o);
        const char *passage = has_same_options ? find_passage(t, record) : NULL;

        if (!passage) continue;
        TALLY_TRY(move_to_end(t, passage, record));
        for (size_t later = i + 1; later < json_array_size(records); later++)
            TALLY_TRY(find_anchors(t, json_array_get(records, later), has_overlap));
        json_array_remove(records, i);
        return TALLY_OK;
    }
    for (size_t i = 0; i < json_array_size(records); i++)
        TALLY_TRY(find_anchors(t, json_array_get(records, i), has_overlap));
    return TALLY_OK;
}

tally_status tally_text_keep_held_out(tally_divided_text *t, const tally_text *o,
                                      const char *schema, json_t **keys)
{
    json_auto_t *stored = schema && strstr(schema, TALLY_SAMPLES_KEY)
                              ? json_loads(schema, JSON_ALLOW_NUL, NULL)
                              : NULL;
    json_t *earlier = json_object_get(stored, TALLY_SAMPLES_KEY);
    json_auto_t *records = json_is_array(earlier) ? json_incref(earlier) : json_array();
    bool has_overlap = false;

    TALLY_TRY(follow_records(t, o, records, &has_overlap));
    json_auto_t *own = print_record(t, o);
    const bool is_listed =
        json_equal(own, json_array_get(records, json_array_size(records) - 1));

    *keys = !is_listed && json_array_append(records, own)
                ? NULL
                : json_pack("{s:O, s:o*}", TALLY_SAMPLES_KEY, records,
                            TALLY_OVERLAP_KEY, has_overlap ? json_true() : NULL);
    return *keys ? TALLY_OK
                 : TALLY_FAIL(MEMORY, "no memory for the schema of the data");
}
