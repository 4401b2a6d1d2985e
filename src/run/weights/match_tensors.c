/* match_tensors.c — which tensor of a file is which tensor of a model.
 *
 *     by name     PyTorch's names of the layers, those of a run folder, or GPT-2's
 *     by order    shapes, and among equal shapes the order of module names: match_by_order.c
 *
 * Names count only when they cover the whole model.  Where only some agree it is by chance:
 * conv1 is the second layer of a file that has conv0, conv1 and conv2. */

#include "run/weights/match_tensors.h"

#include <string.h>

static bool is_named(const tally_state_tensor *t, const tally_torch_tensor *wanted)
{
    const char *name = t->alias[0] ? t->alias : t->name;

    return strcmp(name, wanted->name) == 0 || strcmp(name, wanted->own->name) == 0 ||
           strcmp(t->array->name, wanted->own->name) == 0;
}

/* ---- tied weights ---- */

static bool has_same_values(const tally_state_tensor *a, const tally_state_tensor *b,
                            size_t count)
{
    for (size_t i = 0; i < count; i++) {
        tally_real x = tally_state_value(a, i), y = tally_state_value(b, i);

        if (memcmp(&x, &y, sizeof x) != 0) return false;
    }
    return true;
}

static bool has_same_module(const tally_state_tensor *a, const tally_state_tensor *b)
{
    size_t n = tally_tensor_module(a->name);

    return n > 0 && n == tally_tensor_module(b->name) &&
           memcmp(a->name, b->name, n) == 0;
}

/* Whether tensor k of the file repeats another one that can be tensor i of the model. */
static bool is_copy(const tally_matching *p, size_t i, size_t k)
{
    const tally_torch_tensor *wanted = &p->model->tensors[i];
    const tally_state_tensor *t = &p->file->tensors[k];

    if (!tally_matching_fits(p, i, t) || is_named(t, wanted) ||
        (k > 0 && has_same_module(t, t - 1)) ||
        (k + 1 < p->file->count && has_same_module(t, t + 1)))
        return false;
    for (size_t other = 0; other < p->file->count; other++) {
        const tally_state_tensor *first = &p->file->tensors[other];

        if (other == k || p->used[other] || !tally_matching_fits(p, i, first)) continue;
        tally_module_order order =
            tally_module_order_of(t->name, tally_tensor_module(t->name), first->name,
                                  tally_tensor_module(first->name));
        if ((order.sign >= 0 || is_named(first, wanted)) &&
            has_same_values(t, first, wanted->own->span.count))
            return true;
    }
    return false;
}

/* Forgets all pairs.  A state dict has a tied matrix once for each layer: the copies count as
 * used. */
static void start(tally_matching *p)
{
    memset(p->of, 0, p->model->count * sizeof *p->of);
    memset(p->used, 0, p->file->count * sizeof *p->used);
    for (size_t i = 0; i < p->model->count; i++)
        for (size_t k = 0; p->model->tensors[i].tied && k < p->file->count; k++)
            p->used[k] = p->used[k] || is_copy(p, i, k);
}

/* ---- by name ---- */

/* Returns whether the names settle it.  A bias that is missing while tensors are left over may
 * be one of them. */
static bool pair_by_name(tally_matching *p)
{
    bool lacks_bias = false;

    for (size_t i = 0; i < p->model->count; i++) {
        const tally_torch_tensor *wanted = &p->model->tensors[i];

        for (size_t k = 0; k < p->file->count && !p->of[i]; k++) {
            const tally_state_tensor *t = &p->file->tensors[k];

            if (p->used[k] || !is_named(t, wanted) || !tally_matching_fits(p, i, t))
                continue;
            p->of[i] = t;
            p->used[k] = true;
        }
        if (p->of[i] || tally_matching_is_counter(wanted)) continue;
        if (!tally_matching_is_bias(wanted)) return false;
        lacks_bias = true;
    }
    for (size_t k = 0; lacks_bias && k < p->file->count; k++)
        if (!p->used[k] &&
            tally_tensor_role_of(p->file->tensors[k].name) != TALLY_ROLE_COUNTER)
            return false;
    return true;
}

/* ---- all of it ---- */

static bool file_has_shape(const tally_state_dict *file,
                           const tally_torch_tensor *wanted)
{
    for (size_t k = 0; k < file->count; k++)
        if (tally_state_has_shape(&file->tensors[k], wanted->dimensions, wanted->shape,
                                  true))
            return true;
    return false;
}

tally_status tally_matching_find(tally_matching *p, tally_arena *arena,
                                 const char *path, const tally_state_dict *file,
                                 const tally_torch_model *model)
{
    *p = (tally_matching){
        .path = path,
        .file = file,
        .model = model,
        .of = tally_arena_allocate(arena, model->count, sizeof *p->of),
        .used = tally_arena_allocate(arena, file->count, sizeof *p->used),
        .exact = tally_arena_allocate(arena, model->count, sizeof *p->exact)};
    TALLY_TRY(tally_arena_check(arena, "%zu tensors", file->count));
    for (size_t i = 0; i < model->count; i++)
        p->exact[i] = file_has_shape(file, &model->tensors[i]);
    start(p);
    if (!pair_by_name(p)) {
        start(p);
        TALLY_TRY(tally_matching_by_order(p));
    }
    return tally_matching_report(p);
}
