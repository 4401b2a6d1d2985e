/* split_columns.c — the columns of a table of nodes that say which split a node is in.
 *
 *     a column of words    train, valid or test; named by the option split, or called split
 *     a mask for each      named by that option, as in is_train+is_test, or called train_mask, ... */

#include "data/graph/input/split_columns.h"

#include <stdio.h>

static const char *const split_words[TALLY_GRAPH_SPLITS] = {
    "train+training", "val+valid+validate+validation+dev", "test+testing"};
static const char no_split[] = "none+unused+unlabeled+unlabelled+predict",
                  falsehoods[] = "0+0.0+false+False+FALSE",
                  truths[] = "1+1.0+true+True+TRUE";

static int8_t split_of_word(const char *word)
{
    for (int split = 0; split < TALLY_GRAPH_SPLITS; split++)
        if (graph_name_is_one_of(word, split_words[split])) return (int8_t)split;
    return TALLY_IN_NO_SPLIT;
}

static int8_t split_in(const tally_cell *cell)
{
    char text[TALLY_WORD_MOST];

    if (!cell->n || !tally_cell_text(cell, text)) return TALLY_IN_NO_SPLIT;
    return split_of_word(text);
}

int8_t graph_split_in_name(const char *text)
{
    char name[TALLY_WORD_MOST], word[TALLY_WORD_MOST];

    tally_string_fold(text, name);
    char *mask = strstr(name, "mask");

    if (mask) memcpy(mask, "____", 4);
    for (const char *at = name + (strncmp(name, "is", 2) == 0 ? 2 : 0); *at;) {
        const size_t n = strspn(at, "abcdefghijklmnopqrstuvwxyz");

        snprintf(word, sizeof word, "%.*s", (int)n, at);
        if (split_of_word(word) != TALLY_IN_NO_SPLIT) return split_of_word(word);
        at += n ? n : 1;
    }
    return TALLY_IN_NO_SPLIT;
}

/* The split in the name of a Boolean column. */
static int8_t split_of_mask(const tally_dialect *d, size_t k)
{
    const tally_cell *first = &d->profile[k].first;

    if (tally_cell_is_one_of(first, falsehoods) || tally_cell_is_one_of(first, truths))
        return graph_split_in_name(d->name[k]);
    return TALLY_IN_NO_SPLIT;
}

bool graph_find_named_split(const char *option, const tally_dialect *d,
                            graph_split_columns *c)
{
    graph_split_columns found = graph_no_split_columns;
    char name[TALLY_WORD_MOST];
    size_t k;

    if (!option || !*option) return false;
    if (tally_column_names_find(&d->index, option, false, &k) == 1 &&
        split_of_mask(d, k) == TALLY_IN_NO_SPLIT) {
        c->words = k;
        return true;
    }
    for (size_t n; *option; option += n + (option[n] == '+')) {
        n = strcspn(option, "+");
        snprintf(name, sizeof name, "%.*s", (int)n, option);
        if (tally_column_names_find(&d->index, name, false, &k) != 1 ||
            split_of_mask(d, k) == TALLY_IN_NO_SPLIT)
            return false;
        found.mask[split_of_mask(d, k)] = k;
    }
    *c = found;
    return true;
}

graph_split_columns graph_find_usual_split(const tally_dialect *d, size_t label)
{
    static const char *const names[TALLY_GRAPH_SPLITS] = {
        "train_mask+training_mask", "val_mask+valid_mask+validation_mask",
        "test_mask+testing_mask"};
    graph_split_columns c = graph_no_split_columns;
    size_t k;

    if (tally_column_names_find(&d->index, "split", false, &k) == 1 && k != label &&
        (split_in(&d->profile[k].first) != TALLY_IN_NO_SPLIT ||
         tally_cell_is_one_of(&d->profile[k].first, no_split)))
        c.words = k;
    for (k = 0; d->name && k < d->columns; k++)
        for (int split = 0; split < TALLY_GRAPH_SPLITS; split++)
            if (k != label && c.mask[split] == GRAPH_NO_COLUMN &&
                graph_name_is_one_of(d->name[k], names[split]))
                c.mask[split] = k;
    return c;
}

/* A column such as is_valid is usually a feature, unless it has others beside it. */
void graph_suggest_split(const tally_dialect *d, const json_t *columns,
                         tally_strbuf *option)
{
    unsigned splits = 0;

    for (size_t k = 0; d->name && k < d->columns; k++) {
        if (json_object_get(json_array_get(columns, k), "ignored")) continue;
        const int8_t word = split_in(&d->profile[k].first), mask = split_of_mask(d, k);

        if (word == TALLY_TRAIN || word == TALLY_TEST) {
            option->n = 0;
            tally_strbuf_add_text(option, d->name[k]);
            return;
        }
        if (mask == TALLY_IN_NO_SPLIT || d->profile[k].distinct > 2 ||
            splits >> mask & 1)
            continue;
        if (splits) tally_strbuf_add_text(option, "+");
        tally_strbuf_add_text(option, d->name[k]);
        splits |= 1U << mask;
    }
    if (splits == 1U << TALLY_VALIDATE) option->n = 0;
}

bool graph_has_masks(const graph_split_columns *c)
{
    return c->mask[TALLY_TRAIN] != GRAPH_NO_COLUMN ||
           c->mask[TALLY_VALIDATE] != GRAPH_NO_COLUMN ||
           c->mask[TALLY_TEST] != GRAPH_NO_COLUMN;
}

/* Returns the column with a wrong value, if there is one. */
static size_t read_masks(const graph_split_columns *c, const tally_row_reader *file,
                         int8_t *split)
{
    *split = TALLY_IN_NO_SPLIT;
    for (int i = 0; i < TALLY_GRAPH_SPLITS; i++) {
        if (c->mask[i] == GRAPH_NO_COLUMN) continue;
        const tally_cell *cell = &file->record.cell[c->mask[i]];

        if (!cell->n || tally_cell_is_one_of(cell, falsehoods)) continue;
        if (*split != TALLY_IN_NO_SPLIT || !tally_cell_is_one_of(cell, truths))
            return c->mask[i];
        *split = (int8_t)i;
    }
    return GRAPH_NO_COLUMN;
}

/* An unlabeled node is in no split, whatever its cell says. */
tally_status graph_read_split(const graph_split_columns *c,
                              const tally_row_reader *file, bool has_label,
                              int8_t *split, size_t *conflicts)
{
    int8_t by_masks;
    const size_t wrong = read_masks(c, file, &by_masks);

    if (c->words == GRAPH_NO_COLUMN) {
        *split = by_masks;
        if (wrong == GRAPH_NO_COLUMN) return TALLY_OK;
        return tally_refuse(
            graph_place_of(file, wrong),
            "expected true in at most one mask, and false in the others");
    }
    const tally_cell *cell = &file->record.cell[c->words];

    *split = split_in(cell);
    if (!has_label) return TALLY_OK;
    *conflicts += by_masks != TALLY_IN_NO_SPLIT && by_masks != *split;
    if (*split != TALLY_IN_NO_SPLIT ||
        tally_cell_is_missing(cell, &file->dialect.notation) ||
        tally_cell_is_one_of(cell, no_split))
        return TALLY_OK;
    return tally_refuse(graph_place_of(file, c->words),
                        "the split is not train, valid, test or empty");
}
