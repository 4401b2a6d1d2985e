/* records.c — splits delimited text into records and cells.
 *
 *     record = cell {separator cell} (CR LF | LF | CR)
 *     cell   = [blanks] (plain | quote {any but a quote | quote quote} quote) [blanks]
 *
 * Shafranovich, Common Format and MIME Type for Comma-Separated Values (CSV) Files,
 * 2005, RFC 4180, section 2, plus what real files contain: blanks around cells, any
 * line end, a quote inside a plain cell (5" nails), any separator.
 *
 * Eight-byte loads assume little-endian order, which holds on every Debian architecture
 * except s390x. */

#if __BYTE_ORDER__ != __ORDER_LITTLE_ENDIAN__
#    error "records.c and numbers.c read eight bytes at a time, little-endian"
#endif

#include "data/tabular/csv/records.h"

#include "base/allocation.h"
#include "data/io/decimal.h"

#include <stdlib.h>
#include <string.h>

enum { LOOKAHEAD = 4096 }; /* bytes; a short last record is known to be the last */

static tally_place place_of(const tally_records *r)
{
    return (tally_place){r->name, "field", r->line, r->count + 1};
}

/* Slow path: the array must grow, or the cell is too long. */
static tally_status add_slowly(tally_records *r, const char *at, size_t n, bool doubled)
{
    if (n > TALLY_CELL_MOST)
        return tally_refuse(place_of(r),
                            "the field has more than %d characters; is a quote never "
                            "closed?",
                            TALLY_CELL_MOST);
    if (r->count >= TALLY_CELLS_MOST)
        return TALLY_FAIL(FORMAT, "%s: line %zu has more than %d columns", r->name,
                          r->line, TALLY_CELLS_MOST);
    TALLY_TRY(
        tally_array_reserve(&r->cell, &r->capacity, r->count + 1, sizeof *r->cell));
    r->cell[r->count++] = (tally_cell){at, (uint32_t)n, doubled};
    return TALLY_OK;
}

static inline tally_status add(tally_records *r, const char *at, size_t n, bool doubled)
{
    if (n > TALLY_CELL_MOST || r->count == r->capacity)
        return add_slowly(r, at, n, doubled);
    r->cell[r->count++] = (tally_cell){at, (uint32_t)n, doubled};
    return TALLY_OK;
}

static bool is_blank(const tally_records *r, char c)
{
    return (c == ' ' || c == '\t') && c != r->separator;
}

static const char *skip_blanks(const tally_records *r, const char *p)
{
    if (r->exact) return p;
    while (is_blank(r, *p) || (r->separator == ' ' && (*p == ' ' || *p == '\t')))
        p++;
    return p;
}

static const uint64_t ones = UINT64_C(0x0101010101010101),
                      high_bits = UINT64_C(0x8080808080808080);

/* Sets the top bit of each byte that is the separator or below 14 (line ends).  Only
 * the lowest set bit is reliable. */
static uint64_t find_ends(const char *p, uint64_t separators)
{
    uint64_t v, other;

    memcpy(&v, p, sizeof v);
    other = v ^ separators;
    return (((v - 14 * ones) & ~v) | ((other - ones) & ~other)) & high_bits;
}

/* Finds the end of an unquoted cell, eight bytes at a time to avoid a branch per
 * byte. */
static const char *skip_plain(const tally_records *r, const char *p, const char *end)
{
    const uint64_t separators = (unsigned char)r->separator * ones;

    for (;;) {
        uint64_t ends = find_ends(p, separators);

        if (!ends) {
            p += 8;
            continue;
        }
        p += __builtin_ctzll(ends) / 8;
        if (p >= end) return end;
        if (*p == r->separator || *p == '\n' || *p == '\r' ||
            (*p == '\t' && r->separator == ' '))
            return p;
        p++; /* a tab or the like inside the cell */
    }
}

static tally_status parse_plain(tally_records *r, const char **p, const char *end)
{
    const char *first = *p, *last = *p = skip_plain(r, first, end);

    while (!r->exact && last > first && (is_blank(r, last[-1]) || last[-1] == '\0'))
        last--;
    return add(r, first, (size_t)(last - first), false);
}

/* *p points to the opening quote; it becomes NULL if the window ends inside the
 * cell. */
static tally_status parse_quoted(tally_records *r, const char **p, const char *end,
                                 bool ended)
{
    const char *first = *p + 1, *last = first;
    bool doubled = false;

    while ((last = memchr(last, '"', (size_t)(end - last))) && last[1] == '"') {
        doubled = true;
        last += 2;
    }
    if (!last || (last + 1 == end && !ended)) {
        if (end - first > TALLY_CELL_MOST) return add(r, first, SIZE_MAX, false);
        if (ended)
            return tally_refuse(place_of(r), "the opening quote is never closed");
        *p = NULL;
        return TALLY_OK;
    }
    for (const char *c = first; c < last; c++)
        r->next_line += *c == '\n';
    *p = skip_blanks(r, last + 1);
    if (*p < end && **p != r->separator && **p != '\n' && **p != '\r' &&
        !(r->separator == ' ' && last[1] != **p))
        return tally_refuse(place_of(r), "text after the closing quote");
    return add(r, first, (size_t)(last - first), doubled);
}

/* Past a line end at p; NULL: a CR ends the window, and an LF may follow. */
static const char *skip_line_end(const char *p, const char *end, bool last)
{
    if (*p == '\n') return p + 1;
    if (p + 1 == end && !last) return NULL;
    return p + (p[1] == '\n' ? 2 : 1);
}

static tally_status split(tally_records *r, const char *p, const char *end, bool last,
                          const char **next)
{
    r->count = 0;
    r->is_unquoted = r->is_malformed = false;
    r->line = r->next_line;
    *next = NULL;
    for (;;) {
        p = skip_blanks(r, p);
        if (r->separator == ' ' && r->count && (*p == '\n' || *p == '\r' || p == end))
            ; /* blanks at the end of a line */
        else if (*p == '"' && r->quotes != TALLY_QUOTES_FALSE)
            TALLY_TRY(parse_quoted(r, &p, end, last));
        else
            TALLY_TRY(parse_plain(r, &p, end));
        if (!p || (p == end && !last)) {
            r->next_line = r->line;
            return TALLY_OK;
        }
        if (p == end || *p == '\n' || *p == '\r') break;
        if (r->separator != ' ') p++;
    }
    *next = p == end ? p : skip_line_end(p, end, last);
    r->next_line = *next ? r->next_line + 1 : r->line;
    return TALLY_OK;
}

static size_t count_in_line(const char *p, char c)
{
    size_t count = 0;

    for (; *p && *p != '\n' && *p != '\r'; p++)
        count += *p == c;
    return count;
}

/* Tab-separated text is often written without quoting.  next: after the record as it is
 * with quoting; NULL if that is malformed. */
static bool has_literal_quotes(const tally_records *r, const char *p, const char *next)
{
    const size_t width = count_in_line(p, r->separator) + 1;

    if (r->columns && width != r->columns) return false;
    if (!next) return strchr("\t\n", r->separator) || count_in_line(p, '"') % 2 == 0;
    if (r->separator != '\t' || width == 1 || (!r->columns && r->count > width))
        return false;
    if (r->next_line == r->line + 1) return r->count < r->columns;
    for (; p < next; p += strspn(p, "\r\n")) {
        if (count_in_line(p, '\t') + 1 != width) return false;
        p += strcspn(p, "\r\n");
    }
    return true;
}

tally_status tally_records_split(tally_records *r, const char *p, const char *end,
                                 bool last, const char **next)
{
    tally_status status = split(r, p, end, last, next);

    if (r->quotes != TALLY_QUOTES_AUTO || (status != TALLY_FORMAT && !*next))
        return status;
    const bool is_literal = has_literal_quotes(r, p, *next);

    if (!is_literal && status)
        status = TALLY_FAIL(FORMAT, "%s; --data.quotes false reads quotes as text",
                            tally_error_sentence());
    if (!is_literal && (!status || r->line == 1)) return status;
    r->next_line = r->line;
    r->quotes = TALLY_QUOTES_FALSE;
    status = split(r, p, end, last, next);
    r->quotes = TALLY_QUOTES_AUTO;
    r->is_unquoted = is_literal;
    r->is_malformed = !is_literal;
    return status;
}

tally_status tally_records_next(tally_records *r, tally_stream *s, size_t *at,
                                bool *found)
{
    const char *next = NULL;

    /* The text doubles between attempts, so a long record is split in linear time. */
    for (size_t wanted = LOOKAHEAD; !next; wanted = 2 * (s->used - *at)) {
        for (; !s->ended && s->used - *at < wanted; *at = 0)
            TALLY_TRY(tally_stream_move(s, *at));
        *found = *at < s->used;
        if (!*found) return TALLY_OK;
        TALLY_TRY(
            tally_records_split(r, s->at + *at, s->at + s->used, s->ended, &next));
    }
    *at = (size_t)(next - s->at);
    return TALLY_OK;
}

bool tally_records_is_blank(const tally_records *r)
{
    const tally_cell *c = r->cell;

    if (c->n >= 3 && memcmp(c->at, "```", 3) == 0) return true;
    if (c->n == 1 && *c->at == '\x1a') return true;
    if (r->line == 1 && c->n >= 4 && memcmp(c->at, "sep=", 4) == 0) return true;
    for (size_t i = 0; i < r->count; i++)
        if (r->cell[i].n > 0) return false;
    return true;
}

void tally_records_close(tally_records *r)
{
    free(r->cell);
    *r = (tally_records){0};
}
