/* metadata.c — the files in which the datasets library describes a folder.
 *
 *     state.json           the current shards of a split
 *     dataset_dict.json    the current splits
 *     README.md            the files of each split, and class names */

#include "data/rows/metadata.h"

#include "base/allocation.h"
#include "base/file.h"
#include "base/system/directory.h"
#include "data/io/decoder.h"
#include "data/io/file_name.h"
#include "data/json.h"
#include "data/python/python.h"

#include <stdio.h>

enum { CARD_BYTES_MAX = 64 << 20 };

/* Cuts the last name off the path, and returns whether a list in the file beside it lacks it. */
static bool is_unlisted(char *path, const char *file, const char *key)
{
    char *name = strrchr(path, '/'), index[TALLY_PATH_MOST];

    if (!name) return false;
    *name++ = '\0';
    json_auto_t *json = NULL;

    if (tally_exists_in(path, file) &&
        (tally_path(index, "%s/%s", path, file) || tally_json_read(index, 0, &json)))
        tally_error_clear();
    const json_t *list = json_object_get(json, key);

    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *entry = json_array_get(list, i);

        if (strcmp(name, json_is_string(entry)
                             ? json_string_value(entry)
                             : tally_json_text_at(entry, "filename")) == 0)
            return false;
    }
    return list != NULL;
}

bool tally_shard_is_stale(const char *path)
{
    char copy[TALLY_PATH_MOST];

    snprintf(copy, sizeof copy, "%s", path);
    return tally_name_ends_in(path, ".arrow") &&
           (is_unlisted(copy, "state.json", "_data_files") ||
            is_unlisted(copy, "dataset_dict.json", "splits"));
}

static bool is_card(const char *text)
{
    return strstr(text, "\nconfigs:") || strstr(text, "class_label:");
}

tally_status tally_card_read(const char *folder, json_t **card)
{
    __attribute__((cleanup(tally_python_close))) tally_python python = {0};
    TALLY_SCOPED char *bytes = NULL, *text = NULL;
    char path[TALLY_PATH_MOST];
    size_t n;

    TALLY_TRY(tally_path(path, "%s/README.md", folder));
    if (!tally_file_exists(path)) return TALLY_OK;
    TALLY_TRY(tally_file_read(path, CARD_BYTES_MAX, &bytes, &n));
    const tally_status status = tally_text_decode(path, bytes, n, &text, &n);

    /* Any other README.md need not be valid text. */
    if (text) text[tally_normalize_newlines(text, n)] = '\0';
    if (!is_card(text ? text : bytes)) {
        tally_error_clear();
        return TALLY_OK;
    }
    TALLY_TRY(status);
    TALLY_TRY(tally_python_open(&python, &tally_script_card, path));
    if (!tally_python_call(
            &python, json_pack("{s:s, s:s}", "folder", folder, "text", text), card))
        return TALLY_OK;
    return TALLY_FAIL(FORMAT, "%s: %s", path, tally_error_sentence());
}
