/* categories.c — the features of a column with many categories. */

#include "data/tabular/features/categories.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <xxhash.h>

/* pandas writes 17 as 17.0 in a file where the column has a missing value. */
uint32_t tally_category_hash(const char *text, size_t n)
{
    if (n > 2 && text[n - 2] == '.' && text[n - 1] == '0') n -= 2;
    return (uint32_t)(XXH3_64bits(text, n) % TALLY_CATEGORY_HASHES);
}

/* A collision costs most where categories are few, and there spare buckets are cheap. */
size_t tally_category_buckets(double distinct, size_t max)
{
    return (size_t)fmin(fmax(2 * distinct, fmin(64 * distinct, 1 << 15)), (double)max);
}

void tally_categories_prune(tally_column *c, size_t min_rows, int32_t *order)
{
    tally_labels *l = &c->words;
    const size_t before = l->count;
    const bool is_hashed = tally_column_is_hashed(c);
    char name[TALLY_WORD_MOST];
    int32_t kept = 0;

    for (size_t i = 0; i < before; i++) {
        if (!is_hashed && l->at[i].rows >= min_rows) {
            order[i] = l->at[i].id = kept;
            l->at[kept++] = l->at[i];
            continue;
        }
        tally_labels_name(l, i, name);
        order[i] = is_hashed ? tally_category_find(c, name) : -1;
        free(l->at[i].text);
    }
    l->count = (size_t)kept;
}

/* A boolean stands for 0 or 1, and the reverse. */
static int32_t find_boolean(const tally_labels *l, const char *text)
{
    static const char *const names[] = {"false", "0", "true", "1", "0.0", "1.0"};
    static const char *const others[] = {"0", "false", "1", "true", "false", "true"};

    for (size_t i = 0; l->count <= 2 && i < sizeof names / sizeof *names; i++)
        if (strcasecmp(text, names[i]) == 0) return tally_labels_find(l, others[i]);
    return -1;
}

int32_t tally_category_find(const tally_column *c, const char *text)
{
    if (tally_column_is_hashed(c))
        return tally_category_bucket(c, tally_category_hash(text, strlen(text)));
    if (c->buckets) return tally_labels_find_exact(&c->words, text);
    const int32_t found = tally_labels_find(&c->words, text);

    /* `tally predict` writes =1 as '=1. */
    if (found < 0 && *text == '\'' && text[1] && strchr("=+-@", text[1]))
        return tally_labels_find(&c->words, text + 1);
    return found >= 0 ? found : find_boolean(&c->words, text);
}

size_t tally_level_buckets(size_t buckets)
{
    size_t divisor = 2;

    while (divisor * divisor <= buckets)
        if (buckets % divisor++ == 0) {
            buckets--;
            divisor = 2;
        }
    return buckets;
}

int32_t tally_level_find(const tally_column *c, double value)
{
    const double level = tally_level_of(value);
    const tally_label *at = c->words.at;

    if (!(fabs(level) < TALLY_LEVEL_LIMIT)) return -1;
    if (tally_column_is_hashed(c))
        return tally_category_bucket(c, (uint32_t)fabs(level));
    for (size_t n = c->words.count; n > 1; n -= n / 2)
        if (at[n / 2].number <= level) at += n / 2;
    return at && !islessgreater(at->number, level) ? (int32_t)(at - c->words.at) : -1;
}
