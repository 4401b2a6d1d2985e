/* keys.c — the keys of a record, and those that would change the meaning of an example.
 *
 * They are those of TRL, LLaMA-Factory, axolotl and OpenAI's fine-tuning files.  Any other
 * key, such as an id or a source, is metadata. */

#include "data/jsonl/keys.h"

#include "base/text.h"

#include <strings.h>

json_t *tally_key_get(const json_t *object, const char *key)
{
    json_t *value = json_object_get(object, key);

    return json_is_null(value) ? NULL : value;
}

json_t *tally_key_get_filled(const json_t *object, const char *key)
{
    json_t *value = tally_key_get(object, key);
    const char *text = json_string_value(value);

    if (text) return *text && strcasecmp(text, "[]") != 0 ? value : NULL;
    if (json_is_array(value)) return json_array_size(value) ? value : NULL;
    return json_is_object(value) && json_object_size(value) == 0 ? NULL : value;
}

tally_status tally_key_get_text(const json_t *object, const char *key, bool required,
                                tally_passage *text)
{
    const json_t *value = tally_key_get(object, key);

    *text = (tally_passage){json_string_value(value), json_string_length(value)};
    if (text->at || (!value && !required)) return TALLY_OK;
    return TALLY_FAIL(FORMAT, "\"%s\" is %s", key,
                      value ? "not a string" : "missing or null");
}

const char *tally_keys_list(json_t *object, char text[TALLY_KEY_LIST_MAX])
{
    size_t used = 0;
    const char *key;
    json_t *value;

    json_object_foreach(object, key, value)
    {
        tally_text_append(text, TALLY_KEY_LIST_MAX, &used, "%s\"%.30s\"%s",
                          used ? ", " : "", key, json_is_null(value) ? " (null)" : "");
    }
    return used ? text : "none";
}

static tally_status refuse(const char *key, const char *what)
{
    return TALLY_FAIL(
        UNSUPPORTED,
        "\"%s\" is not supported: %s; to train without it, add --data.ignore %s", key,
        what, key);
}

tally_status tally_refuse_key(const json_t *record, const char *key, const char *what)
{
    return tally_key_get_filled(record, key) ? refuse(key, what) : TALLY_OK;
}

/* A number, a Boolean, or either as the text of a CSV cell. */
static bool read_number(const json_t *value, double *number)
{
    const char *text = json_string_value(value);

    *number = json_is_boolean(value) ? json_is_true(value) : json_number_value(value);
    if (!text) return json_is_boolean(value) || json_is_number(value);
    *number = strcasecmp(text, "true") == 0;
    return *number > 0 || strcasecmp(text, "false") == 0 ||
           tally_text_real(text, number);
}

typedef enum refusal { ALWAYS, WITH_ANSWER, IF_FALSE, UNLESS_ONE } refusal;

static const char
    media[] = "Tally trains on text only",
    tokenized[] = "Tally tokenizes and masks the text itself",
    unpaired[] = "it marks this answer as a bad one, as for KTO, and training would "
                 "learn it; remove such examples",
    weighted[] = "all examples have the same weight",
    other_pair[] = "it belongs to a preference pair, whose answers --data.columns "
                   "must map to chosen and rejected";

static const struct {
    const char *key;
    refusal when;
    const char *what;
} refused[] = {
    {"image",                ALWAYS,      media                                   },
    {"images",               ALWAYS,      media                                   },
    {"video",                ALWAYS,      media                                   },
    {"videos",               ALWAYS,      media                                   },
    {"audio",                ALWAYS,      media                                   },
    {"audios",               ALWAYS,      media                                   },
    {"input_ids",            ALWAYS,      tokenized                               },
    {"completion_mask",      ALWAYS,      tokenized                               },
    {"assistant_masks",      ALWAYS,      tokenized                               },
    {"loss_mask",            ALWAYS,      tokenized                               },
    {"labels",               WITH_ANSWER, "it rates tokens or steps of the answer"},
    {"completions",          ALWAYS,      "an example has one answer"             },
    {"label",                IF_FALSE,    unpaired                                },
    {"kto_tag",              IF_FALSE,    unpaired                                },
    {"weight",               UNLESS_ONE,  weighted                                },
    {"sample_weight",        UNLESS_ONE,  weighted                                },
    {"loss_weight",          UNLESS_ONE,  weighted                                },
    {"history",              WITH_ANSWER, "write the turns as \"messages\""       },
    {"functions",            WITH_ANSWER, "write them as \"tools\""               },
    {"chat_template",        WITH_ANSWER,
     "all examples have one template, which --data.template names"                },
    {"chosen_response",      ALWAYS,      other_pair                              },
    {"rejected_response",    ALWAYS,      other_pair                              },
    {"rejected_messages",    ALWAYS,      other_pair                              },
    {"preferred_output",     ALWAYS,      other_pair                              },
    {"non_preferred_output", ALWAYS,      other_pair                              },
    {"ref_chosen_logps",     WITH_ANSWER, "Tally computes the reference itself"   },
};

tally_status tally_keys_check(const json_t *record, bool has_answer)
{
    for (size_t i = 0; i < sizeof refused / sizeof *refused; i++) {
        const json_t *value = tally_key_get_filled(record, refused[i].key);
        const refusal when = refused[i].when;
        double x;

        if (!value) continue;
        const bool is_number = read_number(value, &x);

        if (when == ALWAYS || (when == WITH_ANSWER && has_answer) ||
            (when == IF_FALSE && has_answer && is_number && x <= 0) ||
            (when == UNLESS_ONE && is_number && (x < 1 || x > 1)))
            return refuse(refused[i].key, refused[i].what);
    }
    return TALLY_OK;
}
