/* predictions.h — what a model says of samples, before its loss judges it. */

#ifndef TALLY_RUN_PREDICTIONS_H
#define TALLY_RUN_PREDICTIONS_H

#include "tally/model.h"

/* Must be called once before ranks start.  Returns TALLY_OPTION or TALLY_MEMORY. */
tally_status tally_answers_prepare(void);

/* f <- the model on a source, as tally_net_open_in; the caller closes it. */
tally_status tally_answers_open(tally_objective *f, const char *precision,
                                const char *model, const tally_source *s, size_t batch);

/* *w <- the newest weights below path, a run folder, a checkpoint or a file of weights, and
 * those buffers; owned by the caller, also after a failure.  why: as tally_weights_read. */
tally_status tally_answers_weights(tally_objective *f, const char *path, tally_real **w,
                                   char *why, size_t most);

/* z <- the outputs for the samples, s.count × classes, and label, unless it is NULL, what
 * the source says they are.  Local. */
tally_status tally_answers_ask(tally_objective *f, const tally_real *w, tally_samples s,
                               tally_real *z, int32_t *label);

/* z[0..classes) of one sample <- probabilities, by the loss that the model was trained
 * with; returns the best class. */
size_t tally_answers_weigh(const char *loss, tally_real *z, size_t classes);

#endif
