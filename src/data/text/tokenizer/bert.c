/* bert.c — BERT's normalizer and pre-tokenizer, and WordPiece.
 *
 * A word is split greedily into the longest pieces that the vocabulary has: Devlin et al., BERT,
 * 2018, arXiv:1810.04805, after Wu et al., 2016, arXiv:1609.08144, section 4.1. */

#include "data/text/tokenizer/bert.h"

#include "base/locale/utf8.h"
#include "data/text/characters.h"
#include "data/unicode/unicode.h"

#include <ctype.h>
#include <string.h>

enum { REPLACEMENT = 0xfffd, CAPITAL_DOTTED_I = 0x130, COMBINING_DOT = 0x307 };

static void append(tally_strbuf *to, uint32_t code)
{
    uint8_t bytes[TALLY_UTF8_MAX];

    tally_strbuf_add(to, bytes, tally_utf8_write(bytes, code));
}

static bool is_removed(uint32_t code)
{
    return code == REPLACEMENT ||
           (code != '\t' && code != '\n' && code != '\r' &&
            tally_unicode_class_of(code) == TALLY_UNICODE_CONTROL);
}

/* The blocks that the tokenizers library lists. */
static bool is_ideograph(uint32_t code)
{
    static const uint32_t blocks[][2] = {
        {0x3400,  0x4dbf },
        {0x4e00,  0x9fff },
        {0xf900,  0xfaff },
        {0x20000, 0x2a6df},
        {0x2a700, 0x2b81f},
        {0x2b920, 0x2ceaf},
        {0x2f800, 0x2fa1f}
    };

    for (size_t i = 0; i < sizeof blocks / sizeof *blocks && code >= blocks[i][0]; i++)
        if (code <= blocks[i][1]) return true;
    return false;
}

static void rewrite(tally_bert_rewrite how, uint32_t code, tally_strbuf *to)
{
    const bool is_spaced = how == TALLY_BERT_IDEOGRAPHS && is_ideograph(code);

    if (how == TALLY_BERT_CLEAN && is_removed(code)) return;
    if (how == TALLY_BERT_STRIP_MARKS &&
        tally_unicode_class_of(code) == TALLY_UNICODE_MARK)
        return;
    if (is_spaced) append(to, ' ');
    if (how == TALLY_BERT_LOWERCASE)
        append(to, tally_unicode_lower(code));
    else
        append(to,
               how == TALLY_BERT_CLEAN && tally_unicode_is_space(code) ? ' ' : code);
    if (how == TALLY_BERT_LOWERCASE && code == CAPITAL_DOTTED_I)
        append(to, COMBINING_DOT);
    if (is_spaced) append(to, ' ');
}

void tally_bert_normalize(tally_bert_rewrite how, tally_passage text, tally_strbuf *to)
{
    uint32_t code;

    for (const char *p = text.at, *end = p + text.n; p < end;) {
        p += tally_character_next(p, end, &code);
        rewrite(how, code < TALLY_BROKEN ? code : REPLACEMENT, to);
    }
}

static bool is_punctuation(uint32_t code)
{
    return code < 0x80 ? ispunct((int)code) != 0
                       : tally_unicode_class_of(code) == TALLY_UNICODE_PUNCTUATION;
}

tally_passage tally_bert_next_word(tally_passage *text)
{
    *text = tally_trim_start(*text);
    tally_passage word = {text->at, 0};
    uint32_t code;

    while (word.n < text->n) {
        const size_t n =
            tally_character_next(word.at + word.n, text->at + text->n, &code);

        if (tally_unicode_is_space(code) || (word.n > 0 && is_punctuation(code))) break;
        word.n += n;
        if (is_punctuation(code)) break;
    }
    *text = (tally_passage){text->at + word.n, text->n - word.n};
    return word;
}

static bool starts_character(char byte)
{
    return (byte & 0xc0) != 0x80;
}

bool tally_word_piece_split(const tally_word_piece *w, const tally_lexicon *vocabulary,
                            tally_passage word, tally_strbuf *scratch,
                            tally_bpe_workspace *to)
{
    size_t characters = 0;

    for (size_t i = 0; i < word.n; i++)
        characters += starts_character(word.at[i]);
    if (characters > w->max_characters) return false;
    for (size_t first = 0, n; first < word.n; first += n) {
        const size_t prefix = first ? strlen(w->prefix) : 0;
        uint32_t token = TALLY_ABSENT;

        scratch->n = 0;
        tally_strbuf_add(scratch, w->prefix, prefix);
        tally_strbuf_add(scratch, word.at + first, word.n - first);
        for (n = scratch->failed ? 0 : word.n - first; n > 0; n--) {
            if (first + n < word.n && !starts_character(word.at[first + n])) continue;
            token = tally_lexicon_find(vocabulary,
                                       (tally_passage){scratch->at, prefix + n});
            if (token != TALLY_ABSENT) break;
        }
        if (token == TALLY_ABSENT) return false;
        to->token[to->count++] = token;
    }
    return true;
}
