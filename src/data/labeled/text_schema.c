/* text_schema.c — the schema of labeled texts, to and from JSON.
 *
 *     {"texts": ["review"], "at": [1, 0, 2], "width": 3, "separator": ",", "length": 512,
 *      "label": {"name": "sentiment", "words": ["bad", "good"]}, "tokenizer": "9f..."}
 *
 * "label" is as in data/schema.c.  "at" has the positions of the texts and the label. */

#include "data/labeled/text_schema.h"

#include "data/json.h"

#include <stdio.h>

enum { MAX_LENGTH = 65536 };

static size_t count_of(const json_t *json)
{
    return json_integer_value(json) > 0 ? (size_t)json_integer_value(json) : 0;
}

tally_status tally_text_schema_parse(tally_text_schema *s, const char *text)
{
    *s = (tally_text_schema){0};
    if (!text || !*text) return TALLY_OK;
    json_auto_t *json = json_loads(text, 0, NULL);
    const json_t *texts = json_object_get(json, "texts");

    s->length = count_of(json_object_get(json, "length"));
    if (!json_is_array(texts) || json_array_size(texts) > 2 || s->length == 0 ||
        s->length > MAX_LENGTH)
        return TALLY_FAIL(FORMAT, "the model was not trained on labeled texts");
    TALLY_TRY(tally_column_parse(&s->target, json_object_get(json, "label")));
    s->texts = json_array_size(texts);
    for (size_t i = 0; i <= TALLY_LABEL_COLUMN; i++) {
        const char *name = i == TALLY_LABEL_COLUMN
                               ? s->target.name
                               : json_string_value(json_array_get(texts, i));

        snprintf(s->name[i], sizeof s->name[i], "%s", name ? name : "");
        s->at[i] = count_of(json_array_get(json_object_get(json, "at"), i));
    }
    s->columns = count_of(json_object_get(json, "width"));
    s->separator = *tally_json_text_at(json, "separator");
    s->has_aliases = json_is_true(json_object_get(json, "aliases"));
    s->has_basic_tokenizer = json_is_true(json_object_get(json, "basic_tokenizer"));
    snprintf(s->tokenizer, sizeof s->tokenizer, "%s",
             tally_json_text_at(json, "tokenizer"));
    return TALLY_OK;
}

char *tally_text_schema_print(const tally_text_schema *s)
{
    json_t *texts = json_array();

    for (size_t i = 0; i < s->texts; i++)
        json_array_append_new(texts, json_string(s->name[i]));
    json_auto_t *json =
        json_pack("{s:o, s:[I, I, I], s:I, s:s#, s:I, s:o, s:s}", "texts", texts, "at",
                  (json_int_t)s->at[0], (json_int_t)s->at[1], (json_int_t)s->at[2],
                  "width", (json_int_t)s->columns, "separator", &s->separator,
                  s->separator != '\0', "length", (json_int_t)s->length, "label",
                  tally_column_to_json(&s->target), "tokenizer", s->tokenizer);

    if (s->has_basic_tokenizer)
        json_object_set_new(json, "basic_tokenizer", json_true());
    return json_dumps(json, JSON_COMPACT);
}

void tally_text_schema_close(tally_text_schema *s)
{
    tally_column_close(&s->target);
    *s = (tally_text_schema){0};
}
