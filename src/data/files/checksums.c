/* checksums.c — the stored form of a record of files, and which file has changed since.
 *
 *     {"path": "parts", "training": {"names": ..., "count": 2, "bytes": 9000, "modified": ..., "checksums": "..."}}
 *
 * The files of a list form at most 128 groups.  With the digests h_1, h_2, ... of its files, a group
 * stores sum h_k and sum k h_k, modulo 2^32.  If only file k changes, the second sum moves k times as
 * far as the first, so 2 KB identify one file among any number.
 *
 * The checksums only name the file.  Whether the samples are the same is decided by the hash of the
 * data, which ignores such things as the time in a gzip header. */

#include "data/files/checksums.h"

#include "base/file.h"
#include "base/mirror.h"
#include "base/scalar.h"
#include "data/blocks/replay.h"
#include "data/files/digest.h"
#include "data/files/names.h"
#include "data/json.h"
#include "data/progress.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

enum {
    GROUPS_MAX = 128,
    SUM_DIGITS = 8,
    READ_BYTES_MAX = 64 << 20,
    FILE_BYTES_MIN = 4096, /* with a smaller share, only the size counts */
    REPLAY_TOPIC = 0x66696c65
};

static size_t group_size(const tally_file_list *l)
{
    return tally_max(tally_divide_up(l->count, GROUPS_MAX), 1);
}

/* size <- 0 for a file that is gone. */
static void look_at(const char *path, uint64_t *size, json_int_t *modified)
{
    struct stat info;
    const bool exists = stat(path, &info) == 0 && S_ISREG(info.st_mode);

    *size = exists ? (uint64_t)info.st_size : 0;
    *modified = exists ? (json_int_t)info.st_mtime : 0;
    tally_progress_advance();
}

/* ---- printing ---- */

/* A host of --sync may have placeholders, so it takes the sums of the launching host. */
static tally_status measure(const tally_file_list *l, json_t *list)
{
    const uint64_t name = tally_replay_next(REPLAY_TOPIC);
    const size_t share = READ_BYTES_MAX / l->count, group = group_size(l);
    TALLY_SCOPED_STRBUF sums = {0};
    const bool is_replayed = tally_replay_load(name, &sums);
    uint64_t bytes = 0, size, sum = 0, weighted = 0;
    json_int_t newest = 0, modified;
    char text[2 * SUM_DIGITS + 1];

    for (size_t i = 0; i < l->count; i++) {
        look_at(l->path[i], &size, &modified);
        bytes += size;
        if (modified > newest) newest = modified;
        if (is_replayed) continue;
        const uint64_t digest =
            tally_file_digest(l->path[i], size, share < FILE_BYTES_MIN ? 0 : share);

        sum += digest;
        weighted += (i % group + 1) * digest;
        if ((i + 1) % group && i + 1 < l->count) continue;
        snprintf(text, sizeof text, "%08" PRIx32 "%08" PRIx32, (uint32_t)sum,
                 (uint32_t)weighted);
        tally_strbuf_add_text(&sums, text);
        sum = weighted = 0;
    }
    TALLY_TRY(tally_strbuf_status(&sums));
    TALLY_TRY(tally_replay_save(name, tally_strbuf_text(&sums)));
    return json_object_update_new(list, json_pack("{s:I, s:I, s:s}", "bytes",
                                                  (json_int_t)bytes, "modified", newest,
                                                  "checksums", sums.at))
               ? TALLY_FAIL(MEMORY, "no memory for the checksums of the data")
               : TALLY_OK;
}

static tally_status print_list(const tally_file_set *s, size_t split, json_t *set)
{
    const tally_file_list *l = &s->of[split];
    TALLY_SCOPED_STRBUF names = {0};

    for (size_t i = 0; i < l->count; i++)
        tally_strbuf_add(&names, l->path[i] + s->root,
                         strlen(l->path[i] + s->root) + 1);
    TALLY_TRY(tally_strbuf_status(&names));
    json_t *list = json_pack("{s:o, s:I, s:o*, s:o*}", "names",
                             tally_names_pack(tally_strbuf_text(&names)), "count",
                             (json_int_t)l->count, "documents",
                             l->are_documents ? json_true() : NULL, "partitions",
                             *l->partitions ? json_string(l->partitions) : NULL);

    if (json_object_set_new(set, tally_split_words[split], list) != 0)
        return TALLY_FAIL(MEMORY, "no memory for the list of files");
    return l->count ? measure(l, list) : TALLY_OK;
}

tally_status tally_file_record_print(const tally_file_record *r, json_t **sets)
{
    *sets = json_array();
    for (const tally_file_set *s = r->set; s < r->set + r->sets; s++) {
        const bool may_grow =
            !s->is_file && (!s->stored || json_object_get(s->stored, "may_grow"));
        json_t *set = json_pack("{s:o*, s:o*, s:o*}", "path",
                                json_string(tally_mirror_original(s->path)), "is_file",
                                s->is_file ? json_true() : NULL, "may_grow",
                                may_grow ? json_true() : NULL);

        if (json_array_append_new(*sets, set) != 0)
            return TALLY_FAIL(MEMORY, "no memory for the list of files");
        for (size_t split = 0; split < 3; split++)
            if (s->splits >> split & 1) TALLY_TRY(print_list(s, split, set));
    }
    return TALLY_OK;
}

/* ---- comparing ---- */

bool tally_file_extends(const char *path, const json_t *stored)
{
    const uint64_t bytes =
        (uint64_t)json_integer_value(json_object_get(stored, "bytes"));
    char sum[SUM_DIGITS + 1];
    json_int_t modified;
    uint64_t size;

    look_at(path, &size, &modified);
    if (json_integer_value(json_object_get(stored, "count")) != 1 || size <= bytes)
        return false;
    snprintf(sum, sizeof sum, "%08" PRIx32,
             (uint32_t)tally_file_digest(path, bytes, READ_BYTES_MAX));
    return strncmp(sum, tally_json_text_at(stored, "checksums"), SUM_DIGITS) == 0;
}

typedef struct comparison {
    const tally_file_list *files;
    const json_t *now, *stored;
    char *sentence;
    const char
        *replaced; /* the stored path of a single file that has another now, or NULL */
} comparison;

/* How far sum i of the list has moved. */
static uint32_t difference(const comparison *c, size_t i)
{
    char now[SUM_DIGITS + 1] = "", stored[SUM_DIGITS + 1] = "";

    memcpy(now, tally_json_text_at(c->now, "checksums") + i * SUM_DIGITS, SUM_DIGITS);
    memcpy(stored, tally_json_text_at(c->stored, "checksums") + i * SUM_DIGITS,
           SUM_DIGITS);
    return (uint32_t)(strtoul(now, NULL, 16) - strtoul(stored, NULL, 16));
}

static void describe_file(const comparison *c, const char *path)
{
    if (!tally_file_exists(path))
        snprintf(c->sentence, TALLY_FILE_MESSAGE_MAX, "%.400s is missing", path);
    else if (c->replaced)
        snprintf(c->sentence, TALLY_FILE_MESSAGE_MAX,
                 "%.250s differs from the run's %.250s", path, c->replaced);
    else
        snprintf(c->sentence, TALLY_FILE_MESSAGE_MAX, "%.400s has changed", path);
}

static bool compare_sums(const comparison *c)
{
    const size_t n = strlen(tally_json_text_at(c->now, "checksums")),
                 group = group_size(c->files);

    if (n != strlen(tally_json_text_at(c->stored, "checksums"))) return false;
    for (size_t g = 0; g < n / SUM_DIGITS / 2 && g * group < c->files->count; g++) {
        const uint32_t sum = difference(c, 2 * g), weighted = difference(c, 2 * g + 1);
        const size_t count = tally_min(group, c->files->count - g * group);
        char *const *path = c->files->path + g * group;

        if (!sum && !weighted) continue;
        snprintf(c->sentence, TALLY_FILE_MESSAGE_MAX,
                 "several files from %.250s to %.250s have changed", path[0],
                 path[count - 1]);
        for (uint32_t k = 1; k <= count; k++)
            if (k * sum == weighted) describe_file(c, path[k - 1]);
        return true;
    }
    return false;
}

/* A change may lie between the pieces that were read. */
static bool compare_times(const comparison *c)
{
    const json_int_t newest = json_integer_value(json_object_get(c->now, "modified"));
    json_int_t modified;
    uint64_t size;
    const size_t share = READ_BYTES_MAX / tally_max(c->files->count, 1);

    /* The checksums of so little data cover all of it. */
    if ((size_t)json_integer_value(json_object_get(c->now, "bytes")) <= share &&
        share >= FILE_BYTES_MIN)
        return false;
    if (newest <= json_integer_value(json_object_get(c->stored, "modified")))
        return false;
    for (size_t i = 0; i < c->files->count; i++) {
        look_at(c->files->path[i], &size, &modified);
        if (modified < newest) continue;
        snprintf(c->sentence, TALLY_FILE_MESSAGE_MAX,
                 "of its files, %.400s was modified last", c->files->path[i]);
        return true;
    }
    return false;
}

static bool compare_lists(const tally_file_record *r, const json_t *sets,
                          bool (*compare)(const comparison *), comparison c)
{
    for (size_t i = 0; i < r->sets; i++)
        for (size_t split = 0; split < 3; split++) {
            const char *stored = tally_json_text_at(r->set[i].stored, "path");
            const bool is_other =
                strcmp(stored, tally_mirror_original(r->set[i].path)) != 0;

            c.replaced = r->set[i].is_file && is_other ? stored : NULL;
            c.files = &r->set[i].of[split];
            c.now = json_object_get(json_array_get(sets, i), tally_split_words[split]);
            c.stored = json_object_get(r->set[i].stored, tally_split_words[split]);
            if (json_equal(json_object_get(c.now, "count"),
                           json_object_get(c.stored, "count")) &&
                compare(&c))
                return true;
        }
    return false;
}

bool tally_file_record_find_change(const tally_file_record *r, const json_t *sets,
                                   bool is_certain,
                                   char sentence[TALLY_FILE_MESSAGE_MAX])
{
    const comparison c = {.sentence = sentence};

    *sentence = '\0';
    return compare_lists(r, sets, compare_sums, c) ||
           (is_certain && compare_lists(r, sets, compare_times, c));
}
