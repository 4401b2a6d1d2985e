/* weights.c — the weights of a trained model as a safetensors file: named and ordered as in
 * a checkpoint, or as in PyTorch (run/weights/torch.c). */

#include "base/allocation.h"
#include "model/weights/safetensors.h"
#include "run/checkpoint/description.h"
#include "run/weights/torch.h"
#include "tools/export/export.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

static tally_array as_in_checkpoint(const tally_torch_tensor *t)
{
    return (tally_array){t->own->name,
                         TALLY_REAL_DTYPE,
                         t->own->dimensions,
                         t->own->shape,
                         t->at,
                         t->own->span.count * sizeof *t->at};
}

static tally_array as_in_torch(const tally_torch_tensor *t, tally_real *to)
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

static tally_status write_file(const tally_inference *m,
                               const export_metadata *metadata, const char *path,
                               bool torch, const tally_array *arrays, size_t count)
{
    char step[24];
    const char *const pairs[] = {"format",
                                 torch ? "pt" : "tally",
                                 TALLY_DESCRIPTION_KEY,
                                 metadata->description,
                                 "step",
                                 step,
                                 "classes",
                                 metadata->classes,
                                 metadata->schema ? "schema" : NULL,
                                 metadata->schema,
                                 NULL};
    char fresh[TALLY_PATH_MOST];
    TALLY_SCOPED void *bytes = NULL;
    size_t n = 0;

    snprintf(step, sizeof step, "%" PRIu64, m->weights.step);
    TALLY_TRY(tally_safetensors_pack(arrays, count, pairs, &bytes, &n));
    TALLY_TRY(tally_path(fresh, "%s.partial-%ld", path, (long)getpid()));
    return tally_file_replace_pieces(path, fresh, &(tally_file_piece){bytes, n}, 1);
}

tally_status export_safetensors(const tally_inference *m,
                                const export_metadata *metadata, const char *path,
                                bool torch)
{
    const tally_objective *net = &m->logits.net;
    __attribute__((cleanup(tally_torch_close))) tally_torch_model model = {0};
    size_t count = 0, used = 0, all = net->layout.length + net->kept.length;

    TALLY_TRY(tally_torch_open(&model, &m->weights, net));
    if (torch) TALLY_TRY(tally_torch_permute(&model));
    TALLY_SCOPED tally_array *arrays = tally_allocate(model.count + 1, sizeof *arrays);
    TALLY_SCOPED tally_real *permuted = tally_allocate(all, sizeof *permuted);

    if (!arrays || !permuted)
        return TALLY_FAIL(MEMORY, "no memory for %zu tensors", model.count);
    for (size_t i = 0; i < model.count; i++) {
        const tally_torch_tensor *as = &model.tensors[i];

        if (torch && strcmp(as->name, "loss_scale") == 0)
            continue; /* no module has it */
        arrays[count++] =
            torch ? as_in_torch(as, permuted + used) : as_in_checkpoint(as);
        used += as->own->span.count;
    }
    return write_file(m, metadata, path, torch, arrays, count);
}
