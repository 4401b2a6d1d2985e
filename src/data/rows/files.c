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
#include "base/text.h"
#include "data/io/file_name.h"
#include "data/json.h"
#include "data/note.h"
#include "data/rows/metadata.h"

#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

enum { DEPTH_MAX = 8 };

typedef enum split {
    TRAIN,
    VALIDATION,
    TEST,
    UNNAMED,
    UNUSED
} split; /* extends tally_split */

const char *const tally_split_words[] = {"training", "validation", "test"};

static const char shards[] =
    ".jsonl .ndjson .json .parquet .pq .arrow .feather .csv .tsv",
                  texts[] = ".txt .text .md",
                  images[] = ".png .jpg .jpeg .bmp .tif .tiff .webp .gif";

bool tally_file_is_arrow(const char *path)
{
    char head[6] = "";
    const int file = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);

    if (file < 0) return false;
    const bool whole = pread(file, head, sizeof head, 0) == (ssize_t)sizeof head;

    close(file);
    return whole &&
           (memcmp(head, "PAR1\x15", 5) == 0 || memcmp(head, "ARROW1", 6) == 0 ||
            memcmp(head, "\xff\xff\xff\xff", 4) == 0);
}

/* ---- lists ---- */

static tally_status add(tally_file_list *l, const char *path)
{
    TALLY_TRY(
        tally_array_reserve(&l->path, &l->capacity, l->count + 1, sizeof *l->path));
    l->path[l->count] = strdup(path);
    if (!l->path[l->count]) return TALLY_FAIL(MEMORY, "no memory to list %s", path);
    l->count++;
    return TALLY_OK;
}

static void close_list(tally_file_list *l)
{
    for (size_t i = 0; i < l->count; i++)
        free(l->path[i]);
    free(l->path);
    *l = (tally_file_list){0};
}

static int compare_paths(const void *a, const void *b)
{
    return strverscmp(*(char *const *)a, *(char *const *)b);
}

static void sort(tally_file_list *l)
{
    if (l->count) qsort(l->path, l->count, sizeof *l->path, compare_paths);
}

void tally_example_files_close(tally_example_files *f)
{
    for (size_t i = 0; i < 3; i++)
        close_list(&f->of[i]);
    json_decref(f->card);
}

/* ---- a folder ---- */

typedef struct listing {
    tally_file_list shards, texts;
    bool stops_at_image, has_image;
} listing;

static void close_listing(listing *l)
{
    close_list(&l->shards);
    close_list(&l->texts);
}

/* Hidden, or a description of the data. */
static bool is_skipped(const char *name)
{
    static const char *const starts[] = {
        ".",          "__",           "README.",
        "LICENSE",    "dataset_info", "dataset_dict.json",
        "state.json", "cache-"};

    for (size_t i = 0; i < sizeof starts / sizeof *starts; i++)
        if (strncasecmp(name, starts[i], strlen(starts[i])) == 0)
            return *starts[i] != 'c' || tally_name_ends_in(name, ".arrow");
    return false;
}

static tally_status list_folder(listing *l, const char *folder, int depth);

static tally_status list_entry(listing *l, const char *folder, const char *name,
                               int depth)
{
    char path[TALLY_PATH_MOST];
    struct stat facts;

    if (is_skipped(name)) return TALLY_OK;
    l->has_image |= tally_name_ends_in(name, images);
    TALLY_TRY(tally_path(path, "%s%s%s", folder,
                         folder[strlen(folder) - 1] == '/' ? "" : "/", name));
    const bool is_shard = tally_name_is_of(name, shards),
               is_text = tally_name_is_of(name, texts);

    if (stat(path, &facts) != 0)
        return is_shard || is_text
                   ? TALLY_FAIL(FILE, "cannot open %s: %s", path, strerror(errno))
                   : TALLY_OK;
    if (S_ISDIR(facts.st_mode)) return list_folder(l, path, depth + 1);
    if (facts.st_size == 0 || !(is_shard || is_text)) return TALLY_OK;
    return add(is_shard ? &l->shards : &l->texts, path);
}

static tally_status list_folder(listing *l, const char *folder, int depth)
{
    tally_status status = TALLY_OK;

    if (depth > DEPTH_MAX)
        return TALLY_FAIL(FILE, "%s is more than %d folders deep", folder, DEPTH_MAX);
    DIR *entries = opendir(folder);

    if (!entries)
        return TALLY_FAIL(FILE, "cannot open %s: %s", folder, strerror(errno));
    for (const struct dirent *e; !status && !(l->stops_at_image && l->has_image) &&
                                 (e = readdir(entries)) != NULL;)
        status = list_entry(l, folder, e->d_name, depth);
    closedir(entries);
    return status;
}

bool tally_folder_has_examples(const char *path, bool is_table)
{
    __attribute__((cleanup(close_listing))) listing l = {.stops_at_image = true};

    if (list_folder(&l, path, 0) != TALLY_OK) tally_error_clear();
    for (size_t i = 0; !l.has_image && i < l.shards.count; i++)
        if (!tally_name_is_of(l.shards.path[i], is_table ? ".json" : ".csv .tsv .json"))
            return true;
    return false;
}

/* By the last word of the path that names one. */
static split split_of(const char *path, bool whole_names)
{
    static const struct {
        const char *word;
        split split;
    } words[] = {
        {"train",      TRAIN     },
        {"training",   TRAIN     },
        {"test",       TEST      },
        {"testing",    TEST      },
        {"eval",       TEST      },
        {"evaluation", TEST      },
        {"validation", VALIDATION},
        {"valid",      VALIDATION},
        {"val",        VALIDATION},
        {"dev",        VALIDATION}
    };

    split found = UNNAMED;

    for (const char *p = path; *p; p += *p != '\0') {
        const char *word = p;

        while (whole_names ? *p && !strchr("/.", *p) : isalpha((unsigned char)*p))
            p++;
        for (size_t i = 0; i < sizeof words / sizeof *words; i++)
            if (strlen(words[i].word) == (size_t)(p - word) &&
                strncasecmp(word, words[i].word, (size_t)(p - word)) == 0)
                found = words[i].split;
    }
    return found;
}

/* The length of a shard's path up to its number. */
static int stem_length(const char *path)
{
    const char *name = strrchr(path, '/');

    return (int)((size_t)(name - path) + strcspn(name, "0123456789"));
}

/* A data set may have several configurations or training splits, which are alternatives. */
static tally_status check_one_set(const tally_file_list *l, const char *folder)
{
    const char *first = l->count ? l->path[0] : "";

    for (size_t i = 1; i < l->count; i++)
        if (stem_length(l->path[i]) != stem_length(first) ||
            strncmp(l->path[i], first, (size_t)stem_length(first)) != 0)
            return TALLY_FAIL(
                OPTION,
                "%s has several training sets, such as %s and %s; name the "
                "files of one, as in --data 'jsonl:train=%.*s*'",
                folder, first, l->path[i], stem_length(first), first);
    return TALLY_OK;
}

/* As in the datasets library, the name of a folder counts before that of a file. */
static split find_split(const tally_example_files *f, const char *path,
                        const char *name, bool is_document)
{
    const json_t *listed = json_object_get(f->card, "files");
    const char *slash = strrchr(name, '/');
    char folders[TALLY_PATH_MOST];

    if (tally_shard_is_stale(path) || (listed && !json_object_get(listed, name)))
        return UNUSED;
    if (*tally_json_text_at(listed, name))
        return split_of(tally_json_text_at(listed, name), false);
    snprintf(folders, sizeof folders, "%.*s", slash ? (int)(slash - name) : 0, name);
    return split_of(folders, true) != UNNAMED ? split_of(folders, true)
                                              : split_of(name, is_document);
}

/* A split that is there in several formats is read in the most common one. */
static void keep_one_format(const tally_file_list *all, split *of, split s)
{
    static const char *const formats[] = {".parquet .pq", ".arrow .feather",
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
    for (size_t i = 0; best && i < all->count; i++)
        if (of[i] == s && !tally_name_is_of(all->path[i], best)) of[i] = UNUSED;
}

static const char *name_in(const char *folder, const char *path)
{
    return path + strlen(folder) + (path[strlen(folder)] == '/');
}

/* role: the split for which the folder was named. */
static tally_status choose_splits(tally_example_files *f, const tally_file_list *all,
                                  const char *folder, split role, bool is_legacy)
{
    TALLY_SCOPED split *of = tally_allocate(all->count, sizeof *of);
    split to[] = {TRAIN, VALIDATION, TEST, UNUSED, UNUSED};
    size_t count[UNUSED + 1] = {0};
    bool is_one_set = all->are_documents;

    if (!of) return TALLY_FAIL(MEMORY, "no memory to list %s", folder);
    for (size_t i = 0; i < all->count; i++) {
        const char *name = name_in(folder, all->path[i]);

        of[i] = is_legacy ? split_of(name, all->are_documents)
                          : find_split(f, all->path[i], name, all->are_documents);
        count[of[i]]++;
        is_one_set |=
            strcmp(tally_json_text_at(json_object_get(f->card, "files"), name),
                   "train") == 0;
    }
    for (split s = TRAIN; s < UNUSED && !is_legacy; s++)
        keep_one_format(all, of, s);
    if (is_legacy || !(count[TRAIN] + count[UNNAMED]))
        to[VALIDATION] = count[TEST] ? UNUSED : TEST;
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
            TALLY_TRY(add(&f->of[to[of[i]]], all->path[i]));
    if (!f->of[TRAIN].count)
        return TALLY_FAIL(
            FILE, "%s lacks the files that its README.md or state.json lists", folder);
    return count[TRAIN] && !is_one_set ? check_one_set(&f->of[TRAIN], folder)
                                       : TALLY_OK;
}

static tally_status find_in_folder(tally_example_files *f, const char *folder,
                                   split role, bool is_legacy)
{
    __attribute__((cleanup(close_listing))) listing l = {.texts.are_documents = true};

    TALLY_TRY(list_folder(&l, folder, 0));
    tally_file_list *all = l.shards.count ? &l.shards : &l.texts;

    if (all->count == 0)
        return TALLY_FAIL(
            FILE, "%s has no JSON Lines, Parquet, Arrow, CSV or text files", folder);
    const tally_status status =
        is_legacy ? TALLY_OK : tally_card_read(folder, &f->card);

    f->is_folder = true;
    f->lacks_yaml = status == TALLY_UNSUPPORTED;
    if (!f->lacks_yaml) TALLY_TRY(status);
    sort(&l.shards);
    sort(&l.texts);
    for (size_t i = 0; i < 3; i++)
        f->of[i].are_documents = all->are_documents;
    for (size_t i = 0; l.shards.count && i < l.texts.count; i++)
        tally_name_list_add(&f->left_out, name_in(folder, l.texts.path[i]), NULL);
    return choose_splits(f, all, folder, role, is_legacy);
}

/* ---- any path ---- */

static tally_status find_matches(tally_file_list *l, const char *pattern)
{
    glob_t matches = {0};
    tally_status status = glob(pattern, GLOB_NOSORT, NULL, &matches) == 0
                              ? TALLY_OK
                              : TALLY_FAIL(FILE, "no file matches %s", pattern);

    l->are_documents = true;
    for (size_t i = 0; !status && i < matches.gl_pathc; i++) {
        l->are_documents &= tally_name_is_of(matches.gl_pathv[i], texts);
        status = add(l, matches.gl_pathv[i]);
    }
    globfree(&matches);
    sort(l);
    return status;
}

static tally_status find(tally_example_files *f, const char *path, split role,
                         bool is_legacy)
{
    struct stat facts;
    const bool exists = stat(path, &facts) == 0;

    *f = (tally_example_files){0};
    if (exists && S_ISDIR(facts.st_mode))
        return find_in_folder(f, path, role, is_legacy);
    return (!exists && strpbrk(path, "*?[") ? find_matches : add)(&f->of[TRAIN], path);
}

tally_status tally_example_files_find(tally_example_files *f, const char *const path[3],
                                      bool is_legacy)
{
    TALLY_TRY(find(f, path[TRAIN], TRAIN, is_legacy));
    for (split s = VALIDATION; s <= TEST; s++) {
        __attribute__((cleanup(tally_example_files_close)))
        tally_example_files other = {0};
        split from = s;

        if (!path[s]) continue;
        TALLY_TRY(find(&other, path[s], s, is_legacy));
        while (from > TRAIN && !other.of[from].count)
            from--;
        close_list(&f->of[s]);
        f->of[s] = other.of[from];
        f->lacks_yaml |= other.lacks_yaml;
        other.of[from] = (tally_file_list){0};
    }
    return TALLY_OK;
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

void tally_example_files_warn(const tally_example_files *f, tally_source *s)
{
    if (f->lacks_yaml)
        tally_note_warn(
            s,
            "the splits and classes in README.md are not read without PyYAML (python3 -m pip install pyyaml)");
}
