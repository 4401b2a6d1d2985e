/* net.h — the internals of a network: its layers, and their graph nodes. */

#ifndef TALLY_MODEL_NET_H
#define TALLY_MODEL_NET_H

#include "tally/model.h"
#include "tally/precision.h"

#include "base/family.h"
#include "data/loader.h"
#include "model/cost/batch_size.h"
#include "model/layer/layer.h"
#include "model/loss/loss.h"

/* The input slots of a network's graphs. */
enum {
    NET_SAMPLES,
    NET_WEIGHTS,
    NET_DIRECTION,
    NET_TARGETS,
    NET_HEADS,
    NET_POSITIONS,
    NET_SLOTS
};

/* A pipeline stage has no heads, and reads tied tensors of earlier stages in their slot. */
enum { NET_TIED = NET_HEADS };

struct tally_net {
    tally_layout *layout, *kept; /* the objective's layouts of weights and buffers */
    tally_layer *layers;         /* owned */
    size_t count;
    tally_shape samples; /* as the first layer reads them */
    /* channels_first: a multi-channel image as the source stores it; else count 0. */
    tally_shape channels_first;
    size_t labels;       /* per sample */
    double mean_entries; /* nonzero features of a sample; all of a dense one */
    /* Packed sequences (data/packing.h): a row is one token, whose position in its example
     * is in the input NET_POSITIONS and less than this.  0: rows are whole samples. */
    size_t packed_length;
    size_t longest; /* tokens of the longest packed example */
    /* A packed example has one label.  From the layer first_token on, rows are examples: set 2. */
    bool has_example_labels;
    /* The samples are the outputs of the layers before this one; 0: they are the data. */
    size_t cached;
    /* Owned: the folder that has the initial weights; NULL: the model has none. */
    struct tally_pretrained *pretrained;
    struct tally_decoder *decoder; /* owned: of a transformer language model, or NULL */
    struct tally_tuning *tuning;   /* owned; NULL: all tensors are trained */

    /* These fields describe a pipeline stage (stage/cuts.h); otherwise they are 0. */
    size_t before, after;                  /* layers of earlier and of later stages */
    tally_layout all_weights, all_buffers; /* owned: the tensors of all stages */
    size_t tied_length;                    /* values in the input NET_TIED */
};

static inline bool net_holds_layer(const tally_net *net, size_t i)
{
    return i >= net->before && i < net->count - net->after;
}

/* Whether the first layer is an embedding bag that can read sparse batches. */
bool tally_net_takes_sparse(const tally_net *net);

/* The form of the samples; the last two are for such a network. */
typedef enum net_input {
    NET_DENSE,
    NET_SPARSE,
    NET_SUMS /* their product with the table, which NET_WEIGHTS then leaves out */
} net_input;

/* The weights and layer outputs of a forward pass.  The caller sets the first four. */
typedef struct net_weights {
    bool perturbs;       /* perturb the output of each layer with weights */
    bool prefers_define; /* use callbacks only for layers without `define` */
    tally_node *reads;   /* the input, batch × values; NULL: the slot NET_SAMPLES */
    net_input input;
    size_t skipped;    /* values of the flat vector before NET_WEIGHTS */
    tally_node **node; /* owned, as is all below */
    size_t *offset;    /* in the flat vector */
    size_t *layer;     /* the index of the layer that owns it */
    size_t count;
    tally_node **y; /* y[0]: the samples; y[i + 1]: the output of layer i */
    struct net_activity *perturbed; /* the perturbation of each layer */
} net_weights;

void tally_net_weights_close(net_weights *w);

/* `count` null nodes, which the caller frees.  Without memory NULL, and that is the graph's error. */
tally_node **net_allocate_nodes(tally_graph *g, size_t count);

/* Adds the forward pass to g, fuses it, and returns the output for a batch.  exact:
 * derivatives beyond the first will be taken.  A shape mismatch or a missing definition
 * becomes the graph's error. */
tally_node *tally_net_nodes(const tally_net *net, tally_graph *g, bool exact,
                            net_weights *w);

/* The position of each row of a packed batch; NULL if the network has none. */
static inline tally_node *net_positions(const tally_net *net, tally_graph *g)
{
    if (!net || !net->packed_length) return NULL;
    return tally_input(g, NET_POSITIONS, 0, tally_rows_of(1, &(size_t){1}));
}

/* Adds the layers of the model that a spec names. */
tally_status tally_net_build(tally_net *net, const char *model, const tally_source *s);

/* While a model is built: the shorter side of the image that the next layer would read; 0
 * if it is no image. */
size_t tally_net_image_side(const tally_net *net);

/* Frees the layers. */
void tally_net_close(tally_net *net);

/* *buffers <- net->kept->length values, initialized; the caller frees them. */
tally_status tally_net_allocate_buffers(const tally_net *net, tally_real **buffers);

/* Initializes the weights and buffers.  Tensors that belong to no layer become 0. */
tally_status tally_net_init(const tally_net *net, uint64_t seed, tally_real *w,
                            tally_real *buffers);

/* A pass over a batch on one rank.  The caller adds weights and outputs. */
tally_graph_pass net_pass_of(const tally_batch *batch, tally_real *buffers,
                             uint64_t seed);

/* Notifies the listener of each layer's span of a finished gradient, last layer
 * first. */
tally_status tally_net_announce(const tally_net *net, tally_listener l);

/* The cost of a gradient of a batch. */
tally_cost tally_net_cost(const tally_net *net, tally_batch_size size);

/* ---- net.c: a network as an objective ---- */

/* The part of a model that a network holds.  Zeroed: all of it. */
typedef struct net_split {
    size_t stages, stage; /* of a pipeline */
    size_t in_flight;     /* micro-batches between their forward and backward pass */
    bool describes;       /* it is only measured: nothing large is allocated */
    const char *shares;   /* of the work, one per stage, as in "1x3"; NULL: equal */
} net_split;

typedef struct net_options {
    const char *model, *loss, *precision; /* specs */
    const tally_source *source;           /* borrowed */
    size_t batch;                         /* samples in a micro-batch */
    const char *adapter;                  /* a spec; NULL or "none": none */
    const char *freeze;                   /* patterns of tensor names; NULL: none */
    bool is_inference; /* it is not trained: gradients are planned on first use */
    bool recompute;    /* activation checkpointing */
    net_split split;
} net_options;

/* tally_net_open with all options. */
tally_status tally_net_open_with(tally_objective *f, const net_options *o);

/* Borrowed from a network. */
const tally_loss *tally_net_loss(const tally_objective *f);

/* The network of an objective; NULL if it is no network. */
const tally_net *tally_net_of(const tally_objective *f);

/* Its parts, for callers that run the passes themselves; borrowed. */
struct net_graphs *tally_net_graphs(const tally_objective *f);
tally_loader *tally_net_loader(const tally_objective *f);

/* Enables augmentation in the network's data loader: see tally_loader_augment. */
tally_status tally_net_augment(tally_objective *f, const char *spec,
                               tally_partners partners);

/* Called between loading a batch and computing its loss or gradient at w; it may modify
 * batch->x.  Hessian products and directional derivatives do not call it. */
typedef struct tally_batch_hook {
    tally_status (*apply)(void *context, tally_objective *f, const tally_real *w,
                          bool training, const tally_batch *batch);
    void *context;
} tally_batch_hook;

void tally_net_set_hook(tally_objective *f, tally_batch_hook hook);

/* dx <- the gradient of the loss with respect to batch.x.  Buffers do not change.
 * Collective if the batch has peers. */
tally_status tally_net_input_gradient(tally_objective *f, const tally_real *w,
                                      bool training, tally_batch batch, tally_real *dx);

/* Adds the loss in training mode to *score: with dropout and the statistics of the batch.
 * updates: the running statistics move.  Collective if s has peers. */
tally_status tally_net_batch_loss(tally_objective *f, const tally_real *w,
                                  tally_samples s, bool updates, tally_score *score);

/* y <- the output of the first `layers` layers for each sample, in evaluation mode.  Local. */
tally_status tally_net_outputs(tally_objective *f, const tally_real *w, tally_samples s,
                               size_t layers, tally_real *y);

/* From now on f reads those outputs from `features`, which is borrowed, and computes only the
 * other layers, in micro-batches of `batch` samples. */
tally_status tally_net_use_features(tally_objective *f, size_t layers,
                                    const tally_source *features, size_t batch);

/* Whether f is a whole network without frozen tensors, whose rounding can be measured. */
bool tally_net_quantizes(const tally_objective *f);

/* Writes the figures of precision/quantization.h to q, which the caller has zeroed. */
struct tally_quantization;
tally_status tally_net_quantization(tally_objective *f, const tally_real *w,
                                    tally_samples s, struct tally_quantization *q);

/* ---- kernel.c: the callbacks of layers and losses, as nodes ---- */

/* The output of a layer with `forward`.  w: its whole span, or NULL if it has no
 * tensors. */
tally_node *tally_layer_apply(tally_graph *g, const tally_layer *l, tally_node *x,
                              tally_node *w);

/* pass->weight times the sum of the losses.  Also adds to pass->score, a
 * tally_score. */
tally_node *tally_loss_apply(tally_graph *g, const tally_loss *l, tally_node *z,
                             tally_node *labels);

/* Adds `each`, the losses of z against the probabilities `target`, to pass->score.  Its
 * value, 0, must be an output. */
tally_node *tally_loss_record(tally_graph *g, tally_node *each, tally_node *z,
                              tally_node *target);

/* The layers of a net that tally_net_open has opened, first to last; borrowed. */
const tally_layer *tally_net_layers(const tally_objective *f, size_t *count);

/* The same with products in another precision, a spec: "bf16". */
tally_status tally_net_open_in(tally_objective *f, const char *precision,
                               const char *model, const char *loss,
                               const tally_source *s, size_t batch);

#endif
