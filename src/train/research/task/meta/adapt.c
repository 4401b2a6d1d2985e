/* adapt.c — the inner loop: adapts to a task by a few steps of gradient descent.
 *
 *     w[0] = w,   w[k + 1] = w[k] - rate grad f(w[k]; support)
 *
 * Work: one gradient per step.  Memory: all w[k], for backpropagation through the
 * steps. */

#include "train/research/task/meta/adapt.h"

#include "model/buffers.h"
#include "model/score.h"

#include <string.h>

tally_status meta_adapter_open(meta_adapter *a)
{
    size_t length = a->f->layout.length;

    a->path = tally_arena_allocate(&a->memory, a->steps + 1, length * sizeof *a->path);
    a->v = tally_arena_allocate(&a->memory, length, sizeof *a->v);
    a->product = tally_arena_allocate(&a->memory, length, sizeof *a->product);
    a->buffers =
        tally_arena_allocate(&a->memory, a->f->kept.length, sizeof *a->buffers);
    return tally_arena_check(&a->memory, "%zu steps of %zu weights", a->steps, length);
}

void meta_adapter_close(meta_adapter *a)
{
    tally_arena_free(&a->memory);
}

tally_status meta_step(meta_adapter *a, size_t k, tally_samples s, tally_score *score)
{
    size_t length = a->f->layout.length;
    const tally_real *from = a->path + k * length;
    tally_real *to = a->path + (k + 1) * length, rate = (tally_real)a->rate;

    TALLY_TRY(a->f->ops->gradient(a->f, from, s, to, (tally_listener){0}, score));
    for (size_t i = 0; i < length; i++)
        to[i] = from[i] - rate * to[i];
    return TALLY_OK;
}

tally_status meta_evaluate(meta_adapter *a, const tally_real *w, const meta_task *task,
                           double *loss, tally_score *score)
{
    size_t length = a->f->layout.length;

    memcpy(a->path, w, length * sizeof *w);
    tally_buffers_save(a->f, a->buffers);
    for (size_t k = 0; k <= a->steps; k++) {
        tally_score after = {0}, ignored = {0};

        if (k > 0) TALLY_TRY(meta_step(a, k - 1, task->support, &ignored));
        TALLY_TRY(a->f->ops->value(a->f, a->path + k * length, task->query, &after));
        loss[k] += after.loss_sum * task->query.weight;
        if (k == a->steps) tally_score_add(score, &after);
    }
    tally_buffers_restore(a->f, a->buffers);
    return TALLY_OK;
}
