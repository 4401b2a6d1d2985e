/* runs.c — what each run was: a command line that does it again, and its manifest. */

#include "base/aliases.h"
#include "base/declaration.h"
#include "data/messages/advice.h"
#include "plan/request/settings.h"
#include "tools/report/page.h"

#include <string.h>

/* Where it was started and kept does not change what it did. */
static bool is_told(const char *name, const char *value)
{
    if (strcmp(name, "out") == 0) return false;
    return strcmp(name, "comm") != 0 ||
           tally_spec_provides(&tally_comm_family, value, "simulated_ranks");
}

const char *report_shown(report_page *p, const char *option, const char *text)
{
    const tally_family *family = tally_settings_family(option);
    const size_t length = strcspn(text, ":");

    if (!family) return text;
    const char *member = report_format(p, "%.*s", (int)length, text);
    return report_format(p, "%s%s", tally_member_label(family, member), text + length);
}

static void write_option(report_page *p, const char *name, const char *value)
{
    TALLY_SCOPED_STRBUF both = {0};

    tally_advice_add_word(&both, report_flag(p, name));
    report_add(&both, " ");
    tally_advice_add_word(&both, report_shown(p, name, value));
    sheet_code_word(&p->sheet, both.at ? both.at : "");
}

/* Members or the recipe have defaults of their own for these. */
static const char always_told[] = "rule rate batch compute";

/* What differs from the defaults of this program. */
static void write_command(report_page *p, const report_run *r, const json_t *defaults)
{
    report_sheet *s = &p->sheet;
    double ranks = report_run_number(r, "ranks");
    const char *name;
    json_t *value;

    sheet_code_begin(s);
    if (ranks > 1 && !report_is_simulated(r))
        sheet_code_word(s, report_format(p, "mpirun -n %.0f", ranks));
    sheet_code_word(s, "tally train");
    json_object_foreach(r->used, name, value)
    {
        const char *text = json_string_value(value);
        const char *usual = json_string_value(json_object_get(defaults, name));

        bool is_usual = usual && strcmp(usual, text ? text : "") == 0;

        if (!text || strcmp(name, "recipe") == 0 || !is_told(name, text) ||
            (is_usual && !tally_config_field_is_of(name, always_told)))
            continue;
        write_option(p, name, text);
    }
    sheet_code_end(s);
}

/* option: that the value belongs to, or "". */
static void write_value(report_page *p, const char *option, const json_t *value)
{
    if (json_is_string(value))
        sheet_words(&p->sheet, report_shown(p, option, json_string_value(value)));
    else
        sheet_number_if(&p->sheet, json_is_number(value), json_number_value(value));
}

static void write_manifest(report_page *p, const report_run *r, const char *label)
{
    static const char *const heads[] = {"entry", "value"};
    const char *name;
    json_t *value;

    sheet_table_begin(&p->sheet, true, report_format(p, "Manifest of %s", label), 2,
                      heads);
    json_object_foreach(r->manifest, name, value)
    {
        if (value == r->options || strcmp(name, "directory") == 0) continue;
        sheet_words(&p->sheet, name);
        write_value(p, "", value);
    }
    json_object_foreach(r->used, name, value)
    {
        sheet_words(&p->sheet, report_flag(p, name));
        write_value(p, name, value);
    }
    sheet_table_end(&p->sheet);
}

tally_status report_write_runs(report_page *p)
{
    SCOPED_SETTINGS usual = {0};

    TALLY_TRY(tally_settings_resolve(&usual));
    json_auto_t *defaults = tally_config_json(usual.resolved);

    for (size_t k = 0; k < p->count; k++) {
        sheet_part(&p->sheet, p->runs[k].path);
        sheet_say(&p->sheet,
                  "Command line with the options that differ from the defaults:");
        write_command(p, &p->runs[k], defaults);
        write_manifest(p, &p->runs[k], p->name[k]);
    }
    return TALLY_OK;
}
