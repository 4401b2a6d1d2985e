/* libsvm_parse.c — a file of "label index:value index:value ..." lines.
 *
 *     line = label {blanks index ":" value} [blanks] ["#" comment] end
 *
 * Joachims, SVM-light, 1998; Chang and Lin, LIBSVM: A Library for Support Vector
 * Machines, 2011.  Real files end lines with blanks, CR LF or CR, have rows of zeros (a
 * label alone), write +1, end without a newline, and have empty lines and lines that
 * are comments, in any language: all that is read. Indices ascend.
 * qid:N after the label is checked and not
 * used.  Nothing else is read: see docs/reference/formats.md. */

#include "data/tabular/libsvm_parse.h"

#include "data/io/decimal.h"
#include "data/io/decoder.h"

#include <string.h>

static const size_t line_most = (size_t)1 << 20;

/* One line, without its end; p is where reading is. */
typedef struct cursor {
    const uint8_t *first, *p, *end;
    tally_libsvm_parser *in;
} cursor;

static tally_place place_of(const cursor *c, const uint8_t *p)
{
    return (tally_place){c->in->name, "column", c->in->line,
                         (size_t)(p - c->first) + 1};
}

static bool is_blank(uint8_t byte)
{
    return byte == ' ' || byte == '\t';
}

static tally_status check_bytes(const cursor *c)
{
    if ((size_t)(c->end - c->first) > line_most)
        return tally_refuse(place_of(c, c->first),
                            "the line has more than %zu characters", line_most);
    for (const uint8_t *p = c->first; p < c->end && *p != '#'; p++)
        if ((*p < ' ' && *p != '\t') || *p > '~')
            return tally_refuse(place_of(c, p), "byte %02x is not ASCII text", *p);
    return TALLY_OK;
}

/* The characters up to the next blank. */
static tally_status next_word(cursor *c, char word[TALLY_WORD_MOST])
{
    const uint8_t *start = c->p;

    while (c->p < c->end && !is_blank(*c->p))
        c->p++;
    size_t length = (size_t)(c->p - start);
    if (length >= TALLY_WORD_MOST)
        return tally_refuse(place_of(c, start), "%zu characters without a blank",
                            length);
    memcpy(word, start, length);
    word[length] = '\0';
    return TALLY_OK;
}

static bool is_digits(const char *text)
{
    return *text && text[strspn(text, "0123456789")] == '\0';
}

static tally_status read_index(tally_place place, const char *text, size_t *column)
{
    uint64_t index = 0;

    if (*text == '-') return tally_refuse(place, "index %s is negative", text);
    if (!is_digits(text))
        return tally_refuse(place, "\"%s\" is not an index, expected digits", text);
    for (const char *p = text; *p && index <= INT32_MAX; p++)
        index = 10 * index + (uint64_t)(*p - '0');
    if (index > INT32_MAX)
        return tally_refuse(place, "index %s is more than %d", text, INT32_MAX);
    *column = (size_t)index;
    return TALLY_OK;
}

/* "index:value"; *next <- the least column that may follow. */
static tally_status read_entry(cursor *c, tally_place place, char *word, size_t *next)
{
    char *colon = strchr(word, ':');
    size_t column = 0;
    double value;

    if (!colon)
        return tally_refuse(place, "\"%s\" has no ':', expected index:value", word);
    if (colon == word || !colon[1])
        return tally_refuse(place, "\"%s\" lacks its %s, expected index:value", word,
                            colon == word ? "index" : "value");
    *colon = '\0';
    TALLY_TRY(read_index(place, word, &column));
    if (column < *next)
        return tally_refuse(place, "index %s is not ascending: it follows %zu", word,
                            *next - 1);
    place.at += (size_t)(colon + 1 - word);
    const char *wrong = tally_decimal(colon + 1, &value);
    if (wrong) return tally_refuse(place, "value %s %s", colon + 1, wrong);
    tally_strbuf_add(c->in->index, &(uint32_t){(uint32_t)column}, sizeof(uint32_t));
    tally_strbuf_add(c->in->value, &(tally_real){(tally_real)value},
                     sizeof(tally_real));
    c->in->zeros += column == 0;
    *next = column + 1;
    return TALLY_OK;
}

/* *label <- that of the line; without one the first word is an entry already. */
static tally_status read_label(cursor *c, double *label)
{
    char word[TALLY_WORD_MOST];
    const uint8_t *start = c->p;

    *label = 0;
    TALLY_TRY(next_word(c, word));
    const char *wrong = c->in->has_labels ? tally_decimal(word, label) : NULL;

    if (wrong) return tally_refuse(place_of(c, c->first), "label %s %s", word, wrong);
    if (strchr(word, ':')) c->p = start;
    return TALLY_OK;
}

static tally_status read_line(cursor *c)
{
    char word[TALLY_WORD_MOST];
    size_t next = 0;
    double label;

    while (c->p < c->end && is_blank(*c->p))
        c->p++;
    if (c->p == c->end || *c->p == '#') return TALLY_OK; /* no row */
    TALLY_TRY(check_bytes(c));
    TALLY_TRY(read_label(c, &label));
    for (bool first = true;; first = false) {
        while (c->p < c->end && is_blank(*c->p))
            c->p++;
        if (c->p == c->end || *c->p == '#') break;
        tally_place place = place_of(c, c->p);

        TALLY_TRY(next_word(c, word));
        if (first && strncmp(word, "qid:", 4) == 0 && is_digits(word + 4)) continue;
        TALLY_TRY(read_entry(c, place, word, &next));
    }
    if (next > c->in->indices) c->in->indices = next;
    return c->in->end_row(c->in->context, label);
}

/* LF, CR LF or CR: the first of them, or end. */
static const uint8_t *find_line_end(const uint8_t *p, const uint8_t *end)
{
    const uint8_t *newline = memchr(p, '\n', (size_t)(end - p));
    const uint8_t *last = newline ? newline : end;
    const uint8_t *back = memchr(p, '\r', (size_t)(last - p));

    return back ? back : last;
}

tally_status tally_libsvm_parse(tally_libsvm_parser *in, tally_passage text,
                                bool is_last, size_t *done)
{
    const uint8_t *next = (const uint8_t *)text.at, *end = next + text.n;
    cursor c = {.in = in};

    if (in->line == 0) next += tally_mark_length(next, text.n);
    while (next < end) {
        c.first = c.p = next;
        c.end = find_line_end(next, end);
        const bool is_too_long =
            (size_t)(c.end - next) > line_most && !is_blank(*next) && *next != '#';

        if (!is_last && end - c.end < 2 && !is_too_long) break; /* LF may follow CR */
        in->line++;
        next = c.end + (c.end < end);
        if (next < end && *c.end == '\r' && *next == '\n') next++;
        TALLY_TRY(read_line(&c));
    }
    *done = text.n - (size_t)(end - next);
    return TALLY_OK;
}
