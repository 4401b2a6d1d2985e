/* precision.h — the tables of the built-in precisions. */

#ifndef TALLY_MODEL_PRECISION_PRECISION_H
#define TALLY_MODEL_PRECISION_PRECISION_H

#include "tally/precision.h"

#include "base/family.h"
#include "kernels/machine/isa.h"

#define PRECISION(name) extern const tally_precision_ops tally_precision_##name;
#include "model/precision/list.def"
#undef PRECISION

extern tally_members tally_precision_members, tally_precision_members_avx2,
    tally_precision_members_avx512;

/* A bit, 1 << compute, for each tally_compute that this CPU multiplies at least as fast as
 * tally_real. */
unsigned tally_precision_faster(void);

/* A bit, 1 << compute, for each tally_compute that no model is slower with, however small. */
unsigned tally_precision_never_slower(void);

/* The fastest precision among such bits; float if there is none. */
const tally_precision_ops *tally_precision_fastest(unsigned faster);

/* Opens a precision from a spec such as "bf16". Local. */
tally_status tally_precision_open(tally_precision *p, const char *spec);
void tally_precision_close(tally_precision *p);

#endif
