/* hosts.c — the changes of hosts in each run of `tally launch --elastic`. */

#include "base/file.h"
#include "tools/report/page.h"

/* OUT/elastic.json (cli/elastic/history.h); NULL if the run has none that can be read. */
static json_t *read_history(const report_run *r)
{
    char path[TALLY_PATH_MOST];

    return tally_path(path, "%s/elastic.json", r->path) ? NULL
                                                        : json_load_file(path, 0, NULL);
}

static double number_in(const json_t *event, const char *key)
{
    return json_number_value(json_object_get(event, key));
}

static void write_events(report_page *p, const json_t *events, const char *label)
{
    static const char *const heads[] = {"#time (s)", "#last checkpoint", "event"};
    const double first = number_in(json_array_get(events, 0), "time");

    sheet_table_begin(&p->sheet, false, report_format(p, "Hosts of %s", label),
                      sizeof heads / sizeof *heads, heads);
    for (size_t i = 0; i < json_array_size(events); i++) {
        const json_t *event = json_array_get(events, i);
        const char *text = json_string_value(json_object_get(event, "text"));

        sheet_words(&p->sheet,
                    report_format(p, "%.1f", number_in(event, "time") - first));
        sheet_words(&p->sheet, report_format(p, "%.0f", number_in(event, "step")));
        sheet_words(&p->sheet, text ? text : "");
    }
    sheet_table_end(&p->sheet);
}

bool report_has_hosts(const report_page *p)
{
    for (size_t k = 0; k < p->count; k++) {
        json_auto_t *history = read_history(&p->runs[k]);

        if (history) return true;
    }
    return false;
}

tally_status report_write_hosts(report_page *p)
{
    for (size_t k = 0; k < p->count; k++) {
        json_auto_t *history = read_history(&p->runs[k]);

        if (history) write_events(p, json_object_get(history, "events"), p->label[k]);
    }
    return TALLY_OK;
}
