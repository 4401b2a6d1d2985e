/* files.c — copies the tokenizer of a model's folder. */

#include "data/text/tokenizer/files.h"

#include "base/file.h"

#include <dirent.h>
#include <stdlib.h>
#include <string.h>

static const size_t file_bytes_max = (size_t)256 << 20;
static const char extension[] = ".jinja";

static int is_template(const struct dirent *e)
{
    const char *dot = strrchr(e->d_name, '.');

    return dot && dot > e->d_name && strcmp(dot, extension) == 0;
}

tally_status tally_template_files_visit(const char *folder,
                                        tally_template_visitor *visit, void *context)
{
    char below[TALLY_PATH_MOST], path[TALLY_PATH_MOST];
    struct dirent **entries = NULL;
    tally_status status = TALLY_OK;

    TALLY_TRY(tally_path(below, "%s/" TALLY_TEMPLATE_FOLDER, folder));
    const int count = scandir(below, &entries, is_template, versionsort);

    for (int i = 0; i < count; i++) {
        char *name = entries[i]->d_name;

        if (!status) status = tally_path(path, "%s/%s", below, name);
        *strrchr(name, '.') = '\0';
        if (!status) status = visit(context, name, path);
        free(entries[i]);
    }
    free(entries);
    return status;
}

static tally_status copy_template(void *folder, const char *name, const char *path)
{
    char target[TALLY_PATH_MOST];

    TALLY_TRY(tally_directory_make(folder));
    TALLY_TRY(tally_path(target, "%s/%s%s", (const char *)folder, name, extension));
    return tally_file_copy(path, target, file_bytes_max);
}

tally_status tally_tokenizer_files_copy(const char *from, const char *to)
{
    static const char *const names[] = {"tokenizer.json",
                                        "tokenizer_config.json",
                                        "special_tokens_map.json",
                                        "added_tokens.json",
                                        "vocab.json",
                                        "merges.txt",
                                        "vocab.txt",
                                        "tokenizer.model",
                                        "tokenizer.model.v3",
                                        "tekken.json",
                                        "chat_template.jinja",
                                        "chat_template.json"};
    char source[TALLY_PATH_MOST], target[TALLY_PATH_MOST];

    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        TALLY_TRY(tally_path(source, "%s/%s", from, names[i]));
        TALLY_TRY(tally_path(target, "%s/%s", to, names[i]));
        if (tally_file_exists(source))
            TALLY_TRY(tally_file_copy(source, target, file_bytes_max));
    }
    TALLY_TRY(tally_path(target, "%s/" TALLY_TEMPLATE_FOLDER, to));
    return tally_template_files_visit(from, copy_template, target);
}
