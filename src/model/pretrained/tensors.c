/* tensors.c — finds the tensors of a model in its files, and reads them.
 *
 * The files must hold exactly these tensors, apart from constants that some versions of
 * transformers save.  Those of a classifier may lack its head, and have other heads. */

#include "base/allocation.h"
#include "base/text.h"
#include "data/io/file_name.h"
#include "graph/op/frozen.h"
#include "model/layer/init.h"
#include "model/pretrained/pretrained.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { NAMED_MOST = 3 };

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
    const char *blocks = p->config.architecture->blocks;
    const size_t n = strcspn(blocks, ".") + 1;

    return strncmp(name, blocks, n) == 0 ? name + n : name;
}

/* The first BERT models have the names of TensorFlow in their layer normalizations. */
static bool has_old_name(const char *name, const char *published)
{
    const char *suffix = strstr(published, "LayerNorm.");

    if (!suffix) return false;
    const size_t n = (size_t)(suffix - published) + strlen("LayerNorm.");

    return strncmp(name, published, n) == 0 &&
           strcmp(name + n, published[n] == 'w' ? "gamma" : "beta") == 0;
}

/* In memory, transformers calls the output layer of every architecture lm_head. */
bool tally_pretrained_is_named(const tally_pretrained *p,
                               const tally_pretrained_tensor *t, const char *name)
{
    const char *own = without_prefix(p, t->published), *other = without_prefix(p, name);

    if (tally_pretrained_classifies(p))
        return strcmp(other, own) == 0 || has_old_name(other, own);
    return strcmp(other, own) == 0 ||
           (t->place == TALLY_IN_HEAD && t->kind == TALLY_WEIGHT &&
            strcmp(name, "lm_head.weight") == 0);
}

static const tally_array *find_array(const tally_pretrained *p,
                                     const tally_pretrained_tensor *t)
{
    for (size_t i = 0; i < p->files.count; i++)
        if (tally_pretrained_is_named(p, t, p->files.arrays[i].name))
            return &p->files.arrays[i];
    return NULL;
}

tally_pretrained_tensor tally_pretrained_tied_head(const tally_pretrained *p)
{
    const tally_module *m = tally_architecture_head(p->config.architecture)->modules;
    tally_pretrained_tensor head = p->tensors[0];

    head.place = TALLY_IN_HEAD;
    snprintf(head.published, sizeof head.published, "%s.weight", m->published);
    snprintf(head.gguf, sizeof head.gguf, "%s.weight", m->gguf ? m->gguf : "");
    return head;
}

/* RoPE frequencies, causal masks, indices and counters. */
static bool is_constant(const char *name)
{
    return tally_name_ends_in(name,
                              ".inv_freq .attn.bias .attention.bias .masked_bias "
                              ".position_ids .token_type_ids .num_batches_tracked");
}

/* Whether a tensor of a classifier's files is outside the modules of its backbone, as the head for
 * masked language modeling is. */
static bool is_of_other_head(const tally_pretrained *p, const char *name)
{
    name = without_prefix(p, name);
    for (const tally_pretrained_tensor *t = p->tensors; t < p->tensors + p->count; t++)
        if (t->place != TALLY_IN_HEAD &&
            strncmp(without_prefix(p, t->published), name, strcspn(name, ".") + 1) == 0)
            return false;
    return tally_pretrained_classifies(p);
}

size_t tally_pretrained_file_shape(const tally_pretrained_tensor *t,
                                   size_t shape[TALLY_DIMENSIONS_MOST])
{
    for (size_t i = 0; i < t->leading_axes; i++)
        shape[i] = 1;
    for (size_t i = 0; i < t->dimensions; i++)
        shape[t->leading_axes + i] = t->shape[t->transposed ? 1 - i : i];
    return t->leading_axes + t->dimensions;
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
    size_t shape[TALLY_DIMENSIONS_MOST];
    const size_t dimensions = tally_pretrained_file_shape(t, shape);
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

/* Whether the files need not have tensor i, or have another head under its name. */
static bool starts_new(const tally_pretrained *p, size_t i, const tally_array *a)
{
    if (!tally_pretrained_classifies(p) || p->tensors[i].place != TALLY_IN_HEAD ||
        p->config.backbone.classes)
        return false;
    return !a || i + TALLY_OUTPUT_TENSORS >= p->count;
}

tally_status tally_pretrained_bind(tally_pretrained *p)
{
    /* used[i]: array i of the files has been accounted for. */
    TALLY_SCOPED bool *used = tally_allocate(p->files.count + 1, sizeof *used);
    const bool is_tied = p->config.decoder.tied;
    const tally_pretrained_tensor tied =
        is_tied ? tally_pretrained_tied_head(p) : p->tensors[0];
    const tally_array *head = is_tied ? find_array(p, &tied) : NULL;
    names missing = {0}, surplus = {0};

    if (!used) return TALLY_FAIL(MEMORY, "no memory for the tensors of %s", p->dir);
    if (head) used[head - p->files.arrays] = true;
    for (size_t i = 0; i < p->count; i++) {
        const tally_array *a = find_array(p, &p->tensors[i]);

        if (i == 0 && head && a) TALLY_TRY(check_tied(p, a, head));
        if (i == 0 && !a) a = head;
        p->tensors[i].is_new = starts_new(p, i, a);
        if (p->tensors[i].is_new) continue;
        if (!a) {
            add_name(&missing, p->tensors[i].published);
            continue;
        }
        used[a - p->files.arrays] = true;
        TALLY_TRY(bind(p, &p->tensors[i], a));
    }
    for (size_t i = 0; i < p->files.count; i++)
        if (!used[i] && !is_constant(p->files.arrays[i].name) &&
            !is_of_other_head(p, p->files.arrays[i].name))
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
                          p->config.architecture->model_type, surplus.text);
    return TALLY_OK;
}

void tally_pretrained_close(tally_pretrained *p)
{
    if (!p) return;
    tally_weight_files_close(&p->files);
    free(p->tensors);
    free(p->dir);
    free(p);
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
    const size_t out = t->shape[0], in = tally_pretrained_values(t) / out;
    const tally_frozen f = {t->values.at, t->values.type, t->transposed,
                            .shape.size[0] = out, .shape.size[1] = in};

    tally_frozen_read(&f, 0, out * in, to);
}

void tally_pretrained_load(const tally_pretrained *p, const tally_layout *layout,
                           uint64_t seed, tally_real *w)
{
    for (size_t i = 0; i < layout->count; i++) {
        const tally_tensor *own = &layout->tensors[i];
        const tally_pretrained_tensor *t = tally_pretrained_find(p, own->name);

        if (!t || own->span.count == 0) continue;
        if (t->is_new && own->kind == TALLY_WEIGHT)
            tally_init_normal(seed, i, 0.02, own->span.count, w + own->span.first);
        if (t->is_new || !t->values.at) continue;
        tally_pretrained_read(t, w + own->span.first);
        tally_weight_files_release(&p->files);
    }
}
