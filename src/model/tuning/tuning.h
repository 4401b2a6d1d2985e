/* tuning.h — frozen tensors and adapters: which tensors of a network are trained.
 *
 * The objective's layout, and so the flat vector, has only what is trained.  The layers keep
 * the layout of all tensors, in which a frozen one has an empty span. */

#ifndef TALLY_MODEL_TUNING_TUNING_H
#define TALLY_MODEL_TUNING_TUNING_H

#include "graph/op/frozen.h"
#include "model/net.h"
#include "model/tuning/adapter.h"

typedef struct tally_tuned_tensor {
    tally_frozen frozen; /* .at is NULL if it is trained */
    bool is_adapted;
    size_t a; /* the offset of its adapter's A in the flat vector; B follows */
} tally_tuned_tensor;

/* Everything is owned. */
typedef struct tally_tuning {
    tally_tuned_tensor *tensors;      /* one for each tensor of net->layout */
    const tally_adapter_ops *adapter; /* NULL: none */
    void *options;
    tally_low_rank low_rank;
    bool keeps_statistics; /* frozen batch normalization uses its stored ones */

    char *quantized; /* the blocks of the quantized matrices that this stage reads */

    /* Other frozen tensors of a pretrained model stay in its files.  Those of any other model are
     * in memory, and in its checkpoints; otherwise these are empty. */
    bool in_memory;
    /* whole: without freezing; what a stage does not read has an empty span. */
    tally_layout whole;
    tally_real *values;  /* of that layout */
    tally_layout frozen; /* its frozen tensors, with their spans in `values` */
    size_t copies;       /* the last so many of these belong to earlier stages */
} tally_tuning;

/* ---- selection.c ---- */

/* Among the patterns of --freeze, it sets keeps_statistics, which a pretrained model always has. */
#define TALLY_FROZEN_STATISTICS "running_statistics"

/* Decides what is frozen and adapted in a network that has been built.  net->tuning stays
 * NULL if all tensors are trained.  Returns TALLY_OPTION, or fails as the adapter does. */
tally_status tally_tuning_open(tally_net *net, const net_options *o);

/* ---- quantize.c ---- */

/* Fills the frozen matrices that have a quantized type.  Returns TALLY_MEMORY. */
tally_status tally_tuning_quantize(const tally_net *net);

/* ---- tuning.c ---- */

void tally_tuning_close(tally_tuning *t); /* NULL is allowed */

static inline bool net_is_frozen(const tally_net *net, size_t tensor)
{
    return net->tuning && net->tuning->tensors[tensor].frozen.at;
}

/* Whether a layer with running statistics computes as in evaluation, and never updates them. */
static inline bool net_keeps_statistics(const tally_layer *l)
{
    if (!l->buffers || !l->net->tuning || !l->net->tuning->keeps_statistics)
        return false;
    for (size_t i = 0; i < l->tensors; i++)
        if (!net_is_frozen(l->net, l->first_tensor + i)) return false;
    return l->tensors > 0;
}

static inline size_t tally_frozen_bytes(const tally_frozen *f)
{
    const size_t rows = f->shape.size[0];

    return rows * tally_stored_bytes((tally_stored_type)f->type,
                                     tally_shape_values(&f->shape) / rows);
}

/* Adds a tensor with the name, kind, shape and weight decay of t. */
tally_status tally_layout_add_like(tally_layout *to, const tally_tensor *t);

/* Reduces `trained`, the objective's layout, to what is trained.  Of a pipeline
 * stage, only its own layers count. */
tally_status tally_tuning_place(tally_net *net, tally_layout *trained);

/* Once the network has its final layers: lays out the values of a model that is not
 * pretrained, and then allocates them.  The second also quantizes a pretrained one. */
tally_status tally_tuning_lay_out(const tally_net *net);
tally_status tally_tuning_allocate(const tally_net *net);

/* Initializes the adapters in w, or the whole of a model that is not pretrained. */
tally_status tally_tuning_init(const tally_net *net, uint64_t seed, tally_real *w);

/* w <- the trained tensors of net->tuning->values. */
void tally_tuning_copy_trained(const tally_net *net, tally_real *w);

/* The shapes of A and B of an adapted tensor. */
void tally_tuning_adapter_shapes(const tally_net *net, size_t tensor, tally_shape *a,
                                 tally_shape *b);

/* The network of f if it has frozen tensors; otherwise NULL. */
static inline const tally_net *tally_tuned_net(const tally_objective *f)
{
    const tally_net *net = tally_net_of(f);

    return net && net->tuning ? net : NULL;
}

#endif
