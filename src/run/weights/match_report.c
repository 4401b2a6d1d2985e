/* match_report.c — whether the pairs give the function that a file holds.
 *
 *     a tensor of the model has no pair     refused; a bias is zero, with a warning
 *     a tensor of the file has no pair      refused; with a warning only if all pairs were
 *                                           made by name and it is no part of a layer
 *     all matrices are square "kernel"s     refused: they may be transposed */

#include "base/family.h"
#include "base/text.h"
#include "run/weights/match_tensors.h"

#include <ctype.h>
#include <string.h>

enum { LISTED = 4 };

void tally_tensor_list_add(tally_tensor_list *list, const char *name, size_t dimensions,
                           const size_t *shape)
{
    if (list->count++ >= LISTED) return;
    tally_text_append(list->text, sizeof list->text, &list->used, "%s%.100s [",
                      list->count > 1 ? ", " : "", name);
    for (size_t i = 0; i < dimensions && i < 8; i++)
        tally_text_append(list->text, sizeof list->text, &list->used, "%s%zu",
                          i ? ", " : "", shape[i]);
    tally_text_append(list->text, sizeof list->text, &list->used, "]");
}

const char *tally_tensor_list_text(tally_tensor_list *list)
{
    size_t used = list->used;

    if (list->count > LISTED)
        tally_text_append(list->text, sizeof list->text, &used, " and %zu more",
                          list->count - LISTED);
    return list->text;
}

/* Whether a name starts as those of Tally's layers do: "conv3.". */
static bool names_a_layer(const char *name)
{
    const tally_about *about;

    for (size_t i = 0; (about = tally_family_at(&tally_layer_family, i)); i++) {
        size_t n = strlen(about->name);

        if (strncmp(name, about->name, n) == 0 && isdigit((unsigned char)name[n]) &&
            name[n + strspn(name + n, "0123456789")] == '.')
            return true;
    }
    return false;
}

/* Whether leaving t out changes the network: it is of a layer, or it is an output matrix of
 * its own where the model ties that. */
static bool is_essential(const tally_matching *p, const tally_state_tensor *t)
{
    if (t->alias[0] || names_a_layer(t->name)) return true;
    for (size_t i = 0; i < p->model->count; i++)
        if (p->model->tensors[i].tied && tally_matching_fits(p, i, t)) return true;
    return false;
}

/* Keras and Flax store a "kernel" as [in, out], which only a shape can rule out. */
static tally_status check_kernels(const tally_matching *p)
{
    tally_tensor_list square = {0};

    for (size_t i = 0; i < p->model->count; i++) {
        const tally_array *a = p->of[i] ? p->of[i]->array : NULL;

        if (!a || a->dimensions != 2 || !tally_tensor_ends_in(a->name, "kernel"))
            continue;
        if (a->shape[0] != a->shape[1]) return TALLY_OK;
        tally_tensor_list_add(&square, a->name, a->dimensions, a->shape);
    }
    if (square.count == 0) return TALLY_OK;
    return TALLY_FAIL(MISMATCH,
                      "%s is ambiguous: %s may be [in, out], as Keras and Flax store "
                      "kernels; expected PyTorch's [out, in] under the name weight",
                      p->path, tally_tensor_list_text(&square));
}

typedef struct unmatched {
    tally_tensor_list missing, zeros, unused;
    bool essential; /* something that is left over */
} unmatched;

static void find(const tally_matching *p, unmatched *f)
{
    bool lacks_weight = false;

    for (size_t i = 0; i < p->model->count; i++) {
        const tally_torch_tensor *t = &p->model->tensors[i];
        bool bias = tally_matching_is_bias(t);

        if (!bias) lacks_weight = !p->of[i];
        if (p->of[i] || tally_matching_is_counter(t)) continue;
        tally_tensor_list_add(bias && !lacks_weight ? &f->zeros : &f->missing, t->name,
                              t->dimensions, t->shape);
    }
    for (size_t k = 0; k < p->file->count; k++) {
        const tally_state_tensor *t = &p->file->tensors[k];

        if (p->used[k] || tally_tensor_role_of(t->name) == TALLY_ROLE_COUNTER) continue;
        tally_tensor_list_add(&f->unused, t->array->name, t->array->dimensions,
                              t->array->shape);
        f->essential = f->essential || is_essential(p, t);
    }
}

tally_status tally_matching_report(tally_matching *p)
{
    unmatched f = {0};
    size_t used = 0;

    find(p, &f);
    const char *unused = tally_tensor_list_text(&f.unused);
    if (f.missing.count)
        return TALLY_FAIL(MISMATCH,
                          "%s does not match the model: it has no tensor for %s%s%s",
                          p->path, tally_tensor_list_text(&f.missing),
                          f.unused.count ? "; unused tensors: " : "", unused);
    if (f.unused.count && (p->order[0] || f.essential || f.zeros.count))
        return TALLY_FAIL(
            MISMATCH, "%s does not match the model: %s%sunused tensors: %s", p->path,
            p->order, p->order[0] ? " would be matched by order and shape; " : "",
            unused);
    TALLY_TRY(check_kernels(p));
    if (f.zeros.count)
        tally_text_append(p->note, sizeof p->note, &used,
                          "biases that the file lacks are read as zeros: %s%s",
                          tally_tensor_list_text(&f.zeros), p->order[0] ? "; " : "");
    if (p->order[0])
        tally_text_append(p->note, sizeof p->note, &used,
                          "names differ, so tensors are matched by order and shape: %s",
                          p->order);
    if (f.unused.count)
        tally_text_append(p->note, sizeof p->note, &used, "unused tensors: %s", unused);
    return TALLY_OK;
}
