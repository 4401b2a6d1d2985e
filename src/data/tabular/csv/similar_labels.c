/* similar_labels.c — labels that differ only in case, width or trailing punctuation.
 *
 *     8 rows have currant, 1 has Currant     a typo that would become a class
 *     90 rows have a, 80 have A              distinct classes */

#include "data/tabular/csv/similar_labels.h"

#include "base/text.h"

#include <stdlib.h>
#include <string.h>

enum { RARE = 4 }; /* a label is rare if the other has this many times its rows */

static size_t rows_of(const tally_frame *f, int32_t class)
{
    const int32_t *order = f->order[f->width - 1];
    size_t count = 0;

    for (size_t r = 0; r < f->count; r++) {
        tally_real kept = f->cell[(r + 1) * f->width - 1];

        count += kept >= 0 && order[(size_t)kept] == class;
    }
    return count;
}

/* Merges class `from` into class `to` and renumbers the later classes. */
static void merge(tally_labels *l, const tally_frame *f, size_t original_count,
                  size_t from, size_t to)
{
    int32_t *order = f->order[f->width - 1];
    size_t last = l->count - 1;

    free(l->at[from].text);
    memmove(l->at + from, l->at + from + 1, (last - from) * sizeof *l->at);
    for (size_t i = 0; i < original_count; i++) {
        if ((size_t)order[i] == from) order[i] = (int32_t)to;
        order[i] -= (size_t)order[i] > from;
    }
    l->count = last;
    for (size_t i = from; i < last; i++)
        l->at[i].id = (int32_t)i;
}

tally_status tally_similar_labels_resolve(tally_labels *classes, const tally_frame *f,
                                          int alike, const char *file)
{
    char rare[TALLY_WORD_MOST], common[TALLY_WORD_MOST];
    size_t pair[2], original_count = classes->count;

    while (alike != TALLY_SIMILAR_KEEP && tally_labels_alike(classes, pair)) {
        size_t one = rows_of(f, (int32_t)pair[0]), other = rows_of(f, (int32_t)pair[1]);
        size_t few = one < other ? 0 : 1;

        if (alike == TALLY_SIMILAR_MERGE) {
            merge(classes, f, original_count, pair[few], pair[1 - few]);
            continue;
        }
        if (RARE * (one < other ? one : other) > (one < other ? other : one)) break;
        tally_labels_name(classes, pair[few], rare);
        tally_labels_name(classes, pair[1 - few], common);
        return TALLY_FAIL(FORMAT,
                          "%s: label %s (%zu row%s) looks like %s (%zu); alike=one "
                          "merges them, alike=apart keeps both classes",
                          file, rare, few ? other : one,
                          tally_text_plural(few ? other : one), common,
                          few ? one : other);
    }
    return TALLY_OK;
}
