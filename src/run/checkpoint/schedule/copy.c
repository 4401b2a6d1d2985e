/* copy.c — a checkpoint that is kept in memory, to be written later. */

#include "run/checkpoint/schedule/copy.h"

#include <string.h>

typedef struct copier {
    tally_arena *memory;
    size_t available; /* bytes */
    bool has_failed;
} copier;

static void *duplicate(copier *c, const void *from, size_t bytes)
{
    if (!from || c->has_failed) return NULL;
    void *to =
        bytes <= c->available ? tally_arena_allocate(c->memory, bytes + 1, 1) : NULL;

    c->has_failed = !to;
    if (!to) return NULL;
    c->available -= bytes;
    return memcpy(to, from, bytes);
}

static tally_state *duplicate_state(copier *c, const tally_state *from)
{
    tally_state *to = duplicate(c, from, sizeof *from);

    if (!to) return NULL;
    to->bytes = duplicate(c, from->bytes, from->count * sizeof *from->bytes);
    to->at = duplicate(c, from->at, from->count * sizeof *from->at);
    for (size_t i = 0; to->at && to->bytes && i < from->count; i++)
        to->at[i] = duplicate(c, from->at[i], from->bytes[i]);
    return to;
}

bool checkpoint_copy_take(checkpoint_copy *copy, const tally_checkpoint *what,
                          size_t max_bytes)
{
    copier c = {&copy->memory, max_bytes,
                tally_checkpoint_is_split(what) || what->remote.ops};

    checkpoint_copy_clear(copy);
    tally_part *parts = duplicate(&c, what->parts, what->part_count * sizeof *parts);

    copy->what = *what;
    copy->what.parts = copy->parts = parts;
    copy->what.w = duplicate(&c, what->w, what->layout->length * sizeof *what->w);
    if (what->kept)
        copy->what.buffers =
            duplicate(&c, what->buffers, what->kept->length * sizeof *what->buffers);
    for (size_t k = 0; parts && k < what->part_count; k++)
        parts[k].state = duplicate_state(&c, parts[k].state);
    if (c.has_failed) checkpoint_copy_clear(copy);
    return !c.has_failed;
}

void checkpoint_copy_clear(checkpoint_copy *copy)
{
    tally_arena_free(&copy->memory);
    *copy = (checkpoint_copy){0};
}
