/* pieces.c — state with a value per weight or per tensor, cut where tensors and shards end. */

#include "run/checkpoint/split/pieces.h"

#include "base/text.h"
#include "parallel/buckets/shard.h"

#include <stdlib.h>
#include <string.h>

static const tally_layout *layout_of(const tally_checkpoint *what,
                                     const tally_part *part)
{
    return part->shard ? &part->shard->layout : what->layout;
}

/* The piece of slot k for tensor i of the part's layout. */
static tally_status describe(const tally_checkpoint *what, const tally_part *part,
                             size_t k, size_t i, state_piece *p)
{
    const tally_slot *slot = &part->state->slots[k];
    const tally_span own = layout_of(what, part)->tensors[i].span;
    const bucket_shard_origin origin =
        part->shard ? part->shard->origins[i] : (bucket_shard_origin){i, own.first};
    const tally_tensor *t = &what->layout->tensors[origin.tensor];
    const bool per_tensor = slot->extent == TALLY_EACH_TENSOR;
    size_t used = 0;

    *p = (state_piece){
        .slot_length = strlen(part->name) + 1 + strlen(slot->name),
        .tensor = origin.tensor,
        .per_tensor = per_tensor,
        .span = per_tensor ? (tally_span){0,                            1        }
                           : (tally_span){origin.first - t->span.first, own.count},
        .at = (tally_real *)part->state->at[k] + (per_tensor ? i : own.first),
        .lent = part->lent,
        .file = tally_slot_file_of(what, part, k)
    };
    p->key_length = p->slot_length + 1 + strlen(t->name);
    if (tally_text_append(p->name, sizeof p->name, &used, "%s.%s/%s@%zu", part->name,
                          slot->name, t->name, p->span.first))
        return TALLY_OK;
    return TALLY_FAIL(OPTION, "the name of state %s.%s is too long", part->name,
                      slot->name);
}

static tally_status add_slot(state_pieces *p, const tally_checkpoint *what,
                             const tally_part *part, size_t k)
{
    size_t tensors = layout_of(what, part)->count;
    state_piece *grown = realloc(p->at, (p->count + tensors + 1) * sizeof *grown);

    if (!grown) return TALLY_FAIL(MEMORY, "no memory for the pieces of a checkpoint");
    p->at = grown;
    for (size_t i = 0; i < tensors; i++)
        TALLY_TRY(describe(what, part, k, i, &p->at[p->count++]));
    return TALLY_OK;
}

static int by_name(const void *one, const void *other)
{
    const state_piece *a = one, *b = other;
    int order = strncmp(a->name, b->name, a->key_length + 1);

    if (order) return order;
    return a->span.first < b->span.first ? -1 : a->span.first > b->span.first;
}

tally_status state_pieces_open(state_pieces *p, const tally_checkpoint *what)
{
    *p = (state_pieces){0};
    for (size_t i = 0; i < what->part_count; i++)
        for (size_t k = 0; k < what->parts[i].state->count; k++)
            if (!what->parts[i].is_reset && tally_slot_is_cut(what, &what->parts[i], k))
                TALLY_TRY(add_slot(p, what, &what->parts[i], k));
    if (p->count) qsort(p->at, p->count, sizeof *p->at, by_name);
    return TALLY_OK;
}

void state_pieces_close(state_pieces *p)
{
    free(p->at);
    *p = (state_pieces){0};
}

tally_span state_pieces_find(const state_pieces *p, const char *prefix, size_t length)
{
    size_t low = 0, high = p->count;

    while (low < high) {
        size_t middle = low + (high - low) / 2;

        if (strncmp(p->at[middle].name, prefix, length) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    while (high < p->count && strncmp(p->at[high].name, prefix, length) == 0)
        high++;
    return (tally_span){low, high - low};
}

/* The slices of a tensor in several buckets all have its one value. */
tally_status state_pieces_arrays(const state_pieces *p, tally_slot_file file,
                                 tally_arrays *a)
{
    *a = (tally_arrays){.at = calloc(p->count + 1, sizeof *a->at)};
    if (!a->at) return TALLY_FAIL(MEMORY, "no memory for %zu arrays", p->count);
    for (size_t i = 0; i < p->count; i++) {
        const state_piece *piece = &p->at[i];

        if (piece->file != file || (i && strcmp(piece->name, piece[-1].name) == 0))
            continue;
        a->at[a->count++] =
            (tally_array){.name = piece->name,
                          .dtype = TALLY_REAL_DTYPE,
                          .dimensions = 1,
                          .shape = &piece->span.count,
                          .data = piece->at,
                          .bytes = piece->span.count * sizeof *piece->at};
    }
    return TALLY_OK;
}
