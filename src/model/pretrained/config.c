/* config.c — reads the config.json of Llama, Mistral, Qwen2, Qwen3 and GPT-2.
 *
 * The result must compute what transformers computes from the same file.  So absent keys get
 * its defaults, and what changes the mathematics but is not implemented is refused by name.
 * The file is not trusted: every size has a limit. */

#include "model/pretrained/config.h"

#include "model/pretrained/keys.h"

#include <stdio.h>
#include <string.h>

enum { HEADS_MOST = 1 << 16 };

static bool is_one_of(const char *text, const char *const *words)
{
    while (*words && strcmp(text, *words) != 0)
        words++;
    return *words != NULL;
}

/* ---- what is not implemented ---- */

static void refuse_extensions(tally_keys *r)
{
    static const char *const keys[] = {"add_cross_attention",
                                       "alibi",
                                       "attention_multiplier",
                                       "attn_logit_softcapping",
                                       "clip_qkv",
                                       "dual_chunk_attention_config",
                                       "embedding_multiplier",
                                       "final_logit_softcapping",
                                       "logit_scale",
                                       "logits_scaling",
                                       "no_rope_layers",
                                       "num_experts",
                                       "num_local_experts",
                                       "pruned_heads",
                                       "residual_multiplier",
                                       "rope_interleaved",
                                       "use_bidirectional_attention",
                                       "use_mrope"};
    static const char *const quantization[] = {"quantization_config", "quantization"};

    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++)
        if (tally_key_is_set(r, keys[i]))
            tally_key_refuse(r, TALLY_UNSUPPORTED, keys[i],
                             "Tally does not implement it");
    for (size_t i = 0; i < sizeof quantization / sizeof *quantization; i++)
        if (tally_key_is_set(r, quantization[i]))
            tally_key_refuse(
                r, TALLY_UNSUPPORTED, quantization[i],
                "quantized models are not supported: use the original model in "
                "float32, float16 or bfloat16");
    if (!tally_key_flag(r, "is_causal", true))
        tally_key_refuse(r, TALLY_UNSUPPORTED, "is_causal",
                         "attention is always causal");
    if (json_object_get(tally_key_value(r, "auto_map"), "AutoModelForCausalLM"))
        tally_key_refuse(
            r, TALLY_UNSUPPORTED, "auto_map",
            "the model is defined by its own Python code, which Tally cannot run; "
            "remove the key if that code equals the architecture of model_type");
}

static void refuse_partial_rotation(tally_keys *r)
{
    if (tally_key_positive(r, "partial_rotary_factor", 1) != 1)
        tally_key_refuse(r, TALLY_UNSUPPORTED, "partial_rotary_factor",
                         "only rotation of whole heads is supported");
}

/* ---- the Llama family ---- */

/* Version 4 has rope_theta and rope_scaling; version 5 has all in rope_parameters. */
static void read_rope(tally_keys *top, tally_decoder *d)
{
    static const char *const known[] = {"rope_type",
                                        "type",
                                        "rope_theta",
                                        "factor",
                                        "low_freq_factor",
                                        "high_freq_factor",
                                        "original_max_position_embeddings",
                                        "partial_rotary_factor",
                                        NULL};
    const char *key =
        tally_key_is_set(top, "rope_scaling") ? "rope_scaling" : "rope_parameters";
    const char *original = "original_max_position_embeddings";
    const double theta = tally_key_positive(top, "rope_theta", 10000);
    const size_t context = tally_key_size(top, original, 0);
    json_t *parameters = json_object_get(top->object, key), *value;

    refuse_partial_rotation(top);
    if (tally_key_value(top, key) && !json_is_object(parameters))
        tally_key_refuse(top, TALLY_FORMAT, key, "expected an object");
    char path[512];
    tally_keys r = {path, parameters, top->status};

    snprintf(path, sizeof path, "%.480s: %s", top->path, key);
    key = tally_key_value(&r, "rope_type") ? "rope_type" : "type";
    const char *type = tally_key_word(&r, key, "default");

    d->rope = (tally_rope){tally_key_positive(&r, "rope_theta", theta), .factor = 1, 1,
                           4, 8192};
    if (strcmp(type, "linear") == 0) {
        d->rope.scaling = TALLY_ROPE_LINEAR;
        d->rope.factor = tally_key_positive(&r, "factor", 0);
    } else if (strcmp(type, "llama3") == 0) {
        d->rope.scaling = TALLY_ROPE_LLAMA3;
        d->rope.factor = tally_key_positive(&r, "factor", 0);
        d->rope.low = tally_key_positive(&r, "low_freq_factor", 0);
        d->rope.high = tally_key_positive(&r, "high_freq_factor", 0);
        d->rope.context =
            (double)(context ? context : tally_key_size(&r, original, d->context));
        if (d->rope.high <= d->rope.low)
            tally_key_refuse(&r, TALLY_FORMAT, "high_freq_factor",
                             "expected more than low_freq_factor");
    } else if (strcmp(type, "default") != 0) {
        tally_key_refuse(&r, TALLY_UNSUPPORTED, key,
                         "Tally supports default, linear and llama3");
    }
    refuse_partial_rotation(&r);
    json_object_foreach(parameters, key, value)
    {
        if (!is_one_of(key, known) && !json_is_null(value))
            tally_key_refuse(&r, TALLY_UNSUPPORTED, key, "Tally does not implement it");
    }
    top->status = r.status;
}

/* Layers from `first` on have the window, unless layer_types says which. */
static void read_windows(tally_keys *r, tally_decoder *d, bool enabled, size_t first)
{
    const json_t *types = tally_key_value(r, "layer_types");
    const size_t absent = json_object_get(r->object, "sliding_window") ? 0 : 4096;

    d->window = enabled ? tally_key_size(r, "sliding_window", absent) : 0;
    if (types && json_array_size(types) != d->layers)
        tally_key_refuse(r, TALLY_FORMAT, "layer_types",
                         "expected one entry for each layer");
    for (size_t i = 0; i < d->layers; i++) {
        const char *type = json_string_value(json_array_get(types, i));
        char why[160];

        d->windowed[i] = types ? type && strcmp(type, "sliding_attention") == 0
                               : d->window && i >= first;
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

/* The defaults that differ between the members of the family; 0: derived. */
typedef struct defaults {
    size_t vocabulary, hidden, context, kv_heads, head_width;
} defaults;

static void read_family(tally_keys *r, tally_pretrained_config *c, defaults absent)
{
    tally_decoder *d = &c->decoder;

    c->is_llama_family = d->rms_norm = d->separate = d->rotary = d->swiglu = true;
    c->has_dropout = tally_key_is_set(r, "attention_dropout");
    d->vocabulary = tally_key_size(r, "vocab_size", absent.vocabulary);
    d->context = tally_key_size(r, "max_position_embeddings", absent.context);
    d->layers =
        tally_key_integer(r, "num_hidden_layers", 32, 1, TALLY_DECODER_LAYERS_MOST);
    d->width = tally_key_size(r, "hidden_size", 4096);
    d->hidden = tally_key_size(r, "intermediate_size", absent.hidden);
    d->tied = tally_key_flag(r, "tie_word_embeddings", false);
    d->epsilon = tally_key_positive(r, "rms_norm_eps", 1e-6);
    d->heads = tally_key_integer(r, "num_attention_heads", 32, 1, HEADS_MOST);
    if (!absent.kv_heads || json_object_get(r->object, "num_key_value_heads"))
        absent.kv_heads = d->heads;
    d->kv_heads =
        tally_key_integer(r, "num_key_value_heads", absent.kv_heads, 1, HEADS_MOST);
    d->head_width = tally_key_integer(
        r, "head_dim", absent.head_width ? absent.head_width : d->width / d->heads, 1,
        4096);
    if (d->heads % d->kv_heads != 0)
        tally_key_refuse(r, TALLY_FORMAT, "num_key_value_heads",
                         "it must divide num_attention_heads");
    if (d->head_width == 0 || d->head_width % 2 != 0)
        tally_key_refuse(r, TALLY_FORMAT,
                         tally_key_value(r, "head_dim") ? "head_dim" : "hidden_size",
                         "rotary embeddings need heads of even width");
    if (!is_one_of(tally_key_word(r, "hidden_act", "silu"),
                   (const char *[]){"silu", "swish", NULL}))
        tally_key_refuse(r, TALLY_UNSUPPORTED, "hidden_act", "Tally supports silu");
    read_rope(r, d);
}

static void read_llama(tally_keys *r, tally_pretrained_config *c)
{
    read_family(r, c, (defaults){32000, 11008, 2048});
    c->decoder.qkv_bias = c->decoder.out_bias =
        tally_key_flag(r, "attention_bias", false);
    c->decoder.ffn_bias = tally_key_flag(r, "mlp_bias", false);
}

static void read_mistral(tally_keys *r, tally_pretrained_config *c)
{
    read_family(r, c, (defaults){32000, 14336, 131072, 8});
    read_windows(r, &c->decoder, true, 0);
}

static void read_qwen(tally_keys *r, tally_pretrained_config *c, size_t head_width)
{
    read_family(r, c, (defaults){151936, 22016, 32768, 32, head_width});
    const bool enabled = tally_key_flag(r, "use_sliding_window", false);

    read_windows(r, &c->decoder, enabled,
                 tally_key_integer(r, "max_window_layers", 28, 0, TALLY_KEY_SIZE_MOST));
}

static void read_qwen2(tally_keys *r, tally_pretrained_config *c)
{
    read_qwen(r, c, 0);
    c->decoder.qkv_bias = true;
}

static void read_qwen3(tally_keys *r, tally_pretrained_config *c)
{
    read_qwen(r, c, 128);
    c->decoder.qkv_bias = c->decoder.out_bias =
        tally_key_flag(r, "attention_bias", false);
    c->decoder.qk_norm = true;
}

/* ---- GPT-2 ---- */

static const char *read_activation(tally_keys *r)
{
    static const char *const layers[][2] = {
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
    const char *name = tally_key_word(r, "activation_function", "gelu_new");

    for (size_t i = 0; i < sizeof layers / sizeof *layers; i++)
        if (strcmp(name, layers[i][0]) == 0) return layers[i][1];
    tally_key_refuse(r, TALLY_UNSUPPORTED, "activation_function",
                     "Tally supports gelu_new, gelu, relu, silu and tanh");
    return NULL;
}

/* transformers also accepts the names that the Llama family uses. */
static const char *key_of(const tally_keys *r, const char *own, const char *alias)
{
    return tally_key_value(r, alias) ? alias : own;
}

static void read_gpt2(tally_keys *r, tally_pretrained_config *c)
{
    static const char *const dropouts[] = {"embd_pdrop", "attn_pdrop", "resid_pdrop"};
    const char *heads = key_of(r, "n_head", "num_attention_heads");
    tally_decoder *d = &c->decoder;

    for (size_t i = 0; i < sizeof dropouts / sizeof *dropouts; i++)
        c->has_dropout |=
            !tally_key_value(r, dropouts[i]) || tally_key_is_set(r, dropouts[i]);
    d->qkv_bias = d->out_bias = d->ffn_bias = true;
    d->vocabulary = tally_key_size(r, "vocab_size", 50257);
    d->context =
        tally_key_size(r, key_of(r, "n_positions", "max_position_embeddings"), 1024);
    d->layers = tally_key_integer(r, key_of(r, "n_layer", "num_hidden_layers"), 12, 1,
                                  TALLY_DECODER_LAYERS_MOST);
    d->width = tally_key_size(r, key_of(r, "n_embd", "hidden_size"), 768);
    d->hidden = tally_key_size(r, "n_inner", 4 * d->width);
    d->tied = tally_key_flag(r, "tie_word_embeddings", true);
    d->epsilon = tally_key_positive(r, "layer_norm_epsilon", 1e-5);
    d->heads = d->kv_heads = tally_key_integer(r, heads, 12, 1, HEADS_MOST);
    d->head_width = d->width / d->heads;
    if (d->width % d->heads != 0)
        tally_key_refuse(r, TALLY_FORMAT, heads, "it must divide n_embd");
    d->unscaled = !tally_key_flag(r, "scale_attn_weights", true);
    d->scaled_by_layer = tally_key_flag(r, "scale_attn_by_inverse_layer_idx", false);
    d->activation = read_activation(r);
}

/* ---- the files ---- */

static void add_stop_token(tally_keys *r, tally_pretrained_config *c,
                           const json_t *token)
{
    if (!tally_json_is_integer_in(token, -1, TALLY_KEY_SIZE_MOST)) {
        tally_key_refuse(r, TALLY_FORMAT, "eos_token_id",
                         "expected a token id or a list of them");
        return;
    }
    if (json_number_value(token) < 0) return;
    const uint32_t id = (uint32_t)json_number_value(token);

    for (size_t i = 0; i < c->eos_count; i++)
        if (c->eos[i] == id) return;
    if (c->eos_count < TALLY_STOP_TOKENS_MOST)
        c->eos[c->eos_count++] = id;
    else
        tally_key_refuse(r, TALLY_FORMAT, "eos_token_id", "expected at most 32 tokens");
}

static void read_stop_tokens(tally_keys *r, tally_pretrained_config *c)
{
    const json_t *tokens = tally_key_value(r, "eos_token_id");

    if (tokens && !json_is_array(tokens)) add_stop_token(r, c, tokens);
    for (size_t i = 0; i < json_array_size(tokens); i++)
        add_stop_token(r, c, json_array_get(tokens, i));
}

static void read_model(tally_keys *r, tally_pretrained_config *c)
{
    static const struct {
        const char *name;
        void (*read)(tally_keys *r, tally_pretrained_config *c);
    } types[] = {
        {"llama",   read_llama  },
        {"mistral", read_mistral},
        {"qwen2",   read_qwen2  },
        {"qwen3",   read_qwen3  },
        {"gpt2",    read_gpt2   },
    };

    const char *type = tally_key_word(r, "model_type", "");
    const json_t *bos = tally_key_value(r, "bos_token_id");
    size_t i = 0;

    while (i < sizeof types / sizeof *types && strcmp(type, types[i].name) != 0)
        i++;
    if (i == sizeof types / sizeof *types) {
        tally_key_refuse(r, TALLY_UNSUPPORTED, "model_type",
                         "Tally supports llama, mistral, qwen2, qwen3 and gpt2");
        return;
    }
    *c = (tally_pretrained_config){.model_type = types[i].name, .bos = -1};
    refuse_extensions(r);
    types[i].read(r, c);
    c->decoder.deviation = tally_key_is_set(r, "initializer_range")
                               ? tally_key_positive(r, "initializer_range", 0)
                               : 0.02;
    if (tally_json_is_integer_in(bos, 0, TALLY_KEY_SIZE_MOST))
        c->bos = (int64_t)json_number_value(bos);
    read_stop_tokens(r, c);
}

static tally_status parse(tally_pretrained_config *c, const char *path,
                          const char *text, size_t n,
                          void (*read)(tally_keys *, tally_pretrained_config *))
{
    const size_t mark = n >= 3 && memcmp(text, "\xef\xbb\xbf", 3) == 0 ? 3 : 0;
    json_error_t error;
    json_t *json = json_loadb(text + mark, n - mark, JSON_DECODE_INT_AS_REAL, &error);
    tally_keys r = {path, json, TALLY_OK};

    if (!json)
        return TALLY_FAIL(FORMAT, "%s:%d: invalid JSON: %s", path, error.line,
                          error.text);
    if (json_is_object(json))
        read(&r, c);
    else
        r.status = TALLY_FAIL(FORMAT, "%s is not a JSON object", path);
    json_decref(json);
    return r.status;
}

tally_status tally_pretrained_config_parse(tally_pretrained_config *c, const char *path,
                                           const char *text, size_t n)
{
    return parse(c, path, text, n, read_model);
}

tally_status tally_pretrained_config_add_generation(tally_pretrained_config *c,
                                                    const char *path, const char *text,
                                                    size_t n)
{
    return parse(c, path, text, n, read_stop_tokens);
}
