/* audit.c — finds signs that a set of parts is incomplete.
 *
 *     missing      train-00000-of-00002 alone; part-0 and part-2 without part-1
 *     duplicated   a.csv and a.csv.gz; -of-00002 beside -of-00004
 *     not read     an empty part; part-1.csv.tmp beside part-0.csv
 *     truncated    a tar file without its end marker; a text without the line break that ends the others
 *
 * Each may be intended, so they are warnings. */

#include "data/files/audit.h"

#include "base/file.h"
#include "base/text.h"
#include "data/files/record.h"
#include "data/io/file.h"
#include "data/io/file_name.h"
#include "data/progress.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

enum { DIGITS_MAX = 9, TAR_END_BYTES = 1024, UUID_LENGTH = 32, HASH_LENGTH = 16 };

static const char digits[] = "0123456789";

typedef struct findings {
    tally_name_list missing, repeated, unread, truncated;
} findings;

/* A message keeps the end of a long path. */
static void add_path(tally_name_list *l, const char *path, const char *remark)
{
    enum { LENGTH_MAX = 80 };

    while (strlen(path) > LENGTH_MAX && strchr(path, '/'))
        path = strchr(path, '/') + 1;
    tally_name_list_add(l, path, remark);
}

/* ---- compressed copies ---- */

static size_t length_without_codec(const char *path)
{
    return tally_name_is_compressed(path) && !tally_name_ends_in(path, ".tar .tgz")
               ? (size_t)(strrchr(path, '.') - path)
               : strlen(path);
}

static void check_copies(const tally_file_list *l, findings *found)
{
    for (size_t i = 1; i < l->count; i++) {
        const size_t n = length_without_codec(l->path[i]);

        if (n == length_without_codec(l->path[i - 1]) &&
            memcmp(l->path[i], l->path[i - 1], n) == 0)
            add_path(&found->repeated, l->path[i], NULL);
    }
}

/* ---- numbers ---- */

typedef struct part_number {
    const char *path;
    size_t at, width;      /* of the digits; width 0: the name has no number */
    uint64_t value, total; /* total: after -of-, or 0 */
} part_number;

/* The digits before -of-N, or else the last ones before the extensions. */
static part_number find_number(const char *path)
{
    part_number n = {path};
    const char *name = basename(path);
    const size_t length = length_without_codec(name);
    const char *dot = memrchr(name, '.', length), *end = dot ? dot : name + length;

    for (const char *p = name; p < end && !n.total; p++) {
        const size_t width = strspn(p, digits);

        if (!width) continue;
        n = (part_number){path, (size_t)(p - path), width, strtoull(p, NULL, 10)};
        p += width - 1;
        if (strncmp(p + 1, "-of-", 4) == 0 || strncmp(p + 1, "_of_", 4) == 0)
            n.total = isdigit((unsigned char)p[5]) ? strtoull(p + 5, NULL, 10) : 0;
    }
    return n.width <= DIGITS_MAX && n.total <= UINT32_MAX ? n : (part_number){path};
}

static bool have_same_prefix(const part_number *a, const part_number *b)
{
    return a->width && b->width && a->at == b->at &&
           memcmp(a->path, b->path, a->at) == 0;
}

/* Whether the numbers count parts.  Dates and keys have gaps, as do the parts of Spark, which carry a
 * UUID, and those in partitions. */
static bool is_counter(const part_number *first, const part_number *last, size_t count)
{
    const char *name = basename(first->path), *at = first->path + first->at;

    for (const char *p = name; *p; p++)
        if (strspn(p, "0123456789abcdef-") >= UUID_LENGTH) return false;
    if (strchr(first->path, '=')) return false;
    const bool is_dense = last->value - first->value < 4 * count;
    const bool is_date = at - first->path >= 2 && isdigit((unsigned char)at[-2]) &&
                         (at - name >= 2 || first->width == 2);

    if (first->width > 2 && *at == '0') return first->value <= 1 || is_dense;
    return first->value <= 1 && is_dense && !is_date;
}

/* Whether a name ends in a hash, as in train-00000-of-00001-1a2b3c4d5e6f7a8b.parquet, which
 * each upload to the Hub names anew. */
static bool ends_in_hash(const char *path)
{
    const char *dash = strrchr(basename(path), '-');

    return dash && strspn(dash + 1, "0123456789abcdef") == HASH_LENGTH;
}

/* An object that says of each file name whether only one folder has it. */
static json_t *index_names(const tally_example_files *f)
{
    json_t *names = json_object();

    for (size_t split = 0; split < 3; split++)
        for (size_t i = 0; i < f->of[split].count; i++) {
            const char *name = basename(f->of[split].path[i]);

            json_object_set_new_nocheck(names, name,
                                        json_boolean(!json_object_get(names, name)));
        }
    return names;
}

typedef struct series {
    const json_t *names; /* in all folders; NULL if each folder has its own numbers */
    part_number first;
    tally_name_list missing;
} series;

/* A part is not missing if a pattern leaves it out, or if it is in another folder. */
static void add_gap(series *s, uint64_t from, uint64_t end)
{
    const part_number *n = &s->first;
    char path[TALLY_PATH_MOST];

    for (size_t tried = 0;
         from < end && tried < TALLY_NAMES_KEPT && s->missing.count < TALLY_NAMES_KEPT;
         from++, tried++) {
        snprintf(path, sizeof path, "%.*s%0*" PRIu64 "%s", (int)n->at, n->path,
                 (int)n->width, from, n->path + n->at + n->width);
        if (!tally_file_exists(path) && !json_object_get(s->names, basename(path)))
            add_path(&s->missing, path, NULL);
    }
    if (from < end && s->missing.count >= TALLY_NAMES_KEPT)
        s->missing.count += end - from;
}

/* Files with one prefix are adjacent in the list, and sorted by their numbers. */
static void check_series(const json_t *names, char *const *path, size_t count,
                         findings *found)
{
    const part_number last = find_number(path[count - 1]);
    series s = {json_is_true(json_object_get(names, basename(*path))) ? names : NULL,
                find_number(*path)};
    const uint64_t total = s.first.total;
    const bool counts = total || is_counter(&s.first, &last, count);
    const uint64_t base = last.value == total && s.first.value > 0;
    uint64_t next = total ? base : s.first.value;

    for (size_t i = 0; i < count; i++) {
        const part_number n = find_number(path[i]);

        if (n.total != total ||
            (total && i && n.value + 1 == next && ends_in_hash(path[i]))) {
            add_path(&found->repeated, path[i], NULL);
            continue;
        }
        if (counts) add_gap(&s, next, n.value);
        next = n.value + 1;
    }
    if (total) add_gap(&s, next, base + total);
    tally_name_list_join(&found->missing, &s.missing);
}

static void check_numbers(const json_t *names, const tally_file_list *l,
                          findings *found)
{
    for (size_t first = 0, end; first < l->count; first = end) {
        const part_number n = find_number(l->path[first]);

        for (end = first + 1; end < l->count; end++) {
            const part_number other = find_number(l->path[end]);

            if (!have_same_prefix(&n, &other)) break;
        }
        if (n.width) check_series(names, l->path + first, end - first, found);
    }
}

/* ---- files that are not read ---- */

/* The length of a path up to the first number of its name, or up to the end of that number. */
static size_t prefix_length(const char *path, bool with_number)
{
    const char *name = basename(path), *number = name + strcspn(name, digits);

    return (size_t)(number - path) + (with_number ? strspn(number, digits) : 0);
}

/* A file is taken for a part if it is numbered like those that are read.  One that has the number of
 * such a part describes it, as 00000.parquet describes 00000.tar. */
static void check_unread(const tally_example_files *f, findings *found)
{
    json_auto_t *prefixes = json_object();
    char key[TALLY_PATH_MOST];

    for (size_t split = 0; split < 3 && f->unread.count; split++)
        for (size_t i = 0; i < 2 * f->of[split].count; i++) {
            const char *path = f->of[split].path[i / 2];

            snprintf(key, sizeof key, "%.*s", (int)prefix_length(path, i % 2), path);
            json_object_set_new_nocheck(prefixes, key, json_true());
        }
    for (size_t i = 0; i < f->unread.count; i++) {
        const char *path = f->unread.path[i];

        snprintf(key, sizeof key, "%.*s", (int)prefix_length(path, true), path);
        if (json_object_get(prefixes, key)) continue;
        key[prefix_length(path, false)] = '\0';
        if (json_object_get(prefixes, key) ||
            tally_name_ends_in(path,
                               ".part .partial .crdownload .download .incomplete"))
            add_path(&found->unread, path, NULL);
    }
}

/* ---- the ends of files ---- */

/* end <- the last n bytes, if they can be read. */
static bool read_end(const char *path, char *end, size_t n)
{
    struct stat info;

    tally_progress_advance();
    return stat(path, &info) == 0 && S_ISREG(info.st_mode) &&
           tally_peek(path, (uint64_t)info.st_size - n, end, n) == n;
}

/* A text in UTF-16 and a placeholder of --sync end in a zero. */
static void check_ends(const tally_file_list *l, findings *found)
{
    static const char zeros[TAR_END_BYTES];
    tally_name_list open_ended = {0};
    size_t complete = 0;
    char end[TAR_END_BYTES];

    for (size_t i = 0; i < l->count; i++) {
        const char *path = l->path[i];

        if (tally_name_ends_in(path, ".tar") && read_end(path, end, sizeof end) &&
            memcmp(end, zeros, sizeof end) != 0)
            add_path(&found->truncated, path, "no end-of-archive marker");
        if (l->count == 1 ||
            !tally_name_ends_in(path, ".csv .tsv .libsvm .svm .svmlight") ||
            !read_end(path, end, 1) || !*end)
            continue;
        if (*end == '\n' || *end == '\r')
            complete++;
        else
            add_path(&open_ended, path, "no final line break, unlike other parts");
    }
    if (complete >= open_ended.count)
        tally_name_list_join(&found->truncated, &open_ended);
}

/* ---- all ---- */

static void report(tally_strbuf *warnings, const tally_name_list *l, const char *what)
{
    char names[TALLY_NAME_LIST_TEXT_MAX];

    if (l->count)
        tally_warnings_add(warnings, "%zu part%s of the data %s %s: %s", l->count,
                           tally_text_plural(l->count), l->count == 1 ? "is" : "are",
                           what, tally_name_list_print(l, 3, names));
}

void tally_files_audit(const tally_example_files *f)
{
    tally_file_record *r = tally_file_record_get();
    findings found = {0};
    tally_name_list empty = {0};

    if (!r || !r->is_kept) return;
    tally_strbuf *warnings = &r->warnings;
    json_auto_t *names = index_names(f);

    for (const tally_file_list *l = f->of; l < f->of + 3; l++) {
        if (l->are_documents) continue;
        if (f->has_parts) check_numbers(names, l, &found);
        check_copies(l, &found);
        check_ends(l, &found);
    }
    if (!f->of[TALLY_TRAIN].are_documents) check_unread(f, &found);
    for (size_t i = 0; i < f->empty.count; i++)
        add_path(&empty, f->empty.path[i], NULL);
    /* With private files, the other parts may be on other hosts. */
    if (!r->is_private) report(warnings, &found.missing, "missing");
    report(warnings, &empty, "empty");
    report(warnings, &found.unread, "in another format or incomplete, and not read");
    report(warnings, &found.truncated, "probably truncated");
    report(warnings, &found.repeated, "probably duplicated, and read twice");
}
