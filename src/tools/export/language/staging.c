/* staging.c — writes an export of a language model beside its destination, then renames it.
 *
 * The destination is therefore complete or unchanged.  A file is replaced; a folder that
 * has files is not, because it may be a model that Tally did not write. */

#include "base/status.h"
#include "data/text/tokenizer/files.h"
#include "run/checkpoint/rewind/location.h"
#include "tools/export/export.h"
#include "tools/export/language/language_model.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

/* Merging into 16 bits rounds much of an adapter's update away, above all in bfloat16. */
static tally_stored_type default_type(const language_model *lm, export_format format)
{
    const tally_stored base = lm->hf->tensors[0].values;

    return format == EXPORT_GGUF && base.at && tally_stored_size(base.type) == 2
               ? TALLY_STORED_F16
               : TALLY_STORED_F32;
}

static tally_status check_folder(const char *path)
{
    DIR *folder = opendir(path);
    size_t entries = 0;

    if (!folder && errno == ENOENT) return TALLY_OK;
    if (!folder) return TALLY_FAIL_ERRNO(errno, "cannot write the folder %s", path);
    while (entries <= 2 && readdir(folder))
        entries++;
    closedir(folder);
    if (entries <= 2) return TALLY_OK;
    return TALLY_FAIL(FILE, "the folder %s is not empty; remove it, or choose another",
                      path);
}

static tally_status write_staged(const language_model *lm, const export_request *r,
                                 const char *staged)
{
    const tally_stored_type type = r->has_type ? r->type : default_type(lm, r->format);

    if (r->format == EXPORT_GGUF) return export_gguf(lm, type, staged);
    TALLY_TRY(tally_directory_make(staged));
    TALLY_TRY(r->format == EXPORT_PEFT ? export_peft(lm, staged)
                                       : export_hugging_face(lm, type, staged));
    return tally_directory_sync(staged);
}

static tally_status write_and_rename(const language_model *lm, const export_request *r)
{
    char path[TALLY_PATH_MOST], staged[TALLY_PATH_MOST], above[TALLY_PATH_MOST];

    TALLY_TRY(tally_path(path, "%s", r->path));
    for (size_t n = strlen(path); n > 1 && path[n - 1] == '/';)
        path[--n] = '\0';
    if (r->format != EXPORT_GGUF) TALLY_TRY(check_folder(path));
    TALLY_TRY(location_check_folder(path));
    TALLY_TRY(tally_path(staged, "%s.partial-%ld", path, (long)getpid()));
    TALLY_TRY(tally_path_beside(above, path, "."));
    TALLY_TRY(tally_directory_make(above));
    tally_status status = write_staged(lm, r, staged);

    if (!status && rename(staged, path) != 0)
        status = TALLY_FAIL_ERRNO(errno, "cannot write %s", path);
    if (!status) return tally_directory_sync(above);
    if (unlink(staged) == 0) return status;
    if (tally_path(above, "%s/" TALLY_TEMPLATE_FOLDER, staged) == TALLY_OK)
        tally_directory_remove(above);
    tally_directory_remove(staged);
    return status;
}

tally_status export_language_model(tally_inference *m, const export_request *r)
{
    __attribute__((cleanup(language_model_close))) language_model lm = {0};

    TALLY_TRY(language_model_open(&lm, m));
    if (tally_pretrained_classifies(lm.hf) && r->format != EXPORT_HUGGING_FACE)
        return TALLY_FAIL(
            UNSUPPORTED,
            "%s is a classifier; export it with --format hf or as .onnx, which merge an adapter",
            m->path);
    return write_and_rename(&lm, r);
}
