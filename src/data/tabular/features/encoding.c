/* encoding.c — the features of a table's values, as a dense or a sparse sample. */

#include "data/tabular/features/encoding.h"

#include "data/tabular/features/categories.h"

#include <string.h>

/* The next `width` features are 0, except at index. */
static void put(tally_feature_writer *w, size_t width, size_t index, double value)
{
    if (w->dense) memset(w->dense + w->next, 0, width * sizeof *w->dense);
    if (value < 0 || value > 0) {
        if (w->dense)
            w->dense[w->next + index] = (tally_real)value;
        else
            tally_sparse_batch_add(w->sparse, w->next + index, (tally_real)value);
    }
    w->next += width;
}

void tally_encode_category(tally_feature_writer *w, const tally_column *c,
                           int32_t index)
{
    if (index < 0 && c->is_unknown_missing) index = tally_category_of_missing(c);
    put(w, c->words.count + c->buckets + c->has_indicator,
        index < 0 ? c->words.count : (size_t)index, index >= 0 || c->buckets);
}

/* A missing value has its indicator instead of a level. */
void tally_encode_level(tally_feature_writer *w, const tally_column *c, double value)
{
    const int32_t index = tally_level_find(c, value);

    put(w, c->words.count + c->buckets, index < 0 ? c->words.count : (size_t)index,
        index >= 0 || (c->buckets == 1 && !(isnan(value) && c->has_indicator)));
}

void tally_encode_indicator(tally_feature_writer *w, bool is_missing)
{
    put(w, 1, 0, is_missing);
}

void tally_encode_date(tally_feature_writer *w, const tally_column *c, double hours)
{
    tally_date_term term[TALLY_DATE_TERMS_MAX];
    const size_t terms = tally_date_terms(&c->date, term);

    for (size_t i = 0, index; i < terms; i++) {
        const double value = tally_date_term_value(&term[i], floor(hours), &index);

        put(w, term[i].width, index, value);
    }
}

size_t tally_schema_entries(const tally_schema *schema)
{
    tally_date_term term[TALLY_DATE_TERMS_MAX];
    size_t entries = 0;

    for (const tally_column *c = schema->column; c < schema->column + schema->count;
         c++)
        if (c->kind != TALLY_IGNORED)
            entries += c->date.order ? tally_date_terms(&c->date, term)
                       : c->kind == TALLY_NUMBER
                           ? 1 + (size_t)c->has_levels + c->has_indicator
                           : 1;
    return entries;
}

bool tally_schema_is_sparse(const tally_schema *schema)
{
    enum { MIN_FEATURES = 1024, MIN_FEATURES_PER_ENTRY = 16 };

    const size_t features = tally_schema_features(schema);

    return tally_schema_has_embedded(schema) && features > MIN_FEATURES &&
           features > MIN_FEATURES_PER_ENTRY * tally_schema_entries(schema);
}
