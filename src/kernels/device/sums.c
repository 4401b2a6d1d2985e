/* sums.c — the magnitudes of tensors on a device.
 *
 * The device sums blocks of a fixed length, and the host adds those in order, as doubles.  One sum of
 * floats would stop growing once it is 2^24 times its terms. */

#include "kernels/device/sums.h"

#include "base/scalar.h"

#include <assert.h>

enum { SUM_BLOCK = 4096, MIN_CAPACITY = 1024 };

tally_status device_sums_open(device_sums *s, device *d, const tally_layout *layout)
{
    *s = (device_sums){{d},
                       .capacity = tally_max(layout->length / SUM_BLOCK + layout->count,
                                             MIN_CAPACITY)};
    TALLY_TRY(device_mirror_open(&s->tensors, &s->arena,
                                 layout->count * sizeof(device_tensor)));
    return device_mirror_open(&s->sums, &s->arena, s->capacity * sizeof(tally_real));
}

void device_sums_close(device_sums *s)
{
    device_arena_free(&s->arena);
    *s = (device_sums){0};
}

static device_mirror seen_by(device *d, device_mirror m)
{
    return device_is_host(d) ? (device_mirror){d, m.here, m.here} : m;
}

/* Fills s->sums with `items` sums of the first a.tensors.count entries of s->tensors. */
static tally_status sum_blocks(const device_sums *s, device *d, magnitudes_arguments a,
                               size_t items)
{
    const device_mirror tensors = seen_by(d, s->tensors), sums = seen_by(d, s->sums);

    if (items == 0) return TALLY_OK;
    a.tensors.at = tensors.there;
    a.sums = sums.there;
    TALLY_TRY(
        device_mirror_upload(&tensors, 0, a.tensors.count * sizeof *a.tensors.at));
    TALLY_TRY(device_run(d, KERNEL_magnitudes, &a, items));
    TALLY_TRY(device_mirror_download(&sums, 0, items * sizeof *a.sums));
    return device_wait(d);
}

tally_status device_sum_magnitudes(device_sums *s, device *d, device_tensors tensors,
                                   bool squares, double *sums)
{
    device_tensor *table = s->tensors.here;
    const tally_real *next = s->sums.here;
    size_t blocks = 0;

    for (size_t k = 0; k < tensors.count; k++) {
        table[k] = tensors.at[k];
        table[k].span.first = blocks * SUM_BLOCK;
        blocks += tally_divide_up(table[k].span.count, SUM_BLOCK);
    }
    assert(blocks <= s->capacity);
    TALLY_TRY(sum_blocks(s, d,
                         (magnitudes_arguments){.tensors.count = tensors.count,
                                                .block = SUM_BLOCK,
                                                .squares = squares},
                         blocks));
    for (size_t k = 0; k < tensors.count; k++) {
        sums[k] = 0;
        for (size_t at = 0; at < table[k].span.count; at += SUM_BLOCK)
            sums[k] += (double)*next++;
    }
    return TALLY_OK;
}

tally_status device_count_small_rows(device_sums *s, device *d, device_tensor tensor,
                                     size_t width, double limit, size_t *rows)
{
    const size_t all = tensor.span.count / width;
    const tally_real *sums = s->sums.here;

    tensor.span.first = 0;
    *(device_tensor *)s->tensors.here = tensor;
    *rows = 0;
    for (size_t first = 0; first < all; first += s->capacity) {
        const size_t count = tally_min(all - first, s->capacity);

        TALLY_TRY(sum_blocks(
            s, d,
            (magnitudes_arguments){.tensors.count = 1, .first = first, .block = width},
            count));
        for (size_t k = 0; k < count; k++)
            *rows += (double)sums[k] < limit;
    }
    return TALLY_OK;
}
