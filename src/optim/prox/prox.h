/* prox.h — the tables of the built-in proximal operators, one per file. */

#ifndef TALLY_OPTIM_PROX_PROX_H
#define TALLY_OPTIM_PROX_PROX_H

#include "tally/prox.h"

#include "base/family.h"

#define PROX(name) extern const tally_prox_ops tally_prox_##name;
#include "optim/prox/list.def"
#undef PROX

/* The first option of every operator that works on groups. */
#define TALLY_PROX_OF(type, initial)                                                   \
    TALLY_OPTION(CHOICE, type, of, initial, "row|column|tensor",                       \
                 "a group: the weights of one output, of one input, or of the tensor")

/* The norm of a group. */
double tally_prox_norm(size_t count, size_t stride, const tally_real *w);

/* spec "none" gives a prox without ops. */
tally_status tally_prox_open(tally_prox *p, const char *spec);
void tally_prox_close(tally_prox *p);

#endif
