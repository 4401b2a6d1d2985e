/* onednn.h — products by oneDNN; a build without it, or in double, has none of them.
 *
 * Any thread may call, and does all the work itself. */

#ifndef TALLY_NUM_ONEDNN_H
#define TALLY_NUM_ONEDNN_H

#include "kernels/gemm/gemm.h"

/* Whether it computes here at all. */
bool tally_onednn_there(void);

/* Whether its products are the better ones on this processor, whatever their shape. */
bool tally_onednn_pays(void);

/* Whether it has fast products of bf16 numbers (kernels/gemm/bf16.h) here. */
bool tally_onednn_halves(void);

/* Whether it does so with the tiles of AMX. */
bool tally_onednn_has_amx(void);

/* Whether it has them for a b in panels too. */
bool tally_onednn_reads_panels(void);

/* Both compute g->c, or return false and leave it as it was: there is no oneDNN, or no
 * memory. */
bool tally_onednn_sgemm(const tally_gemm *g);
bool tally_onednn_matmul(const tally_gemm *g);

/* Matmul primitives that are cached, at most, for each thread that multiplies at the same time. */
enum { TALLY_ONEDNN_CACHED = 256 };

/* How many are cached now. */
size_t tally_onednn_cached(void);

/* "2.6.3", the version at run time; "" without oneDNN. */
void tally_onednn_version(char *text, size_t most);

#endif
