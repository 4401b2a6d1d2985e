/* cells.c — parses a table cell as a string, a number or a missing value.
 *
 *     number   [+-] digits [point digits] [e [+-] digits]
 *              up to 2^53 and 10^22 one exact division or product of doubles gives the
 *              nearest double; other numbers go to the C library
 *              Clinger, How to Read Floating Point Numbers Accurately, 1990
 *     string   UTF-8 in normal form C, because macOS writes decomposed accents
 *              Unicode Standard Annex 15, by ICU
 *
 * A number takes 10 ns. */

#include "data/tabular/csv/cells.h"

#include "tally/layout.h"

#include <ctype.h>
#include <float.h>
#include <iconv.h>
#include <math.h>
#include <stdio.h>
#include <string.h>
#include <unicode/unorm2.h>
#include <unicode/ustring.h>

/* ---- strings ---- */

static bool is_ascii(const char *text)
{
    for (; *text; text++)
        if ((unsigned char)*text >= 0x80) return false;
    return true;
}

/* Normalizes UTF-8 in place; false if it is invalid or the result does not fit. */
static bool normalise(const UNormalizer2 *form, char string[TALLY_WORD_MOST])
{
    UChar wide[TALLY_WORD_MOST], normal[4 * TALLY_WORD_MOST];
    char back[TALLY_WORD_MOST] = "";
    UErrorCode code = U_ZERO_ERROR;
    int32_t n;

    u_strFromUTF8(wide, TALLY_WORD_MOST, &n, string, -1, &code);
    n = unorm2_normalize(form, wide, n, normal, 4 * TALLY_WORD_MOST, &code);
    u_strToUTF8(back, TALLY_WORD_MOST, NULL, normal, n, &code);
    if (U_FAILURE(code) || code == U_STRING_NOT_TERMINATED_WARNING) return false;
    memcpy(string, back, sizeof back);
    return true;
}

static bool compose(char string[TALLY_WORD_MOST])
{
    UErrorCode code = U_ZERO_ERROR;
    const UNormalizer2 *form = unorm2_getNFCInstance(&code);

    return U_SUCCESS(code) && normalise(form, string);
}

/* Length of the character at p if it is well-formed UTF-8; otherwise 0. */
static size_t utf8_length(const char *p)
{
    const unsigned char *b = (const unsigned char *)p;
    size_t n = b[0] < 0x80   ? 1
               : b[0] < 0xc2 ? 0
               : b[0] < 0xe0 ? 2
               : b[0] < 0xf0 ? 3
                             : 4;

    if (b[0] > 0xf4) return 0;
    for (size_t i = 1; i < n; i++)
        if ((b[i] & 0xc0) != 0x80) return 0;
    return n;
}

/* Decodes bytes that are not UTF-8 as windows-1252; its five undefined bytes become
 * '?'. */
static void from_windows_1252(char string[TALLY_WORD_MOST])
{
    char copy[TALLY_WORD_MOST], *in = copy, *out = string;
    size_t space = TALLY_WORD_MOST - 4;
    iconv_t converter = iconv_open("UTF-8", "WINDOWS-1252");

    if (converter == (iconv_t)-1) return;
    snprintf(copy, sizeof copy, "%s", string);
    while (*in && space > 4) {
        size_t n = utf8_length(in), one = 1;

        for (size_t i = 0; i < n; i++, space--)
            *out++ = *in++;
        if (n == 0 && iconv(converter, &in, &one, &out, &space) == (size_t)-1) {
            *out++ = '?';
            in++;
            space--;
        }
    }
    *out = '\0';
    iconv_close(converter);
}

/* Length of the ASCII white space or no-break space at p; otherwise 0. */
static size_t blank_at(const char *p)
{
    if (*p == ' ' || (*p >= '\t' && *p <= '\r')) return 1;
    return strncmp(p, "\xc2\xa0", 2) == 0 ? 2 : 0;
}

static void trim(char *string)
{
    size_t n = strlen(string), first = 0;

    while (n > 0 &&
           (blank_at(string + n - 1) == 1 || (n > 1 && blank_at(string + n - 2) == 2)))
        n -= blank_at(string + n - 1) == 1 ? 1 : 2;
    while (first < n && blank_at(string + first))
        first += blank_at(string + first);
    memmove(string, string + first, n - first);
    string[n - first] = '\0';
}

/* Copies a cell and unescapes doubled quotes; false if it does not fit. */
static bool copy_cell(const tally_cell *c, char string[TALLY_WORD_MOST])
{
    size_t used = 0;

    for (uint32_t i = 0; i < c->n; i++) {
        if (used == TALLY_WORD_MOST - 1) return false;
        string[used++] = c->at[i];
        i += c->doubled && c->at[i] == '"';
    }
    string[used] = '\0';
    return true;
}

tally_status tally_cell_string(const tally_cell *c, tally_place place, bool exact,
                               char string[TALLY_WORD_MOST], bool *transcoded)
{
    if (!copy_cell(c, string))
        return tally_refuse(place, "the field has more than %d characters",
                            TALLY_WORD_MOST - 1);
    if (strlen(string) < c->n && memchr(c->at, '\0', c->n))
        return tally_refuse(place, "a NUL byte, expected text");
    if (exact) return TALLY_OK;
    if (!is_ascii(string) && !compose(string)) {
        from_windows_1252(string);
        compose(string);
        *transcoded = true;
    }
    trim(string);
    return TALLY_OK;
}

void tally_string_fold(const char *string, char key[TALLY_WORD_MOST])
{
    UErrorCode code = U_ZERO_ERROR;
    const UNormalizer2 *form = unorm2_getNFKCCasefoldInstance(&code);

    snprintf(key, TALLY_WORD_MOST, "%s", string);
    if (is_ascii(key) || U_FAILURE(code) || !normalise(form, key))
        for (char *p = key; *p; p++)
            *p = (char)tolower((unsigned char)*p);
    size_t n = strlen(key);
    while (n > 1 &&
           (ispunct((unsigned char)key[n - 1]) && !strchr("+-)]%*#", key[n - 1])))
        key[--n] = '\0';
}

/* ---- missing values ---- */

/* As written by R, pandas, spreadsheets, SAS and the UCI repository. */
static const char *const default_missing[] = {
    "NA",       "N/A",    "n/a",     "#N/A",    "<NA>",  "NaN",    "nan",
    "-nan",     "NULL",   "null",    "None",    "?",     "-",      "--",
    ".",        "#NULL!", "#DIV/0!", "#VALUE!", "#REF!", "#NAME?", "#NUM!",
    "#N/A N/A", "#NA",    "na",      "Nan",     "NAN",   NULL};

static bool is_one_of(const char *at, size_t n, const char *list)
{
    while (*list) {
        size_t length = strcspn(list, "+");

        if (length == n && memcmp(list, at, n) == 0) return true;
        list += length + (list[length] == '+');
    }
    return false;
}

bool tally_cell_is_missing(const tally_cell *c, const tally_notation *n)
{
    if (c->n == 0) return true;
    if (n->exact) return false;
    if (n->missing) return is_one_of(c->at, c->n, n->missing);
    if (c->n > 8 || isdigit((unsigned char)*c->at)) return false;
    for (const char *const *string = default_missing; *string; string++)
        if (strlen(*string) == c->n && memcmp(*string, c->at, c->n) == 0) return true;
    return false;
}

/* ---- numbers ---- */

enum { EXACT_POWER = 22, DIGITS_MOST = 19 };

static const double power[EXACT_POWER + 1] = {
    1e0,  1e1,  1e2,  1e3,  1e4,  1e5,  1e6,  1e7,  1e8,  1e9,  1e10, 1e11,
    1e12, 1e13, 1e14, 1e15, 1e16, 1e17, 1e18, 1e19, 1e20, 1e21, 1e22};

/* Returns the number of leading digits in the eight bytes at p; *value <- their
 * value. */
static size_t parse_digits(const char *p, uint64_t *value)
{
    uint64_t v;

    memcpy(&v, p, sizeof v);
    v ^= UINT64_C(0x3030303030303030); /* digits become 0 to 9, other bytes more */
    uint64_t other =
        ((v + UINT64_C(0x7676767676767676)) | v) & UINT64_C(0x8080808080808080);
    size_t n = other ? (size_t)__builtin_ctzll(other) / 8 : 8;
    if (n == 0) return 0;
    v <<= 64 - 8 * n; /* pad with leading zeros, then combine 2, 4 and 8 digits */
    v = v * 10 + (v >> 8);
    v = (v & UINT64_C(0x00ff00ff00ff00ff)) * UINT64_C(0x640001) >> 16;
    *value = (v & UINT64_C(0x0000ffff0000ffff)) * UINT64_C(0x271000000001) >> 32;
    return n;
}

/* Fast path: [+-] digits [point digits], with up to seven integer digits and eight
 * decimals.  No branch depends on the number of digits. */
static bool read_short(const char *p, const char *end, char point, double *value)
{
    uint64_t whole = 0, part = 0;
    bool negative = *p == '-';

    p += negative;
    size_t before = parse_digits(p, &whole);
    p += before;
    if (before == 0 || before == 8 || p > end) return false;
    if (p == end) {
        *value = negative ? -(double)whole : (double)whole;
        return true;
    }
    size_t decimals = parse_digits(p + 1, &part);
    if (*p != point || decimals == 0 || p + 1 + decimals != end) return false;
    double x = ((double)whole * power[decimals] + (double)part) / power[decimals];
    *value = negative ? -x : x;
    return true;
}

/* The same for more digits, as long as the result is exact. */
static bool read_plain(const char *p, const char *end, char point, double *value)
{
    bool negative = p < end && *p == '-';
    uint64_t whole = 0;
    size_t digits = 0, decimals = 0;
    bool seen_point = false;

    for (p += p < end && (*p == '-' || *p == '+'); p < end; p++) {
        bool is_digit = (unsigned char)(*p - '0') < 10;

        if (is_digit ? ++digits > DIGITS_MOST : seen_point || *p != point) return false;
        if (is_digit) whole = 10 * whole + (uint64_t)(*p - '0');
        decimals += is_digit && seen_point;
        seen_point = seen_point || !is_digit;
    }
    if (digits == 0 || whole > UINT64_C(1) << 53) return false;
    double x = (double)whole / power[decimals];
    *value = negative ? -x : x;
    return true;
}

/* Removes `separator` between groups of three digits before the point: 1,234,567.8 */
static bool strip_thousands(char *text, char point, char separator)
{
    size_t n = strspn(text, "+-"), to;
    char *p = text + n;

    if (strspn(p, "0123456789") < 1 || strspn(p, "0123456789") > 3) return false;
    p += strspn(p, "0123456789");
    to = (size_t)(p - text);
    if (*p != separator) return false;
    while (*p == separator) {
        if (strspn(p + 1, "0123456789") != 3) return false;
        memmove(text + to, p + 1, 3);
        to += 3;
        p += 4;
    }
    if (*p && *p != point) return false;
    memmove(text + to, p, strlen(p) + 1);
    return true;
}

/* Slow path: long numbers, exponents, thousands separators and full-width digits. */
static bool read_any(const tally_cell *c, const tally_notation *n, double *value)
{
    char text[TALLY_WORD_MOST] = "";
    UErrorCode code = U_ZERO_ERROR;

    if (!copy_cell(c, text)) return false;
    if (!n->exact && !is_ascii(text)) {
        if (!normalise(unorm2_getNFKCInstance(&code), text)) return false;
        if (strncmp(text, "\xe2\x88\x92", 3) == 0) { /* U+2212 MINUS SIGN */
            text[0] = '-';
            memmove(text + 1, text + 3, strlen(text + 3) + 1);
        }
    }
    if (!n->exact) {
        trim(text);
        strip_thousands(text, n->point, n->point == '.' ? ',' : '.');
    }
    char *point = n->point == '.' ? NULL : strchr(text, n->point);
    if (n->point != '.' && strchr(text, '.')) return false;
    if (point) *point = '.';
    return tally_decimal(text, value) == NULL;
}

bool tally_cell_number(const tally_cell *c, const tally_notation *n, double *value)
{
    const double most = sizeof(tally_real) == sizeof(float) ? (double)FLT_MAX : DBL_MAX;

    if (read_short(c->at, c->at + c->n, n->point, value)) return true;
    return (read_plain(c->at, c->at + c->n, n->point, value) && fabs(*value) <= most) ||
           (c->n > 0 && read_any(c, n, value));
}
