/* inference.c — opens a trained model without its data.
 *
 *     description -> options -> the network      schema -> features and classes
 *
 * Data without a schema, such as synthetic data, is opened to find its sizes. */

#include "api/inference/inference.h"

#include "base/allocation.h"
#include "base/declaration.h"
#include "data/source.h"
#include "data/text/chat/templates.h"
#include "data/text/text.h"
#include "model/model.h"
#include "model/pretrained/hub/adapter_folder.h"
#include "model/pretrained/hub/hub.h"
#include "model/tuning/peft.h"
#include "model/tuning/tuning.h"
#include "plan/request/settings.h"
#include "run/checkpoint/description.h"
#include "run/config/config.h"
#include "run/weights/base_model.h"
#include "run/weights/import.h"

#include <assert.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>

static tally_status fetch(const tally_source *s, tally_split split,
                          const uint64_t *rows, size_t n, tally_real *x, int32_t *label)
{
    (void)s, (void)split, (void)rows, (void)n, (void)x, (void)label;
    return TALLY_FAIL(UNSUPPORTED, "a model opened for inference has no samples");
}

static const tally_source_ops sizes_only = {
    .about = {.name = "sizes", .brief = "the sizes of samples only", .paper = ""},
    .fetch = fetch,
};

/* ---- the schema ---- */

static tally_status read_table(tally_inference *m, const char *schema)
{
    TALLY_TRY(tally_schema_parse(&m->table, schema));
    m->kind = TALLY_INPUT_TABLE;
    m->source.features = tally_schema_features(&m->table);
    m->source.classes = tally_schema_classes(&m->table);
    m->classes =
        json_incref(json_object_get(json_object_get(m->schema, "label"), "words"));
    return TALLY_OK;
}

/* Whatever the run's data, the network gets whole rows; its output is limited in size. */
static tally_status describe_rows(tally_inference *m)
{
    tally_source *s = &m->source;

    TALLY_TRY(tally_text_length(m->run.options->data, &s->features));
    m->kind = TALLY_INPUT_TEXT;
    s->classes = tally_tokens_classes(&m->tokens);
    if (s->classes > 0 && s->features > INT_MAX / s->classes)
        s->features = INT_MAX / s->classes;
    s->labels = s->features;
    return TALLY_OK;
}

static tally_status read_text(tally_inference *m, const char *schema)
{
    char dir[TALLY_PATH_MOST];

    TALLY_TRY(tally_model_folder(m->run.options->model, dir));
    TALLY_TRY(tally_tokens_parse_at(&m->tokens, schema, dir[0] ? dir : NULL));
    /* A prompt has today's date, not that of training. */
    json_object_del(json_object_get(m->tokens.chat_settings, "arguments"),
                    "strftime_now");
    return describe_rows(m);
}

/* The options become those of a run on examples that the model's tokenizer reads. */
static tally_status read_published(tally_inference *m)
{
    char adapter[TALLY_PATH_MOST];
    bool fits;

    TALLY_TRY(tally_run_set(&m->run, "data", "jsonl"));
    TALLY_TRY(tally_config_resolve(&m->run));
    TALLY_TRY(tally_config_hold(&m->run, &fits));
    TALLY_TRY(tally_config_fit(m->run.config));
    TALLY_TRY(tally_tokens_read(&m->tokens, m->path));
    TALLY_TRY(tally_adapter_folder(m->run.options->adapter, adapter));
    if (*adapter) TALLY_TRY(tally_chat_adopt(&m->tokens, adapter));
    TALLY_SCOPED char *schema = tally_tokens_print(&m->tokens);

    m->schema = json_loads(schema, 0, NULL);
    return m->schema ? describe_rows(m) : TALLY_FAIL(MEMORY, "no memory for a schema");
}

/* Images and LIBSVM features. */
static void read_numbers(tally_inference *m)
{
    const json_t *shape = json_object_get(m->schema, "picture");
    tally_source *s = &m->source;

    for (size_t i = 0; i < 3; i++)
        s->shape[i] = (size_t)json_integer_value(json_array_get(shape, i));
    m->kind = shape ? TALLY_INPUT_IMAGE : TALLY_INPUT_FEATURES;
    s->features =
        shape ? s->shape[0] * s->shape[1] * s->shape[2]
              : (size_t)json_integer_value(json_object_get(m->schema, "features"));
    m->classes = json_incref(json_object_get(m->schema, "classes"));
    s->classes = json_array_size(m->classes);
}

static void read_labeled_texts(tally_inference *m)
{
    tally_source *s = &m->source;

    m->kind = TALLY_INPUT_LABELED_TEXT;
    s->features = s->shape[2] =
        (size_t)json_integer_value(json_object_get(m->schema, "length"));
    m->classes =
        json_incref(json_object_get(json_object_get(m->schema, "label"), "words"));
    s->classes = m->classes ? json_array_size(m->classes) : 1;
}

static tally_status read_schema(tally_inference *m)
{
    const json_t *label = json_object_get(m->schema, "label");
    const bool is_table = json_object_get(m->schema, "columns") != NULL;

    if (!is_table && !json_object_get(m->schema, "tokens")) {
        (json_object_get(m->schema, "texts") ? read_labeled_texts : read_numbers)(m);
        if (!label || m->source.classes > 1) return TALLY_OK;
        json_decref(m->classes);
        m->classes = NULL;
        return tally_column_parse(&m->table.target, label);
    }
    TALLY_SCOPED char *text = json_dumps(m->schema, JSON_COMPACT);
    if (!text) return TALLY_FAIL(MEMORY, "no memory for a schema");
    return is_table ? read_table(m, text) : read_text(m, text);
}

/* ---- the two steps ---- */

/* The program or plug-in that trained the run may have registered components of its own.  Only those
 * that define the model's inputs and outputs are needed here. */
static tally_status read_stored_options(tally_inference *m, const char *path)
{
    json_t *options = json_copy(json_object_get(m->description, "options"));
    json_auto_t *usable = json_pack("{s:o}", "options", options);

    if (!usable) return TALLY_FAIL(MEMORY, "no memory for the options of %s", path);
    for (const tally_option *o = tally_config_about.options; o->name; o++) {
        const tally_family *family = tally_settings_family(o->name);
        const char *spec = json_string_value(json_object_get(options, o->name));

        if (family && spec && !tally_spec_member(family, spec) &&
            !tally_config_field_is_of(o->name, "data model adapter loss compute task"))
            json_object_del(options, o->name);
    }
    return tally_config_read(&m->run, path, usable, NULL);
}

static tally_status read_options(tally_inference *m, const tally_inference_origin *o)
{
    const char *path = o->like ? o->like : o->path;

    m->is_published = !o->like && tally_pretrained_is_meant(path);
    if (m->is_published)
        TALLY_TRY(tally_description_of_published(&m->description, path, o->adapter));
    else if (o->model && o->data && tally_description_is_embedded(path))
        TALLY_TRY(tally_description_find(&m->description, path));
    else
        TALLY_TRY(tally_description_read(&m->description, path));
    if (!m->description) {
        TALLY_TRY(tally_run_set(&m->run, "model", o->model));
        return tally_run_set(&m->run, "data", o->data);
    }
    m->schema = json_incref(json_object_get(m->description, "schema"));
    json_object_del(m->description, "schema");
    return read_stored_options(m, path);
}

static tally_status move_base_model(tally_inference *m, const char *dir)
{
    const char *model = tally_description_option(m->description, "model");

    if (!m->is_published &&
        tally_spec_provides(&tally_model_family, model, "pretrained"))
        return tally_run_set(&m->run, "model.dir", dir);
    return TALLY_FAIL(
        OPTION, "--model names the base model of a fine-tuning run, and %s is none",
        m->path);
}

static tally_status describe(tally_inference **model,
                             const tally_inference_origin *origin)
{
    tally_inference *m = *model = calloc(1, sizeof *m);

    if (m) m->path = strdup(origin->path);
    if (!m || !m->path) return TALLY_FAIL(MEMORY, "no memory for %s", origin->path);
    m->source.ops = &sizes_only;
    TALLY_TRY(read_options(m, origin));
    if ((origin->adapter || origin->quantize) && !m->is_published)
        return TALLY_FAIL(OPTION, "--%s is for a Hugging Face folder, and %s is none",
                          origin->adapter ? "adapter" : "quantize", m->path);
    if (origin->quantize)
        TALLY_TRY(tally_run_set(&m->run, "model.quantize", origin->quantize));
    if (origin->adapter) TALLY_TRY(tally_run_set(&m->run, "adapter", origin->adapter));
    if (origin->base) TALLY_TRY(move_base_model(m, origin->base));
    if (m->is_published && !m->schema) return read_published(m);
    if (m->is_published)
        TALLY_TRY(tally_run_set(&m->run, "data",
                                json_object_get(m->schema, "texts") ? "labeled_text"
                                                                    : "pictures"));
    TALLY_TRY(tally_config_resolve(&m->run));
    TALLY_TRY(tally_base_model_find(&m->run));
    TALLY_TRY(tally_output_heads_check(m->run.options->trainer));
    return m->schema ? read_schema(m) : TALLY_OK;
}

/* A name on the Hub is its folder, and an adapter's folder its base model with that adapter. */
tally_status tally_inference_describe(tally_inference **model,
                                      const tally_inference_origin *origin)
{
    tally_inference_origin o = *origin;
    char folder[TALLY_PATH_MOST], base[TALLY_PATH_MOST];

    *model = NULL;
    TALLY_TRY(tally_hub_find(origin->path, folder));
    o.path = folder;
    if (o.adapter || o.like || !tally_is_adapter_folder(folder))
        return describe(model, &o);
    TALLY_TRY(o.base ? tally_hub_find(o.base, base)
                     : tally_adapter_find_base(folder, base));
    o.path = base;
    o.adapter = folder;
    o.base = NULL;
    return describe(model, &o);
}

/* Reads the weights of a published model, and of a PEFT adapter if one is named. */
static tally_status read_initial_weights(tally_inference *m)
{
    tally_objective *f = &m->logits.net;
    const tally_net *net = tally_tuned_net(f);
    const char *peft = net ? net->tuning->low_rank.init : NULL;

    TALLY_TRY(f->ops->init(f, 0, m->weights.w));
    return peft ? tally_peft_load(net, peft, m->weights.w) : TALLY_OK;
}

/* int16 approximates the float function, which eval and exports compute, and whether it is used
 * depends on the number of rows.  Pretrained models keep it for its speed. */
static const char *precision_of(const tally_config *o)
{
    const bool is_approximation =
        tally_spec_provides(&tally_precision_family, o->compute, "approximates_float");

    return is_approximation && !tally_spec_provides(&tally_model_family, o->model,
                                                    "pretrained_weights")
               ? "float"
               : o->compute;
}

tally_status tally_inference_load(tally_inference *m, const tally_source *s)
{
    const tally_config *o = m->run.options;
    tally_objective *net = &m->logits.net;
    char hash[TALLY_BASE_HASH_MOST];

    m->source = (tally_source){
        .ops = &sizes_only,
        .features = s->features,
        .classes = s->classes,
        .shape = {s->shape[0], s->shape[1], s->shape[2]},
        .labels = s->labels
    };
    TALLY_TRY(tally_output_heads_find(&m->heads, o->task, &m->source));
    TALLY_TRY(tally_logits_open(&m->logits, (net_options){.model = o->model,
                                                          .precision = precision_of(o),
                                                          .source = &m->heads.source,
                                                          .adapter = o->adapter,
                                                          .freeze = o->freeze}));
    if (o->base_hash) TALLY_TRY(tally_base_model_check(net, o->base_hash, hash));
    m->weights =
        (tally_checkpoint){.layout = &net->layout,
                           .w = tally_allocate(net->layout.length, sizeof(tally_real)),
                           .kept = &net->kept,
                           .buffers = net->buffers};
    if (!m->weights.w) return TALLY_FAIL(MEMORY, "no memory for the weights");
    if (m->is_published) return read_initial_weights(m);
    return tally_weights_read(m->path, net, &m->weights, m->warning, sizeof m->warning);
}

/* ---- the public functions ---- */

/* The data supplies the schema that a run lacks, or completes one that has no sizes. */
static tally_status load(tally_inference *m)
{
    __attribute__((cleanup(tally_source_close))) tally_source data = {0};

    assert(m && m->run.options);
    if (m->schema && (m->kind != TALLY_INPUT_FEATURES || m->source.features))
        return tally_inference_load(m, &m->source);
    TALLY_SCOPED char *stored = m->schema ? json_dumps(m->schema, JSON_COMPACT) : NULL;

    if (m->schema && !stored) return TALLY_FAIL(MEMORY, "no memory for a schema");
    TALLY_TRY(tally_source_open_as(&data, m->run.options->data, stored ? stored : ""));
    if (!data.schema || !*data.schema) return tally_inference_load(m, &data);
    json_decref(m->schema);
    m->schema = json_loads(data.schema, 0, NULL);
    if (!m->schema) return TALLY_FAIL(MEMORY, "no memory for a schema");
    TALLY_TRY(read_schema(m));
    return tally_inference_load(m, &m->source);
}

tally_status tally_inference_open_from(tally_inference **model,
                                       const tally_inference_origin *origin)
{
    tally_status status = tally_inference_describe(model, origin);

    if (!status) status = load(*model);
    if (!status) status = tally_inference_fill_info(*model);
    if (!status) return TALLY_OK;
    tally_inference_close(*model);
    *model = NULL;
    return status;
}

tally_status tally_inference_open(tally_inference **model, const char *path,
                                  const char *like)
{
    return tally_inference_open_from(
        model, &(tally_inference_origin){.path = path, .like = like});
}

void tally_inference_close(tally_inference *model)
{
    if (!model) return;
    tally_inference_close_row_reader(model);
    free(model->schema_text);
    free(model->name_text);
    free(model->names);
    free(model->columns);
    free(model->encoding);
    free(model->weights.w);
    tally_logits_close(&model->logits);
    tally_tokens_close(&model->tokens);
    tally_text_encoder_close(&model->text_encoder);
    tally_schema_close(&model->table);
    tally_config_close(&model->run);
    json_decref(model->classes);
    json_decref(model->schema);
    json_decref(model->description);
    free(model->path);
    free(model);
}

const char *tally_inference_warning(const tally_inference *model)
{
    return model->warning;
}
