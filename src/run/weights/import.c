/* import.c — weights from safetensors files, whoever wrote them.
 *
 *     files (weight_files.c) -> floating-point tensors (state_dict.c, gpt2_weights.c)
 *       -> pairs with the tensors of the model (match_tensors.c)
 *       -> values in Tally's order (torch_order.c)
 *
 * The metadata say which order the file has: Tally's own, the one that an export
 * names, or else PyTorch's. */

#include "run/weights/import.h"

#include "model/net.h"
#include "model/pretrained/pretrained.h"
#include "model/tuning/tuning.h"
#include "model/weights/weight_files.h"
#include "run/checkpoint/checkpoint.h"
#include "run/checkpoint/description.h"
#include "run/checkpoint/migrate.h"
#include "run/training/cycles.h"
#include "run/weights/gpt2_weights.h"
#include "run/weights/match_tensors.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

typedef struct importer {
    const char *path;
    tally_arena arena;
    tally_weight_files files;        /* unless the file is in memory */
    const tally_safetensors *header; /* whose metadata count */
    const tally_array *arrays;
    size_t count;
    tally_torch_model model;
    tally_state_dict file;
    tally_matching matching;
    const char *warning;     /* besides the matching's note; NULL: none */
    tally_checkpoint *stage; /* receives only its own tensors; NULL: all are read */
} importer;

static void close_import(importer *in)
{
    tally_torch_close(&in->model);
    tally_weight_files_close(&in->files);
    tally_arena_free(&in->arena);
}

#define SCOPED_IMPORTER __attribute__((cleanup(close_import))) importer

static tally_status map_files(importer *in)
{
    TALLY_TRY(tally_weight_files_read(&in->files, in->path));
    in->header = &in->files.files[0].tensors;
    in->arrays = in->files.arrays;
    in->count = in->files.count;
    return TALLY_OK;
}

/* ---- the order of values ---- */

static bool is_permuted(const tally_torch_tensor *t)
{
    return t->rows.channels > 0 || t->columns.channels > 0;
}

/* A run folder's names without its metadata leave the order open. */
static tally_status check_names(const importer *in)
{
    const char *own = NULL;
    bool permuted = false;

    for (size_t i = 0; i < in->model.count; i++) {
        const tally_torch_tensor *t = &in->model.tensors[i];
        const tally_state_tensor *from = in->matching.of[i];

        permuted = permuted || is_permuted(t);
        if (from && strcmp(from->name, t->name) != 0 &&
            strcmp(from->name, t->own->name) == 0)
            own = from->name;
    }
    if (!own || !permuted) return TALLY_OK;
    return TALLY_FAIL(
        MISMATCH,
        "%s has the names of a run folder, such as %s, but does not say how "
        "images are flattened: set the metadata key \"format\" to \"tally\" "
        "or \"pt\"",
        in->path, own);
}

static tally_status find_order(importer *in)
{
    const char *format = tally_safetensors_metadata(in->header, "format"),
               *description =
                   tally_safetensors_metadata(in->header, TALLY_DESCRIPTION_KEY);
    json_auto_t *json = json_loads(description, 0, NULL);

    if (format && strcmp(format, "tally") == 0) return TALLY_OK;
    TALLY_TRY(tally_migrate_description(json));
    const json_t *order = json_object_get(json, TALLY_TORCH_ORDER_KEY);
    const json_int_t version = order ? json_integer_value(order) : TALLY_TORCH_ORDER;

    if (version == 1) {
        tally_torch_permute_by_width(&in->model);
        return TALLY_OK;
    }
    if (version != TALLY_TORCH_ORDER)
        return TALLY_FAIL(
            FORMAT, "%s has \"%s\": %lld, of a newer Tally; this one reads up to %d",
            in->path, TALLY_TORCH_ORDER_KEY, (long long)version, TALLY_TORCH_ORDER);
    TALLY_TRY(tally_torch_permute(&in->model));
    return format ? TALLY_OK : check_names(in);
}

/* ---- all tensors ---- */

/* Where a pipeline stage has the tensor of that name; NULL: in another stage. */
static tally_real *find_in_stage(const tally_checkpoint *stage, const char *name)
{
    const tally_layout *layouts[] = {stage->layout, stage->kept};
    tally_real *const values[] = {stage->w, stage->buffers};

    for (size_t k = 0; k < 2; k++)
        for (size_t i = 0; i < layouts[k]->count; i++)
            if (strcmp(layouts[k]->tensors[i].name, name) == 0)
                return values[k] + layouts[k]->tensors[i].span.first;
    return NULL;
}

static void fill(const tally_torch_tensor *t, const tally_state_tensor *from)
{
    if (!t->at || (!from && tally_matching_is_counter(t))) return;
    for (size_t i = 0; i < t->own->span.count; i++)
        t->at[tally_torch_index(t, i)] = from ? tally_state_value(from, i) : 0;
}

static tally_status match(importer *in, const tally_objective *net,
                          const tally_checkpoint *what)
{
    static const tally_objective no_layers;

    /* The layers of a network with frozen tensors do not describe its flat vector. */
    TALLY_TRY(
        tally_torch_open(&in->model, what, tally_tuned_net(net) ? &no_layers : net));
    TALLY_TRY(
        tally_state_dict_open(&in->file, &in->arena, in->path, in->arrays, in->count));
    bool hugging_face = false;

    TALLY_TRY(tally_gpt2_rename(&in->file, &in->model, &hugging_face));
    TALLY_TRY(tally_matching_find(&in->matching, &in->arena, in->path, &in->file,
                                  &in->model));
    if (hugging_face) TALLY_TRY(tally_gpt2_check(in->path, &in->model, &in->warning));
    return find_order(in);
}

static tally_status import_tensors(importer *in, const tally_objective *net,
                                   tally_checkpoint *what, char *warning, size_t most)
{
    const char *step = tally_safetensors_metadata(in->header, "step");
    const char *note = in->matching.note;

    if (most) warning[0] = '\0';
    TALLY_TRY(match(in, net, what));
    for (size_t i = 0; i < in->model.count; i++) {
        tally_torch_tensor *t = &in->model.tensors[i];

        if (in->stage) t->at = find_in_stage(in->stage, t->own->name);
        fill(t, in->matching.of[i]);
    }
    if (step) what->step = strtoull(step, NULL, 10);
    if (in->warning || note[0])
        snprintf(warning, most, "%s: %s%s%s", in->path, in->warning ? in->warning : "",
                 in->warning && note[0] ? "; " : "", note);
    return TALLY_OK;
}

tally_status tally_weights_parse(const char *path, const void *bytes, size_t n,
                                 const tally_objective *net, tally_checkpoint *what,
                                 char *warning, size_t most)
{
    TALLY_SCOPED_SAFETENSORS file = {0};

    TALLY_TRY(tally_safetensors_parse(&file, path, bytes, n));
    SCOPED_IMPORTER in = {
        .path = path, .header = &file, .arrays = file.arrays, .count = file.count};

    return import_tensors(&in, net, what, warning, most);
}

tally_status tally_weights_read_stage(const char *path, const tally_objective *whole,
                                      tally_checkpoint *stage, char *warning,
                                      size_t most)
{
    tally_checkpoint what = {.layout = &whole->layout, .kept = &whole->kept};
    SCOPED_IMPORTER in = {.path = path, .stage = stage};

    TALLY_TRY(map_files(&in));
    return import_tensors(&in, whole, &what, warning, most);
}

/* what->step is that of the checkpoint that was read from path. */
static tally_status find_step_of_weights(const char *path, tally_checkpoint *what)
{
    char below[TALLY_PATH_MOST];
    bool is_checkpoint;

    TALLY_TRY(tally_checkpoint_is_at(path, &is_checkpoint));
    TALLY_TRY(tally_checkpoint_path(below, path, what->step, ""));
    what->step = cycles_step_of_weights(is_checkpoint ? path : below, what->step);
    return TALLY_OK;
}

tally_status tally_weights_read(const char *path, const tally_objective *net,
                                tally_checkpoint *what, char *warning, size_t most)
{
    if (tally_pretrained_is_folder(path))
        return TALLY_FAIL(
            OPTION, "%s holds a published model, not a run; give it to --model", path);
    if (!tally_description_is_embedded(path)) {
        const tally_net *layers = net ? tally_net_of(net) : NULL;
        char left[512] = "";

        if (layers && (layers->before || layers->after)) what->stage_net = layers;
        TALLY_TRY(tally_folder_weights(path, what, left, sizeof left));
        snprintf(warning, most, "%s%s", left[0] ? "skipped newer checkpoints: " : "",
                 left);
        return find_step_of_weights(path, what);
    }
    SCOPED_IMPORTER in = {.path = path};

    TALLY_TRY(map_files(&in));
    return import_tensors(&in, net, what, warning, most);
}

/* ---- the inverse ---- */

tally_status tally_weights_write_like(const char *path, const char *like,
                                      const tally_objective *net,
                                      const tally_checkpoint *what)
{
    const tally_checkpoint weights = {.layout = what->layout, .w = what->w};
    SCOPED_IMPORTER in = {.path = like};
    tally_array *arrays =
        tally_arena_allocate(&in.arena, what->layout->count, sizeof *arrays);
    tally_real *values =
        tally_arena_allocate(&in.arena, what->layout->length, sizeof *values);

    TALLY_TRY(map_files(&in));
    TALLY_TRY(tally_arena_check(&in.arena, "the weights of %s", path));
    TALLY_TRY(match(&in, net, &weights));
    const char *format = tally_safetensors_metadata(in.header, "format");
    const char *const metadata[] = {"format", format ? format : "pt", NULL};
    TALLY_SCOPED void *bytes = NULL;
    size_t count = 0, n = 0;

    for (size_t k = 0; k < in.model.count; k++) {
        const tally_torch_tensor *t = &in.model.tensors[k];
        const tally_state_tensor *as = in.matching.of[k];
        tally_real *to = values + t->own->span.first;

        if (!as) continue;
        for (size_t i = 0; i < t->own->span.count; i++)
            to[tally_state_index(as, i)] = t->at[tally_torch_index(t, i)];
        arrays[count++] = (tally_array){as->array->name,
                                        TALLY_REAL_DTYPE,
                                        as->array->dimensions,
                                        as->array->shape,
                                        to,
                                        t->own->span.count * sizeof *to};
    }
    TALLY_TRY(tally_safetensors_pack(arrays, count, metadata, &bytes, &n));
    return tally_file_replace(path, bytes, n);
}
