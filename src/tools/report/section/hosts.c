/* hosts.c — the changes of hosts in each run of `tally launch --elastic`. */

#include "data/json.h"
#include "tools/report/page.h"

static void write_events(report_page *p, const json_t *events, const char *label)
{
    static const char *const heads[] = {"#time (s)", "#last checkpoint", "event"};
    const double first = tally_json_number_at(json_array_get(events, 0), "time", 0);

    sheet_table_begin(&p->sheet, false, report_format(p, "Hosts of %s", label),
                      sizeof heads / sizeof *heads, heads);
    for (size_t i = 0; i < json_array_size(events); i++) {
        const json_t *event = json_array_get(events, i);
        const double time = tally_json_number_at(event, "time", 0);

        sheet_words(&p->sheet, report_format(p, "%.1f", time - first));
        sheet_words(&p->sheet,
                    report_format(p, "%.0f", tally_json_number_at(event, "step", 0)));
        sheet_words(&p->sheet, tally_json_text_at(event, "text"));
    }
    sheet_table_end(&p->sheet);
}

/* Skips a run without a readable elastic.json (cli/elastic/history.h). */
tally_status report_write_hosts(report_page *p)
{
    for (size_t k = 0; k < p->count; k++) {
        json_auto_t *history = json_load_file(
            report_format(p, "%s/elastic.json", p->runs[k].path), 0, NULL);

        if (history) write_events(p, json_object_get(history, "events"), p->name[k]);
    }
    return TALLY_OK;
}
