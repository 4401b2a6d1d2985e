/* vote.c — the version macros, and the vote with error feedback, continued from the state that release 1.0 saved
 * after 20 steps.  The argument is the communicator: two ranks on one host, or three hosts.
 *
 *     f(w) = mean over ranks r of 1/2 sum_i (w_i - (7 + r))^2
 */

#include <tally/tally.h>

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#if !TALLY_VERSION_AT_LEAST(1, 0, 0) || !TALLY_VERSION_AT_LEAST(0, 10, 1) ||           \
    TALLY_VERSION_AT_LEAST(TALLY_VERSION_MAJOR, TALLY_VERSION_MINOR, TALLY_VERSION_PATCH + 1)
#error the version macros are wrong
#endif

enum { LENGTH = 20, STEPS = 20 };

#define EXPECT(condition)                                                              \
    do {                                                                               \
        if (!(condition)) {                                                            \
            fprintf(stderr, "error: line %d: %s\n", __LINE__, #condition);             \
            exit(1);                                                                   \
        }                                                                              \
    } while (0)

static tally_status start(tally_dist_optimizer **o, tally_comm *comm, tally_real *w)
{
    TALLY_TRY(tally_dist_optimizer_new(o));
    TALLY_TRY(tally_dist_optimizer_set(*o, "strategy", "vote"));
    TALLY_TRY(tally_dist_optimizer_add(*o, "w", TALLY_WEIGHT, 1, (size_t[]){LENGTH}));
    return tally_dist_optimizer_open(*o, comm, w);
}

static tally_status advance(tally_dist_optimizer *o, int rank, tally_real *w)
{
    tally_real g[LENGTH];

    for (int step = 0; step < STEPS; step++) {
        for (int i = 0; i < LENGTH; i++) g[i] = w[i] - (tally_real)(7 + rank);
        TALLY_TRY(tally_dist_optimizer_step(o, 0.25, g, w));
    }
    return TALLY_OK;
}

static tally_status train(tally_comm *comm, void *context)
{
    const int rank = tally_comm_rank(comm), size = tally_comm_size(comm);
    tally_real w[LENGTH];
    tally_dist_optimizer *o;
    char path[4096], state[8192];

    (void)context;
    for (int i = 0; i < LENGTH; i++) w[i] = size == 2 ? 5 : 4.5; /* after those steps */
    snprintf(path, sizeof path, "%s/10/data/vote-%d-of-%d.safetensors", getenv("TALLY_COMPAT"), rank, size);
    TALLY_TRY(start(&o, comm, w));
    FILE *file = fopen(path, "rb");

    EXPECT(file);
    const size_t bytes = fread(state, 1, sizeof state, file);

    fclose(file);
    TALLY_TRY(tally_dist_optimizer_restore(o, state, bytes));
    TALLY_TRY(advance(o, rank, w));
    TALLY_TRY(tally_dist_optimizer_finish(o, w));
    tally_dist_optimizer_close(o);
    EXPECT(fabs(w[7] - (size == 2 ? 6.5 : 8)) < 0.1); /* as without the interruption */
    return TALLY_OK;
}

int main(int argc, char **argv)
{
    char version[64];

    snprintf(version, sizeof version, "%d.%d.%d", TALLY_VERSION_MAJOR, TALLY_VERSION_MINOR, TALLY_VERSION_PATCH);
    EXPECT(strcmp(version, TALLY_VERSION) == 0 && strcmp(version, tally_version()) == 0);
    const tally_status status = tally_launch(argc > 1 ? argv[1] : "auto", train, NULL);

    if (status) fprintf(stderr, "%s\n", tally_error_sentence());
    return (int)status;
}
