/* dialect.c — detects the CSV dialect from the start of a file.
 *
 *     separator   the one that splits most records into the same number of cells
 *     header      the record with an expected name; otherwise the first, if it has
 *                 strings where the columns below have numbers
 *     above it    titles and notes, with a different number of cells; "sep=;"
 *     below it    units: strings where the columns have numbers
 *     decimals    a comma if there are numbers with commas and none with points
 *
 * R's write.table omits the name of the first column, which then holds the row index.
 *
 * Detection uses at most RECORDS records from the first window of the stream. */

#include "data/tabular/csv/dialect.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

enum { RECORDS = 1000, CELLS = 1 << 18, HEADER_CANDIDATES = 40 };

static const char point_of[] = {'.', '.', ','}; /* by the index in TALLY_POINTS */
static const char separators[] = {'\0', ',', ';', '\t', ' ', '|'};

/* The first non-blank records, split by one separator. */
typedef struct grid {
    size_t count;
    size_t first[RECORDS + 1]; /* index of each record's first cell */
    size_t line[RECORDS];
    tally_cell *cell;       /* owned */
    size_t capacity, bytes; /* bytes: where the next record starts */
} grid;

static size_t width(const grid *g, size_t i)
{
    return g->first[i + 1] - g->first[i];
}

static const tally_cell *cell_of(const grid *g, size_t row, size_t column)
{
    return &g->cell[g->first[row] + column];
}

static tally_status append(grid *g, const tally_records *r)
{
    size_t used = g->first[g->count];

    if (r->count == 0) return TALLY_OK;
    if (used + r->count > g->capacity) {
        size_t capacity = 2 * (used + r->count);
        tally_cell *grown = realloc(g->cell, capacity * sizeof *grown);

        if (!grown) return TALLY_FAIL(MEMORY, "no memory for %zu cells", capacity);
        g->cell = grown;
        g->capacity = capacity;
    }
    memcpy(g->cell + used, r->cell, r->count * sizeof *r->cell);
    g->line[g->count++] = r->line;
    g->first[g->count] = used + r->count;
    return TALLY_OK;
}

static tally_status split_records(grid *g, const tally_stream *s, char separator,
                                  bool exact)
{
    tally_records r = {
        .name = s->name, .separator = separator, .exact = exact, .next_line = 1};
    const char *p = s->at + s->skip, *end = s->at + s->used, *next;
    tally_status status = TALLY_OK;

    g->count = g->first[0] = 0;
    while (!status && p < end && g->count < RECORDS && g->first[g->count] < CELLS) {
        status = tally_records_split(&r, p, end, s->ended, &next);
        if (status || !next) break;
        if (exact || !tally_records_is_blank(&r)) status = append(g, &r);
        p = next;
        g->bytes = (size_t)(p - s->at);
    }
    tally_records_close(&r);
    return status;
}

/* ---- the separator ---- */

/* *fields <- the most common cell count above one.  Returns the fraction of records
 * that have it, counted from the first that does. */
static double agreement(const grid *g, size_t *fields)
{
    size_t best = 0, first = g->count;

    *fields = 1;
    for (size_t i = 0; i < g->count && i < HEADER_CANDIDATES; i++) {
        size_t same = 0;

        for (size_t k = i; k < g->count; k++)
            same += width(g, k) == width(g, i);
        if (width(g, i) < 2 || same <= best) continue;
        best = same;
        first = i;
        *fields = width(g, i);
    }
    return best ? (double)best / (double)(g->count - first) : 0;
}

/* Strings contain spaces too, so space is chosen only if nothing else fits. */
static char choose_separator(grid *g, const tally_stream *s, bool exact)
{
    static const char candidates[] = {'\t', ';', '|', ',', ' '};
    double best = 0;
    char chosen = ',';

    for (size_t i = 0; i < sizeof candidates; i++) {
        size_t fields;

        if (candidates[i] == ' ' && best >= 0.5) break;
        if (split_records(g, s, candidates[i], exact))
            continue; /* the quoting contradicts it */
        double fraction = agreement(g, &fields);
        if (fraction > best + 1e-9) {
            best = fraction;
            chosen = candidates[i];
        }
    }
    return chosen;
}

/* ---- the decimal separator ---- */

/* Matches [+-] digits MARK digits.  *ambiguous: three digits follow, so the mark may be
 * a thousands separator. */
static bool has_mark(const tally_cell *c, char mark, bool *ambiguous)
{
    const char *p = c->at, *end = c->at + c->n;

    p += p < end && (*p == '-' || *p == '+');
    const char *first = p;
    while (p < end && isdigit((unsigned char)*p))
        p++;
    if (p == first || p == end || *p != mark) return false;
    const char *after = p + 1;
    *ambiguous = p - first <= 3 && end - after == 3;
    for (p = after; p < end && isdigit((unsigned char)*p); p++)
        ;
    return p == end && p > after;
}

/* Counts of the numbers that contain a mark, and an example. */
typedef struct mark_counts {
    size_t certain, ambiguous, line;
    const tally_cell *example;
} mark_counts;

static mark_counts count_marks(const grid *g, char mark)
{
    mark_counts m = {0};

    for (size_t i = 0; i < g->count; i++) {
        for (size_t k = 0; k < width(g, i); k++) {
            bool ambiguous;

            if (!has_mark(cell_of(g, i, k), mark, &ambiguous)) continue;
            m.certain += !ambiguous;
            m.ambiguous += ambiguous;
            m.example = cell_of(g, i, k);
            m.line = g->line[i];
        }
    }
    return m;
}

/* A file separated by semicolons usually has decimal commas. */
static tally_status find_point(tally_dialect *f, const grid *g, const tally_stream *s)
{
    mark_counts commas = count_marks(g, ','), points = count_marks(g, '.');

    f->notation.point = '.';
    if (f->separator == ',' || !commas.example || (!commas.certain && points.certain))
        return TALLY_OK;
    f->notation.point = ',';
    if (!points.certain &&
        (commas.certain || (!points.ambiguous && f->separator == ';')))
        return TALLY_OK;
    return TALLY_FAIL(FORMAT,
                      "%s: line %zu: the comma in %.*s may be a decimal or a "
                      "thousands separator; set point=comma or point=point",
                      s->name, commas.line, (int)commas.example->n, commas.example->at);
}

/* ---- the columns ---- */

/* Infers the type of column k from the records from `first` on. */
static void infer_column(tally_dialect *f, const grid *g, size_t first, size_t k)
{
    size_t numbers = 0, strings = 0, steps = 0, rows = 0;
    double value = 0, before = 0, start = 0;

    for (size_t i = first; i < g->count; i++) {
        if (width(g, i) <= k || width(g, i) + 1 < f->columns) continue;
        const tally_cell *c = cell_of(g, i, k);
        if (tally_cell_is_missing(c, &f->notation)) continue;
        bool is = tally_cell_number(c, &f->notation, &value);
        numbers += is;
        strings += !is;
        if (rows++ == 0)
            start = value;
        else
            steps += is && value - before >= 1 && value - before <= 1;
        before = value;
    }
    f->number[k] = numbers > 0 && numbers >= strings;
    f->empty[k] = rows == 0;
    f->is_index[k] = strings == 0 && rows > 1 && steps == rows - 1 && start >= 0 &&
                     start <= 1 && (start <= 0 || start >= 1);
}

/* Whether a record has strings in more than half of the numeric columns. */
static bool has_strings(const tally_dialect *f, const grid *g, size_t i)
{
    size_t strings = 0, of = 0;
    double value;

    for (size_t k = 0; k < f->columns && k < width(g, i); k++) {
        const tally_cell *c = cell_of(g, i, k);

        if (!f->number[k]) continue;
        of++;
        strings += c->n > 0 && !tally_cell_number(c, &f->notation, &value) &&
                   !tally_cell_is_missing(c, &f->notation);
    }
    return 2 * strings > of;
}

/* ---- the header ---- */

static tally_status read_name(const tally_cell *c, const grid *g, size_t i, size_t k,
                              const char *file, bool exact, char name[TALLY_WORD_MOST],
                              bool *transcoded)
{
    tally_place place = {file, "field", g->line[i], k + 1};

    return tally_cell_string(c, place, exact, name, transcoded);
}

/* How many of the expected names occur in a record, ignoring case. */
static size_t matches(const grid *g, size_t i, const tally_dialect_options *w,
                      char (*wanted)[TALLY_WORD_MOST])
{
    char name[TALLY_WORD_MOST], key[TALLY_WORD_MOST];
    bool transcoded, seen[TALLY_DIALECT_MAX_NAMES] = {0};
    size_t count = 0;

    for (size_t k = 0; k < width(g, i) && count < w->name_count; k++) {
        if (cell_of(g, i, k)->n >= TALLY_WORD_MOST ||
            read_name(cell_of(g, i, k), g, i, k, "", false, name, &transcoded))
            continue;
        tally_string_fold(name, key);
        for (size_t n = 0; n < w->name_count; n++) {
            if (seen[n] || *key != *wanted[n] || strcmp(key, wanted[n]) != 0) continue;
            seen[n] = true;
            count++;
        }
    }
    return count;
}

/* The record with the most expected names; g->count if none has any. */
static size_t find_named(const grid *g, const tally_dialect_options *w)
{
    char wanted[TALLY_DIALECT_MAX_NAMES][TALLY_WORD_MOST];
    size_t best = 0, found = g->count;

    for (size_t n = 0; n < w->name_count; n++)
        tally_string_fold(w->names[n], wanted[n]);
    for (size_t i = 0; i < g->count && i < HEADER_CANDIDATES && best < w->name_count;
         i++) {
        size_t here = matches(g, i, w, wanted);

        if (here > best) {
            best = here;
            found = i;
        }
    }
    return found;
}

static int compare_cells(const void *first, const void *second)
{
    const tally_cell *a = first, *b = second;

    return a->n != b->n ? (a->n < b->n ? -1 : 1) : memcmp(a->at, b->at, a->n);
}

/* *distinct <- whether no two cells of record i are the same. */
static tally_status is_distinct(const grid *g, size_t i, bool *distinct)
{
    size_t n = width(g, i);
    tally_cell *sorted = malloc((n + 1) * sizeof *sorted);

    if (!sorted) return TALLY_FAIL(MEMORY, "no memory for %zu cells", n);
    memcpy(sorted, cell_of(g, i, 0), n * sizeof *sorted);
    qsort(sorted, n, sizeof *sorted, compare_cells);
    *distinct = true;
    for (size_t k = 1; k < n && *distinct; k++)
        *distinct = compare_cells(&sorted[k - 1], &sorted[k]) != 0;
    free(sorted);
    return TALLY_OK;
}

/* If no column is numeric, a header is recognized by cells that differ from each other
 * and from all cells below them. */
static tally_status looks_like_header(const tally_dialect *f, const grid *g, size_t i,
                                      bool *is_header)
{
    *is_header = g->count > i + 2;
    for (size_t k = 0; k < f->columns && *is_header; k++)
        *is_header = !f->number[k];
    for (size_t r = i + 1; r < g->count && *is_header; r++)
        for (size_t k = 0; k < width(g, i) && k < width(g, r) && *is_header; k++)
            *is_header = compare_cells(cell_of(g, r, k), cell_of(g, i, k)) != 0;
    return *is_header ? is_distinct(g, i, is_header) : TALLY_OK;
}

/* f->name <- the cells of record i.  If there is one too few, the first column is
 * unnamed. */
static tally_status read_header(tally_dialect *f, const grid *g, size_t i,
                                const char *file)
{
    bool bare_end = f->empty[f->columns - 1]; /* a separator ends each row */
    size_t shift = width(g, i) + 1 == f->columns && !bare_end;

    f->name = calloc(f->columns, sizeof *f->name);
    if (!f->name) return TALLY_FAIL(MEMORY, "no memory for %zu names", f->columns);
    for (size_t k = 0; k < f->columns; k++) {
        char name[TALLY_WORD_MOST] = "";

        if (k >= shift && k - shift < width(g, i)) {
            tally_cell c = *cell_of(g, i, k - shift);

            if (k == shift && i == 0 && c.n > 1 && c.at[0] == '#') {
                c.at++; /* numpy.savetxt writes names as a comment */
                c.n--;
            }
            TALLY_TRY(
                read_name(&c, g, i, k, file, f->notation.exact, name, &f->transcoded));
        }
        if (!(f->name[k] = strdup(name)))
            return TALLY_FAIL(MEMORY, "no memory for the name of a column");
    }
    return tally_column_names_open(&f->index, f->name, f->columns);
}

/* The first record of the table, including its header. */
static size_t find_table(const tally_dialect *f, const grid *g)
{
    size_t i = 0;

    while (i + 1 < g->count && width(g, i) != f->columns)
        i++;
    if (i > 0 && width(g, i - 1) + 1 == f->columns && has_strings(f, g, i - 1)) i--;
    return i;
}

static tally_status find_header(tally_dialect *f, const grid *g, const tally_stream *s,
                                const tally_dialect_options *w)
{
    size_t top = find_table(f, g), named = find_named(g, w), i = top;
    bool has = w->header == TALLY_HEADER_TRUE;

    if (w->header == TALLY_HEADER_AUTO) {
        has = named < g->count || has_strings(f, g, top);
        if (!has) TALLY_TRY(looks_like_header(f, g, top, &has));
        if (named < g->count) i = named;
    }
    f->above = f->first = i;
    if (!has) return TALLY_OK;
    TALLY_TRY(read_header(f, g, i, s->name));
    for (i++;
         i + 1 < g->count && w->header == TALLY_HEADER_AUTO && has_strings(f, g, i);
         i++)
        f->below++;
    f->first = i;
    return TALLY_OK;
}

/* ---- detection ---- */

static tally_status allocate(tally_dialect *f)
{
    f->number = calloc(f->columns, sizeof *f->number);
    f->is_index = calloc(f->columns, sizeof *f->is_index);
    f->empty = calloc(f->columns, sizeof *f->empty);
    if (!f->number || !f->is_index || !f->empty)
        return TALLY_FAIL(MEMORY, "no memory for %zu columns", f->columns);
    return TALLY_OK;
}

static tally_status find(tally_dialect *f, grid *g, const tally_stream *s,
                         const tally_dialect_options *w)
{
    bool exact = w->notation.exact;

    f->separator = separators[w->separator];
    if (!f->separator) f->separator = choose_separator(g, s, exact);
    TALLY_TRY(split_records(g, s, f->separator, exact));
    if (g->count == 0) return TALLY_FAIL(FORMAT, "%s holds no rows", s->name);
    agreement(g, &f->columns);
    if (exact) f->columns = width(g, 0);
    f->notation = w->notation;
    f->notation.point = point_of[w->point];
    if (w->point == 0 && !exact) TALLY_TRY(find_point(f, g, s));
    TALLY_TRY(allocate(f));
    for (size_t k = 0; k < f->columns; k++)
        infer_column(f, g, g->count > 1, k);
    TALLY_TRY(find_header(f, g, s, w));
    for (size_t k = 0; k < f->columns; k++)
        infer_column(f, g, f->first, k);
    f->seen = g->count - f->first;
    f->bytes = g->bytes;
    return TALLY_OK;
}

tally_status tally_dialect_detect(tally_dialect *f, const tally_stream *s,
                                  const tally_dialect_options *options)
{
    grid *g = calloc(1, sizeof *g);

    *f = (tally_dialect){0};
    if (!g) return TALLY_FAIL(MEMORY, "%s: no memory to detect its format", s->name);
    tally_status status = find(f, g, s, options);
    free(g->cell);
    free(g);
    return status;
}

tally_status tally_dialect_numeric(tally_dialect *f, size_t columns)
{
    *f = (tally_dialect){
        .separator = ',', .notation = {.point = '.'}, .columns = columns};
    TALLY_TRY(allocate(f));
    memset(f->number, true, columns * sizeof *f->number);
    return TALLY_OK;
}

void tally_dialect_close(tally_dialect *f)
{
    tally_column_names_close(&f->index);
    for (size_t k = 0; f->name && k < f->columns; k++)
        free(f->name[k]);
    free(f->name);
    free(f->number);
    free(f->is_index);
    free(f->empty);
    *f = (tally_dialect){0};
}
