/* torch.c — the tensors of a network as PyTorch names and shapes them.
 *
 *     here                     there
 *     batch_norm1.gain         batch_norm1.weight      as nn.BatchNorm2d has it
 *     batch_norm1.mean         batch_norm1.running_mean
 *     attention1.weight        attention1.in_proj_weight      nn.MultiheadAttention
 *     weight_norm1.direction   weight_norm1.weight_v          nn.utils.weight_norm
 *
 * So a module whose parts are named like the layers loads them.  Matrices and kernels have the
 * same shape in both; torch_order.c has the order of their values. */

#include "run/weights/torch.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* ---- names ---- */

static const struct {
    const char *layer, *ours, *theirs; /* layer "": any */
} endings[] = {
    {"attention",   "weight",     "in_proj_weight" },
    {"attention",   "bias",       "in_proj_bias"   },
    {"attention",   "out_weight", "out_proj.weight"},
    {"attention",   "out_bias",   "out_proj.bias"  },
    {"embedding",   "places",     "places.weight"  },
    {"weight_norm", "direction",  "weight_v"       },
    {"weight_norm", "length",     "weight_g"       },
    {"",            "gain",       "weight"         },
    {"",            "mean",       "running_mean"   },
    {"",            "variance",   "running_var"    },
};

static void find_name(const char *own, char *to, size_t most)
{
    const char *dot = strrchr(own, '.'), *end = dot ? dot + 1 : own;

    for (size_t i = 0; dot && i < sizeof endings / sizeof *endings; i++) {
        size_t n = strlen(endings[i].layer);

        if (strcmp(end, endings[i].ours) != 0 || strncmp(own, endings[i].layer, n) != 0)
            continue;
        end = endings[i].theirs;
        break;
    }
    snprintf(to, most, "%.*s%s", dot ? (int)(dot + 1 - own) : 0, own, end);
}

/* ---- all of them ---- */

static void add(tally_torch_tensor *to, const tally_layout *layout, tally_real *v)
{
    for (size_t i = 0; i < layout->count; i++) {
        const tally_tensor *own = &layout->tensors[i];

        to[i] = (tally_torch_tensor){
            .own = own, .at = v + own->span.first, .dimensions = own->dimensions};
        memcpy(to[i].shape, own->shape, sizeof to[i].shape);
        find_name(own->name, to[i].name, sizeof to[i].name);
        if (strstr(to[i].name, ".weight_g")) to[i].shape[to[i].dimensions++] = 1;
    }
}

tally_status tally_torch_open(tally_torch_model *m, const tally_checkpoint *what,
                              const tally_objective *net)
{
    *m = (tally_torch_model){.weights = what->layout->count};
    m->count = m->weights + (what->kept ? what->kept->count : 0);
    if (net->ops) m->layers = tally_net_layers(net, &m->layer_count);
    m->tensors = calloc(m->count + 1, sizeof *m->tensors);
    if (!m->tensors) return TALLY_FAIL(MEMORY, "no memory for %zu tensors", m->count);
    add(m->tensors, what->layout, what->w);
    if (what->kept) add(m->tensors + m->weights, what->kept, what->buffers);
    for (size_t i = 0; i < m->layer_count; i++) {
        size_t shared = m->layers[i].shared;

        if (shared > 0 && shared <= m->weights) m->tensors[shared - 1].tied = true;
    }
    return TALLY_OK;
}

void tally_torch_close(tally_torch_model *m)
{
    free(m->tensors);
    *m = (tally_torch_model){0};
}

tally_torch_tensor *tally_torch_tensor_of(const tally_torch_model *m,
                                          const tally_layer *l, size_t i)
{
    bool buffer = i >= l->tensors;
    size_t k = buffer ? l->first_buffer + i - l->tensors : l->first_tensor + i;
    const tally_tensor *own = &(buffer ? l->kept : l->layout)->tensors[k];

    if (buffer) k += m->weights;
    if (k >= m->count || strcmp(m->tensors[k].own->name, own->name) != 0) return NULL;
    return &m->tensors[k];
}
