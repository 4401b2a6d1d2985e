/* gguf.c — a language model as a GGUF file for llama.cpp; an adapter is merged.
 *
 *     "GGUF", version 3, the numbers of tensors and of keys
 *     keys       name, type, value
 *     tensors    name, sizes from the innermost, type, offset
 *     data       each tensor at a multiple of 32 bytes
 *
 * The architecture gives the names, and says how llama.cpp's version of it differs from that
 * of transformers.  The tensors are changed to make up for that: see form_of. */

#include "data/text/tokenizer/vocabulary.h"
#include "tools/export/language/language_model.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { ALIGNMENT = 32, NAME_MOST = 96 };

enum { U32 = 4, I32, F32, BOOL, STRING, ARRAY }; /* the types of values */

typedef struct gguf {
    const language_model *lm;
    const tally_decoder *d;
    tally_gguf_model model;
    bool has_rope_factors;  /* a tensor that divides the frequencies */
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

    snprintf(whole, sizeof whole, "%s%s", name[0] == '.' ? g->model.architecture : "",
             name);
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

static size_t find_context(const gguf *g)
{
    for (size_t i = 0; i < g->d->layers && !g->model.applies_window; i++) {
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

static size_t rotated_of(const tally_decoder *d)
{
    return d->rotated ? d->rotated : d->head_width;
}

/* With the type yarn, llama.cpp applies that method's default magnitude by itself. */
static void add_rope(gguf *g)
{
    const tally_rope *r = &g->d->rope;
    const bool is_yarn = r->scaling == TALLY_ROPE_YARN && !g->has_rope_factors;
    const bool is_long = r->scaling == TALLY_ROPE_LONGROPE;

    add_count(g, ".rope.dimension_count", rotated_of(g->d));
    add_real(g, ".rope.freq_base", r->theta);
    if (r->magnitude > 0)
        add_real(g, ".rope.scaling.attn_factor",
                 r->magnitude / (is_yarn ? tally_yarn_magnitude(r->factor, 1) : 1));
    if (r->scaling == TALLY_ROPE_UNSCALED || g->has_rope_factors) return;
    add_string(g, ".rope.scaling.type",
               is_yarn   ? "yarn"
               : is_long ? "longrope"
                         : "linear");
    if (!is_long) add_real(g, ".rope.scaling.factor", r->factor);
    if (is_yarn || is_long)
        add_count(g, ".rope.scaling.original_context_length", (size_t)r->context);
}

static void add_own_keys(gguf *g)
{
    for (size_t i = 0; i < TALLY_GGUF_MAX_KEYS && g->model.keys[i].name; i++) {
        const tally_gguf_key *k = &g->model.keys[i];

        if (k->type == TALLY_GGUF_COUNT) add_count(g, k->name, (size_t)k->value);
        if (k->type == TALLY_GGUF_REAL) add_real(g, k->name, k->value);
        if (k->type == TALLY_GGUF_FLAG) add_flag(g, k->name, k->value > 0);
    }
}

static void add_model(gguf *g)
{
    static const size_t file_types[] = {
        [TALLY_STORED_F32] = 0, [TALLY_STORED_F16] = 1, [TALLY_STORED_BF16] = 32};
    const tally_decoder *d = g->d;

    assert(g->model.architecture);
    add_string(g, "general.architecture", g->model.architecture);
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
    add_real(g,
             d->rms_norm ? ".attention.layer_norm_rms_epsilon"
                         : ".attention.layer_norm_epsilon",
             d->epsilon);
    if (d->rotary) add_rope(g);
    add_own_keys(g);
}

static void add_token(gguf *g, const char *name, uint32_t token)
{
    if (token != TALLY_NO_TOKEN) add_count(g, name, token);
}

static void add_templates(gguf *g, json_t *templates)
{
    const size_t named =
        json_object_size(templates) - !!json_object_get(templates, "default");
    char key[NAME_MOST];
    const char *name;
    json_t *text;

    json_object_foreach(templates, name, text)
    {
        const bool is_default = strcmp(name, "default") == 0;

        snprintf(key, sizeof key, "tokenizer.chat_template%s%.60s",
                 is_default ? "" : ".", is_default ? "" : name);
        add_string(g, key, json_string_value(text));
    }
    if (named) begin_array(g, "tokenizer.chat_templates", STRING, named);
    json_object_foreach(templates, name, text)
    {
        if (strcmp(name, "default") != 0) put_string(g, name);
    }
}

static void add_tokenizer(gguf *g, const tally_vocabulary *v)
{
    const tally_tokens *t = &g->lm->m->tokens;
    const llama_cpp_additions adds = export_chat_for_llama_cpp(&g->lm->chat, g->lm->m);
    const char *name = export_name_for_llama_cpp(g->lm->m);

    if (name) add_string(g, "general.name", name);
    add_string(g, "tokenizer.ggml.model", v->model);
    add_string(g, "tokenizer.ggml.pre", v->pre);
    add_strings(g, "tokenizer.ggml.tokens", v->token, v->count);
    begin_array(g, "tokenizer.ggml.token_type", I32, v->count);
    for (uint32_t i = 0; i < v->count; i++)
        put32(g, tally_vocabulary_type(v, t, i));
    if (v->score) {
        begin_array(g, "tokenizer.ggml.scores", F32, v->count);
        fwrite(v->score, sizeof *v->score, v->count, g->header);
    } else {
        add_strings(g, "tokenizer.ggml.merges", v->merge, v->merges);
    }
    add_token(g, "tokenizer.ggml.bos_token_id", t->bos);
    add_token(g, "tokenizer.ggml.eos_token_id", t->eos);
    add_token(g, "tokenizer.ggml.eot_token_id", g->lm->chat.ends.end_of_turn);
    add_token(g, "tokenizer.ggml.unknown_token_id", t->unknown);
    add_flag(g, "tokenizer.ggml.add_bos_token", adds.bos);
    add_flag(g, "tokenizer.ggml.add_eos_token", adds.eos);
    add_flag(g, "tokenizer.ggml.add_space_prefix", adds.space);
    add_templates(g, g->lm->chat.templates);
}

/* ---- tensors ---- */

/* Rows are reordered where llama.cpp rotates neighbors, and where queries, keys and values
 * are interleaved.  Gains lose their offset, and queries get the scale that it lacks. */
static tensor_form form_of(const gguf *g, const tally_pretrained_tensor *t)
{
    const tally_decoder *d = g->d;
    const bool rotates = strstr(t->gguf, ".attn_q.") || strstr(t->gguf, ".attn_k.");
    tensor_form form = {.type = t->dimensions == 2 ? g->type : TALLY_STORED_F32};

    if (rotates && g->model.rotates_neighbors)
        form = (tensor_form){form.type, .outer = 2, d->head_width / 2, 1};
    if (d->interleaved && strstr(t->gguf, ".attn_qkv."))
        form = (tensor_form){form.type, .outer = d->heads, 3, d->head_width};
    if (d->unit_offset && t->kind == TALLY_GAIN) form.shift = 1;
    if (g->model.attention_scale > 0 &&
        strstr(t->gguf, d->qk_norm ? ".attn_q_norm." : ".attn_q."))
        form.factor = d->attention_scale / g->model.attention_scale;
    return form;
}

/* The model's, and a copy of the embedding where llama.cpp cannot tie it. */
static size_t count_tensors(const gguf *g)
{
    return g->lm->hf->count + (g->d->tied && g->model.needs_head);
}

static tally_pretrained_tensor tensor_at(const gguf *g, size_t i)
{
    const tally_pretrained *p = g->lm->hf;

    return i < p->count ? p->tensors[i] : tally_pretrained_tied_head(p);
}

/* Tensors that divide the frequencies; the second is for long sequences. */
static size_t count_rope_tensors(const gguf *g)
{
    return g->d->rope.scaling == TALLY_ROPE_LONGROPE ? 2 : g->has_rope_factors;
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
    g->offset += tally_pretrained_values(t) * tally_stored_size(type);
    g->offset += padding(g->offset);
    g->tensors++;
}

static void describe_tensors(gguf *g)
{
    static const char *const longrope[] = {"rope_factors_short.weight",
                                           "rope_factors_long.weight"};
    const tally_pretrained_tensor factors = {.dimensions = 1,
                                             .shape = {rotated_of(g->d) / 2}};

    for (size_t i = 0; i < count_tensors(g); i++) {
        const tally_pretrained_tensor t = tensor_at(g, i);

        describe_tensor(g, t.gguf, &t);
    }
    for (size_t i = 0; i < count_rope_tensors(g); i++)
        describe_tensor(g, g->has_rope_factors ? "rope_freqs.weight" : longrope[i > 0],
                        &factors);
}

/* ---- the file ---- */

static tally_status align(tally_file *f)
{
    static const char zeros[ALIGNMENT];

    return tally_file_write(f, zeros, padding(f->stamp.bytes));
}

static tally_status write_header(gguf *g, const tally_vocabulary *v, tally_file *f)
{
    TALLY_SCOPED char *bytes = NULL;
    size_t n = 0;

    g->header = open_memstream(&bytes, &n);
    if (!g->header)
        return TALLY_FAIL(MEMORY, "no memory for the header of %s", f->path);
    add_model(g);
    add_tokenizer(g, v);
    describe_tensors(g);
    const bool failed = ferror(g->header);
    const uint64_t counts[] = {g->tensors, g->keys};

    if (fclose(g->header) != 0 || failed)
        return TALLY_FAIL(MEMORY, "no memory for the header of %s", f->path);
    TALLY_TRY(tally_file_write(f, "GGUF\3\0\0\0", 8));
    TALLY_TRY(tally_file_write(f, counts, sizeof counts));
    return tally_file_write(f, bytes, n);
}

/* What llama.cpp divides each frequency by, in sequences of that length. */
static tally_status write_rope_factors(const tally_decoder *d, double length,
                                       tally_file *f)
{
    const tally_rope plain = {.theta = d->rope.theta};
    const size_t width = rotated_of(d);

    for (size_t i = 0; i < width / 2; i++) {
        const float factor = (float)(tally_rope_frequency(&plain, i, width, length) /
                                     tally_rope_frequency(&d->rope, i, width, length));

        TALLY_TRY(tally_file_write(f, &factor, sizeof factor));
    }
    return align(f);
}

static tally_status write_file(gguf *g, const tally_vocabulary *v, tally_file *f)
{
    TALLY_TRY(write_header(g, v, f));
    TALLY_TRY(align(f));
    for (size_t i = 0; i < count_tensors(g); i++) {
        const tally_pretrained_tensor t = tensor_at(g, i);

        TALLY_TRY(language_model_write(g->lm, &t, form_of(g, &t), f));
        TALLY_TRY(align(f));
    }
    for (size_t i = 0; i < count_rope_tensors(g); i++)
        TALLY_TRY(write_rope_factors(g->d, i ? HUGE_VAL : 0, f));
    return tally_file_finish(f);
}

/* llama.cpp's YaRN has no keys but its factor, its context and its magnitude. */
static tally_status choose_architecture(gguf *g)
{
    const tally_architecture *a = g->lm->hf->config.architecture;
    const tally_rope *r = &g->d->rope;
    const bool has_own_ramp =
        r->scaling == TALLY_ROPE_YARN && (r->low != 1 || r->high != 32 || r->unrounded);

    if (!a->gguf)
        return TALLY_FAIL(UNSUPPORTED, "GGUF is not written for %s; use --format hf",
                          a->model_type);
    g->model = a->gguf(g->d);
    g->has_rope_factors = r->scaling == TALLY_ROPE_LLAMA3 || has_own_ramp;
    if (g->has_rope_factors && !g->model.reads_rope_factors)
        g->model.missing = has_own_ramp ? "YaRN's beta_fast, beta_slow or truncate"
                                        : "llama3 rope scaling";
    if (r->scaling == TALLY_ROPE_LONGROPE && !g->model.reads_longrope)
        g->model.missing = "longrope";
    if (!g->model.missing) return TALLY_OK;
    return TALLY_FAIL(UNSUPPORTED, "llama.cpp has no %s with %s; use --format hf",
                      g->model.architecture, g->model.missing);
}

tally_status export_gguf(const language_model *lm, tally_stored_type type,
                         const char *path)
{
    gguf g = {.lm = lm, .d = &lm->hf->config.decoder, .type = type};
    __attribute__((cleanup(tally_vocabulary_close))) tally_vocabulary vocabulary = {0};
    __attribute__((cleanup(tally_file_close))) tally_file file = {0};

    TALLY_TRY(choose_architecture(&g));
    TALLY_TRY(tally_vocabulary_open(&vocabulary, &lm->m->tokens));
    if (!vocabulary.score && lm->m->tokens.adds_space)
        return TALLY_FAIL(
            UNSUPPORTED,
            "llama.cpp has no byte-level BPE with add_prefix_space; use --format hf");
    TALLY_TRY(tally_file_create(&file, path));
    return write_file(&g, &vocabulary, &file);
}
