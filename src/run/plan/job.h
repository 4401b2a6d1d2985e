/* job.h — the facts that the rules of the recipe read, and how they set a value. */

#ifndef TALLY_RUN_RECIPE_JOB_H
#define TALLY_RUN_RECIPE_JOB_H

#include "run/config/precedence.h"
#include "run/plan/notes.h"

typedef enum recipe_kind {
    RECIPE_GENERAL,
    RECIPE_IMAGE_FOLDER, /* with its default model and optimizer */
    RECIPE_TABLE,
    RECIPE_HEAD, /* of a published classifier, on cached features */
    RECIPE_CLASSIFIER,
    RECIPE_LANGUAGE_MODEL /* a published one */
} recipe_kind;

/* From the options alone. */
recipe_kind recipe_kind_of(const settings *s);

typedef struct recipe_job {
    tally_run *run;
    const tally_selection *selection;
    recipe_notes *notes;
    recipe_mode mode;
    recipe_kind kind;
    double rows, features, workers; /* the rows include those held out */
    double default_batch;           /* per rank, of the model */
    tally_status status;            /* of the first value that could not be set */
} recipe_job;

recipe_job recipe_job_of(tally_run *run);

/* Of the options as they are now. */
double recipe_global_batch(const recipe_job *j);
double recipe_steps(const recipe_job *j);

typedef struct recipe_model {
    double fan_in; /* inputs of a unit: the mean over all weights */
    double width;  /* inputs of the output layer */
    double weights;
    bool is_transformer;
} recipe_model;

/* An invalid model has the sizes 1, and is reported when the run opens it. */
recipe_model recipe_model_of(const recipe_job *j);

/* name: an option, or a key such as "rule.beta1" that the selected member has.  A member that was
 * named keeps all of its keys. */
bool recipe_is_open(const recipe_job *j, const char *name);
double recipe_get(const recipe_job *j, const char *name);

/* Sets an open value, rounded to a count or to two digits, and adds to its reason. */
void recipe_set(recipe_job *j, const char *name, double value, const char *reason, ...)
    TALLY_PRINTF(4, 5);

/* The same for one of several named values. */
void recipe_choose(recipe_job *j, const char *name, const char *value,
                   const char *reason);

#endif
