/* numbers.c — parses a table cell as a number, as programs and spreadsheets write it.
 *
 *     plain       [+-] digits [mark digits] [e [+-] digits]
 *     grouped     1,234,567.8   1.234.567,8   1 234 567   1'234'567   12,34,567
 *     with unit   $5   -$5   5 €   EUR 5   ($5) for -5   35%, which is 35
 *     accounting  5.25- for -5.25   $- for 0
 *
 * Up to 2^53 and 10^22 one exact division of doubles gives the nearest double (Clinger,
 * How to Read Floating Point Numbers Accurately, 1990); other numbers go to the C library.
 * A plain number takes 10 ns. */

#include "base/locale/utf8.h"
#include "data/tabular/csv/cells.h"
#include "data/unicode/unicode.h"

#include <string.h>

/* ---- plain numbers ---- */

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

/* Parses a plain decimal with more digits than the fast path takes, as long as the result is
 * exact. */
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

/* ---- formatted numbers ---- */

static const char decimal_digits[] = "0123456789";

/* The ASCII character with the same meaning in a number: '$' for any currency; 0: none. */
static char to_ascii(int32_t u)
{
    if (u < 0x80) return (char)(u == '\t' ? ' ' : u);
    if (u > 0xff00 && u < 0xff5f) return (char)(u - 0xfee0); /* full width */
    if (u == 0x2212 || u == 0x2013) return '-';
    if (u == 0x2019) return '\'';
    return tally_unicode_in_number((uint32_t)u);
}

/* text <- the cell in ASCII; symbol <- its currency symbol, if that is not ASCII. */
static bool simplify(const tally_cell *c, char text[TALLY_WORD_MOST],
                     char symbol[TALLY_UNIT_MOST])
{
    size_t used = 0;

    if (c->n >= TALLY_WORD_MOST) return false;
    for (int32_t i = 0; i < (int32_t)c->n; used++) {
        const int32_t u = tally_cell_character(c, &i);

        text[used] = to_ascii(u);
        if (!text[used]) return false;
        if (text[used] == '$' && u != '$') tally_utf8_write(symbol, (uint32_t)u);
    }
    text[used] = '\0';
    return true;
}

/* What stands before and after the digits. */
typedef struct affixes {
    char sign;        /* '+', '-', '(' until it is closed, or 0 */
    const char *unit; /* NULL: none */
} affixes;

/* Letters other than these make a code, such as "KX 40211". */
static const char *const units[] = {"$",   "%",   "US$", "R$",  "USD", "EUR", "GBP",
                                    "CHF", "JPY", "CNY", "INR", "CAD", "AUD", "kr",
                                    "A$",  "C$",  "HK$", "NZ$", "Rs.", "Rs",  "SEK",
                                    "NOK", "DKK", "PLN", NULL};

static const char *skip_unit(const char *p, affixes *a)
{
    p += strspn(p, " ");
    for (const char *const *unit = units; *p && *unit && !a->unit; unit++)
        if (*p == **unit && strncmp(p, *unit, strlen(*unit)) == 0) {
            a->unit = *unit;
            p += strlen(*unit);
        }
    return p + strspn(p, " ");
}

static const char *skip_prefix(const char *p, affixes *a)
{
    p = skip_unit(p, a);
    if (*p == '+' || *p == '-' || *p == '(') a->sign = *p++;
    return skip_unit(p, a);
}

static bool is_suffix(const char *p, affixes *a)
{
    p = skip_unit(p, a);
    if (a->sign != '(') return !*p;
    a->sign = '-';
    return *p == ')' && !*skip_unit(p + 1, a);
}

/* Copies the digits before the decimal mark to *to, without group separators.  Returns
 * what follows them. */
static const char *copy_whole_part(const char *p, char mark, char **to)
{
    size_t n = strspn(p, decimal_digits);
    const char separator = p[n];
    bool grouped = n >= 1 && n <= 3 && *p != '0' && separator && separator != mark &&
                   strchr(",. '", separator);

    for (;;) {
        memcpy(*to, p, n);
        *to += n;
        p += n;
        if (!grouped || *p != separator) return p;
        n = strspn(p + 1, decimal_digits);
        bool is_indian = n == 2 && separator == ',' && p[3] == ',' &&
                         strspn(p + 4, decimal_digits) >= 2;
        if (n != 3 && !is_indian) return p;
        p++;
    }
}

static char *copy_span(const char **p, const char *accepted, char *to)
{
    const size_t n = strspn(*p, accepted);

    memcpy(to, *p, n);
    *p += n;
    return to + n;
}

static bool read_formatted(const tally_cell *c, char mark, double *value,
                           char unit[TALLY_UNIT_MOST])
{
    char text[TALLY_WORD_MOST], plain[TALLY_WORD_MOST], *to = plain;
    char symbol[TALLY_UNIT_MOST] = "";
    affixes a = {0};

    if (!simplify(c, text, symbol)) return false;
    const char *p = copy_whole_part(skip_prefix(text, &a), mark, &to);
    if (*p == mark) {
        *to++ = '.';
        p++;
        to = copy_span(&p, decimal_digits, to);
    }
    if ((*p == 'e' || *p == 'E') && p[1] != 'U') /* not EUR */
        to = copy_span(&p, "eE+-0123456789", to);
    *to = '\0';
    if (*p == '-' && !a.sign && strchr(plain, '.')) a.sign = *p++;
    if (!is_suffix(p, &a)) return false;
    if (!*plain && a.sign == '-' && a.unit && *a.unit != '%') strcpy(plain, "0");
    if (!read_plain(plain, to, '.', value) && tally_decimal(plain, value)) return false;
    if (a.sign == '-') *value = -*value;
    if (a.unit) memcpy(unit, a.unit, strlen(a.unit) + 1);
    if (*symbol) memcpy(unit, symbol, sizeof symbol);
    return true;
}

bool tally_cell_quantity(const tally_cell *c, char mark, double *value,
                         char unit[TALLY_UNIT_MOST])
{
    *unit = '\0';
    return read_short(c->at, c->at + c->n, mark, value) ||
           read_plain(c->at, c->at + c->n, mark, value) ||
           read_formatted(c, mark, value, unit);
}

bool tally_cell_is_missing_number(const tally_cell *c, const tally_notation *n)
{
    return tally_cell_is_missing(c, n) ||
           (!n->exact && c->at[c->n - 1] > '9' &&
            tally_cell_is_one_of(c, "inf+-inf+Inf+-Inf+Infinity+-Infinity+NaT"));
}

bool tally_cell_number(const tally_cell *c, char mark, double *value)
{
    char unit[TALLY_UNIT_MOST];

    return tally_cell_quantity(c, mark, value, unit);
}
