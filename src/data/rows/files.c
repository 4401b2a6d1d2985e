/* files.c — the files of examples that a path stands for: a file, a pattern or a folder.
 *
 * A folder is read as the Hugging Face Hub and save_to_disk lay out a data set:
 *
 *     data/train-00000-of-00002.parquet     train/data-00000-of-00001.arrow     test.jsonl
 *
 * README.md, or else a word of a file's path, names its split.  Text files are read only if
 * there are no such shards, and only a whole name, as in train/ or test.txt, names their split. */

#include "data/rows/files.h"

#include "base/allocation.h"
#include "base/file.h"
#include "base/status.h"
#include "base/text.h"
#include "data/files/audit.h"
#include "data/files/record.h"
#include "data/files/split_words.h"
#include "data/io/file_name.h"
#include "data/json.h"
#include "data/rows/listing.h"
#include "data/rows/metadata.h"
#include "data/rows/partitions.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

typedef tally_named_split split;

void tally_example_files_close(tally_example_files *f)
{
    for (size_t i = 0; i < 3; i++)
        tally_file_list_close(&f->of[i]);
    tally_file_list_close(&f->unread);
    tally_file_list_close(&f->empty);
    json_decref(f->card);
}

/* ---- a folder ---- */

/* Whether a partition such as split=train divides the splits, unlike mode=train beside mode=bus. */
static bool names_splits(const tally_file_list *l, size_t root, tally_passage key)
{
    char value[32];
    tally_partition p;
    bool has_train = false;

    if (tally_partition_is_listed("split/", key)) return true;
    for (size_t i = 0; i < l->count; i++)
        for (const char *rest = l->path[i] + root; tally_partition_next(&rest, &p);) {
            if (p.key.n != key.n || memcmp(p.key.at, key.at, key.n) != 0) continue;
            snprintf(value, sizeof value, "%.*s", (int)p.value.n, p.value.at);
            if (tally_split_of_path(value, false) == UNNAMED) return false;
            has_train |= tally_split_of_path(value, false) == TRAIN;
        }
    return has_train;
}

/* Only folders after the first `root` bytes of a path are partitions. */
static tally_status find_partitions(tally_file_list *l, size_t root)
{
    char seen[sizeof l->partitions] = "";
    size_t used = 0, seen_used = 0;
    tally_partition p;

    for (size_t i = 0; i < l->count && !l->are_documents; i++)
        for (const char *rest = l->path[i] + root; tally_partition_next(&rest, &p);) {
            if (tally_partition_is_listed(seen, p.key)) continue;
            if (!tally_text_append(seen, sizeof seen, &seen_used, "%.*s/", (int)p.key.n,
                                   p.key.at))
                return TALLY_FAIL(FORMAT, "%s: too many partition columns", l->path[i]);
            if (!names_splits(l, root, p.key))
                tally_text_append(l->partitions, sizeof l->partitions, &used, "%.*s/",
                                  (int)p.key.n, p.key.at);
        }
    return TALLY_OK;
}

/* to <- the name without the folders that are columns. */
static void remove_partitions(const tally_file_list *l, const char *name,
                              char to[TALLY_PATH_MOST])
{
    size_t used = 0;
    tally_partition p;

    for (const char *rest = name; tally_partition_next(&rest, &p);) {
        if (!tally_partition_is_listed(l->partitions, p.key)) continue;
        tally_text_append(to, TALLY_PATH_MOST, &used, "%.*s", (int)(p.key.at - name),
                          name);
        name = rest;
    }
    tally_text_append(to, TALLY_PATH_MOST, &used, "%s", name);
}

/* The length of a shard's path up to its first partition, its number or its UUID.  In a folder such as
 * train/ the names of the files do not count. */
static int stem_length(const char *path, const char *folder)
{
    const char *name = strrchr(path, '/') + 1, *rest = path + strlen(folder);
    tally_partition p;

    if (tally_split_folder_length(rest) == name - rest && name > rest)
        return (int)(name - path);
    if (tally_partition_next(&rest, &p)) return (int)(p.value.at - path);
    return (int)((size_t)(name - path) + (strspn(name, "0123456789abcdef-") >= 32
                                              ? 0
                                              : strcspn(name, "0123456789")));
}

/* A data set may have several configurations or training splits, which are alternatives. */
static tally_status check_one_set(const tally_file_list *l, const char *folder)
{
    const char *first = l->path[0];
    const int n = stem_length(first, folder);

    for (size_t i = 1; i < l->count; i++)
        if (stem_length(l->path[i], folder) != n ||
            strncmp(l->path[i], first, (size_t)n) != 0)
            return TALLY_FAIL(
                OPTION,
                "%s has several training sets, such as %s and %s; name the "
                "files of one, as in --data 'jsonl:train=%.*s*'",
                folder, first, l->path[i], n, first);
    return TALLY_OK;
}

/* As in the datasets library, the name of a folder counts before that of a file. */
static split find_split(const tally_example_files *f, const char *path,
                        const char *name, const tally_file_list *all)
{
    const json_t *listed = json_object_get(f->card, "files");
    char folders[TALLY_PATH_MOST], plain[TALLY_PATH_MOST];

    if (tally_shard_is_stale(path) || (listed && !json_object_get(listed, name)))
        return UNUSED;
    if (*tally_json_text_at(listed, name))
        return tally_split_of_path(tally_json_text_at(listed, name), false);
    remove_partitions(all, name, plain);
    const char *slash = strrchr(plain, '/');

    snprintf(folders, sizeof folders, "%.*s", slash ? (int)(slash - plain) : 0, plain);
    return tally_split_of_path(folders, true) != UNNAMED
               ? tally_split_of_path(folders, true)
               : tally_split_of_path(plain, all->are_documents);
}

/* A split that is there in several formats is read in the most common one. */
static tally_status keep_one_format(tally_example_files *f, const tally_file_list *all,
                                    split *of, split s)
{
    static const char *const formats[] = {
        (".parquet .pq " TALLY_RARE_PARQUET_EXTENSIONS), ".arrow .feather",
        ".jsonl .ndjson .json", ".csv", ".tsv"};
    const char *best = NULL;

    for (size_t k = 0, max = 0; k < sizeof formats / sizeof *formats; k++) {
        size_t count = 0;

        for (size_t i = 0; i < all->count; i++)
            count += of[i] == s && tally_name_is_of(all->path[i], formats[k]);
        if (count <= max) continue;
        max = count;
        best = formats[k];
    }
    for (size_t i = 0; best && i < all->count; i++) {
        if (of[i] != s || tally_name_is_of(all->path[i], best)) continue;
        of[i] = UNUSED;
        TALLY_TRY(tally_file_list_add(&f->unread, all->path[i]));
    }
    return TALLY_OK;
}

static const char *name_in(const char *folder, const char *path)
{
    return path + strlen(folder) + (path[strlen(folder)] == '/');
}

/* role: the split for which the folder was named; UNNAMED: it is the input of a prediction. */
static tally_status choose_splits(tally_example_files *f, const tally_file_list *all,
                                  const char *folder, split role)
{
    TALLY_SCOPED split *of = tally_allocate(all->count, sizeof *of);
    split to[] = {TRAIN, VALIDATION, TEST, UNUSED, UNUSED, UNUSED};
    size_t count[UNUSED + 1] = {0};
    bool is_one_set = all->are_documents;

    if (!of) return TALLY_FAIL(MEMORY, "no memory to list %s", folder);
    for (size_t i = 0; i < all->count; i++) {
        const char *name = name_in(folder, all->path[i]);

        of[i] = find_split(f, all->path[i], name, all);
        count[of[i]]++;
        is_one_set |=
            strcmp(tally_json_text_at(json_object_get(f->card, "files"), name),
                   "train") == 0;
    }
    const split evaluation = count[TEST] && !count[VALIDATION] ? VALIDATION : TEST;

    for (size_t i = 0; i < all->count; i++)
        if (of[i] == EVALUATION) count[of[i] = evaluation]++;
    f->is_train_unnamed = !count[TRAIN] && count[UNNAMED];
    for (size_t i = 0; role == UNNAMED && f->is_train_unnamed && i < all->count; i++)
        if (of[i] < UNNAMED && tally_split_word_is_inner(name_in(folder, all->path[i])))
            of[i] = UNNAMED;
    for (split s = TRAIN; s < UNUSED; s++)
        TALLY_TRY(keep_one_format(f, all, of, s));
    if (!(count[TRAIN] + count[UNNAMED])) to[VALIDATION] = count[TEST] ? UNUSED : TEST;
    if (role == VALIDATION && count[VALIDATION] + count[TEST]) {
        to[TRAIN] = UNUSED;
        to[count[VALIDATION] ? VALIDATION : TEST] = TRAIN;
        is_one_set = true;
    } else if (!count[TRAIN])
        to[count[UNNAMED] ? UNNAMED : count[TEST] ? TEST : VALIDATION] = TRAIN;
    for (size_t i = 0; i < all->count; i++)
        if (to[of[i]] == UNUSED)
            tally_name_list_add(&f->left_out, name_in(folder, all->path[i]), NULL);
        else
            TALLY_TRY(tally_file_list_add(&f->of[to[of[i]]], all->path[i]));
    if (!f->of[TRAIN].count)
        return TALLY_FAIL(
            FILE, "%s lacks the files that its README.md or state.json lists", folder);
    return count[TRAIN] && !is_one_set ? check_one_set(&f->of[TRAIN], folder)
                                       : TALLY_OK;
}

static tally_status find_in_folder(tally_example_files *f, const char *folder,
                                   split role, const char *extensions)
{
    TALLY_SCOPED_LISTING l = {extensions};

    TALLY_TRY(tally_listing_read(&l, folder));
    tally_file_list *all = l.shards.count ? &l.shards : &l.texts;

    if (all->count == 0 && l.hidden.count)
        return TALLY_FAIL(FILE, "%s has only uncommitted parts, such as %s", folder,
                          name_in(folder, *l.hidden.path));
    if (all->count == 0 && l.empty.count)
        return TALLY_FAIL(FILE, "%s has only empty parts, such as %s", folder,
                          name_in(folder, *l.empty.path));
    if (all->count == 0)
        return TALLY_FAIL(FILE, "%s has no %s files", folder,
                          extensions ? extensions
                                     : "JSON Lines, Parquet, Arrow, CSV or text");
    TALLY_TRY(tally_card_read(folder, &f->card));
    f->is_folder = true;
    TALLY_TRY(find_partitions(all, strlen(folder)));
    for (size_t i = 0; i < 3; i++) {
        f->of[i].are_documents = all->are_documents;
        memcpy(f->of[i].partitions, all->partitions, sizeof all->partitions);
    }
    for (size_t i = 0; i < l.hidden.count; i++)
        tally_name_list_add(&f->left_out, name_in(folder, l.hidden.path[i]), NULL);
    for (size_t i = 0; l.shards.count && i < l.texts.count; i++)
        tally_name_list_add(&f->left_out, name_in(folder, l.texts.path[i]), NULL);
    TALLY_TRY(choose_splits(f, all, folder, role));
    tally_file_list_sort(&l.others);
    for (size_t i = 0; i < l.others.count; i++) {
        tally_name_list_add(&f->left_out, name_in(folder, l.others.path[i]), NULL);
        TALLY_TRY(tally_file_list_add(&f->unread, l.others.path[i]));
    }
    f->empty = l.empty;
    l.empty = (tally_file_list){0};
    return TALLY_OK;
}

/* ---- any path ---- */

static tally_status list(tally_example_files *f, const char *path, split role,
                         const char *extensions)
{
    struct stat facts;
    const bool exists = stat(path, &facts) == 0;

    *f = (tally_example_files){.has_parts = exists ? S_ISDIR(facts.st_mode)
                                                   : strpbrk(path, "*?[") != NULL};
    if (!f->has_parts) return tally_file_list_add(&f->of[TRAIN], path);
    if (exists) return find_in_folder(f, path, role, extensions);
    const char *slash = memrchr(path, '/', strcspn(path, "*?[\\"));

    TALLY_TRY(tally_file_list_match(&f->of[TRAIN], path));
    return find_partitions(&f->of[TRAIN], slash ? (size_t)(slash - path) : 0);
}

/* New files may make a folder unreadable, which does not matter to a run that has recorded its own. */
static tally_status find(tally_example_files *f, const char *path, split role,
                         const char *extensions)
{
    const tally_status status = list(f, path, role, extensions);
    tally_error error;
    bool is_restored;

    tally_error_save(&error);
    TALLY_TRY(tally_file_record_restore(path, f->of, false, &is_restored));
    if (is_restored || !status) {
        tally_error_clear();
        tally_files_audit(f);
        return TALLY_OK;
    }
    tally_error_restore(&error);
    return status;
}

tally_status tally_parts_find(tally_example_files *f, const char *const path[3],
                              const char *extensions)
{
    TALLY_TRY(find(f, path[TRAIN], TRAIN, extensions));
    TALLY_TRY(tally_file_record_add(path[TRAIN], f->of,
                                    1U << TRAIN |
                                        (path[VALIDATION] ? 0 : 1U << VALIDATION) |
                                        (path[TEST] ? 0 : 1U << TEST)));
    for (split s = VALIDATION; s <= TEST; s++) {
        __attribute__((cleanup(tally_example_files_close)))
        tally_example_files other = {0};
        split from = s;
        unsigned examined = 1U << s;

        if (!path[s]) continue;
        TALLY_TRY(find(&other, path[s], s, extensions));
        while (from > TRAIN && !other.of[from].count)
            examined |= 1U << --from;
        TALLY_TRY(tally_file_record_add(path[s], other.of, examined));
        tally_file_list_close(&f->of[s]);
        f->of[s] = other.of[from];
        other.of[from] = (tally_file_list){0};
    }
    return TALLY_OK;
}

tally_status tally_example_files_find(tally_example_files *f, const char *const path[3])
{
    return tally_parts_find(f, path, NULL);
}

tally_status tally_input_parts_find(tally_example_files *f, const char *path,
                                    const char *extensions)
{
    return find(f, path, UNNAMED, extensions);
}

void tally_example_files_describe(const tally_example_files *f, char *text,
                                  size_t capacity, size_t *used)
{
    char names[TALLY_NAME_LIST_TEXT_MAX];

    for (size_t i = 0; i < 3 && (f->is_folder || f->of[TRAIN].count > 1); i++)
        if (f->of[i].count)
            tally_text_append(text, capacity, used, "%s %zu %s file%s", i ? "," : ";",
                              f->of[i].count, tally_split_words[i],
                              tally_text_plural(f->of[i].count));
    if (f->left_out.count)
        tally_text_append(text, capacity, used, ", %zu other file%s left out: %s",
                          f->left_out.count, tally_text_plural(f->left_out.count),
                          tally_name_list_print(&f->left_out, 2, names));
}
