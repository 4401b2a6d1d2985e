/* runs.c — what each run was: a command line that does it again, and its manifest. */

#include "base/aliases.h"
#include "base/declaration.h"
#include "run/config/config.h"
#include "tools/report/options.h"
#include "tools/report/page.h"

#include <stdio.h>
#include <string.h>

/* Where it was started and kept does not change what it did. */
static bool is_told(const char *name, const char *value)
{
    if (strcmp(name, "out") == 0) return false;
    return strcmp(name, "comm") != 0 ||
           tally_spec_provides(&tally_comm_family, value, "simulated_ranks");
}

static void write_option(report_sheet *s, const char *name, const char *value)
{
    report_text flag = {0}, shown = {0}, both = {0};
    char label[TALLY_LABEL_MOST];

    report_add(&flag, "--%s",
               strlen(name) < sizeof label ? tally_flag_label(name, label) : name);
    option_add_shown(&shown, name, value);
    report_add_word(&both, flag.at ? flag.at : "");
    report_add(&both, " ");
    report_add_word(&both, shown.at ? shown.at : "");
    sheet_code_word(s, both.at ? both.at : "");
    report_text_close(&flag);
    report_text_close(&shown);
    report_text_close(&both);
}

/* Members have defaults of their own for these. */
static bool may_be_brought(const char *name)
{
    return strcmp(name, "rule") == 0 || strcmp(name, "rate") == 0;
}

/* What differs from the defaults of this program. */
static void write_command(report_sheet *s, const report_run *r, const json_t *defaults)
{
    double ranks = json_number_value(json_object_get(r->manifest, "ranks"));
    char launcher[64];
    const char *name;
    json_t *value;

    sheet_code_begin(s);
    if (ranks > 1 && !report_is_simulated(r)) {
        snprintf(launcher, sizeof launcher, "mpirun -n %.0f", ranks);
        sheet_code_word(s, launcher);
    }
    sheet_code_word(s, "tally train");
    json_object_foreach(r->options, name, value)
    {
        const char *text = json_string_value(value);
        const char *usual = json_string_value(json_object_get(defaults, name));

        bool is_usual = usual && strcmp(usual, text ? text : "") == 0;

        if (!text || !is_told(name, text) || (is_usual && !may_be_brought(name)))
            continue;
        write_option(s, name, text);
    }
    sheet_code_end(s);
}

static void write_value(report_sheet *s, const json_t *value)
{
    if (json_is_string(value))
        sheet_words(s, json_string_value(value));
    else if (json_is_number(value))
        sheet_number(s, json_number_value(value));
    else
        sheet_no_cell(s);
}

/* An option under the names that the command line shows. */
static void write_setting(report_sheet *s, const char *name, const json_t *value)
{
    report_text flag = {0}, shown = {0};
    char label[TALLY_LABEL_MOST];

    report_add(&flag, "--%s",
               strlen(name) < sizeof label ? tally_flag_label(name, label) : name);
    sheet_words(s, flag.at ? flag.at : "");
    if (json_is_string(value)) option_add_shown(&shown, name, json_string_value(value));
    if (shown.at)
        sheet_words(s, shown.at);
    else
        write_value(s, value);
    report_text_close(&flag);
    report_text_close(&shown);
}

static void write_manifest(report_page *p, const report_run *r, const char *label)
{
    static const char *const heads[] = {"entry", "value"};
    char caption[96];
    const char *name;
    json_t *value;

    snprintf(caption, sizeof caption, "Manifest of %s", label);
    sheet_table_begin(&p->sheet, true, caption, 2, heads);
    json_object_foreach(r->manifest, name, value)
    {
        if (value == r->options) continue;
        sheet_words(&p->sheet, name);
        write_value(&p->sheet, value);
    }
    json_object_foreach(r->options, name, value)
    {
        write_setting(&p->sheet, name, value);
    }
    sheet_table_end(&p->sheet);
}

tally_status report_write_runs(report_page *p)
{
    tally_run usual = {0};
    tally_status status = tally_config_resolve(&usual);
    json_t *defaults = status ? NULL : tally_config_json(usual.options);

    sheet_section(&p->sheet, "runs", "Runs");
    for (size_t k = 0; k < p->count; k++) {
        sheet_part(&p->sheet, p->runs[k].path);
        sheet_say(&p->sheet,
                  "Command line with the options that differ from the defaults:");
        write_command(&p->sheet, &p->runs[k], defaults);
        sheet_tables_begin(&p->sheet);
        write_manifest(p, &p->runs[k], p->label[k]);
        sheet_tables_end(&p->sheet);
    }
    json_decref(defaults);
    tally_config_close(&usual);
    return status;
}
