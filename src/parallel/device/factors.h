/* factors.h — the factors of PowerSGD for all tensors of a layout, and their products on a device.
 *
 * The host's P has rows x rank values for each matrix, and the other tensors as they are.  A Q in these calls is
 * on the host, and has columns x rank values for each matrix.  exchange/powersgd.c has the algorithm. */

#ifndef TALLY_PARALLEL_DEVICE_FACTORS_H
#define TALLY_PARALLEL_DEVICE_FACTORS_H

#include "kernels/device/memory.h"

/* Starts as {0}, which can be closed. */
typedef struct device_factors {
    const tally_layout *layout; /* borrowed */
    device_arena arena;
    device_mirror list, p, q;
    tally_real *partials;
    bool has_q; /* the device has the values of q.here */

    /* Flat vectors of the device, which the owner sets.  They may be the same. */
    tally_real *matrices, *residual;
} device_factors;

/* Tensor t with factors of at most so many columns, after one that ends at `before`; which moves to its end. */
low_rank_matrix device_factors_place(const tally_tensor *t, size_t rank,
                                     low_rank_matrix *before);

static inline size_t low_rank_p_values(const low_rank_matrix *m)
{
    return m->rank ? m->rows * m->rank : m->span.count;
}

static inline size_t low_rank_q_values(const low_rank_matrix *m)
{
    return m->columns * m->rank;
}

tally_status device_factors_open(device_factors *f, device *d,
                                 const tally_layout *layout, size_t rank);
void device_factors_close(device_factors *f);

/* One for each tensor, and one that has the totals as p and q. */
static inline const low_rank_matrix *device_factors_list(const device_factors *f)
{
    return f->list.here;
}

/* Copies Q to the device, unless that has it.  No copy may be pending. */
tally_status device_factors_set_q(device_factors *f, const tally_real *q);

/* For a span of whole tensors: M <- the tensors + a.factor times the residual, and P <- M Q. */
tally_status device_factors_multiply(device_factors *f, add_residual_arguments a);

/* Brings the host P, and waits. */
tally_status device_factors_get_p(device_factors *f);

/* Gives the device the host's P; q <- M^T P.  Waits. */
tally_status device_factors_project(device_factors *f, tally_real *q);

/* Runs expand_factors with the fields of `a` from `residual` on. */
tally_status device_factors_expand(const device_factors *f, low_rank_arguments a);

#endif
