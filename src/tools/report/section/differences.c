/* differences.c — the options in which runs differ, key by key: comm.ranks.
 *
 * A column for each run; when there are many runs, a row. */

#include "tools/report/page.h"

#include <string.h>

enum { DIFFERENCES_MOST = 48, RUNS_ACROSS = 4 };

/* A key counts only between runs of one member, and an option not merely because a run does not use it. */
static bool differs(report_page *p, const char *name)
{
    const char *option = report_format(p, "%.*s", (int)strcspn(name, "."), name);

    /* Where it was kept, and what was measured, changes no run. */
    if (strcmp(option, "out") == 0 || strcmp(option, "probe") == 0) return false;
    for (const report_run *a = p->runs; a < p->runs + p->count; a++)
        for (const report_run *b = p->runs; b < a; b++)
            if (strcmp(report_run_key(a, name), report_run_key(b, name)) != 0 &&
                strcmp(report_run_option(a, option), report_run_option(b, option)) !=
                    0 &&
                (!strchr(name, '.') ||
                 strcmp(report_run_key(a, option), report_run_key(b, option)) == 0))
                return true;
    return false;
}

void report_write_differences(report_page *p)
{
    const bool across = p->count <= RUNS_ACROSS;
    const char *name, *names[DIFFERENCES_MOST], *labels[DIFFERENCES_MOST],
        *heads[1 + DIFFERENCES_MOST] = {across ? "option" : "run"};
    json_auto_t *all = json_object();
    json_t *value;
    size_t count = 0;

    for (size_t run = 0; run < p->count; run++)
        json_object_update(all, p->runs[run].stored);
    json_object_foreach(all, name, value)
    {
        if (count == DIFFERENCES_MOST || !differs(p, name)) continue;
        const char *flag = report_flag(p, name);

        names[count] = name;
        labels[count++] = flag + strspn(flag, "-");
    }
    if (!count) return;
    const size_t columns = across ? p->count : count;

    memcpy(heads + 1, across ? p->name : labels, columns * sizeof *heads);
    sheet_part(&p->sheet, "Differences");
    sheet_table_begin(
        &p->sheet, false,
        "Options that differ between the runs (shared settings are omitted; an empty cell was not used)",
        1 + columns, heads);
    for (size_t row = 0; row < (across ? count : p->count); row++) {
        sheet_words(&p->sheet, across ? labels[row] : p->name[row]);
        for (size_t i = 0; i < columns; i++) {
            name = names[across ? row : i];
            sheet_words(&p->sheet,
                        report_shown(p, name,
                                     report_run_key(&p->runs[across ? i : row], name)));
        }
    }
    sheet_table_end(&p->sheet);
}
