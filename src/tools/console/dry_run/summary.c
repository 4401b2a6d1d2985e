/* summary.c — the options of a dry run, for a person or as a run file. */

#include "tools/console/dry_run/summary.h"

#include "base/option.h"
#include "base/text.h"
#include "plan/method/auto_options.h"
#include "plan/plan.h"
#include "plan/request/settings.h"
#include "run/config/config.h"
#include "tools/console/arguments.h"
#include "tools/console/help.h"
#include "tools/console/run_file/file_value.h"
#include "tools/console/split/stages.h"
#include "tools/console/words.h"

#include <string.h>

enum { VALUE_MAX = 160, ORIGIN_MAX = 384 };

static const char always_shown[] = "data model rule rate batch epochs";

/* Appends a member with the keys that differ from its defaults. */
static void append_member(const tally_family *family, const char *spec, char *text,
                          size_t *used)
{
    char value[TALLY_OPTION_TEXT_MOST];
    tally_choice c = {0};
    char separator = ':';

    if (tally_spec_is_word(family, spec) ||
        tally_family_open(family, spec, &c.member, &c.keys)) {
        tally_text_append(text, VALUE_MAX, used, "%.64s", spec);
        return;
    }
    tally_text_append(text, VALUE_MAX, used, "%s",
                      tally_member_label(family, c.member->name));
    const bool has_defaults =
        !tally_options_open(c.member->name, c.member, NULL, &c.default_keys);

    for (const tally_option *o = c.member->options; has_defaults && o && o->name; o++) {
        if (!tally_choice_key_changed(&c, o->name)) continue;
        tally_options_get(c.member, c.keys, o->name, value);
        if (!tally_text_append(text, VALUE_MAX - 4, used, "%c%s=%s", separator, o->name,
                               value)) {
            tally_text_append(text, VALUE_MAX, used, "%c...", separator);
            break;
        }
        separator = ',';
    }
    tally_options_close(c.member, c.keys);
    tally_options_close(c.member, c.default_keys);
}

static void print_option(FILE *to, const char *name, const char *value,
                         const char *origin)
{
    const tally_family *family = tally_settings_family(name);
    char flag[TALLY_FLAG_MOST], column[2 * TALLY_FLAG_MOST];
    char one[TALLY_SPEC_MOST], text[VALUE_MAX] = "";
    size_t used = 0;

    for (const char *left = value; family && left;) {
        tally_spec_take_member(family, &left, one);
        if (used) tally_text_append(text, sizeof text, &used, "+");
        append_member(family, one, text, &used);
    }
    snprintf(column, sizeof column, "  %-20s ", tally_option_flag(name, flag));
    if (family) value = text;
    if (origin) snprintf(one, sizeof one, "%-8.4096s (%s)", value, origin);
    cli_say(to, column, origin ? one : value);
}

/* Where a value comes from; NULL if it was given. */
static const char *origin_of(const tally_choice *c, const tally_run *opened,
                             char text[ORIGIN_MAX])
{
    char flag[TALLY_FLAG_MOST], reasons[DERIVED_REASON_MAX];
    const char *reason = tally_derived_reason(opened->config, c->option->name, reasons);
    size_t used = 0;

    if (reason && !c->member)
        return tally_derived_reason(opened->config, c->option->name, text);
    if (c->strategy)
        tally_text_append(text, ORIGIN_MAX, &used, "set by --strategy %s", c->strategy);
    else if (c->implied_by)
        tally_text_append(text, ORIGIN_MAX, &used, "the default for this %s",
                          tally_option_flag(c->implied_by->option->name, flag));
    else if (c->given)
        return tally_derived_reason(opened->config, c->option->name, text);
    else
        tally_text_append(text, ORIGIN_MAX, &used, "the default");
    if (reason) tally_text_append(text, ORIGIN_MAX, &used, "; %s", reason);
    return text;
}

/* Why the recipe has chosen the value before any data was read; NULL if it has not. */
static const char *early_reason(const settings *given, const tally_choice *c)
{
    const derived_value *d = tally_derived_find(given, "compute");

    return d && c->read && strcmp(c->option->name, d->name) == 0 ? d->reason : NULL;
}

static bool is_shown(const settings *given, const tally_choice *c)
{
    const char *name = c->option->name;

    if (!c->read || (strcmp(name, "epochs") == 0 && given->resolved->steps))
        return false;
    if (c->changed || early_reason(given, c)) return true;
    return tally_config_field_is_of(name, always_shown);
}

/* The plan completes the model and the data for sparse features, so the requested specs are another run. */
static const char *value_of(const settings *plan, const json_t *options,
                            const char *name)
{
    const bool has_table = tally_selection_has(&plan->selection, "sparse_table");

    if (has_table && strcmp(name, "model") == 0) return plan->resolved->model;
    if (has_table && strcmp(name, "data") == 0) return plan->resolved->data;
    return json_string_value(json_object_get(options, name));
}

static void print_totals(FILE *to, const tally_run *run)
{
    const size_t parameters = cli_stages_parameters(run);

    fprintf(to, "%d rank%s, %zu trainable parameter%s, %llu step%s", run->comm->size,
            tally_text_plural((uint64_t)run->comm->size), parameters,
            tally_text_plural(parameters), (unsigned long long)run->steps,
            tally_text_plural(run->steps));
    if (run->step) fprintf(to, ", from step %llu", (unsigned long long)run->step);
    fputc('\n', to);
}

void cli_summary_print(FILE *to, const settings *given, const json_t *options,
                       const tally_run *opened)
{
    const settings *plan = opened->options ? opened->config : given;
    const tally_config *found = plan->resolved;

    const char *const *names;
    char text[TALLY_SPEC_MOST], origin[ORIGIN_MAX];

    fputs("The run would use\n", to);
    for (size_t i = 0; cli_help_group(i, &names); i++)
        for (; *names; names++) {
            const tally_choice *c = tally_selection_option(
                tally_config_field_is_of(*names, PLANNED_OPTIONS) ? &plan->selection
                                                                  : &given->selection,
                *names);
            const char *value = value_of(plan, options, *names);
            const char *reason = early_reason(given, c);

            if (!(is_shown(given, c) ||
                  (c->read && tally_derived_reason(opened->config, *names, origin))) ||
                (opened->sourceless && !c->changed))
                continue;
            if (!value && tally_option_print(c->option, found, text, sizeof text))
                continue;
            print_option(to, *names, value ? value : text,
                         reason ? reason : origin_of(c, opened, origin));
        }
    if (opened->steps) print_totals(to, opened);
    fputs("Nothing was written. To get all options as a run file, add > run.ini\n", to);
}

static void print_derived(FILE *to, const char *flag, const char *value,
                          const char *reason)
{
    fprintf(to, CLI_DERIVED_MARK "%s = %s (%s)\n%s = %s\n", flag, value, reason, flag,
            value);
}

/* The given keys of a derived option have lines of their own, at the end of the file. */
static void mention_keys(FILE *to, json_t *options, const char *option)
{
    const size_t length = strlen(option);
    char key[TALLY_LABEL_MOST], flag[TALLY_LABEL_MOST];
    const char *name;
    json_t *value;

    json_object_foreach(options, name, value)
    {
        if (strncmp(name, option, length) == 0 && name[length] == '.')
            fprintf(to, "# %s at the end of this file overrides that key of %s\n",
                    tally_flag_label(name, key), tally_flag_label(option, flag));
    }
}

/* Whether the run reads an option or a key.  A given one may be for a method that is yet to be chosen. */
static bool is_read(const settings *plan, const json_t *options, const char *name)
{
    const tally_config *o = plan->resolved;
    char option[TALLY_LABEL_MOST];

    snprintf(option, sizeof option, "%.*s", (int)strcspn(name, "."), name);
    const tally_choice *c = tally_selection_option(&plan->selection, option);

    if (!c || (c->given && auto_is_requested(plan))) return true;
    if (tally_config_field_is_of(name, "pipeline_compression")) return o->pipeline > 1;
    if (tally_config_field_is_of(name, "rate_reference"))
        return c->read && o->rate_scaling;
    if (tally_config_field_is_of(name, "trace_spans"))
        return json_object_get(options, "trace");
    if (tally_config_field_is_of(name, "data model penalty"))
        return c->changed || !tally_selection_has(&plan->selection, "no_data");
    return !tally_option_is_ignored(&plan->selection, c);
}

/* Derived values are marked, so that the file suits other data and ranks too.  Under --recipe auto
 * an edited learning rate could select the fixed defaults. */
void cli_summary_print_run_file(FILE *to, const settings *given, json_t *options,
                                const tally_run *opened)
{
    const settings *plan = opened->options ? opened->config : given;
    const bool has_data = opened->source.train_count > 0;
    char text[TALLY_SPEC_MOST], buffer[ORIGIN_MAX], flag[TALLY_LABEL_MOST];
    const char *name;
    json_t *value;

    json_object_foreach(options, name, value)
    {
        const tally_choice *c = tally_selection_option(&plan->selection, name);

        if (!is_read(plan, options, name)) continue;
        tally_flag_label(name, flag);
        if (strcmp(name, "recipe") == 0 && plan->mode != PLAN_FIXED) {
            fputs("recipe = derived\n", to);
        } else if (strcmp(name, "compute") == 0 && early_reason(given, c)) {
            print_derived(to, flag, json_string_value(value), early_reason(given, c));
        } else if (!json_is_null(value)) {
            TALLY_SCOPED_STRBUF quoted = {0};

            fprintf(to, "%s = %s\n", flag,
                    tally_file_value_print(value_of(plan, options, name), &quoted));
        } else if (!tally_option_print(c->option,
                                       has_data ? opened->options : given->resolved,
                                       text, sizeof text)) {
            const char *origin = has_data ? origin_of(c, opened, buffer) : NULL;

            print_derived(to, flag, text,
                          origin ? origin : "a default that may follow the data");
            mention_keys(to, options, name);
        }
    }
}
