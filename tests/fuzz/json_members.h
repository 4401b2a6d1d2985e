/* json_members.h — compares the cells of a JSON object with what Jansson parses and prints. */

#ifndef TEST_FUZZ_JSON_MEMBERS_H
#define TEST_FUZZ_JSON_MEMBERS_H

#include "base/allocation.h"
#include "data/json.h"
#include "data/rows/arrow.h"
#include "data/rows/members.h"

/* DIRECT: the same cells, without a call of Jansson's parser. */
typedef enum outcome { DIFFERENT, REFUSED, PARSED, DIRECT } outcome;

static inline bool has_same_cells(const tally_json_members *m, json_t *object)
{
    json_auto_t *cells = json_object();
    const char *key;
    json_t *value;

    for (size_t i = 0; i < m->count; i++)
        json_object_setn_new(cells, m->at[i].key.at, m->at[i].key.n,
                             json_stringn(m->at[i].value.at, m->at[i].value.n));
    void *own = json_object_iter(cells);

    json_object_foreach(object, key, value)
    {
        TALLY_SCOPED char *printed = json_dumps(value, TALLY_CELL_JSON_FLAGS);
        json_auto_t *text = json_string(json_is_null(value) ? "" : printed);

        if (!own || strcmp(json_object_iter_key(own), key) != 0 ||
            !json_equal(json_object_iter_value(own),
                        json_is_string(value) ? value : text))
            return false;
        own = json_object_iter_next(cells, own);
    }
    return !own;
}

static inline outcome compare_with_jansson(tally_passage text)
{
    __attribute__((cleanup(tally_json_members_close))) tally_json_members m = {0};
    json_error_t expected, error = {0};
    json_auto_t *object = tally_json_parse(text.at, text.n, &expected);
    const tally_status status = tally_json_members_split(&m, text, &error);
    __attribute__((cleanup(tally_json_members_close)))
    tally_json_members keys = {.is_keys_only = true};

    if (tally_json_members_split(&keys, text, NULL) != status) return DIFFERENT;
    if (!object)
        return status == TALLY_FORMAT && strcmp(error.text, expected.text) == 0
                   ? REFUSED
                   : DIFFERENT;
    if (status || !has_same_cells(&m, object)) return DIFFERENT;
    return *error.source ? PARSED : DIRECT;
}

#endif
