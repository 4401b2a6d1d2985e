/* categories.h — the features of a column with many categories.
 *
 *     a vocabulary     one for each frequent category, and one bucket for all other values
 *     hashed           no vocabulary: a category has the bucket hash mod buckets
 *
 * The categories of a number, its levels, are integers.  Each is its own hash, so that an ONNX graph can
 * find the bucket.
 *
 * Weinberger et al., Feature Hashing for Large Scale Multitask Learning, 2009, arXiv:0902.2206. */

#ifndef TALLY_DATA_TABULAR_FEATURES_CATEGORIES_H
#define TALLY_DATA_TABULAR_FEATURES_CATEGORIES_H

#include "data/schema.h"

#include <math.h>

enum { TALLY_VOCABULARY_MAX = 1 << 14 };

#define TALLY_CATEGORY_HASHES UINT32_C(0x3f800000)

/* Less than TALLY_CATEGORY_HASHES.  Stored runs depend on its values. */
uint32_t tally_category_hash(const char *text, size_t n);

static inline bool tally_column_is_hashed(const tally_column *c)
{
    return c->buckets > 1;
}

static inline int32_t tally_category_bucket(const tally_column *c, uint32_t hash)
{
    return (int32_t)(hash % (uint32_t)c->buckets);
}

/* The buckets of a hashed column with so many distinct values. */
size_t tally_category_buckets(double distinct, size_t max);

/* Removes the categories that share a bucket from the sorted and counted c->words.  order[k] <- the
 * feature of category k. */
void tally_categories_prune(tally_column *c, size_t min_rows, int32_t *order);

/* The feature of a value in any categorical column; -1 if it is not in the vocabulary. */
int32_t tally_category_find(const tally_column *c, const char *text);

/* Larger integers get no feature of their own. */
#define TALLY_LEVEL_LIMIT 0x1p31

/* The nearest integer that a float holds, since that is the input of an ONNX graph. */
static inline double tally_level_of(double value)
{
    return (double)rintf((float)value);
}

/* The largest prime up to `buckets`, since multiples of a divisor would share a few of them. */
size_t tally_level_buckets(size_t buckets);

/* The feature of the integer nearest to a value; -1 if it has none, or is NAN. */
int32_t tally_level_find(const tally_column *c, double value);

#endif
