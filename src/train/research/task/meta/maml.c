/* maml.c — model-agnostic meta-learning, and its first-order variant.
 *
 *     w[k + 1] = w[k] - a grad f(w[k]; support),   k = 0..K-1
 *     v = grad f(w[K]; query)
 *     v <- v - a H(w[k]; support) v,               k = K-1..0
 *
 * v is the gradient of the loss after learning by the weights before it: the chain rule
 * through K steps, whose Jacobians are I - a H.  Finn, Abbeel and Levine, Model-Agnostic
 * Meta-Learning for Fast Adaptation of Deep Networks, 2017, arXiv:1703.03400, algorithm 1.
 * fomaml leaves H out, as their section 5.2 does.  The gradient is the mean over tasks, where
 * the paper has their sum.
 *
 * Work: K + 1 gradients; maml adds K Hessian-vector products of about two gradients
 * each. */

#include "train/research/task/meta/adapt.h"

#include <string.h>

tally_status meta_fomaml(meta_adapter *a, const tally_real *w, const meta_task *task,
                         tally_score *score)
{
    size_t length = a->f->layout.length;
    tally_score ignored = {0};

    memcpy(a->path, w, length * sizeof *w);
    for (size_t k = 0; k < a->steps; k++)
        TALLY_TRY(meta_step(a, k, task->support, &ignored));
    return a->f->ops->gradient(a->f, a->path + a->steps * length, task->query, a->v,
                               (tally_listener){0}, score);
}

tally_status meta_maml(meta_adapter *a, const tally_real *w, const meta_task *task,
                       tally_score *score)
{
    size_t length = a->f->layout.length;
    tally_real rate = (tally_real)a->rate;

    TALLY_TRY(meta_fomaml(a, w, task, score));
    for (size_t k = a->steps; k-- > 0;) {
        TALLY_TRY(tally_hessian_product(a->f, a->path + k * length, task->support, a->v,
                                        a->product));
        for (size_t i = 0; i < length; i++)
            a->v[i] -= rate * a->product[i];
    }
    return TALLY_OK;
}
