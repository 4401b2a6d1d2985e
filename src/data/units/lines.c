/* lines.c — line numbers of a unit that starts inside a file. */

#include "data/units/lines.h"

#include "base/status.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static uint64_t count_newlines(const char *text, size_t n)
{
    uint64_t count = 0;

    for (size_t i = 0; i < n; i++)
        count += text[i] == '\n';
    return count;
}

tally_unit_lines tally_lines_of(const tally_row_reader *r,
                                const tally_file_range *range)
{
    if (range->kind != TALLY_BYTE_RANGE) return (tally_unit_lines){0};
    return (tally_unit_lines){r->has_objects
                                  ? r->objects.newlines
                                  : count_newlines(r->stream.at, r->stream.used),
                              range->first};
}

uint64_t tally_lines_before(uint64_t *total, tally_unit_lines unit)
{
    const uint64_t before = unit.first_byte ? *total : 0;

    *total = before + unit.count;
    return before;
}

/* to <- a text with "FILE:7" or "FILE: line 7", and `before` added to that number.  file: "" if it is unknown. */
static void shift(char *to, size_t capacity, const char *text, const char *file,
                  uint64_t before)
{
    static const char word[] = ": line ";

    const char *name = strstr(text, file); /* which may itself look like that */

    snprintf(to, capacity, "%s", text);
    for (const char *p = name ? name + strlen(file) : text; (p = strchr(p, ':')); p++) {
        const char *number =
            p + (strncmp(p, word, strlen(word)) == 0 ? strlen(word) : 1);
        char *rest;
        const unsigned long long line = strtoull(number, &rest, 10);

        if (!isdigit((unsigned char)*number) ||
            (*rest && *rest != ' ' && rest[1] != ' '))
            continue;
        snprintf(to, capacity, "%.*s%llu%s", (int)(number - text), text, line + before,
                 rest);
        return;
    }
}

tally_status tally_lines_correct_error(const tally_input *in, size_t unit,
                                       tally_status status)
{
    const tally_file_range *range = tally_input_range(in, unit);
    const tally_cause cause = tally_error_cause();
    char text[TALLY_SENTENCE_MOST];
    TALLY_SCOPED_STREAM s = {0};
    uint64_t before = 0;

    if ((status != TALLY_FORMAT && status != TALLY_UNSUPPORTED) ||
        range->kind != TALLY_BYTE_RANGE)
        return status;
    TALLY_TRY(tally_stream_open_range(&s, in->files->path[range->files.first], 0,
                                      range->first,
                                      (tally_encoding){.any_bytes = true}));
    while (s.used) {
        before += count_newlines(s.at, s.used);
        TALLY_TRY(tally_stream_move(&s, s.used));
    }
    shift(text, sizeof text, tally_error_sentence(),
          in->files->path[range->files.first], before);
    return tally_error_set_cause(
        tally_fail(status, __FILE__, __LINE__, __func__, "%s", text), cause);
}

void tally_row_list_merge(tally_name_list *l, const tally_name_list *more,
                          uint64_t before)
{
    for (size_t i = 0; i < more->count && l->count + i < TALLY_NAMES_KEPT; i++)
        shift(l->name[l->count + i], sizeof *l->name, more->name[i], "", before);
    l->count += more->count;
}

void tally_unusable_merge(tally_unusable_rows *u, const tally_unusable_rows *more,
                          uint64_t before)
{
    if (!u->places.count) shift(u->first, sizeof u->first, more->first, "", before);
    tally_row_list_merge(&u->places, &more->places, before);
    u->usable += more->usable;
}
