/* reptile.c — Reptile: initial weights close to the solution of every task.
 *
 *     w[k + 1] = w[k] - a grad f(w[k]; S[k]),   k = 0..K-1
 *     v = w[0] - w[K]
 *
 * Nichol, Achiam and Schulman, On First-Order Meta-Learning Algorithms, 2018,
 * arXiv:1803.02999, algorithm 1.  By their section 5, consecutive steps need different
 * samples, so S[k] is the support set for even k and the query set for odd k.
 *
 * Work: K gradients.  With K = 1 it is joint training on all tasks. */

#include "train/research/task/meta/adapt.h"

#include <string.h>

tally_status meta_reptile(meta_adapter *a, const tally_real *w, const meta_task *task,
                          tally_score *score)
{
    size_t length = a->f->layout.length;
    const tally_real *last = a->path + a->steps * length;

    memcpy(a->path, w, length * sizeof *w);
    for (size_t k = 0; k < a->steps; k++) {
        tally_score ignored = {0}; /* queries count before they are learnt from */

        TALLY_TRY(meta_step(a, k, k % 2 ? task->query : task->support,
                            k == 1 ? score : &ignored));
    }
    for (size_t i = 0; i < length; i++)
        a->v[i] = w[i] - last[i];
    return TALLY_OK;
}
