/* preview.c — the first records of a delimited text, and what each column holds in them.
 *
 * The separator is the one that splits most records into the same number of cells.  All
 * other detection reads the profiles, so its cost does not grow with the number of rows. */

#include "data/tabular/csv/preview.h"

#include "base/allocation.h"
#include "data/compare.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

/* A wide table ends its preview after CELLS cells, but not before LEAST_RECORDS. */
enum {
    CELLS = 1 << 18,
    LEAST_RECORDS = 24,
    LEAST_BYTES = 1 << 20,
    MOST_BYTES = 1 << 26
};

/* ---- records ---- */

tally_cell tally_preview_cell(const tally_preview *p, size_t record, size_t column)
{
    static const char empty[TALLY_STREAM_ZEROS];

    if (record >= p->count || column >= tally_preview_width(p, record))
        return (tally_cell){.at = empty};
    return p->cell[p->first[record] + column];
}

tally_status tally_preview_extend(tally_stream *s)
{
    size_t lines = 0;

    for (size_t i = 0; !s->ended && s->used < MOST_BYTES;) {
        for (; i < s->used && lines < LEAST_RECORDS; i++)
            lines += s->at[i] == '\n' || (s->at[i] == '\r' && s->at[i + 1] != '\n');
        if (lines == LEAST_RECORDS && s->used >= LEAST_BYTES) break;
        TALLY_TRY(tally_stream_move(s, 0));
    }
    return TALLY_OK;
}

bool tally_preview_recurs(const tally_preview *p, size_t record, size_t column)
{
    const tally_cell c = tally_preview_cell(p, record, column);

    while (++record < p->count) {
        const tally_cell below = tally_preview_cell(p, record, column);

        if (c.n == below.n && memcmp(c.at, below.at, c.n) == 0) return true;
    }
    return false;
}

bool tally_preview_is_full(const tally_preview *p)
{
    return p->count == TALLY_PREVIEW_RECORDS ||
           (p->first[p->count] >= CELLS && p->count >= LEAST_RECORDS);
}

tally_status tally_preview_append(tally_preview *p, const tally_records *r)
{
    size_t used = p->first[p->count];

    if (r->count == 0) return TALLY_OK;
    TALLY_TRY(
        tally_array_reserve(&p->cell, &p->capacity, used + r->count, sizeof *p->cell));
    memcpy(p->cell + used, r->cell, r->count * sizeof *r->cell);
    p->line[p->count++] = r->line;
    p->first[p->count] = used + r->count;
    return TALLY_OK;
}

static tally_status split(tally_preview *p, const tally_stream *s, char separator,
                          bool exact)
{
    tally_records r = {.name = s->name,
                       .separator = separator,
                       .exact = exact,
                       .next_line = 1,
                       .quotes = p->quotes};
    const char *at = s->at + s->skip, *end = s->at + s->used, *next;
    tally_status status = TALLY_OK;

    p->separator = separator;
    p->count = p->unquoted = p->first[0] = 0;
    while (!status && at < end && !tally_preview_is_full(p)) {
        status = tally_records_split(&r, at, end, s->ended, &next);
        if (status || !next) break;
        if (exact || !tally_records_is_blank(&r)) status = tally_preview_append(p, &r);
        at = next;
        p->unquoted += r.is_unquoted || r.is_malformed;
        p->bytes = (size_t)(at - s->at);
    }
    tally_records_close(&r);
    return status;
}

/* p->columns <- the most common cell count above one.  Returns how many records have it. */
static size_t count_columns(tally_preview *p)
{
    size_t best = 0;

    p->columns = 1;
    for (size_t i = 0; i < p->count && i < TALLY_PREVIEW_TOP; i++) {
        size_t same = 0, width = tally_preview_width(p, i);

        for (size_t k = i; k < p->count; k++)
            same += tally_preview_width(p, k) == width;
        if (width < 2 || same <= best) continue;
        best = same;
        p->columns = width;
    }
    return best;
}

/* The separator that fits most records and leaves the fewest others, such as titles.  One
 * that the quoting contradicts ranks second, so that the error is reported.  Strings contain
 * spaces too, so space is chosen only if nothing else fits. */
static char choose_separator(tally_preview *p, const tally_stream *s, bool exact)
{
    enum { FAILS = TALLY_PREVIEW_RECORDS, FITS_FEW = 2 * FAILS };

    size_t least = SIZE_MAX;
    char chosen = ',';

    for (const char *c = "\t;|, "; *c && (*c != ' ' || least >= FITS_FEW); c++) {
        const bool fails = split(p, s, *c, exact) != TALLY_OK;
        const size_t fitting = count_columns(p), others = p->count - fitting;
        const size_t cost = others + (*c == '\t' ? 0 : p->unquoted) +
                            (others > fitting ? FITS_FEW
                             : fails          ? FAILS
                                              : 0);

        if (fitting <= (size_t)fails || cost >= least) continue;
        least = cost;
        chosen = *c;
    }
    return chosen;
}

tally_status tally_preview_read(tally_preview *p, const tally_stream *s, char separator,
                                bool exact)
{
    if (!separator) separator = choose_separator(p, s, exact);
    TALLY_TRY(split(p, s, separator, exact));
    if (p->count == 0) return TALLY_FAIL(FORMAT, "%s holds no rows", s->name);
    count_columns(p);
    if (exact) p->columns = tally_preview_width(p, 0);
    return TALLY_OK;
}

/* ---- profiles ---- */

static bool consists_of(const tally_cell *c, char least, char most)
{
    for (uint32_t i = 0; i < c->n; i++)
        if (c->at[i] < least || c->at[i] > most) return false;
    return true;
}

/* Reads the cell with both decimal marks. */
static void add_value(tally_profile *p, const tally_cell *c, size_t line,
                      const tally_notation *n)
{
    char unit[TALLY_UNIT_MOST], comma_unit[TALLY_UNIT_MOST];
    double x = 0, with_comma = 0;
    const bool point = tally_cell_quantity(c, '.', &x, unit);
    const bool comma = tally_cell_quantity(c, ',', &with_comma, comma_unit);
    const bool bare = consists_of(c, '0', '9');

    if (p->values++ == 0) p->first = *c;
    for (uint32_t i = 0; !point && !comma && *c->at != '[' && *c->at != '{' && i < c->n;
         i++)
        p->words += c->at[i] == ' ' || (unsigned char)c->at[i] >= 0xe0 ? 1 : 0.02;
    p->abbreviations |= c->n >= 2 && c->n <= 4 && consists_of(c, 'A', 'Z');
    if (!point && !comma) {
        const bool is_duration = tally_cell_duration(c, &x) != NULL;

        p->durations += is_duration;
        p->ratios += is_duration && tally_cell_may_be_ratio(c);
        tally_date_profile_add(&p->dates, tally_date_traits(c, n->has_numeric_dates));
        return;
    }
    if (point && comma && (x < with_comma || x > with_comma)) {
        p->ambiguous = fabs(x) < fabs(with_comma) ? '.' : ',';
        p->example = *c;
        p->line = line;
    }
    if (!point) x = with_comma;
    if (!*p->unit) memcpy(p->unit, point ? unit : comma_unit, sizeof unit);
    p->points += !comma;
    p->commas += !point;
    p->whole += !*p->unit && !(floor(x) < x);
    p->bare += bare;
    p->padded += bare && c->n >= 4 && *c->at == '0';
    p->has_leading_zero |= bare && c->n >= 2 && *c->at == '0';
    p->rising = p->numbers == 0 || (p->rising && x > p->most);
    p->least = p->numbers ? fmin(p->least, x) : x;
    p->most = p->numbers ? fmax(p->most, x) : x;
    p->numbers++;
}

/* The cells of such a record may be in the wrong columns.  R's header lacks one name. */
static bool has_other_width(const tally_preview *p, size_t i)
{
    return tally_preview_width(p, i) + (i == 0) < p->columns ||
           tally_preview_cell(p, i, p->columns).n;
}

tally_profile tally_preview_profile(const tally_preview *p, size_t first, size_t column,
                                    const tally_notation *n)
{
    uint64_t hash[TALLY_PREVIEW_RECORDS];
    tally_profile c = {0};

    for (size_t i = first; i < p->count; i++) {
        const tally_cell cell = tally_preview_cell(p, i, column);

        if (has_other_width(p, i) || tally_cell_is_missing_number(&cell, n)) continue;
        hash[c.values] = XXH3_64bits(cell.at, cell.n);
        add_value(&c, &cell, p->line[i], n);
    }
    qsort(hash, c.values, sizeof *hash, tally_compare_uint64);
    for (size_t i = 0; i < c.values; i++)
        c.distinct += i == 0 || hash[i] != hash[i - 1];
    c.rising = c.rising && c.whole == c.values && c.values > 1;
    c.counts =
        c.rising && c.least >= 0 && c.least <= 1 && c.most - c.least < (double)c.values;
    return c;
}
