/* loop.c — a program with its own optimizer, whose gradients Tally combines.
 *
 *     f(w) = mean over ranks r of 1/2 sum_i (w_i - (i + r))^2
 *
 *     tally launch -n 4 ./loop vote */

#include <tally/tally.h>

#include <stdio.h>

enum { LENGTH = 1000, STEPS = 300 };

static tally_status train(tally_comm *ranks, tally_sync *sync, tally_real *w)
{
    const int rank = tally_comm_rank(ranks), size = tally_comm_size(ranks);
    const size_t length = LENGTH;
    tally_real *g, *agreed;

    TALLY_TRY(tally_sync_add(sync, "w", TALLY_WEIGHT, 1, &length));
    TALLY_TRY(tally_sync_open(sync, ranks));
    for (int step = 0; step < STEPS; step++) {
        TALLY_TRY(tally_sync_begin(sync, 0, &g));
        for (int i = 0; i < LENGTH; i++)
            g[i] = (w[i] - (tally_real)(i % 10 + rank)) / (tally_real)size;
        TALLY_TRY(tally_sync_finish(sync, &agreed));
        for (int i = 0; i < LENGTH; i++)
            w[i] -= agreed[i] / 10;
    }
    return tally_sync_end(sync);
}

int main(int argc, char *argv[])
{
    static tally_real w[LENGTH];
    tally_comm *ranks = NULL;
    tally_sync *sync = NULL;
    tally_status status = tally_comm_open(&ranks, "auto");

    if (!status) status = tally_sync_new(&sync);
    if (!status)
        status = tally_sync_set(sync, "exchange", argc > 1 ? argv[1] : "allreduce");
    if (!status) status = train(ranks, sync, w);
    if (status) {
        fprintf(stderr, "%s\n", tally_error_sentence());
        return (int)status; /* with its comm open: the launcher ends the others */
    }
    if (tally_comm_rank(ranks) == 0)
        printf("%d ranks: w[500] = %.2f\n", tally_comm_size(ranks), (double)w[500]);
    tally_sync_close(sync);
    tally_comm_close(ranks);
    return 0;
}
