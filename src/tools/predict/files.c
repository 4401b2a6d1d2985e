/* files.c — the files that the input of `tally predict` stands for. */

#include "base/text.h"
#include "data/files/record.h"
#include "tools/predict/input.h"

#include <fcntl.h>
#include <string.h>
#include <unistd.h>
#include <xxhash.h>

tally_status predict_input_list(predict_input *r, const char *path,
                                const char *extensions)
{
    __attribute__((cleanup(tally_example_files_close))) tally_example_files f = {0};
    size_t used = strlen(r->omissions);
    char names[TALLY_NAME_LIST_TEXT_MAX];

    if (!extensions && !tally_folder_has_examples(path, true) &&
        tally_folder_has_parts(path, ".npy .npz"))
        extensions = ".npy .npz";
    TALLY_TRY(tally_input_parts_find(&f, path, extensions));
    const tally_split split = f.of[TALLY_TEST].count ? TALLY_TEST : TALLY_TRAIN;
    const tally_file_list *l = &f.of[split];

    for (size_t i = 0; i < l->count; i++)
        TALLY_TRY(tally_file_list_add(&r->files, l->path[i]));
    if (!*r->files.partitions)
        memcpy(r->files.partitions, l->partitions, sizeof l->partitions);
    if (split == TALLY_TEST || f.of[TALLY_VALIDATE].count)
        tally_text_append(r->omissions, sizeof r->omissions, &used,
                          "; only the %s split of %s", tally_split_words[split], path);
    if (split == TALLY_TEST && f.is_train_unnamed && tally_file_record_get())
        tally_warnings_add(
            &tally_file_record_get()->warnings,
            "only the test files of %s are predicted; to predict %s too, name the files",
            path, *f.of[TALLY_TRAIN].path);
    if (f.left_out.count)
        tally_text_append(r->omissions, sizeof r->omissions, &used, "; not read: %s",
                          tally_name_list_print(&f.left_out, 2, names));
    r->is_stdin |= strcmp(path, "-") == 0;
    return TALLY_OK;
}

tally_status predict_input_list_rows(predict_input *r, const predict_request *a,
                                     const char *path)
{
    if (!a->count) TALLY_TRY(predict_input_list(r, path, NULL));
    for (size_t i = 0; i < a->count; i++)
        TALLY_TRY(predict_input_list(r, a->files[i], NULL));
    r->parts = r->files.count;
    return TALLY_OK;
}

static uint64_t sample_file(const char *path, uint64_t seed)
{
    const int file = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    char middle[4096];

    if (file < 0) return seed;
    const off_t size = lseek(file, 0, SEEK_END);
    const ssize_t n = pread(file, middle, sizeof middle, size / 2);

    close(file);
    return XXH3_64bits_withSeed(middle, n > 0 ? (size_t)n : 0, seed + (uint64_t)size);
}

uint64_t predict_input_fingerprint(const predict_input *r)
{
    uint64_t hash = r->source.hash;

    for (size_t i = 0; i < r->files.count; i++) {
        const char *path = r->files.path[i], *name = basename(path);

        hash = XXH3_64bits_withSeed(name, strlen(name), hash);
        if (i % (r->files.count / r->parts) == 0) hash = sample_file(path, hash);
    }
    return hash;
}
