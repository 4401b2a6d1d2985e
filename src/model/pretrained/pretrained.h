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
    size_t dimensions, shape[2];         /* in the network: a matrix is out × in */
    bool transposed;                     /* the file has in × out, as in GPT-2 */
    tally_stored values;                 /* mapped; .at is NULL without weights */
} tally_pretrained_tensor;

/* Everything is owned. */
typedef struct tally_pretrained {
    char *dir;
    tally_pretrained_config config;
    /* In the order of the network.  `published` is the name that transformers saves today,
     * whatever prefix the files use.  A tied output layer has no entry. */
    tally_pretrained_tensor *tensors;
    size_t count;
    tally_weight_files files; /* none without weights */
} tally_pretrained;

/* Whether dir looks like a model folder rather than a run folder: it has a config.json. */
bool tally_pretrained_is_folder(const char *dir);

/* Whether a path that may also name a run is meant as a published model: such a folder, or
 * something that tally_pretrained_read_config has advice for, such as a GGUF file. */
bool tally_pretrained_is_meant(const char *path);

/* Reads config.json and generation_config.json.  Local. */
tally_status tally_pretrained_read_config(tally_pretrained_config *c, const char *dir);

/* spec[0..most) <- "pretrained:dir=DIR", if the config in dir can be read.  Local. */
tally_status tally_pretrained_spec(const char *dir, char *spec, size_t most);

/* Reads the config; with_weights: also maps the safetensors files, and checks that they hold
 * exactly the tensors of that config.  No tensor data is read.  *p is NULL after a failure:
 * TALLY_FILE, TALLY_FORMAT, TALLY_UNSUPPORTED, TALLY_MISMATCH or TALLY_MEMORY.  Local. */
tally_status tally_pretrained_open(tally_pretrained **p, const char *dir,
                                   bool with_weights);
void tally_pretrained_close(tally_pretrained *p); /* NULL is allowed */

/* ---- hash.c ---- */

/* Identifies the weights and the settings of a model that has weights.  Reads all of them. */
uint64_t tally_pretrained_hash(const tally_pretrained *p);

/* ---- tensors.c ---- */

/* Lists the tensors of p->config, and finds them in p->files if there are any. */
tally_status tally_pretrained_list(tally_pretrained *p);

/* The tensor with this name in the network; NULL if the folder has none, as for an adapter. */
const tally_pretrained_tensor *tally_pretrained_find(const tally_pretrained *p,
                                                     const char *name);

/* to <- the values of t, in the network's shape. */
void tally_pretrained_read(const tally_pretrained_tensor *t, tally_real *to);

/* Fills each tensor of the layout that has a span and that the folder has.  The pages of the
 * files are released afterwards. */
void tally_pretrained_load(const tally_pretrained *p, const tally_layout *layout,
                           tally_real *w);

#endif
