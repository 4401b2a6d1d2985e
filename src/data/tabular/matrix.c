/* matrix.c — a table in NumPy arrays: features and optional labels.
 *
 *     one array, .npy                  one column per feature; the last holds the
 *                                      labels, unless another is named
 *     an archive, .npz, with x and y   or X and y, data and target, features and
 *                                      labels, arr_0 and arr_1, in any case
 *     x_train, y_train, x_test, ...    the same with two splits
 *
 * Labels are numbers, strings or one-hot rows.
 *
 * These are the outputs of numpy.save, savez and savez_compressed.  A multidimensional
 * sample is flattened in row-major order.  A plain .npy file is mapped; an archive is
 * in memory until the rows have been copied. */

#include "data/tabular/matrix.h"

#include "base/text.h"
#include "data/io/decimal.h"
#include "data/messages/advice.h"
#include "data/messages/name_list.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

/* Space for a number, plus the bytes that tally_cell_number reads past it. */
enum { TEXT = TALLY_REAL_TEXT_MAX + TALLY_STREAM_ZEROS };

/* ---- selecting arrays ---- */

static const struct pair {
    const char *x, *y;
} pairs[] = {
    {"x",        "y"     },
    {"data",     "target"},
    {"features", "labels"},
    {"arr_0",    "arr_1" },
};

enum { PAIRS = sizeof pairs / sizeof *pairs };

/* The key "x_train" in any letter case; NULL: the archive has none. */
static const char *find_key(const tally_npz *z, const char *stem, const char *suffix)
{
    size_t n = strlen(stem);

    for (size_t i = 0; i < z->count; i++) {
        const char *key = z->members[i].key;

        if (strncasecmp(key, stem, n) == 0 && strcasecmp(key + n, suffix) == 0)
            return key;
    }
    return NULL;
}

/* The keys of a split; x is NULL if the archive lacks it. */
static struct pair find_pair(const tally_npz *z, tally_matrix_part part)
{
    static const char *const train[] = {"", "_train", NULL};
    static const char *const test[] = {"", "_test", "_train", NULL};
    static const char *const other[] = {"_test", NULL};
    static const char *const validation[] = {"_val", "_valid", "_validation", "_dev",
                                             "",     "_test",  "_train",      NULL};
    static const char *const *const suffixes[] = {train, test, other, validation};

    for (size_t e = 0; suffixes[part][e]; e++) {
        for (size_t i = 0; i < PAIRS; i++) {
            const char *x = find_key(z, pairs[i].x, suffixes[part][e]);

            if (x) return (struct pair){x, find_key(z, pairs[i].y, suffixes[part][e])};
        }
    }
    return (struct pair){0};
}

static tally_status report_unknown_keys(const tally_npz *z)
{
    char list[200] = "";
    size_t used = 0;

    for (size_t i = 0; i < z->count; i++)
        if (!tally_text_append(list, sizeof list, &used, "%s%s", i ? ", " : "",
                               z->members[i].key))
            break;
    return TALLY_FAIL(FORMAT,
                      "%s has the arrays %s; expected x and y, data and target, or "
                      "features and labels, optionally with the suffixes _train and "
                      "_test",
                      z->name, list);
}

static tally_status find_arrays(tally_matrix *a, tally_matrix_part part)
{
    const tally_npz *z = &a->archive;
    struct pair keys = find_pair(z, part);
    bool found;

    a->is_whole = z->count == 1 && !keys.x;
    if (a->is_whole) return tally_npz_find(z, z->members[0].key, &a->x, &found);
    if (!keys.x) return report_unknown_keys(z);
    TALLY_TRY(tally_npz_find(z, keys.x, &a->x, &found));
    for (const tally_npz_member *m = z->members; m < z->members + z->count; m++)
        if (m->key == keys.y)
            TALLY_TRY(tally_npy_parse_labels(&a->y, m->name, m->bytes, m->count));
    a->key = keys.y;
    a->has_other = part == TALLY_PART_TRAIN && find_pair(z, TALLY_PART_OTHER).x;
    return TALLY_OK;
}

static bool is_of_part(const tally_npz *z, const char *key, tally_matrix_part part)
{
    const struct pair keys = find_pair(z, part);

    return key == keys.x || key == keys.y;
}

void tally_matrix_describe_unused(const tally_matrix *a, bool validates, char *note,
                                  size_t capacity)
{
    const tally_npz *z = &a->archive;
    char names[TALLY_NAME_LIST_TEXT_MAX];
    tally_name_list unused = {0};
    size_t used = strlen(note);
    bool has_validation = false;

    for (size_t i = 0; i < z->count && !a->is_whole; i++) {
        const char *key = z->members[i].key;
        const bool is_validation = is_of_part(z, key, TALLY_PART_VALIDATION);

        if (is_of_part(z, key, TALLY_PART_TRAIN) ||
            is_of_part(z, key, TALLY_PART_OTHER) || (is_validation && validates))
            continue;
        has_validation |= is_validation;
        tally_name_list_add(&unused, key, NULL);
    }
    if (unused.count)
        tally_text_append(note, capacity, &used, "; arrays left out: %s",
                          tally_name_list_print(&unused, 4, names));
    if (has_validation)
        tally_text_append(note, capacity, &used,
                          " (--validation-data %s uses its validation arrays)",
                          TALLY_QUOTED(z->name));
}

/* ---- their shape ---- */

/* Computes the offset of each flattened feature from the first value of its sample. */
static void set_offsets(tally_matrix *a)
{
    const tally_npy *x = &a->x;

    a->step = x->column_major ? 1 : a->features;
    for (size_t c = 0; c < a->features; c++) {
        size_t left = c, inner = a->features;

        a->place[c] = x->column_major ? 0 : c;
        for (size_t k = 1, stride = a->rows; x->column_major && k < x->dimensions;
             k++) {
            inner /= x->shape[k];
            a->place[c] += left / inner * stride;
            left %= inner;
            stride *= x->shape[k];
        }
    }
}

static bool is_one_hot(const tally_npy *y)
{
    return y->dimensions == 2 && y->shape[1] > 1 && y->kind != 'U';
}

/* The position of the 1 in a row; -1 unless all its other values are 0. */
static double one_hot_class(const tally_npy *y, size_t row)
{
    double found = -1;

    for (size_t k = 0; k < y->shape[1]; k++) {
        const double value = tally_npy_real(y, y->column_major ? k * y->shape[0] + row
                                                               : row * y->shape[1] + k);

        if (fabs(value) <= 0) continue;
        if (found >= 0 || !(fabs(value - 1) <= 0)) return -1;
        found = (double)k;
    }
    return found;
}

static tally_status check_labels(const tally_matrix *a)
{
    const tally_npy *y = &a->y;
    size_t rows = y->dimensions ? y->shape[0] : 0;
    bool one_hot = is_one_hot(y);
    char text[TALLY_WORD_MOST];

    for (size_t i = 0; one_hot && i < rows; i++)
        one_hot = one_hot_class(y, i) >= 0;
    if (y->dimensions == 0 || (y->count != rows && !one_hot))
        return TALLY_FAIL(
            FORMAT,
            "%s has %zu value%s for %zu row%s, expected one label per row, or one-hot rows",
            y->name, y->count, tally_text_plural(y->count), rows,
            tally_text_plural(rows));
    for (size_t i = 0; y->kind == 'U' && i < rows; i++)
        if (!tally_npy_text(y, i, text, sizeof text))
            return TALLY_FAIL(
                FORMAT, "%s: label %zu is not Unicode text of fewer than %zu bytes",
                y->name, i + 1, sizeof text);
    if (rows == a->rows) return TALLY_OK;
    return TALLY_FAIL(FORMAT, "%s has %zu label%s for the %zu row%s in %s", y->name,
                      rows, tally_text_plural(rows), a->rows,
                      tally_text_plural(a->rows), a->x.name);
}

static tally_status measure(tally_matrix *a, int max_columns)
{
    const tally_npy *x = &a->x;

    if (x->dimensions == 0)
        return TALLY_FAIL(FORMAT, "%s is a scalar, expected rows and columns", x->name);
    a->rows = x->shape[0];
    a->features = x->count ? x->count / a->rows : 0;
    a->columns = a->features + (a->y.values != NULL);
    if (x->count == 0) return TALLY_FAIL(FORMAT, "%s holds no rows", x->name);
    if (a->columns > (size_t)max_columns)
        return TALLY_FAIL(FORMAT, "%s has more than %d columns", x->name, max_columns);
    if (a->y.values) TALLY_TRY(check_labels(a));
    a->label = a->y.values || a->is_whole ? a->columns : 0;
    a->place = malloc(a->columns * sizeof *a->place);
    a->text = calloc(a->columns * TEXT + TALLY_WORD_MOST, 1);
    if (!a->place || !a->text)
        return TALLY_FAIL(MEMORY, "no memory for %zu columns", a->columns);
    set_offsets(a);
    return TALLY_OK;
}

/* ---- the file ---- */

static tally_status read_arrays(tally_matrix *a, tally_stream *s,
                                tally_matrix_part part)
{
    *a = (tally_matrix){0};
    TALLY_TRY(tally_stream_whole(s));
    const uint8_t *bytes = (const uint8_t *)s->at;
    a->is_whole = *s->at != 'P';
    if (a->is_whole) {
        TALLY_TRY(tally_npy_parse(&a->x, s->name, bytes, s->used));
    } else {
        TALLY_TRY(tally_npz_unpack(&a->archive, s->name, bytes, s->used));
        TALLY_TRY(find_arrays(a, part));
    }
    return TALLY_OK;
}

tally_status tally_matrix_open(tally_matrix *a, tally_stream *s, tally_matrix_part part)
{
    TALLY_TRY(read_arrays(a, s, part));
    return measure(a, TALLY_CELLS_MOST);
}

tally_status tally_matrix_open_samples(tally_matrix *a, tally_stream *s,
                                       tally_stream *labels, tally_matrix_part part)
{
    TALLY_TRY(read_arrays(a, s, part));
    if (labels) {
        TALLY_TRY(tally_stream_whole(labels));
        TALLY_TRY(tally_npy_parse_labels(&a->y, labels->name,
                                         (const uint8_t *)labels->at, labels->used));
    }
    return measure(a, INT32_MAX);
}

void tally_matrix_close(tally_matrix *a)
{
    tally_npz_close(&a->archive);
    free(a->place);
    free(a->text);
    *a = (tally_matrix){0};
}

/* ---- values ---- */

static const tally_npy *array_of(const tally_matrix *a, size_t row, size_t column,
                                 size_t *i)
{
    *i = column < a->features ? row * a->step + a->place[column] : row;
    return column < a->features ? &a->x : &a->y;
}

double tally_matrix_value(const tally_matrix *a, size_t row, size_t column)
{
    size_t i;
    const tally_npy *from = array_of(a, row, column, &i);

    if (from->kind == 'U') return (double)NAN;
    return from == &a->y && is_one_hot(from) ? one_hot_class(from, row)
                                             : tally_npy_real(from, i);
}

int tally_real_print(char text[TALLY_REAL_TEXT_MAX], double value, bool single)
{
    int n = 0;

    for (int digits = single ? 6 : 15; digits <= 17; digits++) {
        n = snprintf(text, TALLY_REAL_TEXT_MAX, "%.*g", digits, value);
        double again = strtod(text, NULL);
        if (single ? !islessgreater((float)again, (float)value)
                   : !islessgreater(again, value))
            break;
    }
    return n;
}

void tally_matrix_cell(tally_matrix *a, size_t row, size_t column, tally_cell *cell)
{
    char *text = a->text + column * TEXT;
    int64_t whole;
    size_t i;
    const tally_npy *from = array_of(a, row, column, &i);

    if (from->kind == 'U') { /* the last column, which has space for it */
        memset(text, 0, TEXT + TALLY_WORD_MOST);
        tally_npy_text(from, i, text, TALLY_WORD_MOST);
        *cell = (tally_cell){.at = text, .n = (uint32_t)strlen(text)};
        return;
    }
    const bool is_integer = from->kind != 'f' && !(from == &a->y && is_one_hot(from));

    memset(text, 0, TEXT);
    int n = is_integer && tally_npy_integer(from, i, &whole) == TALLY_OK
                ? snprintf(text, TEXT, "%lld", (long long)whole)
                : tally_real_print(text, tally_matrix_value(a, row, column),
                                   from->size < 8);
    *cell = (tally_cell){.at = text, .n = (uint32_t)n};
}
