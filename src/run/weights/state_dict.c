/* state_dict.c — the floating-point tensors of a file, as PyTorch's modules hold them.
 *
 *     _orig_mod.dense1.weight                       dense1.weight    a prefix of all names
 *     fc.parametrizations.weight.original0 and 1    fc.weight_g and fc.weight_v
 *     bn.num_batches_tracked, h.0.attn.bias         left out: a counter, a causal mask
 *
 * Values of 16, 32 and 64 bits are converted when they are read. */

#include "run/weights/state_dict.h"

#include "run/weights/tensor_names.h"

#include <stdlib.h>
#include <string.h>

enum { TENSORS_MOST = 100000 };

/* ---- numbers ---- */

bool tally_state_has_shape(const tally_state_tensor *t, size_t dimensions,
                           const size_t *shape, bool exact)
{
    size_t i = 0;

    for (size_t k = 0; k < t->array->dimensions; k++) {
        size_t size = t->array->shape[t->transposed ? 1 - k : k];

        if (!exact && size == 1) continue;
        while (!exact && i < dimensions && shape[i] == 1)
            i++;
        if (i == dimensions || shape[i++] != size) return false;
    }
    while (!exact && i < dimensions && shape[i] == 1)
        i++;
    return i == dimensions;
}

size_t tally_state_index(const tally_state_tensor *t, size_t i)
{
    const size_t *shape = t->array->shape;

    return t->transposed ? i % shape[0] * shape[1] + i / shape[0] : i;
}

tally_real tally_state_value(const tally_state_tensor *t, size_t i)
{
    tally_real value;

    tally_stored_read(t->values, tally_state_index(t, i), 1, &value);
    return value;
}

/* ---- names ---- */

static bool is_bookkeeping(const tally_array *a)
{
    return tally_tensor_ends_in(a->name, "num_batches_tracked") ||
           tally_tensor_ends_in(a->name, "attn.masked_bias") ||
           (tally_tensor_ends_in(a->name, "attn.bias") && a->dimensions == 4);
}

/* The length of the leading components that all names share, short of a whole module name. */
static size_t common_prefix(const tally_state_dict *d)
{
    const char *first = d->tensors[0].name; /* NULL in an empty file */
    size_t n = first ? strlen(first) : 0;

    for (size_t i = 0; i < d->count; i++) {
        const char *name = d->tensors[i].name;
        size_t module = tally_tensor_module(name), same = 0;

        while (same < n && same < module && name[same] == first[same])
            same++;
        n = same;
    }
    while (n > 0 && first[n - 1] != '.')
        n--;
    return n;
}

/* PyTorch 2's weight_norm has other names than the one before it. */
static void rename_weight_norm(char *name)
{
    static const char *const names[][2] = {
        {"parametrizations.weight.original0", "weight_g"},
        {"parametrizations.weight.original1", "weight_v"},
    };

    for (size_t i = 0; i < 2; i++)
        if (tally_tensor_ends_in(name, names[i][0]))
            memcpy(name + strlen(name) - strlen(names[i][0]), names[i][1],
                   strlen(names[i][1]) + 1);
}

static int compare_names(const void *one, const void *other)
{
    const tally_state_tensor *a = one, *b = other;

    return tally_tensor_compare(a->name, b->name);
}

/* ---- all tensors ---- */

static tally_status add(tally_state_dict *d, tally_arena *arena, const char *path,
                        const tally_array *a)
{
    tally_state_tensor t = {.array = a};

    if (is_bookkeeping(a)) return TALLY_OK;
    if (!tally_array_stored(a, &t.values)) {
        tally_tensor_role role = tally_tensor_role_of(a->name);

        if (role != TALLY_ROLE_WEIGHT && role != TALLY_ROLE_BIAS) return TALLY_OK;
        return TALLY_FAIL(
            FORMAT, "%s: tensor %.200s has dtype %s, expected F16, BF16, F32 or F64",
            path, a->name, a->dtype);
    }
    t.name = tally_arena_adopt(arena, strdup(a->name));
    if (!t.name) return TALLY_FAIL(MEMORY, "no memory for the names in %s", path);
    rename_weight_norm(t.name);
    d->tensors[d->count++] = t;
    return TALLY_OK;
}

tally_status tally_state_dict_open(tally_state_dict *d, tally_arena *arena,
                                   const char *path, const tally_array *arrays,
                                   size_t count)
{
    if (count > TENSORS_MOST)
        return TALLY_FAIL(FORMAT, "%s has %zu tensors, expected at most %d", path,
                          count, TENSORS_MOST);
    *d = (tally_state_dict){tally_arena_allocate(arena, count + 1, sizeof *d->tensors)};
    TALLY_TRY(tally_arena_check(arena, "%zu tensors", count));
    for (size_t i = 0; i < count; i++)
        TALLY_TRY(add(d, arena, path, &arrays[i]));

    size_t prefix = common_prefix(d);
    for (size_t i = 0; i < d->count; i++)
        d->tensors[i].name += prefix;
    qsort(d->tensors, d->count, sizeof *d->tensors, compare_names);
    return TALLY_OK;
}
