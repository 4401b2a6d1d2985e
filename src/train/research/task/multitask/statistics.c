/* statistics.c — the losses of the tasks, and the inner products of their gradients. */

#include "kernels/vector/dot.h"
#include "train/research/task/multitask/objective.h"

#include <math.h>
#include <string.h>

tally_status multitask_compare(multitask_objective *m, tally_samples s, tally_span over)
{
    size_t n = over.count, stride = m->length;
    const tally_real *from = m->each + over.first;

    if (s.peers && m->all) {
        for (size_t i = 0; i < m->count; i++)
            memcpy(m->all + i * n, from + i * stride, n * sizeof *m->all);
        TALLY_TRY(s.peers->add(s.peers->context, m->all, m->count * n));
        from = m->all;
        stride = n;
    }
    for (size_t i = 0; i < m->count; i++)
        for (size_t k = 0; k <= i; k++)
            m->product[i * m->count + k] = m->product[k * m->count + i] =
                tally_serial_dot(from + i * stride, from + k * stride, n);
    return TALLY_OK;
}

/* The cosine between the two tasks that disagree most. */
static double find_conflict(const multitask_objective *m)
{
    double least = 1;

    for (size_t i = 0; i < m->count; i++)
        for (size_t k = 0; k < i; k++) {
            double squares =
                m->product[i * m->count + i] * m->product[k * m->count + k];

            if (squares > 0)
                least = fmin(least, m->product[i * m->count + k] / sqrt(squares));
        }
    return least;
}

tally_status multitask_record(multitask_objective *m, tally_samples s,
                              const tally_real *loss, double scale)
{
    for (size_t i = 0; i < m->count; i++)
        m->loss[i] = (double)loss[i] / scale;
    m->conflict = find_conflict(m);
    m->measured = true;
    return s.peers ? s.peers->sum(s.peers->context, m->loss, m->count) : TALLY_OK;
}

tally_status multitask_measure(multitask_objective *m, tally_samples s,
                               const tally_real *loss, double *mean,
                               multitask_step *step)
{
    const size_t n = m->count;

    for (size_t i = 0; i < n; i++)
        mean[i] = (double)loss[i];
    mean[n] = (double)s.count * s.weight;
    if (s.peers) TALLY_TRY(s.peers->sum(s.peers->context, mean, n + 1));
    TALLY_TRY(multitask_compare(m, s, m->last_shared));
    step->loss = mean;
    step->has_samples = mean[n] > 0;
    for (size_t i = 0; step->has_samples && i < n; i++) {
        mean[i] /= mean[n];
        m->product[i * n + i] /= mean[n] * mean[n];
    }
    return TALLY_OK;
}
