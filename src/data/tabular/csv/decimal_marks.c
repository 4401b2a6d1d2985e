/* decimal_marks.c — decides whether each numeric column has decimal points or commas.
 *
 * 1,5 and 1.234,5 show the mark; 1,234 has two readings.  The first of these counts:
 *
 *     the option `point`
 *     the mark of training, unless a column of this file shows the other one
 *     the mark that the column shows, or else the one that all others show
 *     the usual mark for the separator: a comma after semicolons, otherwise a point
 *
 * A number with two readings is refused if that choice would be a guess.  If the preview
 * shows no mark at all, as in a sorted table, the first cell that has one decides. */

#include "data/tabular/csv/decimal_marks.h"

#include <string.h>

/* What the numeric columns of a file show together. */
typedef struct evidence {
    char mark; /* 0: none, or both */
    size_t
        contradictions; /* cells that show another mark than their column in training */
} evidence;

static char shown_by(size_t points, size_t commas)
{
    return (char)(commas > points ? ',' : points ? '.' : 0);
}

static evidence collect(const tally_dialect *f, const tally_csv_slot *slot,
                        size_t count)
{
    size_t points = 0, commas = 0;
    evidence e = {0};

    for (const tally_csv_slot *s = slot; s < slot + count; s++) {
        const tally_profile *p = &f->profile[s->cell];
        const char own = shown_by(p->points, p->commas);

        if (s->to->kind != TALLY_NUMBER) continue;
        points += own == '.';
        commas += own == ',';
        if (own && s->to->mark && own != s->to->mark)
            e.contradictions += own == ',' ? p->commas : p->points;
    }
    if (!points || !commas) e.mark = shown_by(points, commas);
    return e;
}

/* The mark of a column that shows none, in a file that shows none; 0: it is open.  900
 * among values like 1.234 suggests thousands.  A schema without a separator takes
 * such values for decimals. */
static char by_separator(const tally_dialect *f, const tally_profile *p,
                         bool are_decimals)
{
    const char usual = f->separator == ';' ? ',' : '.';

    if (f->separator == ',' || (are_decimals && p->ambiguous == '.')) return '.';
    return (char)(p->ambiguous == usual && (are_decimals || !p->bare) ? usual : 0);
}

/* 0: the file leaves it open. */
static char choose(const tally_dialect *f, const tally_csv_slot *s,
                   const tally_schema *schema, evidence e)
{
    const tally_profile *p = &f->profile[s->cell];
    const char own = shown_by(p->points, p->commas), trained = s->to->mark;
    const bool same_separator = f->separator == schema->separator;

    if (trained && !e.contradictions) {
        const bool groups = p->ambiguous && p->ambiguous != trained;

        if (!groups || same_separator || own || e.mark == trained) return trained;
        return (char)(by_separator(f, p, false) == trained ? trained : 0);
    }
    /* One cell with the other mark may be a typing error. */
    if (trained && p->ambiguous && same_separator && (!e.mark || e.contradictions == 1))
        return 0;
    if (own) return own;
    if (e.mark || !p->ambiguous) return e.mark;
    return by_separator(f, p, !schema->separator);
}

static tally_status refuse(const tally_dialect *f, size_t k, const tally_cell *c,
                           size_t line)
{
    return tally_refuse((tally_place){f->file, "field", line, k + 1},
                        "the %s in %.*s may be a decimal or a thousands "
                        "separator; use --data.point comma or --data.point point",
                        memchr(c->at, ',', c->n) ? "comma" : "point", (int)c->n, c->at);
}

tally_status tally_decimal_marks_settle(tally_dialect *f, size_t k, const tally_cell *c,
                                        size_t line)
{
    const bool has_comma = memchr(c->at, ',', c->n) != NULL;
    double x;

    if (!has_comma && !memchr(c->at, '.', c->n)) return TALLY_OK;
    const bool point = tally_cell_number(c, '.', &x),
               comma = tally_cell_number(c, ',', &x);
    if (point && comma && (has_comma || f->separator == ';'))
        return refuse(f, k, c, line);
    f->mark[k] = comma && !point ? ',' : '.';
    f->profile[k].awaits_mark = !point && !comma;
    return TALLY_OK;
}

/* A typed file has decimal points, but its strings may come from a text with commas. */
static bool has_comma_strings(const tally_profile *p, const tally_column *c)
{
    return p->type == TALLY_TYPE_STRING && !p->points && (p->commas || c->mark == ',');
}

tally_status tally_decimal_marks_choose(tally_dialect *f, const tally_csv_slot *slot,
                                        size_t count, tally_schema *schema, int point,
                                        bool learns)
{
    const evidence e = collect(f, slot, count);
    const char given = (char)(point == 2 ? ',' : point || schema->exact ? '.' : 0);
    size_t points = 0, commas = 0;

    for (const tally_csv_slot *s = slot; s < slot + count; s++) {
        const tally_profile *p = &f->profile[s->cell];

        if (s->to->kind != TALLY_NUMBER) continue;
        const char mark = (char)(p->is_item                    ? '.'
                                 : has_comma_strings(p, s->to) ? ','
                                 : given                       ? given
                                         : choose(f, s, schema, e));
        if (!mark && p->ambiguous) return refuse(f, s->cell, &p->example, p->line);
        f->profile[s->cell].awaits_mark =
            !mark && schema->separator && f->separator != ',';
        f->mark[s->cell] = (char)(mark ? mark : '.');
        points += mark == '.' && !p->is_item;
        commas += mark == ',' && !has_comma_strings(p, s->to);
        if (learns) s->to->mark = mark;
    }
    f->point = commas > points && (e.mark || f->separator != ',') ? ',' : '.';
    return TALLY_OK;
}
