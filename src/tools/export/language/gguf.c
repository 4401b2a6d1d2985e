/* gguf.c — a model of the Llama family as a GGUF file for llama.cpp; an adapter is merged.
 *
 *     "GGUF", version 3, the numbers of tensors and of keys
 *     keys       name, type, value
 *     tensors    name, sizes from the innermost, type, offset
 *     data       each tensor at a multiple of 32 bytes
 *
 * llama.cpp rotates neighboring values in its architecture "llama", where transformers
 * rotates value i with value i + half, so the rows of queries and keys are interleaved. */

#include "base/text.h"
#include "data/text/tokenizer/vocabulary.h"
#include "tools/export/language/language_model.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { ALIGNMENT = 32, NAME_MOST = 96 };

enum { U32 = 4, I32, F32, BOOL, STRING, ARRAY }; /* the types of values */

typedef struct gguf {
    const language_model *lm;
    const tally_decoder *d;
    const char *architecture;
    tally_stored_type type; /* of matrices */
    FILE *header;           /* in memory */
    uint64_t keys, tensors, offset;
} gguf;

/* ---- values ---- */

static void put32(gguf *g, uint32_t x)
{
    fwrite(&x, sizeof x, 1, g->header);
}

static void put64(gguf *g, uint64_t x)
{
    fwrite(&x, sizeof x, 1, g->header);
}

static void put_string(gguf *g, const char *text)
{
    put64(g, strlen(text));
    fputs(text, g->header);
}

/* A name that starts with a dot is one of the architecture. */
static void put_key(gguf *g, const char *name, uint32_t type)
{
    char whole[NAME_MOST];

    snprintf(whole, sizeof whole, "%s%s", name[0] == '.' ? g->architecture : "", name);
    put_string(g, whole);
    put32(g, type);
    g->keys++;
}

static void add_count(gguf *g, const char *name, size_t value)
{
    put_key(g, name, U32);
    put32(g, (uint32_t)value);
}

static void add_real(gguf *g, const char *name, double value)
{
    put_key(g, name, F32);
    fwrite(&(float){(float)value}, sizeof(float), 1, g->header);
}

static void add_flag(gguf *g, const char *name, bool value)
{
    put_key(g, name, BOOL);
    fputc(value, g->header);
}

static void add_string(gguf *g, const char *name, const char *value)
{
    put_key(g, name, STRING);
    put_string(g, value);
}

static void begin_array(gguf *g, const char *name, uint32_t type, size_t count)
{
    put_key(g, name, ARRAY);
    put32(g, type);
    put64(g, count);
}

static void add_strings(gguf *g, const char *name, char *const *values, size_t count)
{
    begin_array(g, name, STRING, count);
    for (size_t i = 0; i < count; i++)
        put_string(g, values[i]);
}

/* ---- keys ---- */

/* llama.cpp has no sliding window in these architectures. */
static size_t find_context(const gguf *g)
{
    for (size_t i = 0; i < g->d->layers; i++) {
        if (!g->d->windowed[i] || g->d->window >= g->d->context) continue;
        snprintf(
            g->lm->m->warning, sizeof g->lm->m->warning,
            "llama.cpp does not apply this model's sliding window, so the file limits "
            "the context to the window's %zu tokens",
            g->d->window);
        return g->d->window;
    }
    return g->d->context;
}

static void add_model(gguf *g)
{
    static const size_t file_types[] = {
        [TALLY_STORED_F32] = 0, [TALLY_STORED_F16] = 1, [TALLY_STORED_BF16] = 32};
    const tally_decoder *d = g->d;

    add_string(g, "general.architecture", g->architecture);
    add_string(g, "general.type", "model");
    add_count(g, "general.file_type", file_types[g->type]);
    add_count(g, ".vocab_size", d->vocabulary);
    add_count(g, ".context_length", find_context(g));
    add_count(g, ".embedding_length", d->width);
    add_count(g, ".block_count", d->layers);
    add_count(g, ".feed_forward_length", d->hidden);
    add_count(g, ".attention.head_count", d->heads);
    add_count(g, ".attention.head_count_kv", d->kv_heads);
    add_count(g, ".attention.key_length", d->head_width);
    add_count(g, ".attention.value_length", d->head_width);
    add_real(g, ".attention.layer_norm_rms_epsilon", d->epsilon);
    add_count(g, ".rope.dimension_count", d->head_width);
    add_real(g, ".rope.freq_base", d->rope.theta);
    if (d->rope.scaling != TALLY_ROPE_LINEAR) return;
    add_string(g, ".rope.scaling.type", "linear");
    add_real(g, ".rope.scaling.factor", d->rope.factor);
}

static void add_token(gguf *g, const char *name, uint32_t token)
{
    if (token != TALLY_NO_TOKEN) add_count(g, name, token);
}

static void add_tokenizer(gguf *g, const tally_vocabulary *v)
{
    const tally_tokens *t = &g->lm->m->tokens;

    add_string(g, "tokenizer.ggml.model", v->model);
    add_string(g, "tokenizer.ggml.pre", v->pre);
    add_strings(g, "tokenizer.ggml.tokens", v->token, v->count);
    begin_array(g, "tokenizer.ggml.token_type", I32, v->count);
    for (uint32_t i = 0; i < v->count; i++)
        put32(g, tally_token_type_of(t, i));
    if (v->score) {
        begin_array(g, "tokenizer.ggml.scores", F32, v->count);
        fwrite(v->score, sizeof *v->score, v->count, g->header);
    } else {
        add_strings(g, "tokenizer.ggml.merges", v->merge, v->merges);
    }
    add_token(g, "tokenizer.ggml.bos_token_id", t->bos);
    add_token(g, "tokenizer.ggml.eos_token_id", t->eos);
    add_token(g, "tokenizer.ggml.eot_token_id", g->lm->end_of_turn);
    add_token(g, "tokenizer.ggml.unknown_token_id", t->unknown);
    add_flag(g, "tokenizer.ggml.add_bos_token", t->adds_bos);
    add_flag(g, "tokenizer.ggml.add_eos_token", t->adds_eos);
    add_flag(g, "tokenizer.ggml.add_space_prefix", t->adds_space);
    if (g->lm->chat_template)
        add_string(g, "tokenizer.chat_template", g->lm->chat_template);
}

/* ---- tensors ---- */

/* "model.layers.3.self_attn.q_proj.weight" -> "blk.3.attn_q.weight" */
static void rename_tensor(const char *published, char name[NAME_MOST])
{
    static const char *const modules[][2] = {
        {".embed_tokens.",             "token_embd" },
        {"model.norm.",                "output_norm"},
        {"lm_head.",                   "output"     },
        {".input_layernorm.",          "attn_norm"  },
        {".q_proj.",                   "attn_q"     },
        {".k_proj.",                   "attn_k"     },
        {".v_proj.",                   "attn_v"     },
        {".o_proj.",                   "attn_output"},
        {".q_norm.",                   "attn_q_norm"},
        {".k_norm.",                   "attn_k_norm"},
        {".gate_proj.",                "ffn_gate"   },
        {".post_attention_layernorm.", "ffn_norm"   },
        {".up_proj.",                  "ffn_up"     },
        {".down_proj.",                "ffn_down"   }
    };
    const char *block = strpbrk(published, "0123456789");
    size_t used = 0;

    name[0] = '\0';
    if (block)
        tally_text_append(name, NAME_MOST, &used, "blk.%.*s.", (int)strcspn(block, "."),
                          block);
    for (size_t i = 0; i < sizeof modules / sizeof *modules; i++)
        if (strstr(published, modules[i][0]))
            tally_text_append(name, NAME_MOST, &used, "%s%s", modules[i][1],
                              strrchr(published, '.'));
}

static tensor_form form_of(const gguf *g, const tally_pretrained_tensor *t)
{
    const bool rotates =
        strstr(t->published, ".q_proj.") || strstr(t->published, ".k_proj.");

    return (tensor_form){.type = t->dimensions == 2 ? g->type : TALLY_STORED_F32,
                         .interleaved = rotates && strcmp(g->architecture, "llama") == 0
                                            ? g->d->head_width
                                            : 0};
}

static size_t padding(uint64_t bytes)
{
    return (size_t)(-bytes % ALIGNMENT);
}

static void describe_tensor(gguf *g, const char *name, const tally_pretrained_tensor *t)
{
    static const uint32_t types[] = {
        [TALLY_STORED_F32] = 0, [TALLY_STORED_F16] = 1, [TALLY_STORED_BF16] = 30};
    const tally_stored_type type = form_of(g, t).type;

    put_string(g, name);
    put32(g, (uint32_t)t->dimensions);
    for (size_t i = t->dimensions; i-- > 0;)
        put64(g, t->shape[i]);
    put32(g, types[type]);
    put64(g, g->offset);
    g->offset += tensor_values(t) * tally_stored_size(type);
    g->offset += padding(g->offset);
    g->tensors++;
}

static void describe_tensors(gguf *g)
{
    const tally_pretrained_tensor factors = {.dimensions = 1,
                                             .shape = {g->d->head_width / 2}};
    char name[NAME_MOST];

    for (size_t i = 0; i < g->lm->hf->count; i++) {
        rename_tensor(g->lm->hf->tensors[i].published, name);
        describe_tensor(g, name, &g->lm->hf->tensors[i]);
    }
    if (g->d->rope.scaling == TALLY_ROPE_LLAMA3)
        describe_tensor(g, "rope_freqs.weight", &factors);
}

/* ---- the file ---- */

static tally_status align(tally_file *f)
{
    static const char zeros[ALIGNMENT];

    return tally_file_write(f, zeros, padding(f->stamp.bytes));
}

static tally_status write_header(gguf *g, const tally_vocabulary *v, tally_file *f)
{
    char *bytes = NULL;
    size_t n = 0;

    g->header = open_memstream(&bytes, &n);
    if (!g->header)
        return TALLY_FAIL(MEMORY, "no memory for the header of %s", f->path);
    add_model(g);
    add_tokenizer(g, v);
    describe_tensors(g);
    const bool failed = ferror(g->header);
    const uint64_t counts[] = {g->tensors, g->keys};
    tally_status status =
        fclose(g->header) != 0 || failed
            ? TALLY_FAIL(MEMORY, "no memory for the header of %s", f->path)
            : tally_file_write(f, "GGUF\3\0\0\0", 8);

    if (!status) status = tally_file_write(f, counts, sizeof counts);
    if (!status) status = tally_file_write(f, bytes, n);
    free(bytes);
    return status;
}

/* What llama.cpp divides each frequency by. */
static tally_status write_rope_factors(const tally_decoder *d, tally_file *f)
{
    const tally_rope plain = {.theta = d->rope.theta};

    for (size_t i = 0; i < d->head_width / 2; i++) {
        const float factor = (float)(tally_rope_frequency(&plain, i, d->head_width) /
                                     tally_rope_frequency(&d->rope, i, d->head_width));

        TALLY_TRY(tally_file_write(f, &factor, sizeof factor));
    }
    return align(f);
}

static tally_status write_file(gguf *g, const tally_vocabulary *v, tally_file *f)
{
    TALLY_TRY(write_header(g, v, f));
    TALLY_TRY(align(f));
    for (size_t i = 0; i < g->lm->hf->count; i++) {
        const tally_pretrained_tensor *t = &g->lm->hf->tensors[i];

        TALLY_TRY(language_model_write(g->lm, t, form_of(g, t), f));
        TALLY_TRY(align(f));
    }
    if (g->d->rope.scaling == TALLY_ROPE_LLAMA3) TALLY_TRY(write_rope_factors(g->d, f));
    return tally_file_finish(f);
}

static tally_status choose_architecture(gguf *g)
{
    const tally_pretrained_config *c = &g->lm->hf->config;
    const bool is_qwen = strncmp(c->model_type, "qwen", 4) == 0;
    const char *missing = NULL;

    g->architecture = is_qwen ? c->model_type : "llama";
    if (!c->is_llama_family)
        return TALLY_FAIL(
            UNSUPPORTED,
            "GGUF is written for the Llama family, and the model of %s is "
            "GPT-2; use --format hf",
            g->lm->m->path);
    if (is_qwen && g->d->rope.scaling == TALLY_ROPE_LLAMA3)
        missing = "llama3 rope scaling";
    if (g->d->qk_norm && g->d->qkv_bias) missing = "attention biases";
    if (is_qwen && !g->d->qk_norm && g->d->heads * g->d->head_width != g->d->width)
        missing = "a head_dim of its own";
    if (!missing) return TALLY_OK;
    return TALLY_FAIL(UNSUPPORTED, "llama.cpp has no %s with %s; use --format hf",
                      g->architecture, missing);
}

tally_status export_gguf(const language_model *lm, tally_stored_type type,
                         const char *path)
{
    gguf g = {.lm = lm, .d = &lm->hf->config.decoder, .type = type};
    tally_vocabulary vocabulary = {0};
    tally_file file = {0};
    tally_status status = choose_architecture(&g);

    if (!status) status = tally_vocabulary_open(&vocabulary, &lm->m->tokens);
    if (!status) status = tally_file_create(&file, path);
    if (!status) status = write_file(&g, &vocabulary, &file);
    tally_file_close(&file);
    tally_vocabulary_close(&vocabulary);
    return status;
}
