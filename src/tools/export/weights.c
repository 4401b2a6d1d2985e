/* weights.c — a trained model as a file of named tensors, in the format safetensors.
 *
 *     tensors      as a run folder has them, or as PyTorch would: run/weights/torch.c
 *     metadata     "classes"   their names, as JSON
 *                  "schema"    what the data meant: columns, words, scaling
 *                  "tally"     the run: model, loss, data
 *
 * With these `tally predict` and `tally eval` need nothing but the file. */

#include "tools/export/weights.h"

#include "run/checkpoint/checked_json.h"
#include "run/checkpoint/description.h"
#include "run/weights/safetensors.h"
#include "run/weights/torch.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* ---- what it is ---- */

tally_status export_describe(const export_saved *s, char **text)
{
    static const char *const needed[] = {"data",  "model", "loss",    "compute",
                                         "batch", "seed",  "validate"};
    const json_t *options = json_object_get(s->description, "options");
    json_t *few = json_object();

    for (size_t i = 0; i < sizeof needed / sizeof *needed; i++) {
        json_t *value = json_object_get(options, needed[i]);

        if (value) json_object_set(few, needed[i], value);
    }
    if (s->heads.kind != TALLY_HEADS_PLAIN) /* it decides the size of the output */
        json_object_set(few, "trainer", json_object_get(options, "trainer"));
    json_t *json = json_pack("{s:O, s:o, s:i}", "format",
                             json_object_get(s->description, "format"), "options", few,
                             TALLY_TORCH_ORDER_KEY, TALLY_TORCH_ORDER);
    json_t *held_out = json_object_get(s->description, "held_out");

    if (held_out) json_object_set(json, "held_out", held_out);
    tally_status status = json ? tally_checked_json_print(json, text)
                               : TALLY_FAIL(MEMORY, "no memory for a description");
    json_decref(json);
    return status;
}

/* ---- tensors ---- */

typedef struct tensors {
    tally_torch_model model;
    tally_array *array; /* owned, as is `turned` */
    tally_real *turned; /* values in another order */
    size_t count;
} tensors;

static tally_array take_own(const tally_torch_tensor *t)
{
    return (tally_array){t->own->name,
                         TALLY_REAL_DTYPE,
                         t->own->dimensions,
                         t->own->shape,
                         t->at,
                         t->own->span.count * sizeof *t->at};
}

static tally_array turn(const tally_torch_tensor *t, tally_real *to)
{
    for (size_t i = 0; i < t->own->span.count; i++)
        to[i] = t->at[tally_torch_index(t, i)];
    return (tally_array){t->name,
                         TALLY_REAL_DTYPE,
                         t->dimensions,
                         t->shape,
                         to,
                         t->own->span.count * sizeof *to};
}

static tally_status gather(const export_saved *s, bool torch, tensors *t)
{
    size_t used = 0, all = s->model.layout.length + s->model.kept.length;

    TALLY_TRY(tally_torch_open(&t->model, &s->what, &s->model));
    if (torch) TALLY_TRY(tally_torch_permute(&t->model));
    t->array = calloc(t->model.count + 1, sizeof *t->array);
    t->turned = tally_allocate(all, sizeof *t->turned);
    if (!t->array || !t->turned)
        return TALLY_FAIL(MEMORY, "no memory for %zu tensors", t->model.count);
    for (size_t i = 0; i < t->model.count; i++) {
        const tally_torch_tensor *as = &t->model.tensors[i];

        if (torch && strcmp(as->name, "loss_scale") == 0) continue; /* no module's */
        t->array[t->count++] = torch ? turn(as, t->turned + used) : take_own(as);
        used += as->own->span.count;
    }
    return TALLY_OK;
}

/* ---- the file ---- */

static tally_status write_file(const export_saved *s, const char *path, bool torch,
                               const char *description, const tensors *t)
{
    char step[24];
    char *classes = s->classes ? json_dumps(s->classes, JSON_COMPACT) : strdup("[]");
    char *schema = s->schema ? json_dumps(s->schema, JSON_COMPACT) : strdup("");
    const char *const metadata[] = {"format",
                                    torch ? "pt" : "tally",
                                    TALLY_DESCRIPTION_KEY,
                                    description,
                                    "step",
                                    step,
                                    "classes",
                                    classes,
                                    schema && *schema ? "schema" : NULL,
                                    schema,
                                    NULL};
    void *bytes = NULL;
    size_t n = 0;

    snprintf(step, sizeof step, "%" PRIu64, s->what.step);
    tally_status status =
        classes && schema
            ? tally_safetensors_pack(t->array, t->count, metadata, &bytes, &n)
            : TALLY_FAIL(MEMORY, "no memory for the metadata");

    if (!status) status = tally_file_replace(path, bytes, n);
    free(bytes);
    free(schema);
    free(classes);
    return status;
}

tally_status export_weights(const export_saved *s, const char *path, bool torch)
{
    char *description = NULL;
    tensors t = {0};
    tally_status status = export_describe(s, &description);

    if (!status) status = gather(s, torch, &t);
    if (!status) status = write_file(s, path, torch, description, &t);
    tally_torch_close(&t.model);
    free(t.array);
    free(t.turned);
    free(description);
    return status;
}
