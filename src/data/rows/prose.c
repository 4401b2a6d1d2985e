/* prose.c — finds the separator and the header of a table of texts.
 *
 * Sentences contain commas, and any row of them could be a header, so column names decide
 * before the shape of the rows does.  A single column has the separator '\n'. */

#include "data/io/file_name.h"
#include "data/tabular/csv/dialect.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

enum { USUAL_NAME = 1, LABEL_NAME = 2, TEXT_NAME = 3 }; /* evidence for a header */

static const char usual_names[] =
    "text+sentence+review+comment+message+content+body+title+tweet+question+answer+"
    "sentence1+sentence2+premise+hypothesis+prompt+completion+instruction+output+"
    "messages+chosen+rejected+label+labels+class+category+sentiment+target+id+idx";

static size_t score_names(const tally_preview *p, size_t i, const tally_row_request *q)
{
    char name[TALLY_WORD_MOST], key[TALLY_WORD_MOST];
    size_t score = 0;

    for (size_t k = p->first[i]; k < p->first[i + 1]; k++) {
        if (!tally_cell_text(&p->cell[k], name) || !name[strspn(name, "0123456789")])
            continue;
        tally_string_fold(name, key);
        score += q->text && strcasecmp(name, q->text) == 0 ? TEXT_NAME
                 : q->label && strcasecmp(name, q->label) == 0
                     ? LABEL_NAME
                     : tally_cell_is_one_of(&(tally_cell){key, (uint32_t)strlen(key)},
                                            usual_names);
    }
    return score;
}

static bool has_recurring_cell(const tally_preview *p, size_t i)
{
    for (size_t k = 0; k < p->columns; k++)
        if (tally_preview_cell(p, i, k).n && tally_preview_recurs(p, i, k)) return true;
    return false;
}

static bool has_sentence(const tally_preview *p, size_t record)
{
    for (size_t k = p->first[record]; k < p->first[record + 1]; k++) {
        const tally_cell *c = &p->cell[k];
        size_t blanks = 0;

        for (uint32_t i = 0; i < c->n; i++)
            blanks += c->at[i] == ' ';
        if ((blanks >= 3 && c->n >= 20) || c->n >= TALLY_WORD_MOST) return true;
    }
    return false;
}

/* Whether a record below the first, which has one name, is rather a row with that text. */
static bool is_row_with_name(const tally_preview *p, size_t i)
{
    for (size_t k = p->first[i]; k < p->first[i + 1]; k++)
        if (tally_cell_number(&p->cell[k], '.', &(double){0})) return true;
    return p->columns == 1;
}

/* pandas names columns 0, 1, ... after its index; one of them holds texts. */
static bool has_default_names(const tally_preview *p, const tally_row_request *q)
{
    const size_t index = p->cell->n == 0;
    bool has_texts = false;
    char name[24];

    for (size_t k = index; k < tally_preview_width(p, 0); k++) {
        snprintf(name, sizeof name, "%zu", k - index);
        if (!tally_cell_is_one_of(&p->cell[k], name)) return false;
        has_texts |= tally_preview_profile(p, 1, k, &q->notation).words >= 1;
    }
    return has_texts;
}

/* The record after a header that its names identify; 0 if there is none. */
static size_t find_names(const tally_preview *p, const tally_row_request *q)
{
    for (size_t i = 0; i < p->count && i < TALLY_PREVIEW_TOP; i++) {
        const size_t score = score_names(p, i, q);

        if (p->columns > 1 && tally_preview_width(p, i) == 1) continue;
        if (i > 0 && score <= TEXT_NAME && is_row_with_name(p, i)) continue;
        if (score >= TEXT_NAME ||
            (score > USUAL_NAME && (i == 0 || !has_recurring_cell(p, i))))
            return i + 1;
    }
    return 0;
}

/* Without known names, a header has a word above numbers, or short cells that do not recur. */
static tally_status guess_header(const tally_preview *p, const char *file,
                                 const tally_row_request *q, size_t *first)
{
    bool is_header = false, is_row = false, is_unlike_rows = false;
    size_t i = 0;

    while (p->columns > 1 && i + 1 < p->count && i < TALLY_PREVIEW_TOP &&
           !tally_preview_cell(p, i, 1).n)
        i++; /* a title */
    for (size_t k = 0; k < p->columns; k++) {
        const tally_profile all = tally_preview_profile(p, i, k, &q->notation),
                            below = tally_preview_profile(p, i + 1, k, &q->notation);

        is_row |= all.numbers > below.numbers;
        if (all.values == below.values || all.numbers > below.numbers) continue;
        is_header |= below.values && below.numbers == below.values;
        is_unlike_rows |= p->columns > 1 ? 20 * below.distinct < below.values
                                         : all.words - below.words < 1 &&
                                               below.words > 3 * (double)below.values;
    }
    is_row |= !is_header && has_recurring_cell(p, i);
    is_header |= score_names(p, i, q) ||
                 (p->columns > 1 && p->count > i + 2 && !has_sentence(p, i) &&
                  (is_unlike_rows || !q->trained || q->trained->named));
    *first = q->header == TALLY_HEADER_TRUE || (is_header && !is_row) ? i + 1 : 0;
    if (*first || is_row || !is_unlike_rows) return TALLY_OK;
    return TALLY_FAIL(
        FORMAT,
        "%s: line %zu may hold column names or data; use --data.header true or --data.header false",
        file, p->line[i]);
}

/* Whether the separator is punctuation: many lines lack it, or a blank follows it. */
static bool is_punctuation(const tally_preview *p, bool *is_in_all)
{
    size_t fitting = 0, spaced = 0;

    for (size_t i = 0; i < p->count; i++) {
        if (tally_preview_width(p, i) != p->columns) continue;
        fitting++;
        spaced += p->separator != '\t' && p->cell[p->first[i + 1] - 1].at[-1] == ' ';
    }
    *is_in_all = fitting == p->count;
    return 2 * fitting <= p->count || 2 * spaced > fitting;
}

static bool is_one_column(const tally_preview *p, const tally_row_request *q,
                          bool is_txt, bool *is_ambiguous)
{
    if (p->columns == 1 || p->separator == ' ') return true;
    if (is_txt && q->header != TALLY_HEADER_TRUE)
        return tally_preview_width(p, 0) == 1 || find_names(p, q) != 1;
    const size_t first = find_names(p, q);

    if (first)
        return tally_preview_width(p, 0) == 1 &&
               score_names(p, 0, q) >= score_names(p, first - 1, q);
    if (q->header == TALLY_HEADER_TRUE) return tally_preview_width(p, 0) == 1;
    return (tally_preview_width(p, 0) == 1 && score_names(p, 0, q)) ||
           is_punctuation(p, is_ambiguous);
}

tally_status tally_prose_detect(tally_preview *p, const tally_stream *s, char separator,
                                const tally_row_request *q, size_t *first)
{
    const char *name = s->member ? s->member : s->name;
    const bool is_csv = tally_name_is_of(name, ".csv .tsv"),
               is_txt = tally_name_is_of(name, ".txt");
    tally_status status = tally_preview_read(p, s, separator, false);
    bool is_ambiguous = false;

    if (!separator && q->may_be_one_column &&
        (status ? is_txt || (!is_csv && p->count == 0)
                : is_one_column(p, q, is_txt, &is_ambiguous))) {
        if (is_ambiguous && tally_name_is_of(name, ".csv"))
            return TALLY_FAIL(
                FORMAT,
                "%s: \"%c\" may separate columns or belong to the texts; name the separator with --data.separator, which is none for one text per line",
                s->name, p->separator);
        const bool has_lines = !is_csv && q->header != TALLY_HEADER_TRUE &&
                               (is_txt || status || tally_preview_width(p, 0) > 1 ||
                                !score_names(p, 0, q));

        if (has_lines && q->quotes == TALLY_QUOTES_AUTO) p->quotes = TALLY_QUOTES_FALSE;
        status = tally_preview_read(p, s, '\n', false);
        if (has_lines) return status;
    }
    if (status || q->header == TALLY_HEADER_FALSE) return status;
    *first = has_default_names(p, q) ? 1 : find_names(p, q);
    if (!*first) TALLY_TRY(guess_header(p, s->name, q, first));
    /* Only R's row index lacks a name; other extra cells come from unquoted separators. */
    if (*first && tally_preview_width(p, *first - 1) < p->columns &&
        !(p->cell[p->first[*first - 1]].at > s->at &&
          p->cell[p->first[*first - 1]].at[-1] == '"' &&
          tally_preview_profile(p, *first, 0, &q->notation).rising))
        p->columns = tally_preview_width(p, *first - 1);
    return TALLY_OK;
}
