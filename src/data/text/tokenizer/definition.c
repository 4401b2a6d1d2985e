/* definition.c — reads tokenizer.json, the format of Hugging Face's tokenizers.
 *
 *     text -> added tokens -> normalizer -> pre_tokenizer -> model -> post_processor
 *
 * The model must be BPE, over bytes or over characters with byte fallback, or WordPiece.  The
 * decoder is not read: a token's text follows from how the tokenizer encodes. */

#include "data/text/tokenizer/definition.h"

#include "data/json.h"
#include "data/text/alphabet.h"
#include "data/text/tokenizer/settings.h"
#include "data/text/tokenizer/tokenizer.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { UNUSED_MOST = 65536 }; /* IDs that no token has */

typedef struct reader {
    tally_tokens *t;
    tally_tokenizer *k;
    const char *name;
    tally_passage *word; /* owned; the spelling of each ID, borrowed from the file */
    size_t count, capacity;
    tally_strbuf scratch;
    tally_bpe reversed; /* the merges, last first */
} reader;

static tally_passage passage_of(const json_t *json)
{
    return json_is_string(json)
               ? (tally_passage){json_string_value(json), json_string_length(json)}
               : tally_passage_of(NULL);
}

/* The first files of BERT do not name their model. */
static bool is_word_piece(const json_t *model)
{
    return tally_json_has_type(model, "WordPiece") ||
           (!json_object_get(model, "type") &&
            json_object_get(model, "max_input_chars_per_word"));
}

static tally_status read_word_piece(const reader *r, const json_t *model)
{
    enum { MAX_CHARACTERS = 1000 }; /* splitting takes quadratic time */

    const json_t *prefix = json_object_get(model, "continuing_subword_prefix");
    const json_t *limit = json_object_get(model, "max_input_chars_per_word");
    tally_word_piece *w = &r->k->word_piece;

    if (!json_object_get(json_object_get(model, "vocab"),
                         tally_json_text_at(model, "unk_token")))
        return TALLY_FAIL(FORMAT,
                          "%s: model.vocab lacks the unk_token that WordPiece needs",
                          r->name);
    w->max_characters = limit ? (size_t)json_integer_value(limit) : 100;
    if (passage_of(prefix).n >= sizeof w->prefix || w->max_characters < 1 ||
        w->max_characters > MAX_CHARACTERS)
        return TALLY_FAIL(
            UNSUPPORTED,
            "%s: WordPiece may have a prefix of 15 bytes, and words of 1 to %d characters",
            r->name, MAX_CHARACTERS);
    snprintf(w->prefix, sizeof w->prefix, "%s", prefix ? passage_of(prefix).at : "##");
    return TALLY_OK;
}

static tally_status check_model(const reader *r, const json_t *model)
{
    static const char *const affixes[] = {"continuing_subword_prefix",
                                          "end_of_word_suffix"};
    const json_t *type = json_object_get(model, "type");

    if (is_word_piece(model)) return read_word_piece(r, model);
    if (type && !tally_json_has_type(model, "BPE"))
        return TALLY_FAIL(
            UNSUPPORTED,
            "%s: the model \"%.40s\" is not supported; expected BPE or WordPiece",
            r->name, passage_of(type).at);
    if (json_object_size(json_object_get(model, "vocab")) == 0 ||
        !json_is_array(json_object_get(model, "merges")))
        return TALLY_FAIL(
            FORMAT, "%s is no BPE tokenizer: it lacks model.vocab or model.merges",
            r->name);
    if (json_number_value(json_object_get(model, "dropout")) > 0)
        return TALLY_FAIL(UNSUPPORTED, "%s: BPE dropout is not supported", r->name);
    for (size_t i = 0; i < 2; i++)
        if (passage_of(json_object_get(model, affixes[i])).n)
            return TALLY_FAIL(UNSUPPORTED, "%s: %s is not supported", r->name,
                              affixes[i]);
    return TALLY_OK;
}

/* ---- tokens ---- */

static tally_status place(reader *r, tally_passage word, const json_t *number,
                          uint32_t *id)
{
    const json_int_t i = json_is_integer(number) ? json_integer_value(number) : -1;

    if (i < 0 || (size_t)i >= r->capacity || r->word[i].at)
        return TALLY_FAIL(
            FORMAT, "%s: the ID of \"%.40s\" is not a unique integer from 0 to %zu",
            r->name, word.at, r->capacity - 1);
    *id = (uint32_t)i;
    r->word[i] = word;
    if (*id >= r->count) r->count = *id + 1;
    return TALLY_OK;
}

static tally_status read_vocabulary(reader *r, json_t *vocabulary, size_t added)
{
    const char *key;
    json_t *number;
    uint32_t id = 0;

    r->capacity = json_object_size(vocabulary) + added + UNUSED_MOST;
    if (r->capacity > TALLY_TOKENS_MOST) r->capacity = TALLY_TOKENS_MOST;
    r->word = calloc(r->capacity, sizeof *r->word);
    if (!r->word) return TALLY_FAIL(MEMORY, "no memory for %zu tokens", r->capacity);
    json_object_foreach(vocabulary, key, number)
    {
        TALLY_TRY(place(r, tally_passage_of(key), number, &id));
        TALLY_TRY(tally_lexicon_set(&r->k->spellings, r->word[id], id));
    }
    return TALLY_OK;
}

/* The flags in tokenizer_config.json replace those in tokenizer.json. */
static const json_t *find_flags(const json_t *added, uint32_t id,
                                const json_t *settings)
{
    char key[16];

    snprintf(key, sizeof key, "%u", (unsigned)id);
    const json_t *other =
        json_object_get(json_object_get(settings, "added_tokens_decoder"), key);

    return tally_settings_are_complete(settings) &&
                   json_equal(json_object_get(other, "content"),
                              json_object_get(added, "content"))
               ? other
               : added;
}

static tally_status read_added(reader *r, const json_t *list, const json_t *settings)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *added = json_array_get(list, i);
        const tally_passage word = passage_of(json_object_get(added, "content"));
        uint32_t id = tally_lexicon_find(&r->k->spellings, word);
        unsigned flags;

        if (id == TALLY_ABSENT)
            TALLY_TRY(place(r, word, json_object_get(added, "id"), &id));
        TALLY_TRY(tally_added_flags(find_flags(added, id, settings), &flags));
        TALLY_TRY(tally_tokenizer_add(r->k, word, id, flags));
    }
    return TALLY_OK;
}

static tally_status find_bytes(reader *r)
{
    for (unsigned byte = 0; byte < 256; byte++) {
        char name[8];

        snprintf(name, sizeof name, "<0x%02X>", byte);
        const tally_passage word =
            r->k->steps.byte_level
                ? tally_alphabet_write((tally_passage){&(char){(char)byte}, 1},
                                       &r->scratch)
                : tally_passage_of(name);
        const uint32_t id = tally_lexicon_find(&r->k->spellings, word);

        r->t->bpe.byte[byte] = id;
        if (id != TALLY_ABSENT && r->k->byte_fallback && !r->k->steps.byte_level)
            TALLY_TRY(tally_tokenizer_flag(r->k, id, TALLY_IS_BYTE));
    }
    return TALLY_OK;
}

/* Appends the text that token `id` decodes to. */
static tally_status add_token(reader *r, uint32_t id)
{
    const unsigned flags = tally_tokenizer_flags(r->k, id);
    const tally_passage word = r->word[id].at ? r->word[id] : tally_passage_of(NULL);
    tally_strbuf *text = &r->scratch;

    text->n = 0;
    if (flags & TALLY_IS_BYTE) {
        tally_strbuf_add(text, &(char){(char)strtol(word.at + 1, NULL, 16)}, 1);
    } else if (!r->k->steps.byte_level) {
        tally_strbuf_add_replacing(text, word, TALLY_METASPACE, " ");
    } else if (flags & TALLY_IS_ADDED) {
        tally_strbuf_add(text, word.at, word.n);
    } else {
        tally_alphabet_read(word, text);
    }
    TALLY_TRY(tally_strbuf_status(text));
    return tally_tokens_add(r->t, text->at, text->n);
}

/* ---- merges ---- */

/* A merge is "left right" or ["left", "right"]. */
static tally_status read_merge(reader *r, const json_t *merge, size_t number)
{
    const tally_lexicon *words = &r->k->spellings;
    const tally_passage both = passage_of(merge);
    const char *gap = memchr(both.at, ' ', both.n);
    tally_passage left = passage_of(json_array_get(merge, 0)),
                  right = passage_of(json_array_get(merge, 1));

    if (gap) {
        left = (tally_passage){both.at, (size_t)(gap - both.at)};
        right = (tally_passage){gap + 1, both.n - left.n - 1};
    }
    r->scratch.n = 0;
    tally_strbuf_add(&r->scratch, left.at, left.n);
    tally_strbuf_add(&r->scratch, right.at, right.n);
    TALLY_TRY(tally_strbuf_status(&r->scratch));
    const uint32_t a = tally_lexicon_find(words, left),
                   b = tally_lexicon_find(words, right),
                   joined = tally_lexicon_find(words, tally_strbuf_text(&r->scratch));

    if (!left.n || !right.n || a == TALLY_ABSENT || b == TALLY_ABSENT ||
        joined == TALLY_ABSENT)
        return TALLY_FAIL(
            FORMAT,
            "%s: merge %zu is invalid: both parts and the result must be in "
            "the vocabulary",
            r->name, number + 1);
    return tally_bpe_add(&r->reversed, a, b, joined);
}

/* A merge that is listed twice has its later rank. */
static tally_status read_merges(reader *r, const json_t *list)
{
    for (size_t i = json_array_size(list); i-- > 0;)
        TALLY_TRY(read_merge(r, json_array_get(list, i), i));
    for (size_t i = r->reversed.pairs.count; i-- > 0;) {
        const uint64_t pair = r->reversed.pairs.key[i];

        TALLY_TRY(tally_bpe_add(&r->t->bpe, (uint32_t)(pair >> 32), (uint32_t)pair,
                                r->reversed.joined[i]));
    }
    return TALLY_OK;
}

/* Whether no token has a space after another character.  Then words can be merged one by
 * one, and cached, with the same result as the whole text. */
static bool keeps_words_apart(const reader *r)
{
    const size_t width = sizeof TALLY_METASPACE - 1;

    if (r->k->steps.byte_level || r->k->ignore_merges ||
        r->k->word_piece.max_characters ||
        tally_lexicon_find(&r->k->spellings, tally_passage_of(TALLY_METASPACE)) ==
            TALLY_ABSENT)
        return false;
    for (size_t i = 0; i < r->count; i++) {
        const char *p = r->word[i].at ? r->word[i].at : "";

        while (strncmp(p, TALLY_METASPACE, width) == 0)
            p += width;
        if (strstr(p, TALLY_METASPACE)) return false;
    }
    return true;
}

/* ---- the post-processor ---- */

/* *token <- the one token of an item of the template. */
static bool read_item(const reader *r, const json_t *processor, const json_t *item,
                      uint32_t *token)
{
    const char *name = tally_json_text_at(json_object_get(item, "SpecialToken"), "id");
    const json_t *ids = json_object_get(
        json_object_get(json_object_get(processor, "special_tokens"), name), "ids");
    const json_int_t id = json_integer_value(json_array_get(ids, 0));

    *token = (uint32_t)id;
    return json_array_size(ids) == 1 && id >= 0 && (size_t)id < r->count;
}

/* Recognizes: the first token, a text, end tokens, a text, and an end token. */
static tally_pair_template read_pair(const reader *r, const json_t *processor)
{
    const json_t *items = json_object_get(processor, "pair");
    const size_t count = json_array_size(items);
    const json_t *second =
        json_object_get(json_array_get(items, count - 2), "Sequence");
    const json_int_t segment = json_integer_value(json_object_get(second, "type_id"));

    if (count < 5 || count > 6 || !second || segment < 0 || segment > 1)
        return (tally_pair_template){0};
    for (size_t i = 0; i < count; i++) {
        const json_t *item = json_array_get(items, i),
                     *special = json_object_get(item, "SpecialToken");
        uint32_t token;

        if (i == 1 || i == count - 2) continue;
        if (!read_item(r, processor, item, &token) ||
            token != (i ? r->t->eos : r->t->bos) ||
            json_integer_value(json_object_get(special, "type_id")) !=
                (i + 1 == count ? segment : 0))
            return (tally_pair_template){0};
    }
    return (tally_pair_template){count - 4, segment == 1};
}

static tally_status read_bert_processing(reader *r, const json_t *processor,
                                         tally_pair_template pair)
{
    const json_int_t first =
        json_integer_value(json_array_get(json_object_get(processor, "cls"), 1));
    const json_int_t last =
        json_integer_value(json_array_get(json_object_get(processor, "sep"), 1));

    if (first < 0 || last < 0 || (size_t)first >= r->count || (size_t)last >= r->count)
        return TALLY_FAIL(FORMAT, "%s: cls and sep of the post-processor are no tokens",
                          r->name);
    r->t->bos = (uint32_t)first;
    r->t->eos = (uint32_t)last;
    r->t->adds_bos = r->t->adds_eos = true;
    r->k->pair = pair;
    return TALLY_OK;
}

static tally_status read_template(reader *r, const json_t *processor)
{
    const json_t *items = json_object_get(processor, "single");
    tally_tokens *t = r->t;
    bool after = false;

    for (size_t i = 0; i < json_array_size(items); i++) {
        const json_t *item = json_array_get(items, i);
        bool *adds = after ? &t->adds_eos : &t->adds_bos;

        if (!after && json_object_get(item, "Sequence")) {
            after = true;
            continue;
        }
        if (*adds || !read_item(r, processor, item, after ? &t->eos : &t->bos))
            return TALLY_FAIL(
                UNSUPPORTED,
                "%s: this TemplateProcessing is not supported; expected at "
                "most one token before a text and one after it",
                r->name);
        *adds = true;
    }
    r->k->pair = read_pair(r, processor);
    return TALLY_OK;
}

static tally_status read_post_processor(reader *r, const json_t *json)
{
    const json_t *list = json_object_get(json, "processors");

    if (!json || json_is_null(json) || tally_json_has_type(json, "ByteLevel"))
        return TALLY_OK;
    if (tally_json_has_type(json, "TemplateProcessing")) return read_template(r, json);
    if (tally_json_has_type(json, "BertProcessing"))
        return read_bert_processing(r, json, (tally_pair_template){1, true});
    if (tally_json_has_type(json, "RobertaProcessing"))
        return read_bert_processing(r, json, (tally_pair_template){2, false});
    if (!tally_json_has_type(json, "Sequence"))
        return TALLY_FAIL(
            UNSUPPORTED,
            "%s: the post-processor \"%.40s\" is not supported; expected "
            "ByteLevel, TemplateProcessing, BertProcessing or RobertaProcessing",
            r->name, tally_json_text_at(json, "type"));
    for (size_t i = 0; i < json_array_size(list); i++)
        TALLY_TRY(read_post_processor(r, json_array_get(list, i)));
    return TALLY_OK;
}

/* ---- the file ---- */

static tally_status read_steps(reader *r, const json_t *file, const json_t *settings)
{
    tally_text_steps *steps = &r->k->steps;
    const char *scheme = tally_tokenizer_settings_metaspace(settings);

    TALLY_TRY(tally_steps_read(steps, file, r->name));
    if (scheme && !steps->byte_level) {
        tally_steps_close(steps);
        TALLY_TRY(tally_steps_add_metaspace(steps, scheme));
    }
    for (size_t i = 0; i < steps->count; i++) {
        const tally_step_kind kind = steps->at[i].kind;

        r->t->adds_space |= kind == TALLY_STEP_PREPEND || kind == TALLY_STEP_PREFIX ||
                            kind == TALLY_STEP_PREFIX_FIRST;
    }
    return TALLY_OK;
}

static tally_status read(reader *r, json_t *file, json_t *settings)
{
    json_t *model = json_object_get(file, "model");
    const json_t *added = json_object_get(file, "added_tokens");
    const json_t *unknown = json_object_get(model, "unk_token");
    tally_tokenizer *k = r->k;

    TALLY_TRY(check_model(r, model));
    k->is_published = true;
    k->truncates_left =
        tally_settings_are_complete(settings) &&
        strcmp(tally_json_text_at(json_object_get(file, "truncation"), "direction"),
               "Left") == 0;
    k->byte_fallback = json_is_true(json_object_get(model, "byte_fallback"));
    k->fuse_unknown = json_is_true(json_object_get(model, "fuse_unk"));
    k->ignore_merges = json_is_true(json_object_get(model, "ignore_merges"));
    TALLY_TRY(read_steps(r, file, settings));
    TALLY_TRY(
        read_vocabulary(r, json_object_get(model, "vocab"), json_array_size(added)));
    TALLY_TRY(read_added(r, added, settings));
    TALLY_TRY(find_bytes(r));
    for (uint32_t id = 0; id < r->count; id++)
        TALLY_TRY(add_token(r, id));
    TALLY_TRY(read_merges(r, json_object_get(model, "merges")));
    if (json_is_string(unknown))
        r->t->unknown = tally_lexicon_find(&k->spellings, passage_of(unknown));
    if (keeps_words_apart(r))
        TALLY_TRY(tally_steps_add(&k->steps, TALLY_STEP_WORDS, "", ""));
    TALLY_TRY(read_post_processor(r, json_object_get(file, "post_processor")));
    return tally_tokenizer_settings_apply(r->t, settings);
}

tally_status tally_definition_read(tally_tokens *t, json_t *file, json_t *settings,
                                   const char *name)
{
    *t = tally_tokens_empty(TALLY_BY_BPE);
    t->tokenizer = calloc(1, sizeof *t->tokenizer);
    if (!t->tokenizer) return TALLY_FAIL(MEMORY, "no memory to read %s", name);
    reader r = {.t = t, .k = t->tokenizer, .name = name};
    tally_status status = read(&r, file, settings);

    free(r.word);
    tally_strbuf_close(&r.scratch);
    tally_bpe_close(&r.reversed);
    return status;
}
