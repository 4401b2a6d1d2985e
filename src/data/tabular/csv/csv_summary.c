/* csv_summary.c — a one-line summary of a table:
 *
 *     333 of 344 rows (11 dropped: missing sex), 3 classes: Adelie Chinstrap
 *     Gentoo, 6 features: bill_length_mm ... island (3 values) sex (2 values)
 *
 * Long lists are truncated; control characters become '?', since the text goes to
 * terminals. */

#include "data/tabular/csv/csv_summary.h"

#include "base/text.h"

#include <stdio.h>

enum { LISTED = 12 }; /* items of a list; then "..." and the last one */

typedef struct text {
    char *at;
    size_t most, used;
} text;

#define ADD(t, ...) tally_text_append((t)->at, (t)->most, &(t)->used, __VA_ARGS__)

/* Whether item i of n is shown; the last but one prints the ellipsis. */
static bool is_listed(text *t, size_t i, size_t n)
{
    if (n <= LISTED || i + 3 < LISTED || i + 1 == n) return true;
    if (i + 2 == n) ADD(t, " ...");
    return false;
}

static const char *name_of(const tally_schema *schema, size_t i, char number[32])
{
    if (*schema->column[i].name) return schema->column[i].name;
    snprintf(number, 32, "column %zu", i + 1);
    return number;
}

/* Lists the columns with the most missing values, until they explain the dropped
 * rows. */
static void list_missing(text *t, const tally_schema *schema, const size_t *missing,
                         size_t left_out)
{
    size_t below = SIZE_MAX, named = 0;
    char number[32];

    for (int shown = 0; shown < 4 && named < left_out; shown++) {
        size_t best = 0, at = 0;

        for (size_t i = 0; i <= schema->count; i++) {
            bool counts = i == schema->count ||
                          (!schema->fills && schema->column[i].kind != TALLY_IGNORED);

            if (counts && missing[i] > best && missing[i] < below) {
                best = missing[i];
                at = i;
            }
        }
        if (best == 0) return;
        ADD(t, "%s%s", shown ? ", " : "missing ",
            at < schema->count     ? name_of(schema, at, number)
            : *schema->target.name ? schema->target.name
                                   : "the label");
        below = best;
        named += best;
    }
}

static void list_classes(text *t, const tally_schema *schema)
{
    const tally_labels *l = &schema->target.words;
    char name[TALLY_WORD_MOST];

    if (schema->target.kind == TALLY_NUMBER) {
        ADD(t, "; regression target %s%s, mean %.4g, std %.4g",
            *schema->target.name ? "" : "in ", name_of(schema, schema->label, name),
            schema->target.empty, schema->target.by);
        return;
    }
    ADD(t, ", %zu classes:", l->count);
    for (size_t i = 0; i < l->count; i++) {
        if (!is_listed(t, i, l->count)) continue;
        tally_labels_name(l, i, name);
        ADD(t, " %.40s", name);
    }
}

static void list_features(text *t, const tally_schema *schema)
{
    size_t count = 0, i = 0;
    char number[32];

    for (size_t k = 0; k < schema->count; k++)
        count += schema->column[k].kind != TALLY_IGNORED;
    ADD(t, ", %zu feature%s:", count, tally_text_plural(count));
    for (size_t k = 0; k < schema->count; k++) {
        const tally_column *c = &schema->column[k];

        if (c->kind == TALLY_IGNORED || !is_listed(t, i++, count)) continue;
        ADD(t, " %.40s", name_of(schema, k, number));
        if (c->kind == TALLY_CATEGORY)
            ADD(t, " (%zu value%s)", c->words.count, tally_text_plural(c->words.count));
    }
}

static void list_ignored(text *t, const tally_schema *schema)
{
    const char *before = "; dropped: ";
    char number[32];

    for (size_t k = 0; k < schema->count; k++) {
        const tally_column *c = &schema->column[k];

        if (c->kind != TALLY_IGNORED || k == schema->label) continue;
        if (!ADD(t, "%s%.40s (%s)", before, name_of(schema, k, number), c->why)) return;
        before = ", ";
    }
}

void tally_csv_describe_table(char *to, size_t most, const tally_schema *schema,
                              const tally_csv_account *account, size_t kept)
{
    text t = {to, most, 0};

    to[0] = '\0';
    if (kept == account->rows)
        ADD(&t, "%zu rows", kept);
    else
        ADD(&t, "%zu of %zu rows (%zu dropped: ", kept, account->rows,
            account->rows - kept);
    if (kept != account->rows) {
        list_missing(&t, schema, account->missing, account->rows - kept);
        ADD(&t, ")");
    }
    list_classes(&t, schema);
    list_features(&t, schema);
    if (account->nameless) ADD(&t, "; no header");
    if (account->above || account->below)
        ADD(&t, "; %zu line%s around the header skipped",
            account->above + account->below,
            tally_text_plural(account->above + account->below));
    if (account->foreign)
        ADD(&t, "; some text is not UTF-8 and was read as windows-1252; set "
                "encoding=NAME to override");
    list_ignored(&t, schema);
    for (char *p = to; *p; p++)
        if ((unsigned char)*p < ' ' || *p == 0x7f) *p = '?';
}
