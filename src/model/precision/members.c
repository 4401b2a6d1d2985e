/* members.c — the precisions as compiled for one instruction set, in the order of
 * list.def. */

#include "model/precision/precision.h"

tally_members tally_precision_members = {

#define PRECISION(name) &tally_precision_##name.about,
#include "model/precision/list.def"
#undef PRECISION
    NULL,
};
