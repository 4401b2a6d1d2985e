/* class_weights.h — the weight of each class in the training loss. */

#ifndef TALLY_MODEL_LOSS_CLASS_WEIGHTS_H
#define TALLY_MODEL_LOSS_CLASS_WEIGHTS_H

#include "tally/model.h"

typedef struct tally_class_weights {
    double *of_class; /* owned; their mean over the training samples is 1 */
    double scale;     /* of_class[c] * scale is the weight as it was given */
    int32_t *label; /* owned; of each training row of the source; NULL in block order */
} tally_class_weights;

/* spec: "balanced", or a positive number for each class, as in "1,5".  p tells which rows
 * of s are trained on.  Returns TALLY_OPTION, or fails as fetch does; close w either way. */
tally_status tally_class_weights_open(tally_class_weights *w, const char *spec,
                                      const tally_source *s, const tally_sampler *p);
void tally_class_weights_close(tally_class_weights *w);

/* In block order, opening reads no label and assumes classes of equal size.  The first function
 * adds a rank's share to the samples of each class; the second takes the totals. */
tally_status tally_class_weights_count(const tally_source *s, const tally_sampler *p,
                                       int rank, double *samples);
tally_status tally_class_weights_set(tally_class_weights *w, const char *spec,
                                     size_t classes, const double *samples);

/* A loss that provides weighted_classes borrows w, through the first field of its options. */
void tally_loss_weigh(const tally_loss *l, const tally_class_weights *w);

/* target, rows × classes, with each column multiplied by the weight of its class. */
tally_node *tally_class_weights_apply(tally_graph *g, const tally_class_weights *w,
                                      tally_node *target);

#endif
