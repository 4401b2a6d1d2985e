/* holdout.h — the size of a validation set that is held out of the training set, and its
 * stratification. */

#ifndef TALLY_DATA_HOLDOUT_H
#define TALLY_DATA_HOLDOUT_H

#include "tally/source.h"

/* The declaration (tally/option.h) of a source with the option `test`, which has a
 * validation set by default when that is not given. */
#define TALLY_HOLDS_OUT "if !.test !task !players implies validate=auto\n"

/* The fewest training samples of which "auto" holds out a tenth. */
enum { TALLY_HOLDOUT_ROWS_LEAST = 100 };

/* *size <- the value of --validate: a number of samples, a fraction in (0, 1), which may
 * be written in percent, or NAN for "auto".  Returns TALLY_OPTION. */
tally_status tally_holdout_parse(const char *text, double *size);

/* The fraction that "auto" stands for: a tenth, or 0 for a data set that is tiny, has its
 * own validation set, or whose samples overlap. */
double tally_holdout_default(const tally_source *s);

/* The number of samples that a size holds out of `rows`; a fraction takes at least one. */
uint64_t tally_holdout_count(double size, uint64_t rows);

/* The order of the splits in a source that keeps all samples in one array. */
extern const tally_split tally_stored_splits[3];

/* The samples of a split in that array; held-out samples are among the training samples. */
tally_span tally_stored_span(const tally_source *s, tally_split split);

/* Whether each sample has one label, which is a class. */
bool tally_source_has_classes(const tally_source *s);

/* label[0..n) <- the labels of these rows, or of rows 0..n-1 if `rows` is NULL, of a source
 * with one label per sample.  Fails as fetch does. */
tally_status tally_source_labels(const tally_source *s, tally_split split,
                                 const uint64_t *rows, size_t n, int32_t *label);

/* The samples of one class. */
typedef struct tally_stratum {
    uint64_t rows, quota;
    double owed; /* its exact share minus its quota */
} tally_stratum;

/* Divides `count` held-out samples among the classes, which have `rows` together. */
void tally_strata_set_quotas(tally_stratum *of, size_t classes, uint64_t rows,
                             uint64_t count);

/* Whether the class still has room in the validation set, which it then takes. */
bool tally_stratum_admit(tally_stratum *c);

/* If s has classes and the size is a fraction, renumbers its training rows so that a sampler with this seed
 * holds out that share of each class. */
tally_status tally_source_stratify(tally_source *s, uint64_t seed, double size);

#endif
