/* loss.h — the table of every loss, and what they share. */

#ifndef TALLY_MODEL_LOSS_LOSS_H
#define TALLY_MODEL_LOSS_LOSS_H

#include "tally/model.h"

#include "kernels/machine/isa.h"

#define LOSS(name) extern const tally_loss_ops tally_loss_##name;
#include "model/loss/list.def"
#undef LOSS

extern tally_members tally_loss_members, tally_loss_members_avx2,
    tally_loss_members_avx512;

tally_status tally_loss_open(tally_loss *l, const char *spec);
void tally_loss_close(tally_loss *l);

/* The loss of each row of z, by definition: rows × 1, of which any derivative can be taken.
 * z: any number of rows for each of target, one after another, × classes. */
tally_node *tally_loss_rows(tally_graph *g, const tally_loss *l, tally_node *z,
                            tally_node *target);

/* The class with the largest output; the lowest of equals.  Below `classes` whatever z
 * holds. */
size_t tally_loss_choice(const tally_real *z, size_t classes);

/* s[j] <- the probability of class j by softmax, in double; s may be NULL.  Returns
 * ln sum_j exp(z[j]). */
double tally_softmax(const double *z, size_t classes, double *s);

#endif
