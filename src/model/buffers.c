/* buffers.c — copies of an objective's buffers, and which of them are statistics. */

#include "model/buffers.h"

#include "model/loss_scaling.h"

#include <string.h>

tally_status tally_buffers_allocate(const tally_objective *f, tally_real **copy)
{
    *copy = tally_allocate(f->kept.length, sizeof **copy);
    if (*copy) return TALLY_OK;
    return TALLY_FAIL(MEMORY, "no memory for a copy of %zu buffer values",
                      f->kept.length);
}

void tally_buffers_save(const tally_objective *f, tally_real *copy)
{
    if (f->kept.length) memcpy(copy, f->buffers, f->kept.length * sizeof *copy);
}

void tally_buffers_restore(const tally_objective *f, const tally_real *copy)
{
    if (f->kept.length) memcpy(f->buffers, copy, f->kept.length * sizeof *copy);
}

size_t tally_buffers_statistics(const tally_objective *f)
{
    const tally_layout *kept = &f->kept;

    if (kept->count == 0) return 0;
    const tally_tensor *last = &kept->tensors[kept->count - 1];
    bool scales =
        strcmp(last->name, SCALING_TENSOR) == 0 && last->span.count == SCALING_VALUES;

    return scales ? last->span.first : kept->length;
}
