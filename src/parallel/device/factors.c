/* factors.c — the factors of PowerSGD on a device: where they lie, and the kernels' launches. */

#include "parallel/device/factors.h"

#include "base/scalar.h"
#include "kernels/vector/ranges.h"

#include <string.h>

/* The terms of Q from all bands take at most 1 / ROWS_PER_RANK of the matrices' memory. */
enum { MIN_BAND = 128, ROWS_PER_RANK = 32 };

/* ---- the layout ---- */

/* A matrix that factors would not shorten is sent as it is. */
static low_rank_matrix shape_of(const tally_tensor *t, size_t rank)
{
    const size_t count = t->span.count,
                 rows = t->dimensions > 1 && count ? t->shape[0] : 1,
                 columns = count / rows;

    rank = tally_min(rank, tally_min(rows, columns));
    if (rank * (rows + columns) < count)
        return (low_rank_matrix){t->span, rows, columns, rank};
    return (low_rank_matrix){t->span, tally_divide_up(count, KERNEL_ITEM_VALUES),
                             KERNEL_ITEM_VALUES};
}

low_rank_matrix device_factors_place(const tally_tensor *t, size_t rank,
                                     low_rank_matrix *before)
{
    low_rank_matrix m = shape_of(t, rank);

    m.band = tally_max(MIN_BAND, ROWS_PER_RANK * m.rank);
    m.p = before->p;
    m.q = before->q;
    m.partials = before->partials;
    memcpy(m.first_item, before->first_item, sizeof m.first_item);
    before->p += low_rank_p_values(&m);
    before->q += low_rank_q_values(&m);
    before->partials += low_rank_bands(&m) * low_rank_q_values(&m);
    before->first_item[LOW_RANK_ROWS] += m.rows;
    before->first_item[LOW_RANK_TILES] +=
        low_rank_bands(&m) * tally_divide_up(m.columns, LOW_RANK_TILE);
    before->first_item[LOW_RANK_SUMS] +=
        tally_divide_up(low_rank_q_values(&m), LOW_RANK_TILE);
    return m;
}

static const low_rank_matrix *totals_of(const device_factors *f)
{
    return device_factors_list(f) + f->layout->count;
}

tally_status device_factors_open(device_factors *f, device *d,
                                 const tally_layout *layout, size_t rank)
{
    const size_t list_bytes = (layout->count + 1) * sizeof(low_rank_matrix);
    low_rank_matrix all = {0};

    *f = (device_factors){layout, {d}};
    TALLY_TRY(device_mirror_open(&f->list, &f->arena, list_bytes));
    low_rank_matrix *list = f->list.here;

    for (size_t t = 0; t < layout->count; t++)
        list[t] = device_factors_place(&layout->tensors[t], rank, &all);
    list[layout->count] = all;
    TALLY_TRY(device_mirror_open(&f->p, &f->arena, (all.p + 1) * sizeof(tally_real)));
    TALLY_TRY(device_mirror_open(&f->q, &f->arena, (all.q + 1) * sizeof(tally_real)));
    TALLY_TRY(device_arena_allocate(&f->arena, DEVICE_MEMORY,
                                    all.partials * sizeof *f->partials,
                                    (void *)&f->partials));
    return device_mirror_upload(&f->list, 0, list_bytes);
}

void device_factors_close(device_factors *f)
{
    device_arena_free(&f->arena);
    *f = (device_factors){0};
}

/* ---- the products ---- */

static tally_status run(const device_factors *f, device_kernel kernel,
                        low_rank_arguments a, size_t end)
{
    a.list = f->list.there;
    a.count = f->layout->count;
    a.matrices = f->matrices;
    a.p = f->p.there;
    a.q = f->q.there;
    a.partials = f->partials;
    return device_run(f->arena.device, kernel, &a, end - a.first);
}

static tally_status run_all(const device_factors *f, device_kernel kernel,
                            low_rank_item kind, low_rank_arguments a)
{
    return run(f, kernel, a, totals_of(f)->first_item[kind]);
}

tally_status device_factors_set_q(device_factors *f, const tally_real *q)
{
    tally_real *transposed = f->q.here;
    bool is_same = f->has_q;

    for (const low_rank_matrix *m = f->list.here; m < totals_of(f); m++)
        for (size_t j = 0; j < m->rank; j++)
            for (size_t i = 0; i < m->columns; i++) {
                tally_real *to = transposed + m->q + j * m->columns + i;
                const tally_real value = q[m->q + i * m->rank + j];

                is_same =
                    is_same &&
                    *to == value; /* the sign of a zero changes no product's sum */
                *to = value;
            }
    f->has_q = true;
    return is_same ? TALLY_OK
                   : device_mirror_upload(&f->q, 0, totals_of(f)->q * sizeof *q);
}

/* A row, and the coordinate at which it begins. */
typedef struct row_start {
    size_t row, coordinate;
} row_start;

/* The first that begins at or after a coordinate. */
static row_start next_row(const device_factors *f, size_t coordinate)
{
    if (coordinate == f->layout->length)
        return (row_start){totals_of(f)->first_item[LOW_RANK_ROWS], coordinate};
    const low_rank_matrix *m =
        device_factors_list(f) +
        (tally_layout_tensor(f->layout, coordinate) - f->layout->tensors);
    const size_t row = tally_divide_up(coordinate - m->span.first, m->columns);

    return (row_start){m->first_item[LOW_RANK_ROWS] + row,
                       m->span.first + tally_min(row * m->columns, m->span.count)};
}

tally_status device_factors_multiply(device_factors *f, add_residual_arguments a)
{
    device *d = f->arena.device;
    const size_t end = a.span.first + a.span.count,
                 threads = tally_range_parts(a.span.count, 1);
    /* A team of threads needs more work than that between its barriers. */
    const size_t most = !device_is_host(d) ? a.span.count
                        : threads > 1      ? 8 * threads * LOW_RANK_CACHED
                                           : LOW_RANK_CACHED;

    a.residual = f->residual;
    a.matrices = f->matrices;
    for (row_start from = next_row(f, a.span.first), to; from.coordinate < end;
         from = to) {
        to = next_row(f, tally_min(from.coordinate + most, end));
        a.span = (tally_span){from.coordinate, to.coordinate - from.coordinate};
        TALLY_TRY(device_run(d, KERNEL_add_residual, &a,
                             device_items(add_residual_words(a.span))));
        TALLY_TRY(run(f, KERNEL_multiply_rows, (low_rank_arguments){.first = from.row},
                      to.row));
    }
    return TALLY_OK;
}

tally_status device_factors_get_p(device_factors *f)
{
    TALLY_TRY(device_mirror_download(&f->p, 0, totals_of(f)->p * sizeof(tally_real)));
    return device_wait(f->arena.device);
}

tally_status device_factors_project(device_factors *f, tally_real *q)
{
    const tally_real *transposed = f->q.here;

    TALLY_TRY(device_mirror_upload(&f->p, 0, totals_of(f)->p * sizeof *q));
    TALLY_TRY(
        run_all(f, KERNEL_multiply_columns, LOW_RANK_TILES, (low_rank_arguments){0}));
    TALLY_TRY(run_all(f, KERNEL_sum_bands, LOW_RANK_SUMS, (low_rank_arguments){0}));
    TALLY_TRY(device_mirror_download(&f->q, 0, totals_of(f)->q * sizeof *q));
    TALLY_TRY(device_wait(f->arena.device));
    for (const low_rank_matrix *m = f->list.here; m < totals_of(f); m++)
        for (size_t j = 0; j < m->rank; j++)
            for (size_t i = 0; i < m->columns; i++)
                q[m->q + i * m->rank + j] = transposed[m->q + j * m->columns + i];
    return TALLY_OK;
}

tally_status device_factors_expand(const device_factors *f, low_rank_arguments a)
{
    return run_all(f, KERNEL_expand_factors, LOW_RANK_ROWS, a);
}
