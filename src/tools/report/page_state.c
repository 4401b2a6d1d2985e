/* page_state.c — the strings that a page owns, and what its runs have logged. */

#include "base/aliases.h"
#include "base/declaration.h"
#include "tools/report/page.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

void report_page_close(report_page *p)
{
    tally_strbuf_close(&p->sheet.text);
    tally_strbuf_close(&p->reasons);
    json_decref(p->varied);
    plot_files_close(&p->files);
    tally_arena_free(&p->memory);
}

const char *report_flag(report_page *p, const char *name)
{
    char label[TALLY_LABEL_MOST];

    return report_format(
        p, "--%s", strlen(name) < sizeof label ? tally_flag_label(name, label) : name);
}

bool report_has_metric(const report_page *p, const char *name)
{
    for (size_t i = 0; i < p->metric_count; i++)
        if (strcmp(p->metrics[i], name) == 0) return true;
    return false;
}

bool report_has_entries(const report_page *p, const char *name)
{
    for (size_t k = 0; k < p->count; k++)
        if (report_run_has_entries(&p->runs[k], name)) return true;
    return false;
}

bool report_is_simulated(const report_run *r)
{
    const char *comm = report_run_option(r, "comm");

    return tally_spec_provides(&tally_comm_family, comm, "simulated_ranks");
}

bool report_has_one_node(const report_run *r)
{
    return report_given_ranks(r) == 1 ||
           report_given_ranks(r) <= report_run_number(r, "ranks_on_node_0");
}

bool report_is_one_host(const report_page *p, size_t k)
{
    const int ranks = report_given_ranks(&p->runs[k]);
    bool stands_out = ranks == 1;

    for (const report_run *r = p->runs; r < p->runs + p->count; r++) {
        if (report_has_one_node(r) && report_given_ranks(r) < ranks) return false;
        stands_out |= !report_has_one_node(r);
    }
    return stands_out && report_has_one_node(&p->runs[k]);
}

const char *report_time_label(report_page *p, const char *label)
{
    size_t simulated = 0;

    for (size_t k = 0; k < p->count; k++)
        simulated += report_is_simulated(&p->runs[k]);
    if (simulated == 0) return label;
    return report_format(
        p, "%s%s", simulated < p->count ? "partly simulated " : "simulated ", label);
}
