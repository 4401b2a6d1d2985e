/* no_icu.c — what a build without ICU knows of Unicode.
 *
 * Cells may have the characters of the table: Latin, Greek, Cyrillic, Hebrew, Arabic, Chinese,
 * Japanese and Korean letters, and common symbols.  None combines with the one before it, so any
 * string of them is in NFC.  tests/data/unicode compares each with ICU.  Tokenizers get only ASCII. */

#include "data/unicode/unicode.h"
#include "data/unicode/utf8.h"
#include "data/unsupported.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { PAIRS = 1 << 24 }; /* as a shift: capital and small letters alternate */

/* NFKC_Casefold adds `shift` to each code point, unless the range has a replacement. */
typedef struct range {
    uint32_t first, last;
    int32_t shift;
    const char *replacement;
} range;

/* clang-format off */
static const range known[] = {
    {0, '@'}, {'A', 'Z', 32}, {'[', 0x9f}, {0xa0, 0xa0, 0, " "}, {0xa1, 0xa7},
    {0xa8, 0xa8, 0, " \u0308"}, {0xa9, 0xa9}, {0xaa, 0xaa, 0, "a"}, {0xab, 0xac},
    {0xad, 0xad, 0, ""}, {0xae, 0xae}, {0xaf, 0xaf, 0, " \u0304"}, {0xb0, 0xb1},
    {0xb2, 0xb3, '2' - 0xb2}, {0xb4, 0xb4, 0, " \u0301"}, {0xb5, 0xb5, 0, "\u03bc"},
    {0xb6, 0xb7}, {0xb8, 0xb8, 0, " \u0327"}, {0xb9, 0xb9, 0, "1"}, {0xba, 0xba, 0, "o"},
    {0xbb, 0xbb}, {0xbc, 0xbc, 0, "1\u20444"}, {0xbd, 0xbd, 0, "1\u20442"},
    {0xbe, 0xbe, 0, "3\u20444"}, {0xbf, 0xbf}, {0xc0, 0xd6, 32}, {0xd7, 0xd7},
    {0xd8, 0xde, 32}, {0xdf, 0xdf, 0, "ss"}, {0xe0, 0xff},
    /* Latin extensions */
    {0x100, 0x12f, PAIRS}, {0x130, 0x130, 0, "i\u0307"}, {0x131, 0x131},
    {0x134, 0x137, PAIRS}, {0x139, 0x13e, PAIRS}, {0x141, 0x148, PAIRS},
    {0x14a, 0x177, PAIRS}, {0x178, 0x178, 0, "\u00ff"}, {0x179, 0x17e, PAIRS},
    {0x192, 0x192}, {0x1a0, 0x1a1, PAIRS}, {0x1af, 0x1b0, PAIRS}, {0x1cd, 0x1dc, PAIRS},
    {0x218, 0x21b, PAIRS}, {0x2c6, 0x2c6}, {0x2dc, 0x2dc, 0, " \u0303"},
    /* Greek, Cyrillic, Hebrew, Arabic, Vietnamese */
    {0x386, 0x386, 38}, {0x388, 0x38a, 37}, {0x38c, 0x38c, 64}, {0x38e, 0x38f, 63},
    {0x390, 0x390}, {0x391, 0x3a1, 32}, {0x3a3, 0x3ab, 32}, {0x3ac, 0x3c1},
    {0x3c2, 0x3c2, 1}, {0x3c3, 0x3ce}, {0x400, 0x40f, 80}, {0x410, 0x42f, 32},
    {0x430, 0x45f}, {0x48a, 0x4bf, PAIRS}, {0x4d0, 0x52f, PAIRS}, {0x5d0, 0x5ea},
    {0x621, 0x64a}, {0x1e00, 0x1e95, PAIRS}, {0x1ea0, 0x1eff, PAIRS},
    /* punctuation, currencies, symbols */
    {0x200b, 0x200f, 0, ""}, {0x2010, 0x2010}, {0x2012, 0x2016}, {0x2018, 0x2023},
    {0x2026, 0x2026, 0, "..."}, {0x202f, 0x202f, 0, " "}, {0x2030, 0x2032},
    {0x2039, 0x203a}, {0x20a0, 0x20a7}, {0x20a9, 0x20bf}, {0x2122, 0x2122, 0, "tm"},
    {0x2190, 0x222b}, {0x2231, 0x2328}, {0x2500, 0x27bf},
    /* Chinese, Japanese, Korean, full-width forms, emoji */
    {0x3000, 0x3000, 0, " "}, {0x3001, 0x3029}, {0x3041, 0x3096}, {0x30a1, 0x30fe},
    {0x3400, 0x9fff}, {0xac00, 0xd7a3}, {0xfe0f, 0xfe0f, 0, ""}, {0xfeff, 0xfeff, 0, ""},
    {0xff01, 0xff20, -0xfee0}, {0xff21, 0xff3a, -0xfec0}, {0xff3b, 0xff5e, -0xfee0},
    {0xfffd, 0xfffd}, {0x1f300, 0x1faff}};
/* clang-format on */

const bool tally_unicode_has_icu = false;

static int compare(const void *key, const void *element)
{
    const uint32_t code = *(const uint32_t *)key;
    const range *r = element;

    return code < r->first ? -1 : code > r->last;
}

static const range *find(uint32_t code)
{
    return bsearch(&code, known, sizeof known / sizeof *known, sizeof *known, compare);
}

static tally_status refuse(uint32_t code, const char *what)
{
    char subject[256];

    snprintf(subject, sizeof subject, "the character U+%04X in %.200s", code, what);
    return tally_refuse_without(subject, "ICU", "libicu-dev");
}

/* ---- cells, labels and column names ---- */

tally_status tally_unicode_check_cell(tally_passage text, const char *what)
{
    for (size_t i = 0; i < text.n;) {
        uint32_t code;
        const size_t n = tally_utf8_read(text.at + i, text.n - i, &code);

        if (n > 1 && !find(code)) return refuse(code, what);
        i += n ? n : 1;
    }
    return TALLY_OK;
}

bool tally_unicode_compose(char word[TALLY_UNICODE_WORD_MAX])
{
    uint32_t code;

    for (size_t i = 0, n, end = strlen(word); i < end; i += n)
        if (!(n = tally_utf8_read(word + i, end - i, &code))) return false;
    return true;
}

static size_t fold_character(uint32_t code, char *to)
{
    const range *r = find(code);

    if (!r) return tally_utf8_write(to, code);
    if (r->replacement) return (size_t)(stpcpy(to, r->replacement) - to);
    if (r->shift == PAIRS)
        return tally_utf8_write(to, r->first + ((code - r->first) | 1));
    return tally_utf8_write(to, code + (uint32_t)r->shift);
}

bool tally_unicode_fold(char word[TALLY_UNICODE_WORD_MAX])
{
    char folded[2 * TALLY_UNICODE_WORD_MAX];
    size_t used = 0;
    uint32_t code;

    for (size_t i = 0, n, end = strlen(word); i < end; i += n) {
        if (!(n = tally_utf8_read(word + i, end - i, &code))) return false;
        used += fold_character(code, folded + used);
        if (used >= TALLY_UNICODE_WORD_MAX) return false;
    }
    folded[used] = '\0';
    memcpy(word, folded, used + 1);
    return true;
}

char tally_unicode_in_number(uint32_t code)
{
    if (code == 0xa0 || code == 0x202f || code == 0x3000) return ' ';
    return (code >= 0xa2 && code <= 0xa5) || (code >= 0x20a0 && code <= 0x20bf) ? '$'
                                                                                : 0;
}

/* ---- tokenizers ---- */

tally_status tally_unicode_check_text(tally_passage text)
{
    for (size_t i = 0; i < text.n; i++) {
        uint32_t code;

        if (tally_utf8_read(text.at + i, text.n - i, &code) != 1)
            return refuse(code, "a text for this tokenizer");
    }
    return TALLY_OK;
}

tally_unicode_class tally_unicode_class_of(uint32_t code)
{
    if (code < ' ' || code == 0x7f) return TALLY_UNICODE_CONTROL;
    if ((code | 0x20) >= 'a' && (code | 0x20) <= 'z') return TALLY_UNICODE_LETTER;
    if (code >= '0' && code <= '9') return TALLY_UNICODE_NUMBER;
    return strchr(" $+<=>^`|~", (int)code) ? TALLY_UNICODE_OTHER
                                           : TALLY_UNICODE_PUNCTUATION;
}

uint32_t tally_unicode_lower(uint32_t code)
{
    return code >= 'A' && code <= 'Z' ? code + 32 : code;
}

tally_status tally_unicode_normalize(const char *form, tally_passage text,
                                     tally_strbuf scratch[2], tally_strbuf *to)
{
    (void)form, (void)scratch;
    TALLY_TRY(tally_unicode_check_text(text));
    tally_strbuf_add(to, text.at, text.n);
    return tally_strbuf_status(to);
}
