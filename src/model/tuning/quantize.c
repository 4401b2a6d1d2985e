/* quantize.c — quantizes the frozen matrices of a pretrained model while they are loaded.
 *
 * Dettmers et al., QLoRA, 2023, arXiv:2305.14314.  Each row is padded with zeros to whole
 * blocks.  The files' pages are released as they have been read, so the peak of memory is
 * little more than the result. */

#include "base/scalar.h"
#include "base/system/memory.h"
#include "kernels/quantized/quantized.h"
#include "kernels/vector/ranges.h"
#include "model/tuning/tuning.h"

#include <stdlib.h>

enum { CHUNK = 16 * TALLY_QUANTIZED_BLOCK, VALUES_PER_RELEASE = 1 << 25 };

typedef struct job {
    tally_frozen from;
    const tally_quantized_ops *type;
    char *to;
    size_t row_bytes, first_row;
} job;

static void quantize_rows(const void *context, size_t first, size_t end)
{
    const job *j = context;
    const size_t columns = j->from.shape.size[1];
    tally_real values[CHUNK] = {0};
    float x[CHUNK];

    for (size_t row = j->first_row + first; row < j->first_row + end; row++)
        for (size_t k = 0; k < columns; k += CHUNK) {
            const size_t n = tally_min(CHUNK, columns - k);
            const size_t blocks = tally_divide_up(n, TALLY_QUANTIZED_BLOCK);

            tally_frozen_read(&j->from, row * columns + k, n, values);
            for (size_t i = 0; i < n; i++)
                x[i] = (float)values[i];
            for (size_t i = n; i < blocks * TALLY_QUANTIZED_BLOCK; i++)
                x[i] = 0;
            j->type->quantize(x, blocks,
                              j->to + row * j->row_bytes +
                                  k / TALLY_QUANTIZED_BLOCK * j->type->block_bytes);
        }
}

static void quantize_tensor(const tally_net *net, size_t i, char *to)
{
    const tally_pretrained_tensor *file =
        tally_pretrained_find(net->pretrained, net->layout->tensors[i].name);
    tally_frozen *f = &net->tuning->tensors[i].frozen;
    const tally_stored_type type = (tally_stored_type)f->type;
    const size_t rows = f->shape.size[0], columns = f->shape.size[1];
    const size_t step = tally_divide_up(VALUES_PER_RELEASE, columns);
    job j = {
        {file->values.at, file->values.type, file->transposed, f->shape},
        tally_stored_quantized(type),
        to,
        tally_stored_bytes(type, columns)
    };

    for (; j.first_row < rows; j.first_row += step) {
        tally_share_range(tally_min(step, rows - j.first_row), columns, quantize_rows,
                          &j);
        tally_weight_files_release(&net->pretrained->files);
    }
    f->at = to;
}

/* 0 unless it is quantized, and a layer of this stage has or shares it. */
static size_t bytes_of(const tally_net *net, size_t i)
{
    const tally_frozen *f = &net->tuning->tensors[i].frozen;

    if (f->type < TALLY_STORED_QUANTIZED) return 0;
    for (size_t k = net->before; k < net->count - net->after; k++) {
        const tally_layer *l = &net->layers[k];

        if (l->shared == i + 1 ||
            (i >= l->first_tensor && i < l->first_tensor + l->tensors))
            return tally_frozen_bytes(f);
    }
    return 0;
}

tally_status tally_tuning_quantize(const tally_net *net)
{
    size_t bytes = 0;

    for (size_t i = 0; i < net->layout->count; i++)
        bytes += bytes_of(net, i);
    if (bytes == 0) return TALLY_OK;
    TALLY_TRY(tally_memory_check((double)bytes, "the quantized weights of the model"));
    char *to = net->tuning->quantized = malloc(bytes);

    if (!to)
        return TALLY_FAIL(MEMORY, "no memory for %zu bytes of quantized weights",
                          bytes);
    for (size_t i = 0; i < net->layout->count; i++) {
        const size_t own = bytes_of(net, i);

        if (own > 0) quantize_tensor(net, i, to);
        to += own;
    }
    return TALLY_OK;
}
