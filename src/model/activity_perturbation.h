/* activity_perturbation.h — slopes along noise on what layers make: derivatives without a backward
 * pass. */

#ifndef TALLY_MODEL_ACTIVITY_PERTURBATION_H
#define TALLY_MODEL_ACTIVITY_PERTURBATION_H

#include "tally/graph.h"

/* A layer whose output is moved. */
typedef struct net_activity {
    tally_node *y;    /* its output; NULL: it is left alone */
    tally_node *u;    /* where it is moved to, each row by itself */
    tally_node *zero; /* 0 u: what is added to y */
} net_activity;

/* Returns y + 0 u, which whoever comes after the layer reads in the place of y. */
tally_node *tally_activity_move(tally_graph *g, net_activity *a, tally_node *y,
                                tally_node *u);

/* How the loss of each row, rows × 1, follows when those of a[0..count) that have a y are
 * moved. */
tally_node *tally_activity_slope(tally_graph *g, tally_node *each, size_t count,
                                 const net_activity *a);

/* dw[i] <- the derivative by w[i] of the sum over rows of slope <u, y>. */
void tally_activity_gradient(tally_graph *g, const net_activity *a, tally_node *slope,
                             size_t count, tally_node *const *w, tally_node **dw);

#endif
