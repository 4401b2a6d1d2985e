/* stages.c — the stages of each run with a pipeline: their work, idle time and messages. */

#include "tools/report/page.h"

static const char busy[] = "pipeline/compute_seconds";

static void write_stages(report_page *p, const report_run *r, const char *label)
{
    static const char *const heads[] = {"stage", "#compute (s)", "#idle (s)",
                                        "#idle (%)", "#sent to other stages (MB)"};
    double compute;

    sheet_table_begin(&p->sheet, false, report_format(p, "Stages of %s", label),
                      sizeof heads / sizeof *heads, heads);
    for (unsigned s = 0; report_run_entry(r, busy, s, &compute); s++) {
        double idle = 0, bytes = 0, seconds = 0;

        report_run_entry(r, "pipeline/idle_seconds", s, &idle);
        report_run_entry(r, "pipeline/step_seconds", s, &seconds);
        report_run_entry(r, "pipeline/bytes_sent", s, &bytes);
        sheet_words(&p->sheet, report_format(p, "%u", s));
        sheet_number(&p->sheet, compute);
        sheet_number(&p->sheet, idle);
        sheet_number(&p->sheet, seconds > 0 ? 100 * idle / seconds : 0);
        sheet_number(&p->sheet, 1e-6 * bytes);
    }
    sheet_table_end(&p->sheet);
}

void report_write_stages(report_page *p)
{
    if (report_has_entries(p, busy)) sheet_part(&p->sheet, "Pipeline");
    for (size_t k = 0; k < p->count; k++)
        if (report_run_has_entries(&p->runs[k], busy))
            write_stages(p, &p->runs[k], p->name[k]);
}
