/* arrays.c — weights and state as named arrays, on their way to a file and back.
 *
 * A tensor of the layout keeps its name and shape.  A slot of state is one array of one
 * dimension, "part.slot": values per weight or per tensor in the precision of the
 * build, words of bits as U64, a single double as F64. */

#include "run/checkpoint/arrays.h"

#include "base/text.h"
#include "run/checkpoint/migrate.h"

#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>

static void add_tensors(tally_arrays *a, const tally_layout *layout, tally_real *w)
{
    for (size_t i = 0; i < layout->count; i++) {
        const tally_tensor *t = &layout->tensors[i];
        void *to = w ? w + t->span.first : NULL;

        a->own[a->count].first = t->span.first;
        a->to[a->count] = to;
        a->at[a->count++] =
            (tally_array){t->name, TALLY_REAL_DTYPE,         t->dimensions, t->shape,
                          to,      t->span.count * sizeof *w};
    }
}

static const char *dtype_of(tally_extent extent, size_t *size)
{
    switch (extent) {
    case TALLY_EACH_WEIGHT:
    case TALLY_EACH_TENSOR:
    case TALLY_OWN_LENGTH:
        *size = sizeof(tally_real);
        return TALLY_REAL_DTYPE;
    case TALLY_EACH_BIT:
        *size = sizeof(uint64_t);
        return "U64";
    case TALLY_ONCE:
        break;
    }
    *size = sizeof(double);
    return "F64";
}

static tally_status add_slot(tally_arrays *a, const tally_part *part, size_t k)
{
    const tally_slot *slot = &part->state->slots[k];
    tally_array_info *own = &a->own[a->count];
    size_t size, used = 0;
    const char *dtype = dtype_of(slot->extent, &size);

    if (!tally_text_append(own->name, sizeof own->name, &used, "%s.%s", part->name,
                           slot->name))
        return TALLY_FAIL(OPTION, "the name of state %s.%s is longer than %zu",
                          part->name, slot->name, sizeof own->name - 1);
    own->part = part;
    own->slot = slot;
    own->vector = 1 + part->first_vector + k;
    own->length = part->state->bytes[k] / size;
    a->to[a->count] = part->state->at[k];
    a->at[a->count] = (tally_array){
        own->name, dtype, 1, &own->length, a->to[a->count], part->state->bytes[k]};
    if (part->lent && slot->sharing == TALLY_SHARED) a->to[a->count] = NULL;
    a->count++;
    return TALLY_OK;
}

static bool has_layout(const tally_checkpoint *what, const tally_state *state, size_t k)
{
    size_t count = state->bytes[k] / sizeof(tally_real);

    if (state->slots[k].extent == TALLY_EACH_TENSOR)
        return count == what->layout->count;
    return state->slots[k].extent == TALLY_EACH_WEIGHT && count == what->layout->length;
}

tally_slot_file tally_slot_file_of(const tally_checkpoint *what, const tally_part *part,
                                   size_t k)
{
    const tally_slot *slot = &part->state->slots[k];

    if (part->shard) return TALLY_IN_SHARD;
    if (slot->sharing != TALLY_SHARED) return TALLY_IN_RANK;
    if (what->stages <= 1 || slot->extent == TALLY_ONCE) return TALLY_IN_STATE;
    return has_layout(what, part->state, k) ? TALLY_IN_STAGE : TALLY_IN_RANK;
}

bool tally_slot_is_cut(const tally_checkpoint *what, const tally_part *part, size_t k)
{
    return part->shard || (tally_slot_file_of(what, part, k) != TALLY_IN_RANK &&
                           has_layout(what, part->state, k));
}

static bool is_wanted(const tally_checkpoint *what, const tally_part *part, size_t k,
                      unsigned wanted)
{
    bool shared = part->state->slots[k].sharing == TALLY_SHARED;
    bool empty = part->state->bytes[k] == 0;

    if (part->is_reset) return false;
    if (wanted & (TALLY_ARRAYS_SHARED | TALLY_ARRAYS_OWN))
        return shared ? wanted & TALLY_ARRAYS_SHARED
                      : !empty && wanted & TALLY_ARRAYS_OWN;
    tally_slot_file file = tally_slot_file_of(what, part, k);

    if (file == TALLY_IN_RANK)
        return !empty &&
               wanted & (part->optional ? TALLY_ARRAYS_OPTIONAL : TALLY_ARRAYS_OF_RANK);
    if (file == TALLY_IN_STATE && wanted & TALLY_ARRAYS_COMMON) return true;
    return wanted &
           (tally_slot_is_cut(what, part, k) ? TALLY_ARRAYS_CUT : TALLY_ARRAYS_UNCUT);
}

static size_t count_tensors(const tally_layout *layout)
{
    return layout ? layout->count : 0;
}

tally_status tally_arrays_open(tally_arrays *a, const tally_checkpoint *what,
                               unsigned wanted)
{
    const tally_part *parts = what->parts;
    size_t most = count_tensors(what->layout) + count_tensors(what->kept) +
                  count_tensors(what->frozen);

    for (size_t i = 0; i < what->part_count; i++)
        most += parts[i].state->count;
    *a = (tally_arrays){.at = calloc(most + 1, sizeof *a->at),
                        .to = calloc(most + 1, sizeof *a->to),
                        .own = calloc(most + 1, sizeof *a->own),
                        .remote = what->remote,
                        .parts = parts,
                        .part_count = what->part_count};
    if (!a->at || !a->to || !a->own)
        return TALLY_FAIL(MEMORY, "no memory for the names of %zu arrays", most);
    if (wanted & TALLY_ARRAYS_WEIGHTS) {
        add_tensors(a, what->layout, what->remote.ops ? NULL : what->w);
        if (what->lent) memset(a->to, 0, a->count * sizeof *a->to);
        if (what->kept) add_tensors(a, what->kept, what->buffers);
        if (what->frozen) add_tensors(a, what->frozen, what->frozen_values);
    }
    for (size_t i = 0; i < what->part_count; i++)
        for (size_t k = 0; k < parts[i].state->count; k++)
            if (is_wanted(what, &parts[i], k, wanted))
                TALLY_TRY(add_slot(a, &parts[i], k));
    return TALLY_OK;
}

void tally_arrays_close(tally_arrays *a)
{
    free(a->at);
    free(a->to);
    free(a->own);
    *a = (tally_arrays){0};
}

/* "[10, 512]" */
static void print_shape(const tally_array *a, char *text, size_t most)
{
    size_t used = 0;

    tally_text_append(text, most, &used, "[");
    for (size_t i = 0; i < a->dimensions; i++)
        tally_text_append(text, most, &used, "%s%zu", i ? ", " : "", a->shape[i]);
    tally_text_append(text, most, &used, "]");
}

tally_status tally_array_refuse_missing(const char *path, const char *name)
{
    return TALLY_FAIL(MISMATCH, "%s has no %s, which this run needs", path, name);
}

tally_status tally_array_match(const tally_array *a, const char *path,
                               const tally_array *found)
{
    char shape[128], found_shape[128];

    if (!found) return tally_array_refuse_missing(path, a->name);
    if (strcmp(a->dtype, found->dtype) != 0)
        return TALLY_FAIL(MISMATCH, "%s: %s is %s in the file and %s in this run", path,
                          a->name, found->dtype, a->dtype);
    if (a->dimensions == found->dimensions &&
        memcmp(a->shape, found->shape, a->dimensions * sizeof *a->shape) == 0)
        return TALLY_OK;
    print_shape(a, shape, sizeof shape);
    print_shape(found, found_shape, sizeof found_shape);
    return TALLY_FAIL(MISMATCH,
                      "%s: %s has the shape %s in the file and %s in this run", path,
                      a->name, found_shape, shape);
}

size_t tally_arrays_index(const tally_arrays *a, const char *name)
{
    size_t i = 0;

    while (i < a->count && strcmp(a->at[i].name, name) != 0)
        i++;
    return i;
}

/* What a trainer moves beside the net, which can do without. */
static bool is_of_trainer(const char *name)
{
    return strncmp(name, "trainer.", 8) == 0;
}

bool tally_arrays_of_trainer(const tally_array *at, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (is_of_trainer(at[i].name)) return true;
    return false;
}

/* A resumed run may have another schedule or precision.  One that began without a folder has not
 * collected its workers' error feedback. */
static bool is_optional(const char *name)
{
    return fnmatch("@(cycles.*|loss_scale|trainer.@(known|memory|answered))", name,
                   FNM_EXTMATCH) == 0;
}

static bool is_reset(const tally_arrays *a, const char *name)
{
    const size_t n = strcspn(name, ".");

    for (size_t i = 0; i < a->part_count; i++)
        if (a->parts[i].is_reset && strlen(a->parts[i].name) == n &&
            strncmp(a->parts[i].name, name, n) == 0)
            return true;
    return false;
}

bool tally_arrays_may_lack(const tally_arrays *a, const char *name)
{
    return tally_migrate_may_lack(name) || is_optional(name) ||
           (a->model_only && is_of_trainer(name));
}

tally_status tally_arrays_check_extra(const tally_arrays *a, const char *path,
                                      const char *name)
{
    if (tally_migrate_ignores(name) || is_of_trainer(name) || is_optional(name) ||
        is_reset(a, name))
        return TALLY_OK;
    return TALLY_FAIL(MISMATCH, "%s contains %s, which this run does not have", path,
                      name);
}

tally_status tally_arrays_match(const tally_arrays *a, const char *path,
                                const tally_safetensors *file)
{
    for (size_t i = 0; i < a->count; i++) {
        const tally_array *found = tally_safetensors_find(file, a->at[i].name);

        if (found || !tally_arrays_may_lack(a, a->at[i].name))
            TALLY_TRY(tally_array_match(&a->at[i], path, found));
    }
    for (size_t i = 0; i < file->count; i++)
        if (tally_arrays_index(a, file->arrays[i].name) == a->count)
            TALLY_TRY(tally_arrays_check_extra(a, path, file->arrays[i].name));
    return TALLY_OK;
}
