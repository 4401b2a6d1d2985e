/* class_order.h — gives the classes of the data the order of a published head. */

#ifndef TALLY_RUN_SETUP_CLASS_ORDER_H
#define TALLY_RUN_SETUP_CLASS_ORDER_H

#include "tally/source.h"

/* The schema of s in that order, which the caller frees.  NULL if it has that order already, or
 * the model has other classes or gets a new head. */
char *run_order_classes(const tally_source *s, const char *model);

#endif
