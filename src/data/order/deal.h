/* deal.h — rearranges a split so that every range of its samples is a fair sample. */

#ifndef TALLY_DATA_ORDER_DEAL_H
#define TALLY_DATA_ORDER_DEAL_H

#include "data/order/layout.h"

/* Rearranges the training set, and the splits that have blocks in common with it.  Each split keeps
 * its rows, and each host its range of indices.  Stored runs depend on the result. */
tally_status order_deal(order_layout *l);

#endif
