/* match_tensors.h — which tensor of a file is which tensor of a model. */

#ifndef TALLY_RUN_WEIGHTS_MATCH_TENSORS_H
#define TALLY_RUN_WEIGHTS_MATCH_TENSORS_H

#include "run/weights/state_dict.h"
#include "run/weights/tensor_names.h"
#include "run/weights/torch.h"

enum { TALLY_MATCHING_NOTE = 512 };

typedef struct tally_matching {
    const char *path; /* for messages; borrowed, as are file and model */
    const tally_state_dict *file;
    const tally_torch_model *model;
    /* The file's tensor for each tensor of the model.  After a success NULL is a bias that is
     * zero, or a counter that keeps its value. */
    const tally_state_tensor **of;
    bool *used;  /* of each tensor of the file */
    bool *exact; /* of each tensor of the model, whether the file has its very shape */
    char order[400];                /* which module went where; "": all went by name */
    char note[TALLY_MATCHING_NOTE]; /* a warning for the user; "": none */
} tally_matching;

/* p <- the pairs; the arena owns its memory.  TALLY_MISMATCH names the tensors
 * that are missing, left over, or cannot be told apart. */
tally_status tally_matching_find(tally_matching *p, tally_arena *arena,
                                 const char *path, const tally_state_dict *file,
                                 const tally_torch_model *model);

/* Whether a tensor of the model is a bias, which is zero where a file has none. */
static inline bool tally_matching_is_bias(const tally_torch_tensor *t)
{
    return t->own->kind == TALLY_BIAS &&
           tally_tensor_role_of(t->name) == TALLY_ROLE_BIAS;
}

static inline bool tally_matching_is_counter(const tally_torch_tensor *t)
{
    return tally_tensor_role_of(t->name) == TALLY_ROLE_COUNTER;
}

/* Whether t has the shape of tensor i of the model.  Sizes of 1 are ignored only when no
 * tensor of the file has the very shape, and never between convolution kernels. */
static inline bool tally_matching_fits(const tally_matching *p, size_t i,
                                       const tally_state_tensor *t)
{
    const tally_torch_tensor *wanted = &p->model->tensors[i];

    return tally_state_has_shape(
        t, wanted->dimensions, wanted->shape,
        p->exact[i] || (wanted->dimensions == 4 && t->array->dimensions == 4));
}

/* ---- the steps of tally_matching_find ---- */

/* match_by_order.c: pairs the unused tensors by shape and by the order of module names. */
tally_status tally_matching_by_order(tally_matching *p);

/* match_report.c: fails unless the pairs give the function that the file holds, and writes
 * the note. */
tally_status tally_matching_report(tally_matching *p);

/* A list of tensors for messages: "a [3, 4], b [3] and 2 more".  Zeroed, it is empty. */
typedef struct tally_tensor_list {
    char text[400];
    size_t used, count;
} tally_tensor_list;

void tally_tensor_list_add(tally_tensor_list *list, const char *name, size_t dimensions,
                           const size_t *shape);
const char *tally_tensor_list_text(tally_tensor_list *list);

#endif
