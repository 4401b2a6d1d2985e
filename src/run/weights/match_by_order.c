/* match_by_order.c — pairs the tensors of a file with a model's when their names differ.
 *
 * Each layer, first to last, takes a module ("3" of "3.weight" and "3.bias") that has its
 * tensors, of the same shapes, and nothing else.  Of several such modules it takes the one
 * whose name comes before all the others (tensor_names.c); if none does, the file is refused.
 * The order within the file is never used: the safetensors library sorts by dtype and name.
 *
 * In a file without modules (W1, b1, W2, b2) each tensor is a module and a layer by itself. */

#include "base/text.h"
#include "run/weights/match_tensors.h"

#include <string.h>

enum { PART_MOST = TALLY_LAYER_TENSORS_MOST + TALLY_LAYER_BUFFERS_MOST, LISTED = 12 };

/* Tensors [first, first + count) of the file. */
typedef struct module {
    const char *name;
    size_t length, first, count;
    bool taken;
} module;

/* The tensors of the model that one module has to supply. */
typedef struct part {
    const char *name;
    size_t length, count, at[PART_MOST];
} part;

typedef struct search {
    tally_matching *p;
    module *modules;
    size_t count;
    size_t *candidates;
    tally_tensor_role *roles; /* of the tensors of the file */
    bool no_modules;          /* the file has no modules */
    bool lacks_biases;        /* it has too few tensors, so a module may lack a bias */
    size_t paired, order_used;
} search;

/* ---- one module for one layer ---- */

typedef struct match {
    const tally_state_tensor *of[PART_MOST]; /* by position in the part */
    bool used[PART_MOST];                    /* by position in the module */
    bool ambiguous; /* two tensors of the module could be the same one of the layer */
} match;

/* Gives tensors of the module to those of the part that have none: by_role those whose names
 * say the same, else those whose names say nothing. */
static void assign(const search *s, const module *m, const part *layer, bool by_role,
                   match *found)
{
    for (size_t i = 0; i < layer->count; i++) {
        if (found->of[i]) continue;
        tally_tensor_role role =
            tally_tensor_role_of(s->p->model->tensors[layer->at[i]].name);

        for (size_t k = 0; k < m->count; k++) {
            const tally_state_tensor *t = &s->p->file->tensors[m->first + k];
            tally_tensor_role has = s->roles[m->first + k];

            if (found->used[k] || (by_role ? !role || has != role : role && has) ||
                !tally_matching_fits(s->p, layer->at[i], t))
                continue;
            if (found->of[i]) {
                found->ambiguous = true;
                break;
            }
            found->of[i] = t;
            found->used[k] = true;
        }
    }
}

static bool matches(const search *s, const module *m, const part *layer, match *found)
{
    if (m->taken || m->count > layer->count) return false;
    *found = (match){0};
    assign(s, m, layer, true, found);
    assign(s, m, layer, false, found);
    for (size_t k = 0; k < m->count; k++)
        if (!found->used[k]) return false;
    for (size_t i = 0; i < layer->count; i++) {
        const tally_torch_tensor *t = &s->p->model->tensors[layer->at[i]];

        if (!found->of[i] && !tally_matching_is_counter(t) &&
            !(s->lacks_biases && tally_matching_is_bias(t)))
            return false;
    }
    return true;
}

/* ---- the choice among modules ---- */

static tally_module_order order_of(const module *a, const module *b)
{
    return tally_module_order_of(a->name, a->length, b->name, b->length);
}

static void list_tensors(const search *s, const module *m, size_t most,
                         tally_tensor_list *list)
{
    for (size_t k = 0; k < m->count && k < most; k++) {
        const tally_array *a = s->p->file->tensors[m->first + m->count - 1 - k].array;

        tally_tensor_list_add(list, a->name, a->dimensions, a->shape);
    }
}

static tally_status refuse_ambiguous(const search *s, const part *layer,
                                     tally_tensor_list *list)
{
    return TALLY_FAIL(
        MISMATCH,
        "%s is ambiguous: %s have the same shape, and their names do not "
        "say which belongs where in %.*s; number the modules in the order "
        "of the layers, or name them as tally export does",
        s->p->path, tally_tensor_list_text(list), (int)layer->length, layer->name);
}

/* *chosen <- the first of the modules that match; NULL: none does. */
static tally_status choose(search *s, const part *layer, module **chosen)
{
    tally_tensor_list ties = {0};
    module *first = NULL;
    size_t count = 0;
    match found;

    for (size_t k = 0; k < s->count; k++) {
        module *m = &s->modules[k];

        if (!matches(s, m, layer, &found)) continue;
        s->candidates[count++] = k;
        if (!first || order_of(m, first).sign < 0) first = m;
    }
    for (size_t k = 0; k < count; k++) {
        const module *m = &s->modules[s->candidates[k]];

        if (m == first || order_of(first, m).sign >= 0) list_tensors(s, m, 1, &ties);
    }
    *chosen = first;
    return ties.count > 1 ? refuse_ambiguous(s, layer, &ties) : TALLY_OK;
}

static tally_status take(search *s, module *m, const part *layer)
{
    tally_matching *p = s->p;
    tally_tensor_list all = {0};
    match found = {0};

    matches(s, m, layer, &found);
    if (found.ambiguous) {
        list_tensors(s, m, m->count, &all);
        return refuse_ambiguous(s, layer, &all);
    }
    for (size_t i = 0; i < layer->count; i++)
        p->of[layer->at[i]] = found.of[i];
    for (size_t k = 0; k < m->count; k++)
        p->used[m->first + k] = true;
    m->taken = true;
    if (s->paired++ < LISTED)
        tally_text_append(p->order, sizeof p->order, &s->order_used, "%s%.*s for %.*s",
                          s->paired > 1 ? ", " : "",
                          m->length < 60 ? (int)m->length : 60, m->name,
                          (int)layer->length, layer->name);
    return TALLY_OK;
}

/* ---- all layers ---- */

static part find_part(const search *s, size_t first)
{
    const tally_torch_model *model = s->p->model;
    const char *name = model->tensors[first].name;
    size_t n = s->no_modules ? 0 : tally_tensor_module(name);
    part layer = {name, n ? n : strlen(name), 1, {first}};

    for (size_t i = first + 1; n && i < model->count && layer.count < PART_MOST; i++)
        if (tally_tensor_module(model->tensors[i].name) == n &&
            strncmp(model->tensors[i].name, name, n) == 0)
            layer.at[layer.count++] = i;
    return layer;
}

static tally_status pair_layers(search *s, bool *visited)
{
    const module *before = NULL;

    for (size_t i = 0; i < s->p->model->count; i++) {
        if (visited[i]) continue;
        part layer = find_part(s, i);
        module *m;

        for (size_t k = 0; k < layer.count; k++)
            visited[layer.at[k]] = true;
        if (tally_matching_is_counter(&s->p->model->tensors[i])) continue;
        TALLY_TRY(choose(s, &layer, &m));
        if (!m) continue;
        tally_module_order order =
            before ? order_of(before, m) : (tally_module_order){0};
        if (!s->no_modules && order.indexed && order.sign > 0)
            return TALLY_FAIL(
                MISMATCH,
                "%s does not match the model: its module %.*s comes before %.*s, "
                "but fits layer %.*s, which comes later",
                s->p->path, (int)m->length, m->name, (int)before->length, before->name,
                (int)layer.length, layer.name);
        TALLY_TRY(take(s, m, &layer));
        before = m;
    }
    if (s->paired > LISTED)
        tally_text_append(s->p->order, sizeof s->p->order, &s->order_used,
                          " and %zu more", s->paired - LISTED);
    return TALLY_OK;
}

/* "weight" and "bias" alone are the state dict of a single module. */
static bool is_in_module(const char *name)
{
    return strchr(name, '.') || strcmp(name, "weight") == 0 ||
           strcmp(name, "bias") == 0;
}

static void classify_tensors(search *s)
{
    const tally_matching *p = s->p;
    size_t has = 0, needs = 0;

    s->no_modules = true;
    for (size_t k = 0; k < p->file->count; k++) {
        const char *name = p->file->tensors[k].name;

        s->roles[k] = tally_tensor_role_of(name);
        if (s->roles[k] && is_in_module(name)) s->no_modules = false;
        has += !p->used[k] && s->roles[k] != TALLY_ROLE_COUNTER;
    }
    for (size_t i = 0; i < p->model->count; i++)
        needs += !tally_matching_is_counter(&p->model->tensors[i]);
    s->lacks_biases = !s->no_modules && has < needs;
}

static void find_modules(search *s)
{
    module *last = NULL;

    for (size_t k = 0; k < s->p->file->count; k++) {
        const char *name = s->p->file->tensors[k].name;
        bool alone = s->no_modules || !is_in_module(name);
        size_t length = alone ? strlen(name) : tally_tensor_module(name);

        if (s->p->used[k]) {
            last = NULL;
            continue;
        }
        if (alone || !last || last->length != length ||
            memcmp(last->name, name, length) != 0) {
            last = &s->modules[s->count++];
            *last = (module){.name = name, .length = length, .first = k};
        }
        last->count++;
        if (alone) last = NULL;
    }
}

tally_status tally_matching_by_order(tally_matching *p)
{
    TALLY_SCOPED_ARENA arena = {0};
    size_t most = p->file->count;
    search s = {.p = p,
                .modules = tally_arena_allocate(&arena, most, sizeof *s.modules),
                .candidates = tally_arena_allocate(&arena, most, sizeof *s.candidates),
                .roles = tally_arena_allocate(&arena, most, sizeof *s.roles)};
    bool *visited = tally_arena_allocate(&arena, p->model->count, sizeof *visited);

    TALLY_TRY(tally_arena_check(&arena, "%zu tensors", most));
    classify_tensors(&s);
    find_modules(&s);
    return pair_layers(&s, visited);
}
