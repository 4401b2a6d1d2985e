/* totals.c — tells the row of totals that ends a spreadsheet from a row of the category Total.
 *
 * The last row of a file is skipped if it starts with such a word, unless an earlier row of the
 * file does too, or the word is a value in the training data. */

#include "data/tabular/csv/csv_parse.h"

#include <string.h>

unsigned tally_total_word(const tally_cell *c)
{
    /* Stored schemas depend on the order. */
    static const char *const words[] = {"Total",  "TOTAL",       "total", "Totals",
                                        "Total:", "Grand Total", "Sum",   "SUM"};

    if (c->n < 3 || !strchr("TtGS", *c->at)) return 0;
    for (unsigned i = 0; i < sizeof words / sizeof *words; i++)
        if (tally_cell_is_one_of(c, words[i])) return 1U << i;
    return 0;
}

static bool is_last_row(const tally_csv_reader *r)
{
    const tally_row_reader *file = &r->values.file;
    const tally_stream *s = &file->stream;

    return !r->ends_early && s->ended &&
           file->at + strspn(s->at + file->at, "\r\n\t ,;|") == s->used;
}

/* The column of the schema that the first cell belongs to; NULL if it is not in use. */
static const tally_column *first_column(const tally_csv_reader *r)
{
    const tally_column *label = &r->values.schema->target;
    const tally_dialect *d = &r->values.file.dialect;

    for (const tally_csv_slot *s = r->slot; s < r->slot + r->slots; s++)
        if (s->cell == 0) return s->to;
    return d->name && label->name && strcmp(d->name[0], label->name) == 0 ? label
                                                                          : NULL;
}

/* The schema's total_words are of the first column of training, and are optional. */
static bool is_known_category(const tally_csv_reader *r)
{
    const tally_column *c = first_column(r);
    char word[TALLY_WORD_MOST];

    return c && c->kind == TALLY_CATEGORY && !tally_column_is_hashed(c) &&
           tally_cell_text(r->values.file.record.cell, word) &&
           tally_category_find(c, word) >= 0;
}

bool tally_csv_skips_totals(tally_csv_reader *r)
{
    tally_csv_values *v = &r->values;
    const unsigned word = tally_total_word(v->file.record.cell);
    /* A stored run keeps the rows that it was trained on. */
    const bool is_training = v->learns || (r->labelled && !r->is_held_out);

    if (!word) return false;
    const bool is_value = r->saw_total || v->schema->total_words & word ||
                          (!is_training && is_known_category(r));
    const bool skips = !is_value && v->rows > 1 && is_last_row(r);

    r->saw_total = true;
    v->totals |= skips;
    if (!skips) v->total_words |= word;
    return skips;
}
