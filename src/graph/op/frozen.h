/* frozen.h — a tensor that is not trained, and is read where it is stored. */

#ifndef TALLY_GRAPH_OP_FROZEN_H
#define TALLY_GRAPH_OP_FROZEN_H

#include "base/scalar.h"
#include "graph/graph.h"
#include "graph/op/op.h"
#include "kernels/gemm/bf16.h"
#include "kernels/gemm/stored.h"

/* It has no padding, because nodes compare their options byte by byte. */
typedef struct tally_frozen {
    const void *at;    /* borrowed */
    size_t type;       /* a tally_stored_type; only a matrix is quantized */
    size_t transposed; /* 1: a matrix whose columns are stored as rows */
    tally_shape shape;
} tally_frozen;

typedef struct tally_frozen_matmul_options {
    tally_frozen w;
    size_t form; /* TALLY_MATMUL_NT or TALLY_MATMUL_NN */
    size_t adds; /* 1: the last operand is added to the result */
} tally_frozen_matmul_options;

typedef struct tally_low_rank_options {
    size_t form; /* a tally_matmul_form */
    size_t adds; /* 1: the last operand is added to the result */
} tally_low_rank_options;

/* Up to this rank an adapter is one operation, lora.c. */
enum { TALLY_MAX_THIN_RANK = 16 };

typedef struct tally_lora_options {
    size_t form; /* TALLY_MATMUL_NT or TALLY_MATMUL_NN */
    size_t adds; /* 1: the last operand is added to the result */
    double scale;
} tally_lora_options;

typedef struct tally_adapted_options {
    double scale; /* of B A */
    double keep;  /* the probability that dropout keeps an input of A */
} tally_adapted_options;

static inline tally_stored tally_frozen_values(const tally_frozen *f)
{
    return (tally_stored){f->at, (tally_stored_type)f->type};
}

/* to <- n values from index `first` on, in the order of f->shape. */
static inline void tally_frozen_read(const tally_frozen *f, size_t first, size_t n,
                                     tally_real *to)
{
    enum { RUN = 32 }; /* rows of a transposed matrix that are read at a time */

    const size_t rows = f->shape.size[0], columns = f->shape.size[1];

    if (f->type >= TALLY_STORED_QUANTIZED) {
        const size_t stride = tally_stored_stride((tally_stored_type)f->type, columns);

        for (size_t count; n > 0; first += count, n -= count, to += count) {
            count = n < columns - first % columns ? n : columns - first % columns;
            tally_stored_read(tally_frozen_values(f),
                              first / columns * stride + first % columns, count, to);
        }
        return;
    }
    if (!f->transposed) tally_stored_read(tally_frozen_values(f), first, n, to);
    for (size_t top = 0; f->transposed && top < n; top += RUN * columns)
        for (size_t j = 0; j < columns && top + j < n; j++) {
            const size_t k = top + j, i = first + k;
            const size_t count = tally_min(RUN, tally_divide_up(n - k, columns));
            tally_real run[RUN];

            tally_stored_read(tally_frozen_values(f), i % columns * rows + i / columns,
                              count, run);
            for (size_t r = 0; r < count; r++)
                to[k + r * columns] = run[r];
        }
}

/* y <- a W^T (o->form is NT) or a W (NN), plus y if o->adds.  a has `rows` rows.  In a bf16
 * graph `rounded` has space for a copy of a. */
static inline void tally_frozen_multiply(const tally_frozen_matmul_options *o,
                                         tally_compute compute, size_t rows,
                                         const tally_real *a, void *rounded,
                                         tally_real *y)
{
    const bool nt = o->form == TALLY_MATMUL_NT;
    const tally_product p = {rows, o->w.shape.size[!nt], o->w.shape.size[nt]};
    const tally_turn turn = nt == !o->w.transposed ? TALLY_NT : TALLY_NN;

    if (compute == TALLY_COMPUTE_BF16 && o->w.type == TALLY_STORED_BF16 &&
        (uintptr_t)o->w.at % sizeof(uint16_t) == 0 && tally_bf16_is_native()) {
        tally_bf16_round(a, rows * p.inner, rounded);
        tally_bf16_gemm(turn, p, rounded, o->w.at, o->adds, y);
        return;
    }
    if (compute == TALLY_COMPUTE_BF16)
        a = tally_bf16_rounded(a, rows * p.inner, rounded);
    tally_gemm g = tally_gemm_of(turn, p, a, NULL, y);

    g.stored_b = tally_frozen_values(&o->w);
    g.row_b = tally_stored_stride(g.stored_b.type, g.row_b);
    g.add = o->adds;
    g.int16 = compute == TALLY_COMPUTE_INT16;
    tally_gemm_share(&g);
}

/* Whether w is a frozen or an adapted matrix, which has kernels of its own.  A simulated
 * number format rounds whole tensors, so it needs the values of a frozen one. */
static inline bool tally_is_frozen(const tally_graph *g, const tally_node *w)
{
    if (g->widens_frozen) return false;
    return tally_node_is(w, &tally_op_adapted) ||
           (tally_node_is(w, &tally_op_frozen) && w->shape.count == 2 && !g->round);
}

#endif
