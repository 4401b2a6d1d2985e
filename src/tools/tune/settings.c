/* settings.c — the settings of a trial, and the command that reproduces it.
 *
 * Settings are stored unresolved, so that a varied optimizer implies its own default
 * learning rate, as on the command line. */

#include "plan/request/settings.h"

#include "base/option.h"
#include "data/messages/advice.h"
#include "parallel/plugin/plugins.h"
#include "plan/request/names.h"
#include "run/plan/request.h"
#include "tools/tune/tune.h"

#include <string.h>

tally_status tune_settings_take(settings *s, const tune_plan *plan, const double *at,
                                uint64_t validate)
{
    char text[TALLY_CHOSEN_MOST];

    TALLY_TRY(tally_settings_copy(s, &plan->asked, NULL));

    s->job.allows_fewer_hosts = false;
    if (!s->flags) TALLY_TRY(request_keep_flags(s));
    for (size_t d = 0; at && d < plan->range_count; d++) {
        tally_range_print(&plan->ranges[d], at[d], text);
        TALLY_TRY(tally_settings_set(s, plan->ranges[d].name, text));
    }
    if (plan->recipe && request_gives_optimizer_or_rate(s))
        TALLY_TRY(tally_settings_set(s, "recipe", plan->recipe));
    if (!validate) return TALLY_OK;
    snprintf(text, sizeof text, "%llu", (unsigned long long)validate);
    return tally_settings_set(s, "validate", text);
}

json_t *tune_settings_json(const settings *s)
{
    json_t *all = json_array();

    for (size_t i = 0; all && i < s->count; i++) {
        const setting *x = &s->at[i];
        json_t *one = json_pack("[i, s, s]", (int)x->origin, x->name, x->value);

        if (json_array_append_new(all, one) == 0) continue;
        json_decref(all);
        return NULL;
    }
    return all;
}

tally_status tune_settings_read(settings *asked, const json_t *all)
{
    size_t i;
    json_t *one;

    json_array_foreach(all, i, one)
    {
        int origin = (int)json_integer_value(json_array_get(one, 0));
        const char *name = json_string_value(json_array_get(one, 1)),
                   *value = json_string_value(json_array_get(one, 2));

        if (origin < TALLY_FROM_MANIFEST || origin > TALLY_FROM_COMMAND || !name ||
            !value)
            return TALLY_FAIL(FORMAT, "setting %zu is malformed", i + 1);
        TALLY_TRY(
            tally_settings_set_from(asked, (tally_origin)origin, NULL, name, value));
    }
    return TALLY_OK;
}

/* ---- ranges ---- */

static bool counts(const tally_about *about, const char *name)
{
    const tally_option *option = tally_options_find(about, name);

    return option && option->kind == TALLY_COUNT;
}

/* Whether an option of a run, or of some member of a family, is a count. */
static bool is_integer(const char *text)
{
    char typed[TALLY_LABEL_MOST], name[TALLY_LABEL_MOST];
    const tally_about *about;

    snprintf(typed, sizeof typed, "%.*s", (int)strcspn(text, "="), text);
    tally_config_field(typed, name);
    char *key = strchr(name, '.');
    if (!key) return counts(&tally_config_about, name);
    *key++ = '\0';
    const tally_family *family = tally_settings_family(name);
    for (size_t i = 0; family && (about = tally_family_at(family, i)); i++)
        if (counts(about, key)) return true;
    return false;
}

/* Checks that a run accepts both ends of a range, or each of its choices. */
static tally_status check_values(const tally_range *r)
{
    int last = r->count ? r->count - 1 : 1;
    char text[TALLY_CHOSEN_MOST];
    SCOPED_SETTINGS request = {0};

    for (int i = 0; i <= last; i++) {
        tally_range_print(r, r->count ? (i + 0.5) / r->count : i, text);
        TALLY_TRY(tally_settings_set(&request, r->name, text));
    }
    return TALLY_OK;
}

tally_status tune_settings_vary(tune_plan *plan, const char *text)
{
    tally_range *r = &plan->ranges[plan->range_count];
    char field[TALLY_LABEL_MOST], other[TALLY_LABEL_MOST];

    if (plan->range_count == TALLY_RANGES_MOST)
        return TALLY_FAIL(OPTION, "tally tune varies at most %d options",
                          TALLY_RANGES_MOST);
    TALLY_TRY(tally_range_read(r, text, is_integer(text)));
    for (size_t d = 0; d < plan->range_count; d++)
        if (strcmp(tally_config_field(plan->ranges[d].name, other),
                   tally_config_field(r->name, field)) == 0)
            return TALLY_FAIL(OPTION, "%s is varied twice", r->name);
    TALLY_TRY(check_values(r));
    plan->range_count++;
    return TALLY_OK;
}

bool tune_settings_check_edges(const tune_plan *plan, const double *at,
                               const char *subject)
{
    char value[TALLY_CHOSEN_MOST];
    bool found = false;

    for (size_t d = 0; d < plan->range_count; d++) {
        if (!tally_range_is_edge(&plan->ranges[d], at[d])) continue;
        found = true;
        tally_range_print(&plan->ranges[d], at[d], value);
        if (subject)
            fprintf(
                stderr,
                "tally: warning: the best value for %s, %s, is at the edge of %s; try a wider --vary\n",
                subject, value, plan->ranges[d].text);
    }
    return found;
}

/* ---- the command line ---- */

/* Whether a setting is overridden neither by a later one nor by a new choice of
 * member. */
static bool is_effective(const settings *s, const setting *x)
{
    char family[64];

    snprintf(family, sizeof family, "%.*s", (int)strcspn(x->name, "."), x->name);
    if (tally_settings_winner(s, x->name) != x || strcmp(family, "comm") == 0)
        return false;
    if (strcmp(x->name, "recipe") == 0) return strcmp(x->value, "auto") != 0;
    const setting *whole = tally_settings_winner(s, family);
    return !whole || whole->origin <= x->origin;
}

static void add_setting(const setting *x, tally_strbuf *text)
{
    char label[TALLY_LABEL_MOST];

    report_add(text, " --%s ", tally_flag_label(x->name, label));
    tally_advice_add_word(text, x->value);
}

void tune_settings_command(const tune_plan *plan, const double *at, uint64_t validate,
                           tally_strbuf *text)
{
    SCOPED_SETTINGS request = {0};

    if (tune_settings_take(&request, plan, at, validate)) text->failed = true;
    report_add(text, "tally ");
    if (plan->together > 1)
        report_add(text, "launch -n %llu ", (unsigned long long)plan->together);
    report_add(text, "train");
    for (size_t i = 0; plugins_at(i); i++) {
        report_add(text, " --plugin ");
        tally_advice_add_word(text, plugins_at(i)->path);
    }

    for (size_t i = 0; i < request.count; i++)
        if (is_effective(&request, &request.at[i])) add_setting(&request.at[i], text);
}

void tune_settings_values(const tune_plan *plan, const double *at, tally_strbuf *text)
{
    char value[TALLY_CHOSEN_MOST];

    for (size_t d = 0; d < plan->range_count; d++) {
        tally_range_print(&plan->ranges[d], at[d], value);
        report_add(text, "%s%s=%s", d ? " " : "", plan->ranges[d].name, value);
    }
}
