/* members.c — splits the text of a JSON object into keys and cells.
 *
 * Cells are spelled as Jansson prints them with TALLY_CELL_JSON_FLAGS, so that equal values are one category in any
 * format.  Building and printing its tree is slow, so the text is rewritten directly.  Jansson decides on what the
 * rewriting declines: invalid JSON, and rare values such as a NUL or a repeated key in a nested object. */

#include "data/rows/members.h"

#include "base/allocation.h"
#include "base/locale/utf8.h"
#include "base/text.h"
#include "data/json.h"
#include "data/rows/arrow.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <xxhash.h>

enum {
    DIGITS = 15, /* of TALLY_CELL_JSON_FLAGS */
    GROWTH = 4,  /* no text grows more: "1e14," becomes "100000000000000.0, " */
    DEPTH_MAX = 16,
    KEYS_MAX = 1024 /* of a nested object */
};

/* The input ends with a NUL.  The functions that move a cursor return false to decline. */
typedef struct cursor {
    const char *from;
    char *to;
    bool is_keys_only;
} cursor;

static const char *skip_digits(const char *p)
{
    while (*p >= '0' && *p <= '9')
        p++;
    return p;
}

static char skip_blanks(cursor *c)
{
    while (*c->from == ' ' || *c->from == '\n' || *c->from == '\r' || *c->from == '\t')
        c->from++;
    return *c->from;
}

static bool take(cursor *c, char wanted)
{
    const bool found = skip_blanks(c) == wanted;

    c->from += found;
    return found;
}

/* The code of the escape sequence at p; 0 if it is invalid. */
static uint32_t unescape(const char *p)
{
    static const uint8_t letter[256] = {
        ['"'] = '"',  ['\\'] = '\\', ['/'] = '/',  ['b'] = '\b',
        ['t'] = '\t', ['n'] = '\n',  ['f'] = '\f', ['r'] = '\r'};
    uint32_t code = letter[(uint8_t)p[1]];

    for (int i = 2; p[1] == 'u' && i < 6; i++) {
        if (!isxdigit((uint8_t)p[i])) return 0;
        code = code << 4 | (uint32_t)((p[i] & 15) + (p[i] > '9' ? 9 : 0));
    }
    return code;
}

/* A nested string keeps its quotes, and the escapes that JSON requires. */
static bool write_string(cursor *c, bool is_nested)
{
    if (!take(c, '"')) return false;
    const char *p = c->from;
    char *to = c->to;

    if (is_nested) *to++ = '"';
    for (uint32_t code;;) {
        while ((int8_t)*p >= ' ' && *p != '"' && *p != '\\')
            *to++ = *p++;
        if (*p == '"') break;
        size_t n = tally_utf8_read(p, TALLY_UTF8_MAX, &code);

        if (!n || code < ' ') return false;
        if (*p == '\\') {
            code = unescape(p);
            n = p[1] == 'u' ? 6 : 2;
        }
        if (n == 6 && code >> 10 == 0xd800 >> 10 && p[6] == '\\' &&
            unescape(p + 6) >> 10 == 0xdc00 >> 10) {
            code = 0x10000 + ((code & 0x3ff) << 10 | (unescape(p + 6) & 0x3ff));
            n = 12;
        }
        const bool stays = is_nested && (code < ' ' || code == '"' || code == '\\');

        if (!code || !tally_utf8_length(code) || (stays && n != 2)) return false;
        to = stays ? mempcpy(to, p, n) : to + tally_utf8_write(to, code);
        p += n;
    }
    if (is_nested) *to++ = '"';
    c->from = p + 1;
    c->to = to;
    return true;
}

/* Whether the double nearest to the number at c, whose first digits are given, rounds up to DIGITS digits.  It differs
 * from the number by at most digit[0] + 3 in the two digits after those, so most numbers need no conversion. */
static bool rounds_up(const cursor *c, const char *end, const char *digit)
{
    const int excess = 10 * (digit[DIGITS] - '5') + digit[DIGITS + 1] - '0';
    char printed[32];
    double x = 0;

    if (abs(excess) > digit[0] - '0' + 3) return excess > 0;
    *(char *)mempcpy(c->to, c->from, (size_t)(end - c->from)) = '\0';
    tally_text_real(c->to, &x);
    snprintf(printed, sizeof printed, "%.*e", DIGITS - 1, x);
    return strchr(printed, 'e')[-1] != digit[DIGITS - 1];
}

/* Writes a real as %.15g does, with ".0" after an integer and with the shortest exponent.  [p, end) has its digits and
 * its point, and `power` is the power of ten of the first digit. */
static bool write_real(cursor *c, const char *p, const char *end, long power,
                       const char *next)
{
    char digit[] = "00000000000000000", *to = c->to;
    long n = 0;

    for (; p < end && (*p == '0' || *p == '.'); p++)
        power -= *p == '0';
    for (; p < end && n < DIGITS + 2; p++)
        if (*p != '.') digit[n++] = *p;
    if (!n) power = 0;
    if (labs(power) > 300) return false;
    const bool is_up = n > DIGITS && rounds_up(c, next, digit);

    for (n = n < DIGITS ? n : DIGITS; n && digit[n - 1] == (is_up ? '9' : '0');)
        n--;
    if (is_up && !n) {
        digit[n++] = '0';
        power++;
    }
    if (is_up) digit[n - 1]++;
    if (power == DIGITS) return false; /* the versions of Jansson differ */
    const bool has_exponent = power < -4 || power > DIGITS;
    const long units = has_exponent ? 0 : power;

    if (*c->from == '-') *to++ = '-';
    for (long i = units < 0 ? units : 0; i < n || i <= units + !has_exponent; i++) {
        if (i == units + 1) *to++ = '.';
        *to++ = (char)(i >= 0 && i < n ? digit[i] : '0');
    }
    c->from = next;
    c->to = has_exponent ? to + snprintf(to, sizeof "e-301", "e%ld", power) : to;
    return true;
}

static bool write_number(cursor *c)
{
    const char *first = c->from + (*c->from == '-'), *point = skip_digits(first);
    const char *end = *point == '.' ? skip_digits(point + 1) : point, *next = end;
    const long whole = point - first;

    if (!whole || (whole > 1 && *first == '0') || end == point + 1) return false;
    if (*end == 'e' || *end == 'E') {
        const char *exponent = end + 1 + (end[1] == '-' || end[1] == '+');

        next = skip_digits(exponent);
        if (next == exponent || next > exponent + 3) return false;
    }
    const bool is_real = next > point || whole > 19;
    const bool is_short =
        end - first <= DIGITS && end[-1] != '0' && memcmp(first, "0.0000", 6) != 0;

    if (is_real && !(next == end && (is_short || (c->is_keys_only && whole < 20))))
        return write_real(c, first, end,
                          whole - 1 + (next > end ? strtol(end + 1, NULL, 10) : 0),
                          next);
    if (whole == 19 && *first == '9') return false; /* it may exceed 64 bits */
    if (!is_real && *first == '0') c->from = first; /* -0 is 0 */
    c->to = mempcpy(c->to, c->from, (size_t)(end - c->from));
    c->from = end;
    return true;
}

static bool write_value(cursor *c, int depth);

static bool write_container(cursor *c, int depth, char close)
{
    uint32_t keys[KEYS_MAX]; /* their hashes */

    if (depth == DEPTH_MAX) return false;
    *c->to++ = *c->from++;
    for (size_t count = 0; !take(c, close); count++) {
        if (count && !take(c, ',')) return false;
        if (count) c->to = mempcpy(c->to, ", ", 2);
        if (close == '}') {
            const char *key = c->to;

            if (count == KEYS_MAX || !write_string(c, true) || !take(c, ':'))
                return false;
            keys[count] = (uint32_t)XXH3_64bits(key, (size_t)(c->to - key));
            for (size_t i = 0; i < count; i++)
                if (keys[i] == keys[count]) return false;
            c->to = mempcpy(c->to, ": ", 2);
        }
        if (!write_value(c, depth + 1)) return false;
    }
    *c->to++ = close;
    return true;
}

static bool write_value(cursor *c, int depth)
{
    static const char *const words[] = {"true", "false",    "null",
                                        "NaN",  "Infinity", "-Infinity"};
    const char first = skip_blanks(c);

    if (first == '"') return write_string(c, depth > 0);
    if (first == '[' || first == '{')
        return write_container(c, depth, first == '[' ? ']' : '}');
    if (write_number(c)) return true;
    for (size_t i = 0; i < sizeof words / sizeof *words; i++) {
        if (first != *words[i] || strncmp(c->from, words[i], strlen(words[i])) != 0)
            continue;
        c->from += strlen(words[i]);
        c->to = stpcpy(c->to, i < 2 ? words[i] : depth ? "null" : "");
        return true;
    }
    return false;
}

/* Adds a member whose key and value have been written, each with a NUL, the second of which is at `end`. */
static tally_status add(tally_json_members *m, const char *key, const char *value,
                        const char *end)
{
    if (m->count == m->capacity)
        TALLY_TRY(
            tally_array_reserve(&m->at, &m->capacity, m->count + 1, sizeof *m->at));
    m->at[m->count++] = (tally_json_member){
        {key,   (uint32_t)(value - key - 1)},
        {value, (uint32_t)(end - value)    }
    };
    return TALLY_OK;
}

/* Returns TALLY_FORMAT to decline. */
static tally_status write_members(tally_json_members *m, cursor *c)
{
    if (!take(c, '{')) return TALLY_FORMAT;
    while (!take(c, '}')) {
        const char *key = c->to;

        if ((m->count && !take(c, ',')) || !write_string(c, false) || !take(c, ':'))
            return TALLY_FORMAT;
        *c->to++ = '\0';
        const char *value = c->to;

        if (!write_value(c, 0)) return TALLY_FORMAT;
        *c->to = '\0';
        TALLY_TRY(add(m, key, value, c->to++));
    }
    return TALLY_OK;
}

/* Empties m, and makes room for `size` bytes and the padding of the last cell. */
static tally_status reset(tally_json_members *m, size_t size)
{
    m->count = 0;
    if (m->text && size <= m->size) return TALLY_OK;
    free(m->text);
    m->text = calloc((m->size = size) + TALLY_STREAM_ZEROS, 1);
    return m->text ? TALLY_OK : TALLY_FAIL(MEMORY, "no memory for a row");
}

tally_status tally_json_members_split(tally_json_members *m, tally_passage object,
                                      json_error_t *error)
{
    TALLY_TRY(reset(m, (1 + GROWTH) * object.n + 32));
    cursor c = {m->text, mempcpy(m->text, object.at, object.n), m->is_keys_only};

    *c.to++ = '\0';
    const tally_status status = write_members(m, &c);

    if (status ? status != TALLY_FORMAT : c.from == m->text + object.n) return status;
    json_auto_t *parsed = tally_json_parse(object.at, object.n, error);

    return parsed ? tally_json_members_of(m, parsed) : TALLY_FORMAT;
}

tally_status tally_json_members_of(tally_json_members *m, json_t *object)
{
    const char *key;
    json_t *value;
    const size_t size = json_dumpb(object, NULL, 0, TALLY_CELL_JSON_FLAGS);

    if (object && !size) return TALLY_FAIL(MEMORY, "no memory for a row");
    TALLY_TRY(reset(m, size));
    char *to = m->text;

    json_object_foreach(object, key, value)
    {
        char *cell = stpcpy(to, key) + 1;
        size_t n = json_string_length(value);

        if (json_is_string(value))
            memcpy(cell, json_string_value(value), n);
        else if (!json_is_null(value) &&
                 !(n = json_dumpb(value, cell, size - (size_t)(cell - m->text),
                                  TALLY_CELL_JSON_FLAGS)))
            return TALLY_FAIL(MEMORY, "no memory for a cell");
        cell[n] = '\0';
        TALLY_TRY(add(m, to, cell, cell + n));
        to = cell + n + 1;
    }
    return TALLY_OK;
}

void tally_json_members_close(tally_json_members *m)
{
    free(m->at);
    free(m->text);
    *m = (tally_json_members){0};
}
