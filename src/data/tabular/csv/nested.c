/* nested.c — splits the lists of numbers and the objects of a table into columns, in any format.
 *
 *     JSON      [0.5, null]   {"x": 1, "v": [2, 3]}
 *     Python    [0.5, nan]    {'x': 1, 'v': [2, 3]}   (0.5, 1.0)   [np.float64(0.5)]
 *     NumPy     [0.5 nan]     array([2, 3])
 *
 * A list is split if it has equally many numbers in all rows; any other list is one value.  Fields are sorted by
 * name, since formats differ in their order.  For speed, the readers of Parquet and DataFrames deliver the items
 * of a typed list as columns, under the same names. */

#include "data/tabular/csv/nested.h"

#include <stdio.h>
#include <string.h>

enum { WIDTH_MAX = 16384, FIELDS_MAX = 1000, OBJECT_ROWS = 100000 };

static const char empty[TALLY_STREAM_ZEROS];

/* ---- values ---- */

static bool is_in(char c, const char *set)
{
    return c && strchr(set, c);
}

/* (5) and (1,234) are negative numbers, and (0, 5] is an interval. */
bool tally_cell_is_nested(const tally_cell *c)
{
    return c->n >= 2 &&
           ((*c->at == '[' && c->at[c->n - 1] == ']') ||
            (*c->at == '{' && c->at[c->n - 1] == '}') ||
            (*c->at == '(' && c->at[c->n - 1] == ')' && memmem(c->at, c->n, ", ", 2)));
}

static tally_cell inside(tally_cell c)
{
    return (tally_cell){c.at + 1, c.n - 2};
}

/* Takes the next value or key from *rest; it is empty after the last one. */
static tally_cell take(tally_cell *rest)
{
    const char *p = rest->at, *end = p + rest->n;
    char quote = 0;

    while (p < end && (*p == ',' || (unsigned char)*p <= ' '))
        p++;
    const char *first = p;

    for (int depth = 0; p < end; p++) {
        if (*p >= '-' && *p <= '9') continue;
        if (quote && *p == '\\' && p + 1 < end)
            p++;
        else if (quote ? *p == quote : *p == '"' || *p == '\'')
            quote = (char)(quote ? 0 : *p);
        else if (!quote && !depth && p > first &&
                 (*p == ',' || *p == ':' || (unsigned char)*p <= ' '))
            break;
        else if (!quote)
            depth += (*p == '[' || *p == '{' || *p == '(') -
                     (*p == ']' || *p == '}' || *p == ')');
    }
    *rest = (tally_cell){p, (uint32_t)(end - p)};
    return (tally_cell){first, (uint32_t)(p - first)};
}

/* Python prints some values as calls: np.float32(0.5), Decimal('0.5'), array([1, 2], dtype=int8). */
static tally_cell plain(tally_cell c)
{
    const char *open = c.n && c.at[c.n - 1] == ')' && !is_in(*c.at, "('\"")
                           ? memchr(c.at, '(', c.n)
                           : NULL;

    if (open && (strncmp(c.at, "np.", 3) == 0 || is_in(open[1], "'[")))
        c = take(&(tally_cell){open + 1, c.n - (uint32_t)(open - c.at) - 2});
    return c.n && c.at[c.n - 1] > '9' && !tally_cell_is_nested(&c) &&
                   tally_cell_is_one_of(
                       &c, "null+None+nan+NaN+NaT+<NA>+inf+-inf+Infinity+-Infinity")
               ? (tally_cell){empty}
               : c;
}

/* The number of items; 0 if c is no list of numbers. */
static size_t count_numbers(tally_cell c)
{
    size_t count = 0;

    if (!tally_cell_is_nested(&c) || *c.at == '{') return 0;
    for (tally_cell rest = inside(c), item; (item = take(&rest)).n; count++) {
        item = plain(item);
        if (item.n && !tally_cell_number(&item, '.', &(double){0})) return 0;
    }
    return count <= WIDTH_MAX ? count : 0;
}

/* The text of a string, or else c.  Python escapes little more than quotes and backslashes. */
static tally_cell unquote(tally_cell c, tally_arena *texts)
{
    if (c.n < 2 || !is_in(*c.at, "\"'") || c.at[c.n - 1] != *c.at) return c;
    if (!memchr(c.at, '\\', c.n)) return inside(c);
    json_auto_t *json = json_loadb(c.at, c.n, JSON_DECODE_ANY, NULL);
    char *text = tally_arena_allocate(texts, c.n + TALLY_STREAM_ZEROS, 1);
    uint32_t n = (uint32_t)json_string_length(json);

    if (text && json) memcpy(text, json_string_value(json), n);
    for (uint32_t i = 1; text && !json && i + 1 < c.n; i++) {
        const bool is_escape = c.at[i] == '\\';

        i += is_escape;
        text[n++] = (char)(is_escape && c.at[i] == 'n'   ? '\n'
                           : is_escape && c.at[i] == 't' ? '\t'
                                                         : c.at[i]);
    }
    return text ? (tally_cell){text, n} : c;
}

tally_cell tally_cell_respell_list(const tally_cell *c, tally_strbuf *text)
{
    if (!c->n || *c->at != '[' || !tally_cell_is_nested(c)) return *c;
    char list[TALLY_WORD_MOST + TALLY_STREAM_ZEROS] = "";
    TALLY_SCOPED_ARENA texts = {0};

    if (!tally_cell_text(c, list)) return *c;
    tally_strbuf_add_text(text, "[");
    for (tally_cell rest = inside((tally_cell){list, (uint32_t)strlen(list)}), item;
         (item = take(&rest)).n;) {
        const tally_cell value = plain(item), word = unquote(value, &texts);
        const char *quote = word.at == value.at ? "" : "\"";

        if (value.n && !*quote && !tally_cell_number(&value, '.', &(double){0}))
            return *c;
        if (text->n > 1) tally_strbuf_add_text(text, ",");
        tally_strbuf_add_text(text, value.n ? quote : "null");
        tally_strbuf_add(text, word.at, word.n);
        tally_strbuf_add_text(text, quote);
    }
    tally_strbuf_add_text(text, "]");
    tally_strbuf_add(text, empty, sizeof empty);
    return text->failed ? *c
                        : (tally_cell){text->at, (uint32_t)(text->n - sizeof empty)};
}

/* A visit of the values in a cell that are neither objects nor null. */
typedef struct walk {
    void (*visit)(struct walk *w, tally_cell value);
    tally_nested *nested;
    tally_cell *cell; /* of the record */
    bool has_failed;
    char path[TALLY_WORD_MOST - 8]; /* leaves room for an index */
} walk;

static void walk_value(walk *w, tally_cell c)
{
    const size_t length = strlen(w->path);

    if (!tally_cell_is_nested(&c) || *c.at != '{') {
        if (c.n) w->visit(w, c);
        return;
    }
    for (tally_cell rest = inside(c), key; !w->has_failed && (key = take(&rest)).n;) {
        key = unquote(key, &w->nested->texts);
        w->has_failed =
            !rest.n || *rest.at != ':' || length + key.n + 2 > sizeof w->path;
        if (w->has_failed) break;
        w->path[length] = '.';
        *(char *)mempcpy(w->path + length + 1, key.at, key.n) = '\0';
        rest = (tally_cell){rest.at + 1, rest.n - 1};
        walk_value(w, plain(take(&rest)));
    }
    w->path[length] = '\0';
}

/* Walks a copy of c with single quotes for doubled ones, and with the zeros that the parsers of cells need. */
static void walk_cell(walk *w, const char *name, tally_cell c,
                      const tally_notation *notation)
{
    if (tally_cell_is_missing(&c, notation)) return;
    char *text = tally_arena_allocate(&w->nested->texts, c.n + TALLY_STREAM_ZEROS, 1);
    uint32_t n = 0;

    for (uint32_t i = 0; text && i < c.n; i += c.doubled && c.at[i] == '"' ? 2 : 1)
        text[n++] = c.at[i];
    *(char *)mempcpy(w->path, name, strnlen(name, sizeof w->path - 1)) = '\0';
    if (text) walk_value(w, plain(tally_cell_trimmed(&(tally_cell){text, n})));
}

/* ---- the training file ---- */

/* nested->items gets the width of each path: 0, unless it always has equally many numbers. */
static void measure(walk *w, tally_cell value)
{
    json_t *widths = w->nested->items;
    const json_t *known = json_object_get(widths, w->path);
    const json_int_t width = (json_int_t)count_numbers(value);

    if (!known || json_integer_value(known) != width)
        w->has_failed = json_object_set_new(widths, w->path,
                                            json_integer(known ? 0 : width)) != 0 ||
                        json_object_size(widths) > FIELDS_MAX;
}

static bool lists(const tally_dialect *d, const char *list, size_t k)
{
    for (size_t n, found; list && *list; list += n + (list[n] == '+')) {
        char name[TALLY_WORD_MOST], number[24];

        n = tally_column_names_first(&d->index, list);
        snprintf(name, sizeof name, "%.*s", (int)n, list);
        snprintf(number, sizeof number, "%zu", k + 1);
        if (tally_column_names_find(&d->index, name, false, &found)
                ? found == k
                : strcmp(name, number) == 0)
            return true;
    }
    return false;
}

static bool may_split(const tally_row_reader *file, size_t k)
{
    const tally_dialect *d = &file->dialect;
    const tally_row_request *q = &file->request;

    return tally_cell_is_nested(&d->profile[k].first) && *d->name[k] &&
           d->profile[k].type != TALLY_TYPE_CATEGORY && !lists(d, q->label, k) &&
           !lists(d, q->column_lists[0], k) && !lists(d, q->column_lists[1], k);
}

/* split: by name, the widths of each column, which is removed if it cannot be split.  Later objects may have
 * further fields, so more of them are read.  The reader of the rows reports errors. */
static void survey(const tally_row_reader *file, const char *path, json_t *split)
{
    tally_unusable_rows unusable = {.is_continued = true};
    TALLY_SCOPED_ROW_READER r = {file->request, &unusable};
    bool found = !tally_row_reader_open(&r, path);

    for (size_t row = 0, rows = TALLY_PREVIEW_RECORDS, k;
         found && row < rows && json_object_size(split) &&
         !tally_row_reader_next(&r, &found) && found;
         row++) {
        const char *name;
        json_t *widths;
        void *next;

        json_object_foreach_safe(split, next, name, widths)
        {
            __attribute__((cleanup(tally_nested_close)))
            tally_nested n = {.items = json_incref(widths)};
            walk w = {measure, &n};

            if (tally_column_names_find(&r.dialect.index, name, true, &k))
                walk_cell(&w, name, r.record.cell[k], &r.dialect.notation);
            const json_t *own = json_object_get(widths, name);

            if (!own) rows = OBJECT_ROWS;
            if (w.has_failed ||
                (own && (!json_integer_value(own) || json_object_size(widths) > 1)))
                json_object_del(split, name);
        }
    }
    tally_error_clear();
}

static void append_items(json_t *names, const json_t *widths)
{
    TALLY_SCOPED char *text = json_dumps(widths, JSON_SORT_KEYS);
    json_auto_t *sorted = text ? json_loads(text, 0, NULL) : NULL;
    const char *path;
    json_t *width;

    json_object_foreach(sorted, path, width)
    {
        if (!json_integer_value(width)) json_array_append_new(names, json_string(path));
        for (int i = 0; i < json_integer_value(width); i++)
            json_array_append_new(names, json_sprintf("%s[%d]", path, i));
    }
}

tally_status tally_nested_split(tally_row_reader *file, const char *path,
                                const json_t *names, json_t **all)
{
    const tally_dialect *d = &file->dialect;
    json_auto_t *split = json_object();

    if (!d->name || d->notation.exact) return TALLY_OK;
    for (size_t k = 0; k < d->columns; k++)
        if (may_split(file, k)) json_object_set_new(split, d->name[k], json_object());
    if (!json_object_size(split)) return TALLY_OK;
    survey(file, path, split);
    *all = json_array();
    if (!json_array_size(names)) names = NULL;
    for (size_t i = 0, k; i < (names ? json_array_size(names) : d->columns); i++) {
        const char *name =
            names ? json_string_value(json_array_get(names, i)) : d->name[i];

        if (!*name || tally_column_names_find(&d->index, name, false, &k) != 1)
            continue;
        const json_t *widths = json_object_get(split, d->name[k]);

        json_array_append_new(*all, json_string(name));
        if (!json_object_size(widths)) continue;
        append_items(*all, widths);
        d->profile[k] = (tally_profile){.is_split = true};
    }
    return *all ? TALLY_OK
                : TALLY_FAIL(MEMORY, "no memory for the columns of %s", d->file);
}

/* ---- any file ---- */

static bool is_in_file(const tally_dialect *d, const char *name)
{
    size_t k;

    return tally_column_names_find(&d->index, name, false, &k) &&
           k < d->columns - d->absent;
}

/* Whether `name` is an item of a column of the file that the schema does not have as a whole. */
static bool find_split(tally_nested *n, const tally_dialect *d,
                       const tally_schema *schema, const char *name)
{
    for (const char *end = name; *end && (end = strpbrk(end + 1, ".["));) {
        char whole[TALLY_WORD_MOST];
        size_t cell, k = 0;

        snprintf(whole, sizeof whole, "%.*s", (int)(end - name), name);
        if (json_object_get(n->split, whole)) return true;
        if (is_in_file(d, name) ||
            !tally_column_names_find(&d->index, whole, false, &cell))
            continue;
        while (k < schema->count && strcmp(schema->column[k].name, whole) != 0)
            k++;
        if (k == schema->count || tally_column_is_split(&schema->column[k]))
            return json_object_set_new(n->split, whole,
                                       json_integer((json_int_t)cell)) == 0;
    }
    return false;
}

static void add_item(tally_nested *n, const char *name, size_t cell)
{
    const char *bracket = strrchr(name, '[');
    const size_t length = bracket ? (size_t)(bracket - name) : 0;
    char index[24];

    snprintf(index, sizeof index, "[%zu]",
             json_array_size(json_object_getn(n->items, name, length)));
    if (!bracket || strcmp(bracket, index) != 0) {
        json_object_set_new(n->items, name, json_integer((json_int_t)cell));
        return;
    }
    if (index[1] == '0') json_object_setn_new(n->items, name, length, json_array());
    json_array_append_new(json_object_getn(n->items, name, length),
                          json_integer((json_int_t)cell));
}

tally_status tally_nested_open(tally_nested *n, tally_row_reader *file,
                               const tally_schema *schema)
{
    tally_dialect *d = &file->dialect;
    const tally_column *end = schema->column + (d->name ? schema->count : 0);
    json_auto_t *names = json_array();

    *n = (tally_nested){json_object(), json_object()};
    /* The keys of JSON are those of its first objects. */
    for (const tally_column *c = schema->column; file->keys && c + 1 < end; c++)
        if (tally_column_is_split(c) && !is_in_file(d, c[1].name))
            json_array_append_new(names, json_string(c->name));
    TALLY_TRY(tally_row_reader_add_absent(file, names));
    json_array_clear(names);
    for (const tally_column *c = schema->column; c < end; c++)
        if (find_split(n, d, schema, c->name) && !is_in_file(d, c->name))
            json_array_append_new(names, json_string(c->name));
    TALLY_TRY(tally_row_reader_add_absent(file, names));
    for (size_t i = 0, k; i < json_array_size(names); i++) {
        const char *name = json_string_value(json_array_get(names, i));

        tally_column_names_find(&d->index, name, false, &k);
        d->items += !d->profile[k].is_item;
        d->profile[k].is_item = true;
        add_item(n, name, k);
    }
    return TALLY_OK;
}

static void store(walk *w, tally_cell value)
{
    const json_t *cells = json_object_get(w->nested->items, w->path);
    const size_t width = json_array_size(cells);

    if (json_is_integer(cells))
        w->cell[json_integer_value(cells)] = unquote(value, &w->nested->texts);
    else if (!cells || !tally_cell_is_nested(&value))
        w->has_failed = cells || json_object_get(w->nested->split, w->path);
    if (!width || w->has_failed) return;
    tally_cell rest = inside(value);

    for (size_t i = 0; i <= width; i++) {
        const tally_cell item = take(&rest);

        w->has_failed |= (item.n > 0) != (i < width);
        if (i < width)
            w->cell[json_integer_value(json_array_get(cells, i))] = plain(item);
    }
}

tally_status tally_nested_fill(tally_nested *n, tally_row_reader *file,
                               const tally_arrow_reader *a, size_t row)
{
    const tally_dialect *d = &file->dialect;
    walk w = {store, n, file->record.cell};
    const char *name;
    json_t *cell;

    tally_arena_free(&n->texts);
    for (size_t k = d->columns - d->absent; k < d->columns; k++)
        if (d->profile[k].is_item) w.cell[k] = (tally_cell){empty};
    json_object_foreach(n->split, name, cell)
    {
        const size_t k = (size_t)json_integer_value(cell);
        const tally_arrow_column *c = a && k < a->columns ? &a->column[k] : NULL;

        if (c && (tally_arrow_is_null(c, row) || !tally_arrow_has_bytes(c))) continue;
        const tally_passage text = c ? tally_arrow_bytes(c, row) : (tally_passage){0};

        walk_cell(&w, name, c ? (tally_cell){text.at, (uint32_t)text.n} : w.cell[k],
                  &d->notation);
        if (w.has_failed)
            return tally_refuse(
                (tally_place){d->file, "field", file->record.line, k + 1},
                "column %s must have objects, or lists of the same length, as in the first rows of training; "
                "correct the value, or train with --data.ignore %s",
                name, name);
    }
    return tally_arena_check(&n->texts, "a row of %s", d->file);
}

void tally_nested_close(tally_nested *n)
{
    json_decref(n->split);
    json_decref(n->items);
    tally_arena_free(&n->texts);
}
