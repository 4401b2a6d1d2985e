/* weight_files.c — the tensors of one safetensors file, or of the shards in an index.
 *
 * Hugging Face's save_pretrained splits a large model and writes an index beside the shards:
 *
 *     {"weight_map": {"wte.weight": "model-00001-of-00002.safetensors", ...}}
 *
 * The index and the shards must agree on where each tensor is. */

#include "model/weights/weight_files.h"

#include "base/status.h"
#include "base/system/mapped_files.h"
#include "data/json.h"

#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

bool tally_weight_files_is_index(const char *path)
{
    static const char suffix[] = ".index.json";
    size_t n = strlen(path), m = sizeof suffix - 1;

    return n >= m && strcmp(path + n - m, suffix) == 0;
}

bool tally_array_stored(const tally_array *a, tally_stored *values)
{
    static const char *const dtypes[] = {[TALLY_STORED_F32] = "F32",
                                         [TALLY_STORED_F16] = "F16",
                                         [TALLY_STORED_BF16] = "BF16",
                                         [TALLY_STORED_F64] = "F64"};

    for (tally_stored_type type = TALLY_STORED_F32; type <= TALLY_STORED_F64; type++) {
        *values = (tally_stored){a->data, type};
        if (strcmp(a->dtype, dtypes[type]) == 0) return true;
    }
    return false;
}

tally_status tally_path_beside(char *to, const char *path, const char *name)
{
    const char *slash = strrchr(path, '/');

    return tally_path(to, "%.*s%s", slash ? (int)(slash + 1 - path) : 0, path, name);
}

/* Opens without blocking, so that a FIFO is refused rather than waited for. */
static tally_status map_file(tally_weight_file *f, const char *path)
{
    const int descriptor = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    tally_status status = TALLY_OK;
    struct stat info;

    if (descriptor < 0)
        return TALLY_FAIL(FILE, "cannot open %s: %s", path, strerror(errno));
    if (fstat(descriptor, &info) != 0 || !S_ISREG(info.st_mode)) {
        status = TALLY_FAIL(FILE, "%s is not a regular file", path);
    } else if (info.st_size > 0) {
        void *at =
            mmap(NULL, (size_t)info.st_size, PROT_READ, MAP_PRIVATE, descriptor, 0);

        if (at == MAP_FAILED)
            status = TALLY_FAIL_ERRNO(errno, "cannot map %s", path);
        else
            status = tally_mapping_add((file_mapping){at, (size_t)info.st_size, path},
                                       descriptor);
        if (!status) *f = (tally_weight_file){at, (size_t)info.st_size};
    }
    close(descriptor);
    return status;
}

static tally_status add_file(tally_weight_files *w, const char *path)
{
    tally_weight_file *f = realloc(w->files, (w->file_count + 1) * sizeof *f);

    if (!f) return TALLY_FAIL(MEMORY, "no memory to read %s", path);
    w->files = f;
    f += w->file_count++;
    *f = (tally_weight_file){0};
    TALLY_TRY(map_file(f, path));
    TALLY_TRY(tally_safetensors_parse(&f->tensors, path, f->bytes, f->size));

    tally_array *all =
        realloc(w->arrays, (w->count + f->tensors.count + 1) * sizeof *all);
    if (!all) return TALLY_FAIL(MEMORY, "no memory for the tensors of %s", path);
    w->arrays = all;
    memcpy(all + w->count, f->tensors.arrays, f->tensors.count * sizeof *all);
    w->count += f->tensors.count;
    return TALLY_OK;
}

/* Reads a shard and replaces the entries of its tensors in the map by `true`. */
static tally_status add_shard(tally_weight_files *w, const char *index, json_t *map,
                              const char *shard)
{
    char path[TALLY_PATH_MOST];
    size_t first = w->count;
    const char *other;
    json_t *value;

    TALLY_TRY(tally_path_beside(path, index, shard));
    TALLY_TRY(add_file(w, path));
    for (size_t i = first; i < w->count; i++) {
        const char *name = w->arrays[i].name,
                   *listed = json_string_value(json_object_get(map, name));

        if (!listed || strcmp(listed, shard) != 0)
            return TALLY_FAIL(FORMAT, "%s has tensor %s, which %s does not list for it",
                              path, name, index);
    }
    for (size_t i = first; i < w->count; i++)
        json_object_set_new(map, w->arrays[i].name, json_true());
    json_object_foreach(map, other, value)
    {
        if (json_is_string(value) && strcmp(json_string_value(value), shard) == 0)
            return TALLY_FAIL(FORMAT,
                              "%s lists tensor %s in %s, which does not have it", index,
                              other, shard);
    }
    return TALLY_OK;
}

static tally_status add_shards(tally_weight_files *w, const char *index, json_t *map)
{
    const char *name;
    json_t *value;

    if (json_object_size(map) == 0)
        return TALLY_FAIL(FORMAT, "%s has no \"weight_map\" with tensors", index);
    json_object_foreach(map, name, value)
    {
        if (!json_is_string(value) || strchr(json_string_value(value), '/'))
            return TALLY_FAIL(FORMAT,
                              "%s: the shard of tensor %s is not the name of a file "
                              "beside the index",
                              index, name);
    }
    json_object_foreach(map, name, value)
    {
        char shard[TALLY_PATH_MOST];

        if (json_is_true(value)) continue;
        TALLY_TRY(tally_path(shard, "%s", json_string_value(value)));
        TALLY_TRY(add_shard(w, index, map, shard));
    }
    return TALLY_OK;
}

tally_status tally_weight_files_read(tally_weight_files *w, const char *path)
{
    json_auto_t *index = NULL;

    *w = (tally_weight_files){0};
    if (!tally_weight_files_is_index(path)) return add_file(w, path);
    TALLY_TRY(tally_json_read(path, JSON_REJECT_DUPLICATES, &index));
    return add_shards(w, path, json_object_get(index, "weight_map"));
}

void tally_weight_files_release(const tally_weight_files *w)
{
    for (size_t i = 0; i < w->file_count; i++)
        madvise(w->files[i].bytes, w->files[i].size, MADV_DONTNEED);
}

void tally_weight_files_close(tally_weight_files *w)
{
    for (size_t i = 0; i < w->file_count; i++) {
        tally_safetensors_close(&w->files[i].tensors);
        tally_mapping_remove(w->files[i].bytes);
    }
    free(w->files);
    free(w->arrays);
    *w = (tally_weight_files){0};
}
