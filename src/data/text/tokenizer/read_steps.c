/* read_steps.c — reads the normalizers and pre-tokenizers of tokenizer.json.
 *
 *     normalizer       NFC, NFD, NFKC, NFKD, Prepend, Replace (of a string), BertNormalizer, Sequence
 *     pre_tokenizer    ByteLevel, Digits, Metaspace, Split, BertPreTokenizer, Sequence
 *
 * Any other is refused by name. */

#include "data/json.h"
#include "data/text/tokenizer/steps.h"

#include <stdlib.h>
#include <string.h>

enum { PATTERN_MOST = 4096, GROWTH_MOST = 256 }; /* bytes; factor of all replacements */

tally_status tally_steps_add(tally_text_steps *s, tally_step_kind kind,
                             const char *from, const char *to)
{
    if (s->count == TALLY_STEPS_MOST)
        return TALLY_FAIL(
            UNSUPPORTED, "the tokenizer has over %d normalizer and pre-tokenizer steps",
            TALLY_STEPS_MOST);
    tally_text_step *step = &s->at[s->count++];

    *step = (tally_text_step){.kind = kind, .from = strdup(from), .to = strdup(to)};
    return step->from && step->to ? TALLY_OK
                                  : TALLY_FAIL(MEMORY, "no memory for a tokenizer");
}

tally_status tally_steps_add_metaspace(tally_text_steps *s, const char *scheme)
{
    const bool first = strcmp(scheme, "first") == 0;

    TALLY_TRY(tally_steps_add(s, TALLY_STEP_REPLACE, " ", TALLY_METASPACE));
    if (strcmp(scheme, "never") == 0) return TALLY_OK;
    if (!first && strcmp(scheme, "always") != 0)
        return TALLY_FAIL(UNSUPPORTED,
                          "the tokenizer's prepend_scheme \"%.40s\" is not supported",
                          scheme);
    return tally_steps_add(s, first ? TALLY_STEP_PREFIX_FIRST : TALLY_STEP_PREFIX, "",
                           TALLY_METASPACE);
}

/* ---- normalizers ---- */

static tally_status read_bert_normalizer(tally_text_steps *s, const json_t *json)
{
    static const char *const keys[] = {[TALLY_BERT_CLEAN] = "clean_text",
                                       [TALLY_BERT_IDEOGRAPHS] = "handle_chinese_chars",
                                       [TALLY_BERT_STRIP_MARKS] = "strip_accents",
                                       [TALLY_BERT_LOWERCASE] = "lowercase"};

    for (tally_bert_rewrite i = TALLY_BERT_CLEAN; i <= TALLY_BERT_LOWERCASE; i++) {
        const json_t *is_on = json_object_get(json, keys[i]);

        if (i == TALLY_BERT_STRIP_MARKS && !json_is_boolean(is_on))
            is_on = json_object_get(json, "lowercase");
        if (json_is_false(is_on)) continue;
        if (i == TALLY_BERT_STRIP_MARKS)
            TALLY_TRY(tally_steps_add(s, TALLY_STEP_UNICODE, "NFD", ""));
        TALLY_TRY(tally_steps_add(s, TALLY_STEP_BERT, "", ""));
        s->at[s->count - 1].rewrite = i;
    }
    return TALLY_OK;
}

static tally_status read_normalizer(tally_text_steps *s, const json_t *json,
                                    const char *name)
{
    const json_t *list = json_object_get(json, "normalizers");
    const char *type = tally_json_text_at(json, "type");
    const char *from = tally_json_text_at(json_object_get(json, "pattern"), "String");

    if (!json || json_is_null(json)) return TALLY_OK;
    if (strcmp(type, "Sequence") == 0) {
        for (size_t i = 0; i < json_array_size(list); i++)
            TALLY_TRY(read_normalizer(s, json_array_get(list, i), name));
        return TALLY_OK;
    }
    if (strcmp(type, "NFC") == 0 || strcmp(type, "NFD") == 0 ||
        strcmp(type, "NFKC") == 0 || strcmp(type, "NFKD") == 0)
        return tally_steps_add(s, TALLY_STEP_UNICODE, type, "");
    if (strcmp(type, "BertNormalizer") == 0) return read_bert_normalizer(s, json);
    if (strcmp(type, "Prepend") == 0)
        return tally_steps_add(s, TALLY_STEP_PREPEND, "",
                               tally_json_text_at(json, "prepend"));
    if (strcmp(type, "Replace") == 0 && *from)
        return tally_steps_add(s, TALLY_STEP_REPLACE, from,
                               tally_json_text_at(json, "content"));
    return TALLY_FAIL(
        UNSUPPORTED,
        "%s: the normalizer \"%.40s\" is not supported; expected NFC, NFD, "
        "NFKC, NFKD, BertNormalizer, Prepend, or Replace of a string",
        name, type);
}

/* ---- pre-tokenizers ---- */

static tally_status add_split(tally_text_steps *s, const char *pattern, bool literal,
                              tally_split_behavior behavior, const char *name)
{
    if (!*pattern || strlen(pattern) > PATTERN_MOST)
        return TALLY_FAIL(FORMAT, "%s: a pattern has %zu bytes, expected 1 to %d", name,
                          strlen(pattern), PATTERN_MOST);
    TALLY_TRY(tally_steps_add(s, TALLY_STEP_SPLIT, pattern, ""));
    tally_text_step *step = &s->at[s->count - 1];

    step->behavior = behavior;
    return tally_pattern_open(&step->pattern, step->from, literal, name);
}

static tally_status read_split(tally_text_steps *s, const json_t *json,
                               const char *name)
{
    static const char *const behaviors[] = {"Isolated", "Removed", "MergedWithPrevious",
                                            "MergedWithNext", "Contiguous"};
    const json_t *pattern = json_object_get(json, "pattern");
    const bool literal = json_object_get(pattern, "String") != NULL;

    for (size_t i = 0; i < sizeof behaviors / sizeof *behaviors; i++) {
        if (strcmp(tally_json_text_at(json, "behavior"), behaviors[i]) != 0) continue;
        TALLY_TRY(add_split(s,
                            tally_json_text_at(pattern, literal ? "String" : "Regex"),
                            literal, (tally_split_behavior)i, name));
        s->at[s->count - 1].invert = json_is_true(json_object_get(json, "invert"));
        return TALLY_OK;
    }
    return TALLY_FAIL(UNSUPPORTED, "%s: the Split behavior \"%.40s\" is not supported",
                      name, tally_json_text_at(json, "behavior"));
}

static tally_status read_metaspace(tally_text_steps *s, const json_t *json,
                                   const char *name)
{
    const char *scheme = tally_json_text_at(json, "prepend_scheme");

    if (strcmp(tally_json_text_at(json, "replacement"), TALLY_METASPACE) != 0)
        return TALLY_FAIL(UNSUPPORTED,
                          "%s: the Metaspace replacement \"%.8s\" is not supported",
                          name, tally_json_text_at(json, "replacement"));
    if (json_is_false(json_object_get(json, "add_prefix_space"))) scheme = "never";
    TALLY_TRY(tally_steps_add_metaspace(s, *scheme ? scheme : "always"));
    if (json_is_false(json_object_get(json, "split"))) return TALLY_OK;
    return add_split(s, TALLY_METASPACE, true, TALLY_MERGED_WITH_NEXT, name);
}

static tally_status read_byte_level(tally_text_steps *s, const json_t *json)
{
    s->byte_level = true;
    if (json_is_true(json_object_get(json, "add_prefix_space")))
        TALLY_TRY(tally_steps_add(s, TALLY_STEP_PREFIX, "", " "));
    if (json_is_false(json_object_get(json, "use_regex"))) return TALLY_OK;
    return tally_steps_add(s, TALLY_STEP_GPT2, "", "");
}

static tally_status read_pre_tokenizer(tally_text_steps *s, const json_t *json,
                                       const char *name)
{
    const json_t *list = json_object_get(json, "pretokenizers");
    const bool each = json_is_true(json_object_get(json, "individual_digits"));

    if (!json || json_is_null(json)) return TALLY_OK;
    if (tally_json_has_type(json, "Sequence")) {
        for (size_t i = 0; i < json_array_size(list); i++)
            TALLY_TRY(read_pre_tokenizer(s, json_array_get(list, i), name));
        return TALLY_OK;
    }
    if (s->byte_level)
        return TALLY_FAIL(
            UNSUPPORTED,
            "%s: the pre-tokenizer \"%.40s\" is not supported after ByteLevel", name,
            tally_json_text_at(json, "type"));
    if (tally_json_has_type(json, "ByteLevel")) return read_byte_level(s, json);
    if (tally_json_has_type(json, "Split")) return read_split(s, json, name);
    if (tally_json_has_type(json, "Metaspace")) return read_metaspace(s, json, name);
    if (tally_json_has_type(json, "BertPreTokenizer"))
        return tally_steps_add(s, TALLY_STEP_BERT_WORDS, "", "");
    if (tally_json_has_type(json, "Digits"))
        return add_split(s, each ? "\\p{N}" : "\\p{N}+", false, TALLY_ISOLATED, name);
    return TALLY_FAIL(UNSUPPORTED,
                      "%s: the pre-tokenizer \"%.40s\" is not supported; expected "
                      "BertPreTokenizer, ByteLevel, Digits, Metaspace or Split",
                      name, tally_json_text_at(json, "type"));
}

tally_status tally_steps_read(tally_text_steps *s, const json_t *file, const char *name)
{
    size_t growth = 1;

    TALLY_TRY(read_normalizer(s, json_object_get(file, "normalizer"), name));
    s->normalizers = s->count;
    TALLY_TRY(read_pre_tokenizer(s, json_object_get(file, "pre_tokenizer"), name));
    for (size_t i = 0; i < s->count && growth <= GROWTH_MOST; i++)
        if (*s->at[i].to) growth *= strlen(s->at[i].to);
    if (growth <= GROWTH_MOST) return TALLY_OK;
    return TALLY_FAIL(UNSUPPORTED,
                      "%s: its replacements can make a text over %d times as long",
                      name, GROWTH_MOST);
}

void tally_steps_close(tally_text_steps *s)
{
    for (size_t i = 0; i < s->count; i++) {
        free(s->at[i].from);
        free(s->at[i].to);
        tally_pattern_close(s->at[i].pattern);
    }
    *s = (tally_text_steps){0};
}
