/* remote.c — saves and loads vectors that no rank holds whole, one block at a time. */

#include "run/checkpoint/split/remote.h"

#include "base/allocation.h"
#include "base/scalar.h"
#include "comm/comm.h"

enum { BLOCK = 1 << 19 }; /* values */

tally_status remote_array_save(const void *arrays, size_t i, tally_file *file)
{
    const tally_arrays *a = arrays;
    const tally_array_info *from = &a->own[i];
    const size_t count = a->at[i].bytes / sizeof(tally_real);
    TALLY_SCOPED tally_real *block =
        tally_allocate(tally_min(count, BLOCK), sizeof *block);

    if (!block) return TALLY_FAIL(MEMORY, "no memory to write %s", a->at[i].name);
    for (size_t done = 0; done < count; done += BLOCK) {
        const tally_span span = {from->first + done, tally_min(count - done, BLOCK)};

        TALLY_TRY(a->remote.ops->read(a->remote.context, from->vector, span, block));
        TALLY_TRY(tally_file_write(file, block, span.count * sizeof *block));
    }
    return TALLY_OK;
}

tally_status remote_array_load(const tally_arrays *a, size_t i, FILE *stream,
                               tally_comm *group, bool *is_read)
{
    const tally_array_info *to = &a->own[i];
    const size_t count = a->at[i].bytes / sizeof(tally_real);
    TALLY_SCOPED tally_real *block =
        tally_allocate(tally_min(count, BLOCK), sizeof *block);

    if (!block) return TALLY_FAIL(MEMORY, "no memory to read %s", a->at[i].name);
    for (size_t done = 0; done < count; done += BLOCK) {
        const tally_span span = {to->first + done, tally_min(count - done, BLOCK)};

        if (!group || group->rank == 0)
            *is_read &= fread(block, sizeof *block, span.count, stream) == span.count;
        if (group)
            TALLY_TRY(comm_broadcast(group, 0, block, span.count * sizeof *block));
        a->remote.ops->write(a->remote.context, to->vector, span, block);
    }
    return TALLY_OK;
}
