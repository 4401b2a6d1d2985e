/* evaluation.h — the confusion matrix, or the regression errors, of a model on a split. */

#ifndef TALLY_RUN_EVALUATION_H
#define TALLY_RUN_EVALUATION_H

#include "tally/run.h"

#include <jansson.h>

enum { TALLY_CONFUSION_MOST = 100 }; /* classes; a larger matrix is not computed */

typedef struct tally_evaluation {
    size_t classes; /* 1: regression; 0: text or too many classes: no matrix */
    /* confusion: owned; [c * classes + p]: samples of class c predicted as p. */
    uint64_t *confusion;
    json_t *names; /* owned; of the classes, as strings */
    uint64_t count;
    double macro_f1; /* for any number of classes; NAN without classes */
    double r2;       /* coefficient of determination */
    double rmse,
        absolute; /* root mean squared and mean absolute error, in the target's unit */
} tally_evaluation;

/* Evaluates the weights run->w on a split.  Collective over the ranks that hold weights;
 * v must be closed also after a failure. */
tally_status tally_evaluation_open(tally_evaluation *v, tally_run *run,
                                   tally_split split);
void tally_evaluation_close(tally_evaluation *v);

/* The mean F1 score of the classes that occur or are predicted, as in scikit-learn. */
typedef struct tally_macro_f1 {
    double sum, classes;
} tally_macro_f1;

/* Adds a class, and returns its F1 score.  total: its samples plus its predictions. */
double tally_macro_f1_add(tally_macro_f1 *f, double correct, double total);

/* The names of the classes as an array of strings, owned by the caller: those in the schema
 * (which may be NULL), or else their indices. */
json_t *tally_class_names(const json_t *schema, size_t classes);

/* Measures the targets of the validation and test sets, for tally_regression_of.  Local. */
tally_status tally_regression_prepare(tally_run *run);

/* In block order, the variance of a split is measured when it is first evaluated.  Collective over
 * the ranks that hold weights. */
tally_status tally_regression_complete(tally_run *run, tally_split split);

typedef struct tally_regression {
    double rmse, r2;
} tally_regression;

/* The mean loss on the validation or test set in the target's unit.  NAN unless the run is
 * a regression with the squared loss; r2 also if all targets are equal.  Local. */
tally_regression tally_regression_of(const tally_run *run, tally_split split,
                                     double loss);

/* A loss on a split of a text in bits per byte, which does not depend on the tokenizer.  NAN
 * for other data, and for a loss that is not a log-likelihood.  Local. */
double tally_bits_per_byte(const tally_run *run, tally_split split, double loss);

#endif
