/* columns.c — the features of a table with dates or embedded columns, in ONNX.
 *
 * It follows data/tabular/features/encoding.c, but every row has all entries, and unused ones are 0. */

#include "tools/export/columns.h"

#include "base/allocation.h"
#include "data/messages/name_list.h"
#include "data/tabular/features/categories.h"
#include "data/tabular/features/encoding.h"

#include <float.h>
#include <stdio.h>

/* The "empty" of a number that takes_missing.  The mean would also be the value of a row that has it. */
#define MISSING_NUMBER (-0x1p127)

typedef struct encoder {
    onnx_graph *g;
    onnx_value *index, *value; /* batch × 1; an index counts from its offset */
    int64_t *offset;
    size_t count;
    onnx_value zero;
} encoder;

/* 1 or 0. */
static onnx_value compare(onnx_graph *g, const char *type, onnx_value x,
                          double constant)
{
    return onnx_cast(g, onnx_with(g, type, x, constant), ONNX_FLOAT);
}

static void add(encoder *e, size_t width, onnx_value index, onnx_value value)
{
    e->index[e->count] = index;
    e->value[e->count++] = value;
    e->offset[e->count] = e->offset[e->count - 1] + (int64_t)width;
}

/* An index outside the width sets no feature. */
static void add_one_hot(encoder *e, size_t width, onnx_value index)
{
    const onnx_value inside = onnx_clip(e->g, index, 0, (double)width - 1);

    add(e, width, inside, onnx_is_zero(e->g, onnx_binary(e->g, "Sub", index, inside)));
}

static onnx_value choose(onnx_graph *g, onnx_value condition, onnx_value a,
                         onnx_value b)
{
    return onnx_apply(g, "Where", 3, (onnx_value[]){condition, a, b}, NULL);
}

/* Whether the features of a missing value are those of no other. */
static bool takes_missing(const tally_column *c)
{
    return c->kind != TALLY_IGNORED && (c->has_indicator || c->has_levels);
}

/* A missing value is NaN, and `missing` replaces it. */
static onnx_value impute(onnx_graph *g, onnx_value x, double missing)
{
    return choose(g, onnx_unary(g, "IsNaN", x), onnx_scalar(g, missing), x);
}

/* Programs that look up every cell among the words find an empty one after them. */
static bool has_empty_word(const tally_column *c)
{
    return c->kind == TALLY_CATEGORY && c->is_optional && c->has_indicator &&
           c->words.count;
}

static void add_category(encoder *e, const tally_column *c, onnx_value x)
{
    onnx_graph *g = e->g;
    const double missing = tally_category_of_missing(c);

    if (c->has_indicator) x = impute(g, x, missing);
    if (c->is_unknown_missing)
        x = choose(g, onnx_with(g, "Less", x, 0), onnx_scalar(g, missing), x);
    if (has_empty_word(c))
        x = choose(g, onnx_with(g, "Less", x, (double)c->words.count), x,
                   onnx_scalar(g, missing));
    if (c->buckets)
        x = onnx_binary(
            g, "Add", x,
            onnx_with(g, "Mul", compare(g, "Less", x, 0), (double)c->words.count + 1));
    add_one_hot(e, c->words.count + c->buckets + c->has_indicator, x);
}

/* *index <- the place of an integer among the levels, by a binary search; if it is none, their count. */
static tally_status find_level(onnx_graph *g, const tally_labels *l, onnx_value level,
                               onnx_value zero, onnx_value *index)
{
    size_t size = 1;

    while (size < l->count)
        size *= 2;
    TALLY_SCOPED float *sorted = tally_allocate(size, sizeof *sorted);

    if (!sorted) return TALLY_FAIL(MEMORY, "no memory for %zu levels", size);
    for (size_t i = 0; i < size; i++)
        sorted[i] = i < l->count ? (float)l->at[i].number : FLT_MAX;
    const onnx_value levels = onnx_constant(g, NULL, 1, &size, sorted);
    onnx_value at = zero;

    for (size_t step = size / 2; step; step /= 2) {
        const onnx_value next = onnx_with(g, "Add", at, (double)step);
        const onnx_value there =
            onnx_binary(g, "Gather", levels, onnx_cast(g, next, ONNX_INT64));

        at = choose(g, onnx_binary(g, "Greater", there, level), at, next);
    }
    const onnx_value found =
        onnx_binary(g, "Gather", levels, onnx_cast(g, at, ONNX_INT64));

    *index = choose(g, onnx_binary(g, "Equal", found, level), at,
                    onnx_scalar(g, (double)l->count));
    return TALLY_OK;
}

/* As tally_encode_level.  x: the number before its scaling. */
static tally_status add_level(encoder *e, const tally_column *c, onnx_value x)
{
    onnx_graph *g = e->g;
    const onnx_value level = onnx_unary(g, "Round", impute(g, x, TALLY_LEVEL_LIMIT));
    onnx_value index;

    if (tally_column_is_hashed(c)) {
        const onnx_value size = onnx_unary(g, "Abs", level);

        index = onnx_apply(g, "Mod", 2,
                           (onnx_value[]){size, onnx_scalar(g, (double)c->buckets)},
                           (onnx_attribute[]){onnx_int("fmod", 1), {0}});
        index = choose(g, onnx_with(g, "Less", size, TALLY_LEVEL_LIMIT), index,
                       onnx_scalar(g, -1));
    } else
        TALLY_TRY(find_level(g, &c->words, level, e->zero, &index));
    if (c->has_indicator)
        index = choose(g, onnx_unary(g, "IsNaN", x), onnx_scalar(g, -1), index);
    add_one_hot(e, c->words.count + c->buckets, index);
    return TALLY_OK;
}

static tally_status add_number(encoder *e, const tally_column *c, onnx_value raw,
                               onnx_value x)
{
    add(e, 1, e->zero,
        takes_missing(c) ? impute(e->g, x, (double)tally_column_scale(c, c->empty))
                         : x);
    if (c->has_levels) TALLY_TRY(add_level(e, c, raw));
    if (c->has_indicator)
        add(e, 1, e->zero, onnx_cast(e->g, onnx_unary(e->g, "IsNaN", x), ONNX_FLOAT));
    return TALLY_OK;
}

static void add_term(encoder *e, const tally_date_term *t, onnx_value hours,
                     onnx_value present)
{
    onnx_graph *g = e->g;
    const double width = (double)t->width;

    if (t->kind == TALLY_DATE_ABSENT) {
        add(e, 1, e->zero, onnx_is_zero(g, present));
        return;
    }
    const onnx_value u =
        onnx_with(g, "Div", onnx_with(g, "Sub", hours, t->origin), t->unit);

    if (t->kind == TALLY_DATE_PERIOD) {
        add_one_hot(e, t->width, onnx_unary(g, "Floor", u));
    } else if (t->kind == TALLY_DATE_CYCLE) {
        const onnx_value cycles = onnx_unary(g, "Floor", onnx_with(g, "Div", u, width));
        const onnx_value rest = onnx_binary(g, "Sub", onnx_unary(g, "Floor", u),
                                            onnx_with(g, "Mul", cycles, width));

        add(e, t->width, onnx_clip(g, rest, 0, width - 1), present);
    } else {
        const onnx_value y = t->kind == TALLY_DATE_WAVE ? onnx_unary(g, "Cos", u)
                                                        : onnx_clip(g, u, -1, 1);

        add(e, 1, e->zero, onnx_binary(g, "Mul", y, present));
    }
}

static void add_date(encoder *e, const tally_column *c, onnx_value x)
{
    tally_date_term term[TALLY_DATE_TERMS_MAX];
    const size_t terms = tally_date_terms(&c->date, term);
    const onnx_value hours = onnx_unary(e->g, "Floor", x);
    const onnx_value present = compare(e->g, "Greater", hours, TALLY_DATE_MISSING);

    for (size_t i = 0; i < terms; i++)
        add_term(e, &term[i], hours, present);
}

static onnx_value zero_column(onnx_graph *g, onnx_value x)
{
    return onnx_unary(g, "ConstantOfShape",
                      onnx_unary(g, "Shape", onnx_slice(g, x, 1, 0, 1)));
}

static size_t repeated_words(const tally_column *c)
{
    for (size_t i = 0; c->kind == TALLY_CATEGORY && i < c->words.count; i++)
        if (!c->words.at[i].text) return c->words.count;
    return 0;
}

char *onnx_print_schema(const tally_schema *schema, const json_t *json)
{
    json_auto_t *copy = json_deep_copy(json);
    char name[TALLY_WORD_MOST];

    for (size_t k = 0; k < schema->count; k++) {
        const tally_column *c = &schema->column[k];
        json_t *column = json_array_get(json_object_get(copy, "columns"), k);

        if (c->kind == TALLY_CATEGORY) json_object_del(column, "empty"); /* it is NaN */
        /* A client that parses each "date" without its order would misread these. */
        if (c->date.is_ambiguous &&
            !json_object_set(column, "ambiguous_date", json_object_get(column, "date")))
            json_object_del(column, "date");
        if (c->kind == TALLY_NUMBER && takes_missing(c))
            json_object_set_new(column, "empty", json_real(MISSING_NUMBER));
        for (size_t i = 0, n = repeated_words(c); i < n; i++) {
            tally_labels_name(&c->words, i, name);
            if (json_array_append_new(json_object_get(column, "words"),
                                      json_string(name)))
                return NULL;
        }
        if (has_empty_word(c) &&
            json_array_append_new(json_object_get(column, "words"), json_string("")))
            return NULL;
    }
    return json_dumps(copy, JSON_COMPACT);
}

tally_status onnx_merge_repeated_words(onnx_graph *g, const tally_schema *schema,
                                       onnx_value *x)
{
    TALLY_SCOPED float *count = tally_allocate(schema->count + 1, sizeof *count);
    size_t used = 0, total = 0;

    if (!count) return TALLY_FAIL(MEMORY, "no memory for %zu columns", schema->count);
    for (size_t k = 0; k < schema->count; k++) {
        const size_t n = repeated_words(&schema->column[k]);

        if (schema->column[k].kind != TALLY_IGNORED) count[used++] = (float)n;
        total += n;
    }
    if (!total) return TALLY_OK;
    const onnx_value n = onnx_constant(g, NULL, 1, &used, count);
    const onnx_value is_repeated =
        compare(g, "Greater", onnx_binary(g, "Sub", *x, n), -0.5);

    *x = onnx_binary(g, "Sub", *x, onnx_binary(g, "Mul", is_repeated, n));
    return TALLY_OK;
}

onnx_value onnx_mark_missing(onnx_graph *g, const tally_schema *schema, onnx_value x)
{
    for (size_t k = 0; k < schema->count; k++)
        if (schema->column[k].kind == TALLY_NUMBER && takes_missing(&schema->column[k]))
            return choose(g, onnx_with(g, "Less", x, MISSING_NUMBER * 0.99),
                          onnx_scalar(g, (double)NAN), x);
    return x;
}

void onnx_warn_of_missing(const tally_schema *schema, char *text, size_t capacity)
{
    tally_name_list apart = {0};
    char names[TALLY_NAME_LIST_TEXT_MAX];

    for (size_t k = 0; k < schema->count; k++) {
        const tally_column *c = &schema->column[k];

        if (c->kind == TALLY_CATEGORY && c->has_indicator && !c->is_unknown_missing)
            tally_name_list_add(&apart, *c->name ? c->name : "without a name", NULL);
    }
    if (apart.count)
        snprintf(
            text, capacity,
            "in column %s, a missing value must be NaN, since -1 stands for any value that is not among its words; "
            "for a client that passes -1 for both, train with --data.fill true",
            tally_name_list_print(&apart, 3, names));
}

bool onnx_needs_entries(const tally_schema *schema)
{
    for (size_t k = 0; k < schema->count; k++)
        if (takes_missing(&schema->column[k])) return true;
    return tally_schema_has_embedded(schema);
}

tally_status onnx_encode_columns(onnx_graph *g, const tally_schema *schema,
                                 onnx_value raw, onnx_value x, onnx_sparse *entries)
{
    const size_t count = tally_schema_entries(schema);
    TALLY_SCOPED onnx_value *nodes = tally_allocate(2 * count, sizeof *nodes);
    TALLY_SCOPED int64_t *offset = tally_allocate(count + 1, sizeof *offset);

    if (!nodes || !offset)
        return TALLY_FAIL(MEMORY, "no memory for %zu columns", count);
    encoder e = {g, nodes, nodes + count, offset, .zero = zero_column(g, x)};

    for (size_t k = 0, used = 0; k < schema->count; k++) {
        const tally_column *c = &schema->column[k];

        if (c->kind == TALLY_IGNORED) continue;
        const onnx_value column = onnx_slice(g, x, 1, used++, 1);

        if (c->kind == TALLY_CATEGORY)
            add_category(&e, c, column);
        else if (c->date.order)
            add_date(&e, c, column);
        else
            TALLY_TRY(add_number(
                &e, c, c->has_levels ? onnx_slice(g, raw, 1, used - 1, 1) : column,
                column));
    }
    const onnx_value index =
        onnx_cast(g, onnx_along(g, "Concat", 1, count, e.index), ONNX_INT64);

    entries->indices = onnx_binary(g, "Add", index, onnx_integers(g, count, offset));
    entries->values = onnx_along(g, "Concat", 1, count, e.value);
    return TALLY_OK;
}

onnx_value onnx_scatter_entries(onnx_graph *g, const onnx_sparse *entries,
                                size_t features)
{
    const onnx_value column = zero_column(g, entries->values);
    const onnx_value zeros = onnx_binary(
        g, "Expand", column, onnx_integers(g, 2, (int64_t[]){1, (int64_t)features}));

    return onnx_along(g, "ScatterElements", 1, 3,
                      (onnx_value[]){zeros, entries->indices, entries->values});
}
