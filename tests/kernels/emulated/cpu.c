/* cpu.c — replaces kernels/machine/isa.c with a copy whose CPU has exactly the instruction
 * set that TEST_CPU names.  TALLY_ISA cannot do that: it leaves the matrix multiplications
 * and convolutions at the CPU's full width. */

#include <stdlib.h>
#include <string.h>

static bool supports(const char *feature)
{
    const char *cpu = getenv("TEST_CPU");

    if (!cpu || strcmp(cpu, "avx512") == 0) return strcmp(feature, "avx512vnni") != 0;
    return strcmp(cpu, "avx2") == 0 && !strstr(feature, "avx512");
}

/* NOLINTNEXTLINE(*reserved*) */
#define __builtin_cpu_supports supports

#include "kernels/machine/isa.c" /* NOLINT(bugprone-suspicious-include) */
