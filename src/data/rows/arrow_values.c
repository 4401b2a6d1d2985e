/* arrow_values.c — one value of a Parquet or Arrow column as text or JSON.
 *
 * Dates, times and durations are spelled as by Python's str. */

#include "base/locale/utf8.h"
#include "data/json.h"
#include "data/rows/arrow.h"

#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

enum { DAY = 86400 };

#define ADD(to, ...)                                                                   \
    do {                                                                               \
        char text_[64];                                                                \
                                                                                       \
        snprintf(text_, sizeof text_, __VA_ARGS__);                                    \
        tally_strbuf_add_text(to, text_);                                              \
    } while (0)

static void print_time(const tally_arrow_column *c, size_t row, tally_strbuf *to)
{
    const tally_time t = tally_arrow_time(c, row);
    const int64_t part =
        (((const int64_t *)c->values)[row] % c->ticks + c->ticks) % c->ticks;
    const int nanoseconds = (int)(part * (1000000000 / c->ticks)),
              offset = abs(t.offset);
    const int64_t days = t.seconds / DAY - (t.seconds % DAY < 0);
    struct tm f = {0};

    gmtime_r(&(time_t){t.seconds}, &f);
    if (c->type <= TALLY_ARROW_DATE)
        ADD(to, "%04ld-%02d-%02d", f.tm_year + 1900L, f.tm_mon + 1, f.tm_mday);
    if (c->type == TALLY_ARROW_DATE) return;
    if (c->type == TALLY_ARROW_DURATION && days)
        ADD(to, "%" PRId64 " day%s, ", days, days == 1 || days == -1 ? "" : "s");
    ADD(to, "%s%0*d:%02d:%02d", c->type == TALLY_ARROW_TIMESTAMP ? " " : "",
        c->type == TALLY_ARROW_DURATION ? 1 : 2, f.tm_hour, f.tm_min, f.tm_sec);
    if (nanoseconds) ADD(to, ".%06d", nanoseconds / 1000);
    if (nanoseconds % 1000) ADD(to, "%03d", nanoseconds % 1000);
    if (t.has_offset)
        ADD(to, "%c%02d:%02d", t.offset < 0 ? '-' : '+', offset / 3600,
            offset / 60 % 60);
    if (offset % 60) ADD(to, ":%02d", offset % 60);
}

static bool is_printable(tally_passage text)
{
    uint32_t code;

    for (size_t i = 0, n; i < text.n; i += n) {
        n = tally_utf8_read(text.at + i, text.n - i, &code);
        if (!n || code < ' ') return false;
    }
    return true;
}

/* A binary string is its text, or else its hexadecimal digits.  16 bytes are grouped like a UUID. */
static void print_bytes(const tally_arrow_column *c, size_t row, tally_strbuf *to)
{
    static const char digit[] = "0123456789abcdef";
    const tally_passage value = tally_arrow_bytes(c, row);
    const uint8_t *bytes = (const uint8_t *)value.at;

    if (c->type != TALLY_ARROW_BYTES || is_printable(value))
        tally_strbuf_add(to, bytes, value.n);
    else
        for (size_t i = 0; i < value.n; i++) {
            if (value.n == 16 && i >= 4 && i <= 10 && i % 2 == 0)
                tally_strbuf_add_text(to, "-");
            tally_strbuf_add(to, (char[]){digit[bytes[i] / 16], digit[bytes[i] % 16]},
                             2);
        }
}

json_t *tally_arrow_json(const tally_arrow_column *c, size_t row)
{
    TALLY_SCOPED_STRBUF text = {0};
    json_error_t error;

    if (tally_arrow_is_null(c, row)) return json_null();
    if (c->type == TALLY_ARROW_INT64)
        return json_integer(((const int64_t *)c->values)[row]);
    if (c->type < TALLY_ARROW_TEXT) {
        const double x = tally_arrow_number(c, row);

        return isfinite(x) ? json_real(x) : json_null();
    }
    if (c->type == TALLY_ARROW_JSON) tally_strbuf_add_text(&text, "[");
    (tally_arrow_has_bytes(c) ? print_bytes : print_time)(c, row, &text);
    if (c->type == TALLY_ARROW_JSON) tally_strbuf_add_text(&text, "]");
    if (text.failed) return NULL;
    if (c->type != TALLY_ARROW_JSON)
        return json_stringn_nocheck(tally_strbuf_text(&text).at, text.n);
    json_auto_t *parsed = tally_json_parse(text.at, text.n, &error);
    json_t *value = json_array_get(parsed, 0);

    /* The parser has rounded an unsigned integer. */
    if (c->declared == TALLY_TYPE_INTEGER && json_is_real(value))
        return json_stringn((const char *)text.at + 1, text.n - 2);
    return json_incref(value);
}

static int append_text(const char *text, size_t n, void *to)
{
    tally_strbuf_add(to, text, n);
    return 0;
}

static tally_status print_json(const tally_arrow_column *c, size_t row,
                               tally_strbuf *to)
{
    json_auto_t *value = tally_arrow_json(c, row);

    if (json_is_string(value))
        tally_strbuf_add(to, json_string_value(value), json_string_length(value));
    else if (!json_is_null(value) &&
             json_dump_callback(value, append_text, to, TALLY_CELL_JSON_FLAGS) != 0)
        return TALLY_FAIL(FORMAT, "cannot convert a value of column %s", c->name);
    return tally_strbuf_status(to);
}

tally_status tally_arrow_print(const tally_arrow_column *c, size_t row,
                               tally_strbuf *to)
{
    if (tally_arrow_is_null(c, row)) return TALLY_OK;
    if (c->type == TALLY_ARROW_INT64)
        ADD(to, "%" PRId64, ((const int64_t *)c->values)[row]);
    else if (c->type < TALLY_ARROW_TEXT ||
             (c->type == TALLY_ARROW_JSON && !c->declared))
        return print_json(c, row, to);
    else
        (tally_arrow_has_bytes(c) ? print_bytes : print_time)(c, row, to);
    return tally_strbuf_status(to);
}
