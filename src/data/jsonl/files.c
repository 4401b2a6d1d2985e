/* files.c — the files of examples that a path stands for: a file, a pattern or a folder.
 *
 * A folder is read as the Hugging Face Hub and save_to_disk lay out a data set:
 *
 *     data/train-00000-of-00002.parquet     train/data-00000-of-00001.arrow     test.jsonl
 *
 * A word of a file's path names its split.  Text files are read only if there are no such
 * shards, and only a whole name, as in train/ or test.txt, names their split. */

#include "data/jsonl/files.h"

#include "base/allocation.h"
#include "base/file.h"
#include "data/io/file_name.h"

#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

enum { DEPTH_MAX = 8 };

typedef enum split { TRAIN, TEST, VALIDATION, UNNAMED, SPLITS } split;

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
    close_list(&f->train);
    close_list(&f->test);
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

bool tally_folder_has_examples(const char *path)
{
    __attribute__((cleanup(close_listing))) listing l = {.stops_at_image = true};

    if (list_folder(&l, path, 0) != TALLY_OK) tally_error_clear();
    for (size_t i = 0; !l.has_image && i < l.shards.count; i++)
        if (!tally_name_is_of(l.shards.path[i], ".csv .tsv .json")) return true;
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

static tally_status choose_splits(tally_example_files *f, const tally_file_list *all,
                                  const char *folder)
{
    const size_t skip = strlen(folder);
    size_t count[SPLITS] = {0};

    for (size_t i = 0; i < all->count; i++)
        count[split_of(all->path[i] + skip, f->are_documents)]++;
    const split held_out = count[TEST] ? TEST : VALIDATION;
    const split train = count[TRAIN] ? TRAIN : count[UNNAMED] ? UNNAMED : held_out;

    for (size_t i = 0; i < all->count; i++) {
        const split s = split_of(all->path[i] + skip, f->are_documents);

        if (s == train || s == held_out)
            TALLY_TRY(add(s == train ? &f->train : &f->test, all->path[i]));
        else
            f->left_out++;
    }
    return train == TRAIN && !f->are_documents ? check_one_set(&f->train, folder)
                                               : TALLY_OK;
}

static tally_status find_in_folder(tally_example_files *f, const char *folder)
{
    __attribute__((cleanup(close_listing))) listing l = {0};

    TALLY_TRY(list_folder(&l, folder, 0));
    f->is_folder = true;
    f->are_documents = l.shards.count == 0;
    tally_file_list *all = f->are_documents ? &l.texts : &l.shards;

    if (all->count == 0)
        return TALLY_FAIL(
            FILE, "%s has no JSON Lines, Parquet, Arrow, CSV or text files", folder);
    if (!f->are_documents) f->left_out = l.texts.count;
    sort(all);
    return choose_splits(f, all, folder);
}

/* ---- any path ---- */

static tally_status find_matches(tally_example_files *f, const char *pattern)
{
    glob_t matches = {0};
    tally_status status = glob(pattern, GLOB_NOSORT, NULL, &matches) == 0
                              ? TALLY_OK
                              : TALLY_FAIL(FILE, "no file matches %s", pattern);

    f->are_documents = true;
    for (size_t i = 0; !status && i < matches.gl_pathc; i++) {
        f->are_documents &= tally_name_is_of(matches.gl_pathv[i], texts);
        status = add(&f->train, matches.gl_pathv[i]);
    }
    globfree(&matches);
    sort(&f->train);
    return status;
}

tally_status tally_example_files_find(tally_example_files *f, const char *path)
{
    struct stat facts;
    const bool exists = stat(path, &facts) == 0;

    *f = (tally_example_files){0};
    if (exists && S_ISDIR(facts.st_mode)) return find_in_folder(f, path);
    return !exists && strpbrk(path, "*?[") ? find_matches(f, path)
                                           : add(&f->train, path);
}
