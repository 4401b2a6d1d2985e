/* word_list.c — BERT's vocab.txt, as the tokenizer.json that transformers makes of it.
 *
 * Each line is a token, and its number the token's id. */

#include "data/text/tokenizer/word_list.h"

#include "data/text/tokenizer/settings.h"

#include <string.h>

static tally_status read_lines(json_t *vocabulary, tally_passage text, const char *name)
{
    const char *end = text.at + text.n;
    json_int_t id = 0;

    for (const char *p = text.at; p < end; id++) {
        const char *stop = memchr(p, '\n', (size_t)(end - p));
        size_t n = (size_t)((stop ? stop : end) - p);

        n -= n > 0 && p[n - 1] == '\r';
        if (json_object_setn_new(vocabulary, p, n, json_integer(id)) != 0)
            return TALLY_FAIL(FORMAT, "%s: line %lld is not UTF-8", name,
                              (long long)id + 1);
        p = stop ? stop + 1 : end;
    }
    return TALLY_OK;
}

tally_status tally_word_list_read(json_t **file, tally_passage text,
                                  const json_t *settings, const char *name)
{
    enum { UNKNOWN, CLS, SEP, SPECIAL = 5 };

    static const char *const special[SPECIAL][2] = {
        {"unk_token",  "[UNK]" },
        {"cls_token",  "[CLS]" },
        {"sep_token",  "[SEP]" },
        {"pad_token",  "[PAD]" },
        {"mask_token", "[MASK]"}
    };
    json_auto_t *vocabulary = json_object();
    json_auto_t *added = json_array();
    const char *word[SPECIAL];

    TALLY_TRY(read_lines(vocabulary, text, name));
    for (size_t i = 0; i < SPECIAL; i++) {
        word[i] = tally_token_content(json_object_get(settings, special[i][0]));
        if (!*word[i]) word[i] = special[i][1];
        if (json_object_get(vocabulary, word[i]))
            json_array_append_new(
                added, json_pack("{s:s, s:b}", "content", word[i], "special", true));
        else if (i <= SEP)
            return TALLY_FAIL(FORMAT, "%s lacks the token %.40s", name, word[i]);
    }
    *file = json_pack(
        "{s:O, s:{s:s}, s:{s:s}, s:{s:s, s:[s, O], s:[s, O]}, s:{s:s, s:s, s:O}}",
        "added_tokens", added, "normalizer", "type", "BertNormalizer", "pre_tokenizer",
        "type", "BertPreTokenizer", "post_processor", "type", "BertProcessing", "cls",
        word[CLS], json_object_get(vocabulary, word[CLS]), "sep", word[SEP],
        json_object_get(vocabulary, word[SEP]), "model", "type", "WordPiece",
        "unk_token", word[UNKNOWN], "vocab", vocabulary);
    return *file ? TALLY_OK : TALLY_FAIL(MEMORY, "no memory to read %s", name);
}
