/* adversarial_training.c — trains and evaluates a network on adversarial examples.
 *
 * A batch hook hands each batch to the adversary, which perturbs it in place and may ask
 * the network for the input gradient any number of times. */

#include "train/research/task/adversarial/adversarial_training.h"

#include "model/net.h"

typedef struct attacked_batch {
    tally_objective *f;
    const tally_real *w;
    bool training;
    const tally_batch *batch;
} attacked_batch;

static tally_status input_gradient(void *context, tally_real *dx)
{
    const attacked_batch *b = context;

    return tally_net_input_gradient(b->f, b->w, b->training, *b->batch, dx);
}

static tally_status perturb(void *context, tally_objective *f, const tally_real *w,
                            bool training, const tally_batch *batch)
{
    tally_adversary *a = context;
    attacked_batch attacked = {f, w, training, batch};
    const tally_victim victim = {.x = batch->x,
                                 .count = batch->samples.count,
                                 .rows = batch->samples.rows,
                                 .step = batch->samples.step,
                                 .ask = input_gradient,
                                 .context = &attacked};

    return training || a->scores ? tally_adversary_move(a, &victim) : TALLY_OK;
}

void tally_adversary_attach(tally_adversary *a, tally_objective *f)
{
    tally_net_set_hook(f, (tally_batch_hook){perturb, a});
}
