/* interleave.h — reorders a vector so that each contiguous shard is an even sample of it.  Local. */

#ifndef TALLY_PARALLEL_EXCHANGE_INTERLEAVE_H
#define TALLY_PARALLEL_EXCHANGE_INTERLEAVE_H

#include "tally/layout.h"

enum { INTERLEAVE_COLUMNS = 263 };

/* In place, with a workspace of `count` values.  With `undoes`, restores the order. */
void interleave(tally_real *v, size_t count, bool undoes, tally_real *workspace);

#endif
