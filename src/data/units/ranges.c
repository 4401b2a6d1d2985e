/* ranges.c — divides files into the ranges that become units of the block store.
 *
 *                            a table                       other data
 *     a file is divided      from twice the unit's size    above the unit's size
 *     JSON Lines, LIBSVM     ranges of lines               the same
 *     CSV, .npy              ranges of lines or rows       whole
 *     Parquet, Arrow         row groups, by their rows     row groups, by their bytes
 *
 * Any other file is whole, and many small ones share a unit.  The hash and the sample order of stored
 * runs depend on both rules; tests/python/unit_boundaries.py records them. */

#include "data/units/ranges.h"

#include "base/scalar.h"
#include "data/io/file.h"
#include "data/io/file_name.h"
#include "data/tabular/matrix.h"
#include "data/text/characters.h"
#include "data/units/grouping.h"

#include <string.h>

void tally_ranges_add_files(tally_strbuf *ranges, tally_file_range r,
                            uint64_t max_bytes)
{
    tally_file_range *last =
        ranges->n ? (tally_file_range *)((char *)ranges->at + ranges->n) - 1 : NULL;

    if (max_bytes && last && last->kind == r.kind && !last->end &&
        last->files.first + last->files.count == r.files.first &&
        tally_unit_takes_file(last->bytes, r.bytes, max_bytes)) {
        last->files.count += r.files.count;
        last->bytes += r.bytes;
    } else {
        tally_strbuf_add(ranges, &r, sizeof r);
    }
}

/* The last range of a table is the shortest, and that of other data the longest. */
static void cut(tally_strbuf *ranges, tally_file_range r, uint64_t count, bool is_table)
{
    const uint64_t end = r.end, bytes = r.bytes;

    for (uint64_t left = count; r.first < end; r.first = r.end, left--) {
        r.end = is_table ? tally_min(r.first + tally_divide_up(end, count), end)
                         : r.first + (end - r.first) / left;
        r.bytes = is_table ? bytes / count : r.end - r.first;
        tally_strbuf_add(ranges, &r, sizeof r);
    }
}

void tally_ranges_add(tally_strbuf *ranges, tally_file_range all, uint64_t max_bytes)
{
    cut(ranges, all, tally_divide_up(all.end - all.first, max_bytes), false);
}

static tally_status divide_groups(tally_strbuf *ranges, const tally_division *d,
                                  tally_file_range r, uint64_t count)
{
    const tally_unit *file = &d->file[r.files.first];
    tally_arrow_reader *a = d->arrow;
    uint64_t total = 0, rows = 0, bytes = 0;

    TALLY_TRY(tally_arrow_open(a, file->path, d->request));
    TALLY_TRY(tally_arrow_list_groups(a));
    for (size_t g = 0; g < a->groups; g++)
        total += a->group[g].rows;
    while (total && r.end < a->groups) {
        rows += a->group[r.end].rows;
        bytes += a->group[r.end++].bytes;
        if ((d->is_table ? rows * count < total : bytes < d->unit_bytes) &&
            r.end < a->groups)
            continue;
        r.bytes = (uint64_t)((double)file->bytes * (double)rows / (double)total);
        if (rows || d->is_table) tally_strbuf_add(ranges, &r, sizeof r);
        r.first = r.end;
        rows = bytes = 0;
    }
    return TALLY_OK;
}

/* ---- whether a file can be read from the middle: both set the kind and the end of r ---- */

/* The first bytes suffice, while opening the file as a stream would read a megabyte. */
static tally_status examine_table(const tally_division *d, tally_file_range *r)
{
    const char *path = d->file[r->files.first].path;
    char head[TALLY_FILE_HEAD] = "";
    const size_t n = tally_peek(path, 0, head, sizeof head);
    const tally_file_kind kind = tally_file_type_of(head, n).kind;

    if (kind == TALLY_FILE_NUMPY && *head != 'P') {
        TALLY_SCOPED_STREAM s = {0};
        __attribute__((cleanup(tally_matrix_close))) tally_matrix a = {0};

        TALLY_TRY(tally_stream_open(&s, path, d->encoding));
        TALLY_TRY(tally_matrix_open(&a, &s, TALLY_PART_TRAIN));
        r->kind = TALLY_ARRAY_ROWS;
        r->end = a.rows;
        return TALLY_OK;
    }
    const bool is_utf16 = memchr(head, 0, n) || (unsigned char)*head >= 0xfe;
    const bool lacks_line_feeds = memchr(head, '\r', n) && !memchr(head, '\n', n);
    const bool is_json = tally_name_ends_in(path, ".jsonl .ndjson .json");

    if (kind > TALLY_FILE_DOCUMENT || d->keeps_text_whole ||
        tally_encoding_converts(d->encoding) || is_utf16 || lacks_line_feeds ||
        (is_json ? *head != '{' : kind != TALLY_FILE_TEXT))
        return TALLY_OK;
    r->kind = is_json ? TALLY_BYTE_RANGE : TALLY_DELIMITED_LINES;
    r->end = r->bytes;
    return TALLY_OK;
}

/* Judges by the first window of the file. */
static bool has_one_object_per_line(const tally_stream *s)
{
    const char *at = s->at + s->skip, *end = s->at + s->used;

    if (tally_name_is_of(s->name, ".csv .tsv") ||
        *tally_trim_start((tally_passage){at, (size_t)(end - at)}).at != '{')
        return false;
    size_t objects = 0, others = 0;

    for (const char *next; (next = memchr(at, '\n', (size_t)(end - at)));
         at = next + 1) {
        const tally_passage line =
            tally_trim_end((tally_passage){at, (size_t)(next - at)});

        if (line.n) ++*(*at == '{' && at[line.n - 1] == '}' ? &objects : &others);
    }
    return 9 * others <= objects;
}

static tally_status examine_lines(const tally_division *d, tally_file_range *r)
{
    TALLY_SCOPED_STREAM s = {0};

    TALLY_TRY(tally_stream_open(&s, d->file[r->files.first].path, d->encoding));
    if (s.size &&
        (d->request ? has_one_object_per_line(&s) : s.type.kind == TALLY_FILE_TEXT)) {
        r->kind = TALLY_BYTE_RANGE;
        r->end = s.size;
    }
    return TALLY_OK;
}

/* ---- all files ---- */

static tally_status divide_file(tally_strbuf *ranges, const tally_division *d, size_t i)
{
    tally_file_range r = {
        TALLY_WHOLE_FILES, {i, 1},
         .bytes = d->file[i].bytes
    };
    const uint64_t count =
        d->is_table ? r.bytes / d->unit_bytes : tally_divide_up(r.bytes, d->unit_bytes);

    if (d->request && (d->is_table || count > 1) &&
        tally_file_is_arrow(d->file[i].path))
        r.kind = TALLY_ROW_GROUPS;
    if (count > 1 && r.kind == TALLY_ROW_GROUPS && d->arrow)
        return divide_groups(ranges, d, r, count);
    if (count > 1 && r.kind == TALLY_WHOLE_FILES)
        TALLY_TRY(d->is_table ? examine_table(d, &r) : examine_lines(d, &r));
    if (r.end)
        cut(ranges, r, count, d->is_table);
    else
        tally_ranges_add_files(ranges, r, d->groups_files ? d->unit_bytes : 0);
    return TALLY_OK;
}

tally_status tally_ranges_divide(void *division, tally_strbuf *ranges)
{
    const tally_division *d = division;

    for (size_t i = 0; i < d->files; i++)
        TALLY_TRY(divide_file(ranges, d, i));
    return tally_strbuf_status(ranges);
}
