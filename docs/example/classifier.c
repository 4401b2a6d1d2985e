/* classifier.c — a program that computes the gradients of a small classifier, and lets
 * Tally update the weights by any strategy except pdADMM and auto.
 *
 *     tally launch -n 8 ./classifier async */

#include <tally/tally.h>

#include <stdio.h>
#include <stdlib.h>

enum { INPUTS = 9, HIDDEN = 64, LENGTH = HIDDEN * INPUTS, BATCH = 32, STEPS = 300 };

static tally_real w[LENGTH];

static double draw(void)
{
    return 2.0 * rand() / RAND_MAX - 1;
}

/* Adds a random sample's hinge-loss gradient; returns 1 if classified correctly. */
static int sample(tally_real *g)
{
    double x[INPUTS] = {1}, h[HIDDEN] = {0}, y = 0;

    for (int i = 1; i < INPUTS; i++)
        x[i] = draw();
    int label = x[4] * x[5] > x[6] * x[7] ? 1 : -1;
    for (int k = 0; k < LENGTH; k++)
        h[k % HIDDEN] += w[k] * x[k / HIDDEN];
    for (int j = 0; j < HIDDEN; j++)
        y += (h[j] > 0) * (j % 2 ? label : -label) * h[j];
    for (int k = 0; g && y < 1 && k < LENGTH; k++) {
        const int sign = (h[k % HIDDEN] > 0) * (k % 2 ? label : -label);

        g[k] = (tally_real)(g[k] - sign * x[k / HIDDEN] / BATCH);
    }
    return y > 0;
}

static void check(tally_status status)
{
    if (!status) return;
    fprintf(stderr, "%s\n", tally_error_sentence());
    exit((int)status);
}

int main(int argc, char **argv)
{
    tally_comm *comm;
    tally_dist_optimizer *o;
    int correct = 0;

    check(tally_comm_open(&comm, "auto"));
    srand((unsigned)tally_comm_rank(comm) + 1);
    for (int k = 0; k < LENGTH; k++)
        w[k] = (tally_real)(draw() / INPUTS);
    check(tally_dist_optimizer_new(&o));
    check(tally_dist_optimizer_set(o, "strategy", argc > 1 ? argv[1] : "allreduce"));
    check(tally_dist_optimizer_set(o, "optimizer", "adamw"));
    check(
        tally_dist_optimizer_add(o, "w", TALLY_WEIGHT, 2, (size_t[]){INPUTS, HIDDEN}));
    check(tally_dist_optimizer_open(o, comm, w));
    for (int step = 0; step < STEPS; step++) {
        const double t = (step + 0.5) / STEPS;
        tally_real g[LENGTH] = {0};

        for (int i = 0; i < BATCH; i++)
            sample(g);
        check(tally_dist_optimizer_step(o, 0.3 * t * (1 - t), g, w));
    }
    check(tally_dist_optimizer_finish(o, w));
    for (int i = 0; i < 10000; i++)
        correct += sample(NULL);
    if (tally_comm_rank(comm) == 0) printf("accuracy %.2f%%\n", correct / 100.0);
    tally_dist_optimizer_close(o);
    tally_comm_close(comm);
}
