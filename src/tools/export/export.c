/* export.c — chooses the format of an export, and prepares its metadata.
 *
 *     "classes"   their names
 *     "schema"    what the data meant: columns, categories, normalization
 *     "tally"     the run: model, loss, data
 *
 * With these, tally_inference_open and `tally eval` need nothing but a .safetensors file. */

#include "tools/export/export.h"

#include "base/allocation.h"
#include "base/declaration.h"
#include "data/split/fingerprints.h"
#include "model/precision/precision.h"
#include "model/pretrained/pretrained.h"
#include "model/tuning/tuning.h"
#include "run/checkpoint/checked_json.h"
#include "run/checkpoint/rewind/location.h"
#include "run/checkpoint/rewind/outputs.h"
#include "run/weights/portable_paths.h"
#include "run/weights/torch.h"
#include "tools/export/columns.h"

#include <stdio.h>
#include <string.h>

/* The names of the formats, in the order of export_format. */
static const char *const formats[] = {"safetensors", "onnx", "gguf", "hf", "peft"};

enum { FORMATS = sizeof formats / sizeof *formats };

static tally_status parse_format(export_request *r, const export_arguments *a)
{
    const char *dot = strrchr(a->path, '.'),
               *extension = dot && dot > a->path ? dot + 1 : "";
    size_t named = 0, implied = 0;

    while (implied < EXPORT_HUGGING_FACE && strcmp(extension, formats[implied]) != 0)
        implied++;
    while (a->format && named < FORMATS && strcmp(a->format, formats[named]) != 0)
        named++;
    const bool is_file = implied < EXPORT_HUGGING_FACE;

    r->format = (export_format)(a->format ? named : implied);
    if (named == FORMATS)
        return TALLY_FAIL(
            OPTION,
            "tally export: format=%s is not one of safetensors|onnx|gguf|hf|peft",
            a->format);
    if (!a->format && !is_file)
        return TALLY_FAIL(
            OPTION,
            "tally export writes .safetensors, .onnx or .gguf, not %s; for a "
            "folder add --format hf or --format peft",
            a->path);
    if (r->format == implied || (!is_file && r->format >= EXPORT_HUGGING_FACE))
        return TALLY_OK;
    return TALLY_FAIL(OPTION, "--format %s writes %s%s, not %s", a->format,
                      r->format < EXPORT_HUGGING_FACE ? "a file that ends in ."
                                                      : "a folder",
                      r->format < EXPORT_HUGGING_FACE ? a->format : "", a->path);
}

static tally_status parse_dtype(export_request *r, const char *dtype)
{
    static const char *const names[][2] = {
        [TALLY_STORED_F32] = {"float32",  "f32" },
        [TALLY_STORED_F16] = {"float16",  "f16" },
        [TALLY_STORED_BF16] = {"bfloat16", "bf16"}
    };

    if (r->format != EXPORT_GGUF && r->format != EXPORT_HUGGING_FACE)
        return TALLY_FAIL(OPTION, "--dtype is for .gguf and --format hf, not %s",
                          formats[r->format]);
    r->has_type = true;
    for (r->type = TALLY_STORED_F32; r->type <= TALLY_STORED_BF16; r->type++)
        if (strcmp(dtype, names[r->type][0]) == 0 ||
            strcmp(dtype, names[r->type][1]) == 0)
            return TALLY_OK;
    return TALLY_FAIL(OPTION,
                      "tally export: dtype=%s is not one of float32|float16|bfloat16; "
                      "llama-quantize makes smaller GGUF files",
                      dtype);
}

tally_status export_parse(export_request *r, const export_arguments *a)
{
    *r = (export_request){a->path,
                          .torch_names = !a->names || strcmp(a->names, "torch") == 0};
    TALLY_TRY(parse_format(r, a));
    if (a->names && r->format != EXPORT_SAFETENSORS)
        return TALLY_FAIL(OPTION, "--names is for .safetensors, not %s", a->path);
    if (!r->torch_names && strcmp(a->names, "tally") != 0)
        return TALLY_FAIL(OPTION, "tally export: names=%s is not one of torch|tally",
                          a->names);
    return a->dtype ? parse_dtype(r, a->dtype) : TALLY_OK;
}

/* *labels <- those that tally.train was given, as the text of its file; NULL for any other run. */
static tally_status read_python_labels(const tally_inference *m, json_t **labels)
{
    char run[TALLY_PATH_MOST], path[TALLY_PATH_MOST];
    TALLY_SCOPED char *text = NULL;
    tally_status status = TALLY_OK;
    bool exists;
    size_t n = 0;

    if (!location_find_run(m->path, run, path, &status))
        snprintf(run, sizeof run, "%s", m->path);
    TALLY_TRY(status);
    TALLY_TRY(tally_path(path, "%s/python-labels.json", run));
    TALLY_TRY(tally_file_look(path, &exists, NULL));
    if (exists) TALLY_TRY(tally_file_read(path, SIZE_MAX / 2, &text, &n));
    *labels = exists ? json_stringn(text, n)
                     : json_incref(json_object_get(m->description, "python_labels"));
    return TALLY_OK;
}

/* names: separated by spaces. */
static void copy_keys(json_t *to, const json_t *from, const char *names)
{
    tally_substring rest = {names, strlen(names)}, name;

    while (tally_substring_next(&rest, &name))
        json_object_setn_new(to, name.at, name.length,
                             json_copy(json_object_getn(from, name.at, name.length)));
}

static tally_status describe(const tally_inference *m, char **text)
{
    const json_t *options = json_object_get(m->description, "options");
    json_t *labels = NULL;

    TALLY_TRY(read_python_labels(m, &labels));
    json_t *kept = json_object();

    copy_keys(kept, options, "data model loss compute batch seed validate base_hash");
    if (m->heads.kind != TALLY_HEADS_PLAIN) /* they decide the size of the output */
        copy_keys(kept, options, "trainer task");
    json_auto_t *json = json_pack("{s:O, s:o, s:i}", "format",
                                  json_object_get(m->description, "format"), "options",
                                  kept, TALLY_TORCH_ORDER_KEY, TALLY_TORCH_ORDER);

    /* These tell which samples the model has been trained on. */
    copy_keys(json, m->description, "held_out blocks validates continues_split files");
    if (json_object_get(json, "blocks")) copy_keys(kept, options, "shards");
    json_object_set_new(json, "python_labels", labels);
    TALLY_TRY(portable_description(json));
    return json ? tally_checked_json_print(json, text)
                : TALLY_FAIL(MEMORY, "no memory for a description");
}

static tally_status export_file(tally_inference *model, const export_request *r)
{
    if (tally_pretrained_classifies(tally_net_of(&model->logits.net)->pretrained) &&
        r->format != EXPORT_ONNX)
        return TALLY_FAIL(
            UNSUPPORTED,
            "%s is a published classifier; --format hf writes its weights as safetensors, with their names",
            model->path);
    if (tally_tuned_net(&model->logits.net) && r->format != EXPORT_ONNX)
        return TALLY_FAIL(
            UNSUPPORTED,
            "%s has frozen tensors, which stay in their files; export it as .gguf or .onnx, "
            "or with --format hf or --format peft",
            model->path);
    json_auto_t *portable = json_deep_copy(model->schema);

    json_object_del(
        portable,
        TALLY_SAMPLES_KEY); /* it would reveal which samples were trained on */
    TALLY_TRY(portable_schema(portable));
    TALLY_SCOPED char *description = NULL;
    TALLY_SCOPED char *classes =
        model->classes ? json_dumps(model->classes, JSON_COMPACT) : NULL;
    TALLY_SCOPED char *schema = r->format == EXPORT_ONNX
                                    ? onnx_print_schema(&model->table, portable)
                                    : json_dumps(portable, JSON_COMPACT);

    if ((model->classes && !classes) || (model->schema && !schema))
        return TALLY_FAIL(MEMORY, "no memory for the metadata");
    TALLY_TRY(describe(model, &description));
    const export_metadata metadata = {description, classes ? classes : "[]", schema};

    if (r->format == EXPORT_ONNX)
        onnx_warn_of_missing(&model->table, model->warning, sizeof model->warning);
    return r->format == EXPORT_ONNX
               ? export_onnx(model, &metadata, r->path)
               : export_safetensors(model, &metadata, r->path, r->torch_names);
}

tally_status export_model(tally_inference *model, const export_request *r)
{
    model->warning[0] = '\0';
    TALLY_TRY(outputs_check(r->path, model->description));
    TALLY_TRY(outputs_check_value(r->path, model->path));
    TALLY_TRY(outputs_check_option(r->path, "model", model->run.options->model));
    TALLY_TRY(outputs_check_option(r->path, "adapter", model->run.options->adapter));
    tally_status status = r->format >= EXPORT_GGUF ? export_language_model(model, r)
                                                   : export_file(model, r);
    const char *precision = model->run.options->compute;

    if (!status && export_features_before_embedding(model))
        snprintf(
            model->warning, sizeof model->warning,
            "an embedding of the edges follows the %zu propagated features, and rows without it are predicted worse; --data.edge_embedding false trains without one",
            export_features_before_embedding(model));
    /* int16 is closer to float than the bf16 in which other programs run such models. */
    if (!status && !model->warning[0] &&
        !tally_spec_provides(&tally_precision_family, precision, "full_precision") &&
        strcmp(precision, tally_precision_int16.about.name) != 0)
        snprintf(
            model->warning, sizeof model->warning,
            "this run rounds its matrix multiplications (--precision); other programs "
            "compute with the exported weights in 32 bits, as --precision float does");
    return status;
}

tally_status tally_inference_export(tally_inference *model, const char *path,
                                    const char *names)
{
    export_request request;

    model->warning[0] = '\0';
    TALLY_TRY(export_parse(&request, &(export_arguments){path, .names = names}));
    return export_model(model, &request);
}

tally_status tally_inference_remove_paths(const char *folder)
{
    char path[TALLY_PATH_MOST];
    TALLY_SCOPED char *text = NULL;
    size_t n;

    TALLY_TRY(tally_path(path, "%s/manifest.json", folder));
    TALLY_TRY(tally_file_read(path, SIZE_MAX / 2, &text, &n));
    json_auto_t *manifest = json_loadb(text, n, 0, NULL);
    json_t *copy = json_object_get(manifest, "run"); /* that of a checkpoint */

    if (!json_is_object(manifest))
        return TALLY_FAIL(FORMAT, "%s is not a JSON object", path);
    json_object_del(manifest, "manifest"); /* the checksum */
    if (json_is_object(copy) || json_object_get(manifest, "options"))
        TALLY_TRY(portable_description(json_is_object(copy) ? copy : manifest));
    return tally_checked_json_write(manifest, folder);
}
