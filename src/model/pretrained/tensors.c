/* tensors.c — the tensors that a config describes, by their names in the network and in the
 * folder.
 *
 *     attention1.q_proj.weight    model.layers.0.self_attn.q_proj.weight       Llama family
 *     attention1.weight           transformer.h.0.attn.c_attn.weight           GPT-2, transposed
 *
 * The files must hold exactly these tensors, apart from constants that old releases of
 * transformers saved. */

#include "base/allocation.h"
#include "base/text.h"
#include "model/pretrained/pretrained.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { TENSORS_PER_BLOCK_MOST = 18, TENSORS_OUTSIDE_MOST = 5, NAMED_MOST = 3 };

static const char head_name[] = "lm_head.weight";

/* ---- the list ---- */

/* The position in the list: prefixes of both names. */
typedef struct lister {
    tally_pretrained *p;
    char layer[32], module[64];
} lister;

/* columns 0: a vector. */
static tally_pretrained_tensor *add(lister *l, const char *ours, const char *theirs,
                                    size_t rows, size_t columns)
{
    tally_pretrained_tensor *t = &l->p->tensors[l->p->count++];

    *t = (tally_pretrained_tensor){
        .dimensions = columns ? 2 : 1, .shape = {rows, columns}
    };
    snprintf(t->name, sizeof t->name, "%s.%.30s", l->layer, ours);
    snprintf(t->published, sizeof t->published, "%s%.60s", l->module, theirs);
    return t;
}

static void enter(lister *l, const char *kind, size_t number)
{
    snprintf(l->layer, sizeof l->layer, "%s%zu", kind, number);
}

/* Adds the tensors `ours`weight and `ours`bias of the module `theirs`. */
static void add_linear(lister *l, const char *ours, const char *theirs, size_t out,
                       size_t in, bool bias)
{
    char name[2][32];

    snprintf(name[0], sizeof name[0], "%sweight", ours);
    snprintf(name[1], sizeof name[1], "%s.weight", theirs);
    add(l, name[0], name[1], out, in)->transposed = !l->p->config.is_llama_family;
    snprintf(name[0], sizeof name[0], "%sbias", ours);
    snprintf(name[1], sizeof name[1], "%s.bias", theirs);
    if (bias) add(l, name[0], name[1], out, 0);
}

static void add_norm(lister *l, size_t number, const char *theirs)
{
    const tally_decoder *d = &l->p->config.decoder;
    char name[48];

    enter(l, d->rms_norm ? "rms_norm" : "layer_norm", number);
    snprintf(name, sizeof name, "%s.weight", theirs);
    add(l, "gain", name, d->width, 0);
    snprintf(name, sizeof name, "%s.bias", theirs);
    if (!d->rms_norm) add(l, "bias", name, d->width, 0);
}

static void add_llama_block(lister *l, const tally_decoder *d, size_t i)
{
    const size_t q = d->heads * d->head_width, kv = d->kv_heads * d->head_width;

    snprintf(l->module, sizeof l->module, "model.layers.%zu.", i);
    add_norm(l, 2 * i + 1, "input_layernorm");
    enter(l, "attention", i + 1);
    add_linear(l, "q_proj.", "self_attn.q_proj", q, d->width, d->qkv_bias);
    add_linear(l, "k_proj.", "self_attn.k_proj", kv, d->width, d->qkv_bias);
    add_linear(l, "v_proj.", "self_attn.v_proj", kv, d->width, d->qkv_bias);
    if (d->qk_norm) {
        add(l, "q_norm.gain", "self_attn.q_norm.weight", d->head_width, 0);
        add(l, "k_norm.gain", "self_attn.k_norm.weight", d->head_width, 0);
    }
    add_linear(l, "o_proj.", "self_attn.o_proj", d->width, q, d->out_bias);
    add_norm(l, 2 * i + 2, "post_attention_layernorm");
    enter(l, "swiglu", i + 1);
    add_linear(l, "gate_proj.", "mlp.gate_proj", d->hidden, d->width, d->ffn_bias);
    add_linear(l, "up_proj.", "mlp.up_proj", d->hidden, d->width, d->ffn_bias);
    add_linear(l, "down_proj.", "mlp.down_proj", d->width, d->hidden, d->ffn_bias);
}

static void add_gpt2_block(lister *l, const tally_decoder *d, size_t i)
{
    snprintf(l->module, sizeof l->module, "transformer.h.%zu.", i);
    add_norm(l, 2 * i + 1, "ln_1");
    enter(l, "attention", i + 1);
    add_linear(l, "", "attn.c_attn", 3 * d->width, d->width, true);
    add_linear(l, "out_", "attn.c_proj", d->width, d->width, true);
    add_norm(l, 2 * i + 2, "ln_2");
    enter(l, "linear", 2 * i + 1);
    add_linear(l, "", "mlp.c_fc", d->hidden, d->width, true);
    enter(l, "linear", 2 * i + 2);
    add_linear(l, "", "mlp.c_proj", d->width, d->hidden, true);
}

static const char *prefix_of(const tally_pretrained *p)
{
    return p->config.is_llama_family ? "model." : "transformer.";
}

static void add_all(tally_pretrained *p)
{
    const tally_decoder *d = &p->config.decoder;
    const bool llama = p->config.is_llama_family;
    lister l = {p, "embedding1"};

    snprintf(l.module, sizeof l.module, "%s", prefix_of(p));
    add(&l, "weight", llama ? "embed_tokens.weight" : "wte.weight", d->vocabulary,
        d->width);
    if (!llama) add(&l, "places", "wpe.weight", d->context, d->width);
    for (size_t i = 0; i < d->layers; i++)
        (llama ? add_llama_block : add_gpt2_block)(&l, d, i);
    snprintf(l.module, sizeof l.module, "%s", prefix_of(p));
    add_norm(&l, 2 * d->layers + 1, llama ? "norm" : "ln_f");
    if (d->tied) return;
    l.module[0] = '\0';
    enter(&l, "linear", llama ? 1 : 2 * d->layers + 1);
    add(&l, "weight", head_name, d->vocabulary, d->width);
}

/* ---- finding them in the files ---- */

/* Names for an error message: the first few, and how many there are. */
typedef struct names {
    char text[NAMED_MOST * 100];
    size_t used, count;
} names;

static void add_name(names *n, const char *name)
{
    if (n->count++ < NAMED_MOST)
        tally_text_append(n->text, sizeof n->text, &n->used, "%s%.80s",
                          n->used ? ", " : "", name);
    else if (n->count == NAMED_MOST + 1)
        tally_text_append(n->text, sizeof n->text, &n->used, ", ...");
}

/* A model that was saved without its output layer has no prefix. */
static const char *without_prefix(const tally_pretrained *p, const char *name)
{
    const size_t n = strlen(prefix_of(p));

    return strncmp(name, prefix_of(p), n) == 0 ? name + n : name;
}

static const tally_array *find_array(const tally_pretrained *p, const char *name)
{
    name = without_prefix(p, name);
    for (size_t i = 0; i < p->files.count; i++)
        if (strcmp(without_prefix(p, p->files.arrays[i].name), name) == 0)
            return &p->files.arrays[i];
    return NULL;
}

/* RoPE frequencies and causal masks. */
static bool is_constant(const char *name)
{
    static const char *const endings[] = {"rotary_emb.inv_freq", ".attn.bias",
                                          ".attn.masked_bias"};
    const size_t n = strlen(name);

    for (size_t i = 0; i < sizeof endings / sizeof *endings; i++)
        if (n >= strlen(endings[i]) &&
            strcmp(name + n - strlen(endings[i]), endings[i]) == 0)
            return true;
    return false;
}

static const char *print_shape(size_t dimensions, const size_t *shape, char text[96])
{
    size_t used = 0;

    text[0] = '\0';
    for (size_t i = 0; i < dimensions; i++)
        tally_text_append(text, 96, &used, "%s%zu", i ? ", " : "", shape[i]);
    return text;
}

static tally_status bind(const tally_pretrained *p, tally_pretrained_tensor *t,
                         const tally_array *a)
{
    const size_t shape[] = {t->shape[t->transposed], t->shape[!t->transposed]};
    const size_t dimensions = t->dimensions == 2 ? 2 : 1;
    char has[96], wanted[96];

    if (a->dimensions != dimensions ||
        memcmp(a->shape, shape, dimensions * sizeof *shape) != 0)
        return TALLY_FAIL(MISMATCH,
                          "%s: tensor %s has shape [%s], but config.json implies [%s]",
                          p->dir, a->name, print_shape(a->dimensions, a->shape, has),
                          print_shape(dimensions, shape, wanted));
    if (tally_array_stored(a, &t->values)) return TALLY_OK;
    return TALLY_FAIL(UNSUPPORTED,
                      "%s: tensor %s has dtype %s; quantized models are not supported: "
                      "use the original model in float32, float16 or bfloat16",
                      p->dir, a->name, a->dtype);
}

/* Tied weights may be saved under both names. */
static tally_status check_tied(const tally_pretrained *p, const tally_array *table,
                               const tally_array *head)
{
    const bool equal = table->bytes == head->bytes &&
                       memcmp(table->data, head->data, head->bytes) == 0;

    tally_weight_files_release(&p->files);
    if (equal) return TALLY_OK;
    return TALLY_FAIL(MISMATCH,
                      "%s: config.json ties the word embeddings, but tensor %s differs "
                      "from %s; set tie_word_embeddings to false to use both",
                      p->dir, head->name, table->name);
}

/* used[i]: array i of the files has been accounted for. */
static tally_status bind_all(tally_pretrained *p, bool *used)
{
    const tally_array *head = p->config.decoder.tied ? find_array(p, head_name) : NULL;
    names missing = {0}, surplus = {0};

    if (head) used[head - p->files.arrays] = true;
    for (size_t i = 0; i < p->count; i++) {
        const tally_array *a = find_array(p, p->tensors[i].published);

        if (i == 0 && head && a) TALLY_TRY(check_tied(p, a, head));
        if (i == 0 && !a) a = head;
        if (!a) {
            add_name(&missing, p->tensors[i].published);
            continue;
        }
        used[a - p->files.arrays] = true;
        TALLY_TRY(bind(p, &p->tensors[i], a));
    }
    for (size_t i = 0; i < p->files.count; i++)
        if (!used[i] && !is_constant(p->files.arrays[i].name))
            add_name(&surplus, p->files.arrays[i].name);
    if (missing.count)
        return TALLY_FAIL(MISMATCH,
                          "%s: the weights lack %zu tensor%s that config.json implies: "
                          "%s%s%s",
                          p->dir, missing.count, tally_text_plural(missing.count),
                          missing.text, surplus.count ? "; instead they have " : "",
                          surplus.text);
    if (surplus.count)
        return TALLY_FAIL(MISMATCH,
                          "%s: the weights have %zu tensor%s that a %s model with this "
                          "config.json does not use: %s",
                          p->dir, surplus.count, tally_text_plural(surplus.count),
                          p->config.model_type, surplus.text);
    return TALLY_OK;
}

tally_status tally_pretrained_list(tally_pretrained *p)
{
    p->tensors =
        calloc(TENSORS_PER_BLOCK_MOST * p->config.decoder.layers + TENSORS_OUTSIDE_MOST,
               sizeof *p->tensors);
    if (!p->tensors)
        return TALLY_FAIL(MEMORY, "no memory for the tensors of %s", p->dir);
    add_all(p);
    if (p->files.file_count == 0) return TALLY_OK;
    TALLY_SCOPED bool *used = tally_allocate(p->files.count + 1, sizeof *used);

    if (!used) return TALLY_FAIL(MEMORY, "no memory for the tensors of %s", p->dir);
    return bind_all(p, used);
}

/* ---- their values ---- */

const tally_pretrained_tensor *tally_pretrained_find(const tally_pretrained *p,
                                                     const char *name)
{
    for (size_t i = 0; i < p->count; i++)
        if (strcmp(p->tensors[i].name, name) == 0) return &p->tensors[i];
    return NULL;
}

void tally_pretrained_read(const tally_pretrained_tensor *t, tally_real *to)
{
    enum { BLOCK = 64 };

    const size_t out = t->shape[0], in = t->dimensions == 2 ? t->shape[1] : 1;
    tally_real block[BLOCK];

    if (!t->transposed) {
        tally_stored_read(t->values, 0, out * in, to);
        return;
    }
    for (size_t first = 0; first < out; first += BLOCK)
        for (size_t k = 0; k < in; k++) {
            const size_t n = out - first < BLOCK ? out - first : BLOCK;

            tally_stored_read(t->values, k * out + first, n, block);
            for (size_t i = 0; i < n; i++)
                to[(first + i) * in + k] = block[i];
        }
}

void tally_pretrained_load(const tally_pretrained *p, const tally_layout *layout,
                           tally_real *w)
{
    for (size_t i = 0; i < layout->count; i++) {
        const tally_tensor *own = &layout->tensors[i];
        const tally_pretrained_tensor *t = tally_pretrained_find(p, own->name);

        if (!t || !t->values.at || own->span.count == 0) continue;
        tally_pretrained_read(t, w + own->span.first);
        tally_weight_files_release(&p->files);
    }
}
