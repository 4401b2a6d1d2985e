/* pretrained.h — a Hugging Face model folder: its config, and its memory-mapped tensors. */

#ifndef TALLY_MODEL_PRETRAINED_PRETRAINED_H
#define TALLY_MODEL_PRETRAINED_PRETRAINED_H

#include "kernels/gemm/stored.h"
#include "model/pretrained/config.h"
#include "model/weights/weight_files.h"

/* One tensor of the network, and where the folder has it. */
typedef struct tally_pretrained_tensor {
    char name[TALLY_NAME_MOST];          /* "attention1.q_proj.weight" */
    char published[2 * TALLY_NAME_MOST]; /* "model.layers.0.self_attn.q_proj.weight" */
    char gguf[TALLY_NAME_MOST];          /* "blk.0.attn_q.weight" */
    tally_tensor_place place;
    tally_tensor_kind kind;
    size_t dimensions,
        shape[TALLY_DIMENSIONS_MOST]; /* in the network: a matrix is out × in */
    bool transposed;                  /* the file has in × out, as in GPT-2 */
    tally_stored values;              /* mapped; .at is NULL without weights */
    size_t leading_axes;              /* of size 1, which only the file has */
    bool is_buffer;
    bool is_new; /* of a head: it starts random, and its shape is the network's */
} tally_pretrained_tensor;

static inline size_t tally_pretrained_values(const tally_pretrained_tensor *t)
{
    const tally_shape shape = tally_shape_of(t->dimensions, t->shape);

    return tally_shape_values(&shape);
}

enum { TALLY_OUTPUT_TENSORS = 2 }; /* the last of a classifier: its output layer */

/* Everything is owned. */
typedef struct tally_pretrained {
    char *dir;
    tally_pretrained_config config;
    /* The tensors, in the order of the network.  `published` is the name that transformers
     * saves today, whatever prefix the files use.  A tied output layer has no entry. */
    tally_pretrained_tensor *tensors;
    size_t count, capacity;
    bool is_untied; /* the last tensor is a copy of the first, and not in the files */
    uint64_t layers_hash;     /* of the kinds and options of its layers */
    tally_weight_files files; /* none without weights */
    /* The type that the frozen matrices of its blocks get; below TALLY_STORED_QUANTIZED: none. */
    tally_stored_type quantized;
    /* The fields of a classifier in a network. */
    bool freezes_backbone;
    size_t head; /* its first layer */
} tally_pretrained;

static inline bool tally_pretrained_classifies(const tally_pretrained *p)
{
    return p && p->config.architecture->task != TALLY_PREDICTS_TOKENS;
}

static inline bool tally_pretrained_is_quantized(const tally_pretrained *p)
{
    return p && p->quantized >= TALLY_STORED_QUANTIZED;
}

/* Whether dir looks like a model folder rather than a run folder: it has a config.json. */
bool tally_pretrained_is_folder(const char *dir);

/* Whether a path that may also name a run is meant as a published model: such a folder, or
 * something that tally_pretrained_read_config has advice for, such as a GGUF file. */
bool tally_pretrained_is_meant(const char *path);

/* Reads config.json, and generation_config.json or preprocessor_config.json.  Local. */
tally_status tally_pretrained_read_config(tally_pretrained_config *c, const char *dir);

/* spec[0..most) <- "pretrained:dir=DIR" or the like for a classifier, if the config in dir can be
 * read.  Local. */
tally_status tally_pretrained_spec(const char *dir, char *spec, size_t most);

/* Reads the config; with_weights: also maps the safetensors files, and checks that they hold
 * exactly the tensors of that config.  No tensor data is read.  *p is NULL after a failure:
 * TALLY_FILE, TALLY_FORMAT, TALLY_UNSUPPORTED, TALLY_MISMATCH or TALLY_MEMORY.  Local. */
tally_status tally_pretrained_open(tally_pretrained **p, const char *dir,
                                   bool with_weights);

/* Checks the folder *dir, and replaces its path by an absolute one.  Local. */
tally_status tally_pretrained_hold(char **dir, bool with_weights);

/* The tokens that a text may have; 0 if the config cannot be read, which leaves no error. */
size_t tally_pretrained_context(const char *dir);

/* Fails with the model that the folder is for. */
tally_status tally_pretrained_refuse_task(const tally_pretrained *p);

/* ---- modules.c ---- */

/* Lists the tensors of p->config, and finds them in p->files if there are any. */
tally_status tally_pretrained_list(tally_pretrained *p);

/* Its first half for a classifier, in classifier/modules.c. */
tally_status tally_classifier_list(tally_pretrained *p);

/* Gives the tied network of p an output layer of its own, which starts as the embedding. */
tally_status tally_pretrained_untie(tally_pretrained *p, tally_net *net);

/* ---- hash.c ---- */

/* Identifies the weights, settings and quantization of a model that has weights.  Reads all
 * of them. */
uint64_t tally_pretrained_hash(const tally_pretrained *p);

/* The hash of the same model after --quantize changes from one value to another. */
uint64_t tally_pretrained_hash_requantized(uint64_t hash, const char *from,
                                           const char *to);

/* The value of the option `quantize` that would turn the hash of p into `wanted`, or NULL. */
const char *tally_pretrained_quantization_for(const tally_pretrained *p, uint64_t hash,
                                              uint64_t wanted);

/* Identifies what the layers compute, whatever their weights. */
uint64_t tally_layers_hash(const tally_layer *layers, size_t count);

/* ---- tensors.c ---- */

void tally_pretrained_close(tally_pretrained *p); /* NULL is allowed */

/* Finds the listed tensors in p->files, which must have no others. */
tally_status tally_pretrained_bind(tally_pretrained *p);

/* Whether the tensor has this name in a file, with or without the base model's prefix. */
bool tally_pretrained_is_named(const tally_pretrained *p,
                               const tally_pretrained_tensor *t, const char *name);

/* The embedding of a tied model, with the published names of the output layer. */
tally_pretrained_tensor tally_pretrained_tied_head(const tally_pretrained *p);

/* The tensor with this name in the network; NULL if the folder has none, as for an adapter. */
const tally_pretrained_tensor *tally_pretrained_find(const tally_pretrained *p,
                                                     const char *name);

/* shape <- that of t in a file; returns its dimensions. */
size_t tally_pretrained_file_shape(const tally_pretrained_tensor *t,
                                   size_t shape[TALLY_DIMENSIONS_MOST]);

/* to <- the values of t, in the network's shape. */
void tally_pretrained_read(const tally_pretrained_tensor *t, tally_real *to);

/* Fills each tensor of the layout that has a span and that the folder has or that is new.  The
 * pages of the files are released afterwards. */
void tally_pretrained_load(const tally_pretrained *p, const tally_layout *layout,
                           uint64_t seed, tally_real *w);

#endif
