/* model.h — networks: layers, each of which reads earlier ones, and a loss at the end.
 *
 * A model member (mlp, softmax) names its layers; the network makes a graph of them, runs
 * it, and is the objective.  Matrices are row-major: a batch of activations is batch ×
 * width, a dense weight is out × in. */

#ifndef TALLY_MODEL_H
#define TALLY_MODEL_H

#include "tally/objective.h"

#ifdef __cplusplus
extern "C" {
#endif

typedef struct tally_layer tally_layer;

typedef struct tally_layer_ops {
    tally_about about;
    /* in is set; sets out and adds its tensors to the layout (named "<name>.weight").
     */
    tally_status (*shape)(tally_layer *l, tally_layout *layout);
    tally_status (*init)(const tally_layer *l, uint64_t seed,
                         tally_real *w); /* optional */
    /* x: batch × in.  y: batch × out, overwritten; may be x when the layer is
     * elementwise. w: the whole flat vector. */
    void (*forward)(const tally_layer *l, const tally_real *w, const tally_real *x,
                    size_t batch, tally_real *y);
    /* dy: batch × out.  dx: batch × in, overwritten; NULL when nobody needs it; may be
     * the same array as dy when in == out and the layer is elementwise.  g: the layer's
     * own tensors in the flat vector are overwritten; NULL when nobody needs them, of a
     * layer that is `parted`. */
    void (*backward)(const tally_layer *l, const tally_real *w, const tally_real *x,
                     const tally_real *y, const tally_real *dy, size_t batch,
                     tally_real *dx, tally_real *g);
    /* g and dx are of two products: backward may be asked for one at a time, so that g
     * can travel while dx is computed. */
    bool parted;
    double (*flops)(const tally_layer *l,
                    size_t batch); /* forward and backward; optional */
    /* Each value of y depends on the same value of x, and backward reads y, not x:
     * forward may write y over x. */
    bool in_place;
    /* Optional, of what is x where x > 0 and slope x elsewhere: that slope. */
    tally_real (*slope)(const tally_layer *l);
    /* forward also applies l->epilogue, if there is one, to y; backward reads no y. */
    bool takes_epilogue;
    /* Wants height × width × channels; sources have the channels of a picture first. */
    bool takes_pictures;
    /* The layer as mathematics, of which any derivative can be taken.  forward and
     * backward are optional beside it: then they are its fast form, and must agree with
     * it.  x[0]: l->from of each row; x[1]: l->also.  w: its tensors in the order of the
     * layout, then its buffers.  Returns l->to of each row. */
    tally_node *(*define)(const tally_layer *l, tally_graph *g, tally_node *const *x,
                          tally_node *const *w);
    /* forward and backward have products of tally_real: where those of a net read other
     * numbers, `define` takes their place. */
    bool multiplies;
    /* Its slope is 0 wherever it has one, so that no gradient reaches what is below: for
     * trainers and estimators that need none. */
    bool flat;
} tally_layer_ops;

enum { TALLY_LAYER_TENSORS_MOST = 16, TALLY_LAYER_BUFFERS_MOST = 4 };

struct tally_layer {
    const tally_layer_ops *ops;
    void *options; /* owned */
    char name[TALLY_NAME_MOST];
    size_t in, out;
    tally_span span;  /* of its tensors; count 0: it has none */
    size_t tensor[2]; /* indices into layout->tensors */
    const tally_layout *layout;
    const tally_layer
        *epilogue; /* in_place; a net leaves it NULL and fuses its graph */
    /* Of one row; `in` and `out` are their values.  shape may set `to` instead of out. */
    tally_shape from, to;
    tally_shape also;                         /* what tally_layer_reads found */
    size_t reads[2];                          /* 0: the samples; i + 1: layer i */
    size_t first_tensor, tensors;             /* of the layout */
    size_t first_buffer, buffers;             /* of `kept` */
    double initial[TALLY_LAYER_BUFFERS_MOST]; /* what the buffers start as */
    tally_layout *kept;                       /* borrowed, as is net */
    const struct tally_net *net;
    size_t shared; /* 1 + the tensor that tally_layer_shares found; 0: none */
};

/* For `shape`: adds the tensor "<layer>.<name>" to the layout. */
TALLY_API tally_status tally_layer_tensor(const tally_layer *l, tally_layout *layout,
                                          const char *name, tally_tensor_kind kind,
                                          size_t dimensions, const size_t *shape);

/* For `shape`: a buffer, such as a running mean, all of whose values start as `initial`.
 * It moves by tally_update; no rule and no exchange sees it. */
TALLY_API tally_status tally_layer_buffer(tally_layer *l, const char *name,
                                          size_t dimensions, const size_t *shape,
                                          double initial);

/* For `shape`: the layer also reads what the earlier layer `name` ("relu3") makes, as
 * x[1]; with l->reads[0] = l->reads[1] it reads that alone, which begins a branch. */
TALLY_API tally_status tally_layer_reads(tally_layer *l, const char *name);

/* For `shape`: the layer also has the tensor "<name>.<tensor>" of an earlier layer, which
 * `define` finds behind its own and its buffers.  *t is borrowed until the next tensor is
 * added. */
TALLY_API tally_status tally_layer_shares(tally_layer *l, const char *name,
                                          const char *tensor, const tally_tensor **t);

typedef struct tally_loss tally_loss;

typedef struct tally_loss_ops {
    tally_about about;
    /* z: batch × classes, the network's output.  Adds the samples' losses to *score
     * and, unless dz is NULL, writes dz <- weight * d loss / d z.  dz may be z. */
    void (*score)(const tally_loss *l, const tally_real *z, const int32_t *label,
                  size_t batch, size_t classes, double weight, tally_real *dz,
                  tally_score *score);
    /* The loss of each row, rows × 1, of which any derivative can be taken.  target: rows
     * × classes, the probability of each. */
    tally_node *(*define)(const tally_loss *l, tally_graph *g, tally_node *z,
                          tally_node *target);
} tally_loss_ops;

struct tally_loss {
    const tally_loss_ops *ops;
    void *options; /* owned */
};

typedef struct tally_net tally_net;

typedef struct tally_model_ops {
    tally_about about;
    /* Calls tally_net_add for each layer, first to last; the last has `classes`
     * outputs. */
    tally_status (*build)(const void *options, tally_net *net, size_t features,
                          size_t classes);
    /* Optional, of options that name a file: they take what it holds in its place, so
     * that a run can be read where the file is not. */
    tally_status (*hold)(void *options);
    /* Optional: tokens that a row of text should have; 0: as the source likes.  A source
     * of texts asks before it opens. */
    size_t (*length)(const void *options);
} tally_model_ops;

TALLY_API tally_status tally_register_model(const tally_model_ops *ops);
TALLY_API tally_status tally_register_layer(const tally_layer_ops *ops);
TALLY_API tally_status tally_register_loss(const tally_loss_ops *ops);

/* Appends a layer by its spec: tally_net_add(net, "dense:out=512,init=he"). */
TALLY_API tally_status tally_net_add(tally_net *net, const char *spec);

/* f <- the model `model` with loss `loss` on source s (borrowed until close), with room
 * for batches of `batch` rows; larger calls are cut into pieces.  Local. */
TALLY_API tally_status tally_net_open(tally_objective *f, const char *model,
                                      const char *loss, const tally_source *s,
                                      size_t batch);

#ifdef __cplusplus
}
#endif
#endif
