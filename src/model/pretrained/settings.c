/* settings.c — reads the keys of config.json that several architectures have. */

#include "model/pretrained/settings.h"

#include <stdio.h>
#include <string.h>

void tally_read_sizes(tally_keys *r, tally_decoder *d, tally_default_sizes absent)
{
    d->vocabulary = tally_key_size(r, "vocab_size", absent.vocabulary);
    d->context = tally_key_size(r, "max_position_embeddings", absent.context);
    d->layers = tally_key_integer(r, "num_hidden_layers", absent.layers, 1,
                                  TALLY_DECODER_LAYERS_MOST);
    d->width = tally_key_size(r, "hidden_size", absent.width);
    d->hidden = tally_key_size(r, "intermediate_size", absent.hidden);
    d->tied = tally_key_flag(r, "tie_word_embeddings", absent.tied);
    d->heads =
        tally_key_integer(r, "num_attention_heads", absent.heads, 1, TALLY_MAX_HEADS);
    if (!absent.kv_heads || json_object_get(r->object, "num_key_value_heads"))
        absent.kv_heads = d->heads;
    d->kv_heads = tally_key_integer(r, "num_key_value_heads", absent.kv_heads, 1,
                                    TALLY_MAX_HEADS);
    d->head_width = tally_key_integer(
        r, "head_dim", absent.head_width ? absent.head_width : d->width / d->heads, 1,
        4096);
    if (d->heads % d->kv_heads != 0)
        tally_key_refuse(r, TALLY_FORMAT, "num_key_value_heads",
                         "it must divide num_attention_heads");
}

void tally_read_windows(tally_keys *r, tally_decoder *d, bool enabled, size_t absent)
{
    const json_t *types = tally_key_value(r, "layer_types");

    if (json_object_get(r->object, "sliding_window")) absent = 0;
    d->window = enabled ? tally_key_size(r, "sliding_window", absent) : 0;
    if (types && json_array_size(types) != d->layers)
        tally_key_refuse(r, TALLY_FORMAT, "layer_types",
                         "expected one entry for each layer");
    for (size_t i = 0; i < d->layers; i++) {
        const char *type = json_string_value(json_array_get(types, i));
        char why[160];

        d->windowed[i] = types ? type && strcmp(type, "sliding_attention") == 0
                               : d->window && d->windowed[i];
        if (d->windowed[i] && !d->window)
            tally_key_refuse(r, TALLY_FORMAT,
                             enabled ? "sliding_window" : "use_sliding_window",
                             "layer_types has sliding_attention, which needs a window");
        if (!types || d->windowed[i] || (type && strcmp(type, "full_attention") == 0))
            continue;
        snprintf(why, sizeof why,
                 "its entry %.40s is neither full_attention nor sliding_attention",
                 type ? type : "that is no string");
        tally_key_refuse(r, TALLY_UNSUPPORTED, "layer_types", why);
    }
}

/* As in PyTorch, a negative id counts from the end. */
void tally_read_padding(tally_keys *r, tally_decoder *d, int64_t absent)
{
    const json_t *value = json_object_get(r->object, "pad_token_id");
    const double tokens = (double)d->vocabulary;
    const double id = value ? json_number_value(value) : (double)absent;

    d->has_padding = value ? tally_json_is_integer_in(value, -tokens, tokens - 1)
                           : id >= 0 && id < tokens;
    if (d->has_padding) d->padding = (size_t)(id < 0 ? id + tokens : id);
}

/* ---- activation functions ---- */

/* The first name of a layer is the usual one. */
static const char *const activations[][2] = {
    {"gelu_new",          "gelu:form=tanh"},
    {"gelu_pytorch_tanh", "gelu:form=tanh"},
    {"gelu_fast",         "gelu:form=tanh"},
    {"gelu_accurate",     "gelu:form=tanh"},
    {"gelu",              NULL            },
    {"gelu_python",       NULL            },
    {"relu",              "relu"          },
    {"silu",              "silu"          },
    {"swish",             "silu"          },
    {"tanh",              "tanh"          },
};

enum { ACTIVATIONS = sizeof activations / sizeof *activations };

const char *tally_read_activation(tally_keys *r, const char *key, const char *absent)
{
    const char *name = tally_key_word(r, key, absent);

    for (size_t i = 0; i < ACTIVATIONS; i++)
        if (strcmp(name, activations[i][0]) == 0) return activations[i][1];
    tally_key_refuse(r, TALLY_UNSUPPORTED, key,
                     "Tally supports gelu_new, gelu, relu, silu and tanh");
    return NULL;
}

const char *tally_activation_name(const char *activation)
{
    for (size_t i = 0; activation && i < ACTIVATIONS; i++)
        if (activations[i][1] && strcmp(activation, activations[i][1]) == 0)
            return activations[i][0];
    return activation ? activation : "gelu";
}

/* ---- windows ---- */

bool tally_has_windows(const tally_decoder *d)
{
    for (size_t i = 0; i < d->layers; i++)
        if (d->windowed[i] && d->window < d->context) return true;
    return false;
}

size_t tally_window_period(const tally_decoder *d)
{
    size_t period = 1;

    while (period <= d->layers && d->windowed[period - 1])
        period++;
    for (size_t i = 0; i < d->layers; i++)
        if (d->windowed[i] != ((i + 1) % period != 0)) return 0;
    return period;
}
