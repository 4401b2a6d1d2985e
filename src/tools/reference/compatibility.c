/* compatibility.c — the reference page on which options can be combined.
 *
 * Every cell is the answer of the check that a run makes, for two options and the defaults
 * of all others.  Members whose rows are equal share one. */

#include "tools/reference/compatibility.h"

#include "base/aliases.h"
#include "base/allocation.h"
#include "base/text.h"
#include "plan/method/traits.h"
#include "plan/method/validation.h"
#include "plan/request/settings.h"
#include "run/config/config.h"
#include "tools/reference/launcher_table.h"

#include <string.h>

enum { LINE_MOST = 1024, MEMBERS_MOST = 64 };

typedef struct line {
    char text[LINE_MOST];
    size_t used;
} line;

typedef struct assignment {
    const char *option, *value;
} assignment;

static const char *const columns[] = {"trainer", "task", "mix", "estimator"};
static const char *const numbers[] = {"groups", "guard", "rate", "batch", "epochs"};

static void append(line *l, const char *before, const char *text, const char *after)
{
    tally_text_append(l->text, sizeof l->text, &l->used, "%s%s%s", before, text, after);
}

/* ---- one cell ---- */

static const tally_selection *selection_of(const settings *request)
{
    return &request->selection;
}

/* Where a third option makes the two work, the cell names it. */
static tally_status answer(settings *request, const char *option, line *row)
{
    const tally_choice *third = NULL;
    const tally_about *member = NULL;
    char flag[TALLY_FLAG_MOST] = "";
    tally_conflict conflict;

    tally_status status = tally_settings_resolve(request);

    if (status == TALLY_OPTION) append(row, " ", "no", " |");
    if (status) return status == TALLY_OPTION ? TALLY_OK : status;
    if (tally_conflict_find(selection_of(request), &conflict))
        third = tally_conflict_remedy(selection_of(request), &conflict, &member);
    if (third && !third->given) {
        tally_choice_flag(third, flag);
        TALLY_TRY(tally_settings_set(request, third->option->name, member->name));
        TALLY_TRY(tally_settings_resolve(request));
    }
    const tally_selection *s = selection_of(request);

    if (tally_conflict_find(s, &conflict)) {
        append(row, " ", "no", " |");
    } else if (tally_option_is_ignored(s, tally_selection_option(s, option))) {
        append(row, " ", "ignored", " |");
    } else if (flag[0]) {
        append(row, " with `", flag, " ");
        append(row, "", member->name, "` |");
    } else {
        append(row, " ", "yes", " |");
    }
    return TALLY_OK;
}

static tally_status fill_row(const char *column, assignment a, line *row)
{
    const tally_about *member;

    for (size_t i = 0; (member = tally_family_at(tally_settings_family(column), i));
         i++) {
        settings request = {0};
        tally_status status = tally_settings_set(&request, column, member->name);

        if (!status) status = tally_settings_set(&request, a.option, a.value);
        if (!status) status = answer(&request, a.option, row);
        tally_settings_close(&request);
        TALLY_TRY(status);
    }
    return TALLY_OK;
}

/* ---- one table ---- */

/* A row with the same answer in all columns says nothing about them. */
static bool is_uniform(const line *row)
{
    size_t cell = strcspn(row->text, "|") + 1;

    return row->used % cell == 0 &&
           strncmp(row->text, row->text + cell, row->used - cell) == 0;
}

/* It restricts nothing, or follows from the column of the trainer that it needs. */
static bool is_redundant(const line *row)
{
    return (is_uniform(row) && strncmp(row->text, " yes", 4) == 0) ||
           strstr(row->text, "`--trainer ");
}

typedef struct group {
    line row, names;
    size_t count;
} group;

/* groups: MEMBERS_MOST, zeroed.  Members beyond them are left out. */
static tally_status group_members(const char *column, const tally_option *o,
                                  group *groups)
{
    const tally_family *family = tally_settings_family(o->name);
    const tally_about *member;

    for (size_t i = 0; i < MEMBERS_MOST - 1 && (member = tally_family_at(family, i));
         i++) {
        line row = {0};
        group *g = groups;

        if (strcmp(member->name, o->initial) == 0) continue;
        TALLY_TRY(fill_row(column, (assignment){o->name, member->name}, &row));
        while (g->count && strcmp(g->row.text, row.text) != 0)
            g++;
        g->row = row;
        append(&g->names, g->count++ ? ", " : " ",
               tally_member_label(family, member->name), "");
    }
    return TALLY_OK;
}

/* A large group comes last, as "other".  Redundant rows are printed only as exceptions to it. */
static void print_groups(FILE *to, const char *flag, const group *groups)
{
    enum { NAMED_MOST = 8 };

    const group *largest = groups;
    bool differ = false;

    for (const group *g = groups; g->count; g++) {
        differ |= !is_uniform(&g->row);
        if (g->count > largest->count) largest = g;
    }
    if (!differ) return;
    const bool has_other = largest->count > NAMED_MOST && !is_redundant(&largest->row);

    for (const group *g = groups; g->count; g++)
        if (g != largest && (has_other || !is_redundant(&g->row)))
            fprintf(to, "| `%s`%s |%s\n", flag, g->names.text, g->row.text);
    if (is_redundant(&largest->row)) return;
    const char *names = has_other ? " (other)" : largest->names.text;

    fprintf(to, "| `%s`%s |%s\n", flag, groups[1].count ? names : "",
            largest->row.text);
}

static tally_status print_family(FILE *to, const char *column, const tally_option *o)
{
    char flag[TALLY_FLAG_MOST];
    TALLY_SCOPED group *groups = tally_allocate(MEMBERS_MOST, sizeof *groups);

    if (!groups) return TALLY_FAIL(MEMORY, "out of memory for the compatibility table");
    TALLY_TRY(group_members(column, o, groups));
    print_groups(to, tally_option_flag(o->name, flag), groups);
    return TALLY_OK;
}

static tally_status print_table(FILE *to, const char *column)
{
    const tally_family *family = tally_settings_family(column);
    const tally_about *member;
    char flag[TALLY_FLAG_MOST];
    size_t count = 0;

    fprintf(to, "## By %s\n\n| `%s` |", column, tally_option_flag(column, flag));
    for (; (member = tally_family_at(family, count)); count++)
        fprintf(to, " %s |", tally_member_label(family, member->name));
    fputs("\n|---|", to);
    while (count--)
        fputs("---|", to);
    fputc('\n', to);
    for (const tally_option *o = tally_config_about.options; o->name; o++)
        if (tally_settings_family(o->name) && strcmp(o->name, column) != 0 &&
            tally_option_has_terms(o->name))
            TALLY_TRY(print_family(to, column, o));
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++) {
        line row = {0};

        TALLY_TRY(fill_row(column, (assignment){numbers[i], "2"}, &row));
        if (!is_uniform(&row))
            fprintf(to, "| `%s` |%s\n", tally_option_flag(numbers[i], flag), row.text);
    }
    fputc('\n', to);
    return TALLY_OK;
}

tally_status tally_compatibility_print(FILE *to)
{
    fputs(
        "<!-- Made by tests/docs/renew-reference. -->\n\n"
        "# Compatibility\n\n"
        "Each cell says whether two options can be combined on several ranks, with all "
        "other options at their defaults.\n"
        "`no` is an error before the first step, and `ignored` is a warning. A flag "
        "without names stands for every value\nbut its default. Flags with the same "
        "answer in all columns are left out, as are values that work with all.\n"
        "What needs a particular trainer is only in the first table.\n\n"
        "Options of a member, the model and the data can restrict a run further. "
        "In particular, `admm` and `layerwise`\ntake only models of dense layers, so no "
        "`cnn`, `resnet` or `transformer`. `tally train --dry-run` checks a whole\n"
        "command line.\n\n",
        to);
    for (size_t i = 0; i < sizeof columns / sizeof *columns; i++)
        if (tally_settings_family(columns[i])) TALLY_TRY(print_table(to, columns[i]));
    return launcher_table_print(to);
}
