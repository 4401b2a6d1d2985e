/* place.c — `tally launch --place`: the part of `tally launch -n auto` that needs hwloc.
 *
 *     --place                 prints the ranks and threads that suit this host, and why
 *     --place PROGRAM ...     on each host: binds this rank to its cores and becomes the program */

#include "cli/place.h"

#include "base/text.h"
#include "kernels/machine/placement.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* Open MPI's variable, or else MPICH's; 0 without both. */
static size_t read_count(const char *name, const char *other)
{
    const char *text = getenv(name) ? getenv(name) : getenv(other);
    uint64_t count = 0;

    return text && tally_text_count(text, &count) ? (size_t)count : 0;
}

static tally_status describe(void)
{
    tally_placement plan;

    TALLY_TRY(tally_placement_take(0, 0, &plan));
    printf("%zu %zu %zu rank%s of %zu thread%s on a host, ", plan.ranks, plan.threads,
           plan.ranks, tally_text_plural(plan.ranks), plan.threads,
           tally_text_plural(plan.threads));
    if (plan.binds)
        printf("one rank per %s", plan.domain);
    else
        printf("within its CPU quota");
    if (plan.slow_cores)
        printf("; %zu efficiency core%s left out", plan.slow_cores,
               tally_text_plural(plan.slow_cores));
    putchar('\n');
    return TALLY_OK;
}

tally_status cli_place(int count, char *const *words)
{
    const size_t ranks = read_count("OMPI_COMM_WORLD_LOCAL_SIZE", "MPI_LOCALNRANKS");
    const size_t rank = read_count("OMPI_COMM_WORLD_LOCAL_RANK", "MPI_LOCALRANKID");
    tally_placement plan;

    if (count == 0) return describe();
    TALLY_TRY(tally_placement_take(rank, ranks, &plan));
    if (rank == 0 && ranks > 0 && plan.ranks != ranks)
        fprintf(
            stderr,
            "tally launch: WARNING: a host has %zu rank%s where %zu would suit it, so they are not bound\n",
            ranks, tally_text_plural(ranks), plan.ranks);
    execvp(words[0], words);
    if (errno == ENOENT) execv(words[0], words); /* in this folder, as mpirun does */
    return TALLY_FAIL(FILE, "cannot start %s: %s", words[0], strerror(errno));
}
