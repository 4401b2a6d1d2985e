/* export.c — chooses the format of an export, and prepares its metadata.
 *
 *     "classes"   their names
 *     "schema"    what the data meant: columns, categories, normalization
 *     "tally"     the run: model, loss, data
 *
 * With these, tally_inference_open and `tally eval` need nothing but a .safetensors file. */

#include "tools/export/export.h"

#include "base/declaration.h"
#include "run/checkpoint/checked_json.h"
#include "run/weights/torch.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static bool ends_in(const char *text, const char *end)
{
    size_t n = strlen(text), m = strlen(end);

    return n > m && strcmp(text + n - m, end) == 0;
}

tally_status export_check_arguments(const char *path, const char *names)
{
    if (!ends_in(path, ".safetensors") && !ends_in(path, ".onnx"))
        return TALLY_FAIL(OPTION, "tally export writes .safetensors or .onnx, not %s",
                          path);
    if (names && ends_in(path, ".onnx"))
        return TALLY_FAIL(OPTION, "--names is for .safetensors, not %s", path);
    if (names && strcmp(names, "torch") != 0 && strcmp(names, "tally") != 0)
        return TALLY_FAIL(OPTION, "tally export: names=%s is not one of torch|tally",
                          names);
    return TALLY_OK;
}

static tally_status describe(const tally_inference *m, char **text)
{
    static const char *const needed[] = {"data",  "model", "loss",    "compute",
                                         "batch", "seed",  "validate"};
    const json_t *options = json_object_get(m->description, "options");
    json_t *kept = json_object();

    for (size_t i = 0; i < sizeof needed / sizeof *needed; i++) {
        json_t *value = json_object_get(options, needed[i]);

        if (value) json_object_set(kept, needed[i], value);
    }
    if (m->heads.kind != TALLY_HEADS_PLAIN) { /* they decide the size of the output */
        json_object_set(kept, "trainer", json_object_get(options, "trainer"));
        json_object_set(kept, "task", json_object_get(options, "task"));
    }
    json_t *json = json_pack("{s:O, s:o, s:i}", "format",
                             json_object_get(m->description, "format"), "options", kept,
                             TALLY_TORCH_ORDER_KEY, TALLY_TORCH_ORDER);
    json_t *held_out = json_object_get(m->description, "held_out");

    if (held_out) json_object_set(json, "held_out", held_out);
    tally_status status = json ? tally_checked_json_print(json, text)
                               : TALLY_FAIL(MEMORY, "no memory for a description");
    json_decref(json);
    return status;
}

static tally_status print_metadata(const tally_inference *m, export_metadata *to)
{
    to->classes = m->classes ? json_dumps(m->classes, JSON_COMPACT) : strdup("[]");
    to->schema = m->schema ? json_dumps(m->schema, JSON_COMPACT) : NULL;
    if (!to->classes || (m->schema && !to->schema))
        return TALLY_FAIL(MEMORY, "no memory for the metadata");
    return describe(m, &to->description);
}

tally_status tally_inference_export(tally_inference *model, const char *path,
                                    const char *names)
{
    const bool torch = !names || strcmp(names, "torch") == 0;
    export_metadata metadata = {0};

    model->warning[0] = '\0';
    TALLY_TRY(export_check_arguments(path, names));
    tally_status status = print_metadata(model, &metadata);
    if (!status)
        status = ends_in(path, ".onnx")
                     ? export_onnx(model, &metadata, path)
                     : export_safetensors(model, &metadata, path, torch);
    free(metadata.description);
    free(metadata.classes);
    free(metadata.schema);
    if (!status && !tally_spec_provides(&tally_precision_family,
                                        model->run.options->compute, "full_precision"))
        snprintf(
            model->warning, sizeof model->warning,
            "this run rounds its matrix multiplications (--compute); other programs "
            "compute with the exported weights in 32 bits, as --compute float does");
    return status;
}
