/* no_onednn.c — what onednn.h offers in a build without oneDNN: nothing. */

#include "kernels/gemm/onednn.h"

bool tally_onednn_there(void)
{
    return false;
}

bool tally_onednn_pays(void)
{
    return false;
}

bool tally_onednn_has_amx(void)
{
    return false;
}

bool tally_onednn_halves(void)
{
    return false;
}

bool tally_onednn_reads_panels(void)
{
    return false;
}

bool tally_onednn_sgemm(const tally_gemm *g)
{
    (void)g;
    return false;
}

bool tally_onednn_matmul(const tally_gemm *g)
{
    (void)g;
    return false;
}

size_t tally_onednn_cached(void)
{
    return 0;
}

void tally_onednn_version(char *text, size_t most)
{
    if (most > 0) text[0] = '\0';
}
