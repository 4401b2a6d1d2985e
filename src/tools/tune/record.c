/* record.c — FOLDER/tune.json: a search, and what came of its trials so far.
 *
 *     {"format": "tally tune 1", "settings": [[2, "rule", "adam"], ...],
 *      "vary": ["rate=1e-4..1"], "search": "gaussian:...", "together": 1, "validate": 179,
 *      "trials": [{"trial": 1, "values": ["0.0123"], "loss": 0.11, ...}, ...]}
 *
 * It is replaced at once or not at all, so that a kill costs the trials under way alone. */

#include "base/file.h"
#include "data/json.h"
#include "parallel/plugin/plugins.h"
#include "tools/console/json.h"
#include "tools/tune/tune.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

static const char format[] = "tally tune 1";

enum { RECORD_MOST = 1 << 28 };

/* ---- writing ---- */

static json_t *describe_values(const tune_plan *plan, const tally_trial *t)
{
    json_t *values = json_array();
    char text[TALLY_CHOSEN_MOST];

    for (size_t d = 0; d < plan->range_count; d++) {
        tally_range_print(&plan->ranges[d], t->at[d], text);
        json_array_append_new(values, json_string(text));
    }
    return values;
}

static json_t *describe_judged(const tally_trial *t)
{
    json_t *judged = json_array();

    for (size_t i = 0; i < TALLY_RUNGS_MOST && !isnan(t->judged[i]); i++)
        json_array_append_new(judged, cli_json_number(t->judged[i]));
    return judged;
}

static json_t *describe_trials(const tune_plan *plan, const tally_search *s)
{
    json_t *trials = json_array();

    for (size_t i = 0; i < s->count; i++) {
        const tally_trial *t = &s->trials[i];

        if (t->state != TALLY_TRIAL_ENDED) continue;
        json_array_append_new(
            trials,
            json_pack("{s:I s:o s:o s:o s:o s:I s:b s:s s:o}", "trial",
                      (json_int_t)i + 1, "values", describe_values(plan, t), "loss",
                      cli_json_number(t->loss), "accuracy",
                      cli_json_number(t->accuracy), "seconds",
                      cli_json_number(t->seconds), "epochs", (json_int_t)t->epochs,
                      "cut", (int)t->cut, "why", t->why, "judged", describe_judged(t)));
    }
    return trials;
}

static json_t *describe(const tune_plan *plan, const tally_search *s, uint64_t validate)
{
    json_t *vary = json_array();

    for (size_t d = 0; d < plan->range_count; d++)
        json_array_append_new(vary, json_string(plan->ranges[d].text));
    return json_pack("{s:s s:o s:o s:s s:I s:I s:I s:o}", "format", format, "settings",
                     tune_settings_json(&plan->asked), "vary", vary, "search",
                     plan->search, "together", (json_int_t)plan->together, "validate",
                     (json_int_t)validate, "count", (json_int_t)plan->trials, "trials",
                     describe_trials(plan, s));
}

tally_status tune_record_write(const tune_plan *plan, const tally_search *s,
                               uint64_t validate)
{
    char path[TALLY_PATH_MOST];
    json_auto_t *json = describe(plan, s, validate);
    TALLY_SCOPED char *text =
        json && plugins_record(json) ? json_dumps(json, JSON_COMPACT) : NULL;

    if (!text) return TALLY_FAIL(MEMORY, "no memory to save the trials");
    TALLY_TRY(tally_path(path, "%s/tune.json", plan->out));
    return tally_file_replace(path, text, strlen(text));
}

/* ---- reading ---- */

tally_status tune_record_read(json_t **record, const char *folder)
{
    char path[TALLY_PATH_MOST], *text;
    json_error_t why;
    size_t n;

    TALLY_TRY(tally_path(path, "%s/tune.json", folder));
    TALLY_TRY(tally_file_read(path, RECORD_MOST, &text, &n));
    *record = json_loadb(text, n, 0, &why);
    free(text);
    if (!*record)
        return TALLY_FAIL(FORMAT, "%s: line %d: %s", path, why.line, why.text);
    if (strcmp(tally_json_text_at(*record, "format"), format) == 0) return TALLY_OK;
    json_decref(*record);
    *record = NULL;
    return TALLY_FAIL(
        FORMAT, "%s is not a search record that this version of Tally can read", path);
}

static uint64_t count_of(const json_t *record, const char *name)
{
    json_int_t count = json_integer_value(json_object_get(record, name));

    return count > 0 ? (uint64_t)count : 0;
}

static tally_status take(tune_plan *plan, const json_t *record)
{
    const json_t *vary = json_object_get(record, "vary");
    const char *search = json_string_value(json_object_get(record, "search"));

    for (size_t i = 0; i < json_array_size(vary); i++) {
        const char *text = json_string_value(json_array_get(vary, i));

        TALLY_TRY(tune_settings_vary(plan, text ? text : ""));
    }
    if (!plan->search) plan->search = search;
    if (!plan->trials) plan->trials = count_of(record, "count");
    plan->together = count_of(record, "together");
    if (!plan->search || !plan->trials || !plan->together || !plan->range_count)
        return TALLY_FAIL(FORMAT, "a required field is missing");
    return tune_settings_read(&plan->asked, json_object_get(record, "settings"));
}

tally_status tune_record_take(tune_plan *plan, const json_t *record)
{
    if (!take(plan, record)) return TALLY_OK;
    return TALLY_FAIL(FORMAT, "%s/tune.json: %s", plan->out, tally_error_sentence());
}

static bool take_trial(const tune_plan *plan, const json_t *json, tally_trial *t)
{
    const json_t *values = json_object_get(json, "values"),
                 *judged = json_object_get(json, "judged");

    *t = (tally_trial){.state = TALLY_TRIAL_ENDED,
                       .loss = tally_json_number_at(json, "loss", (double)INFINITY),
                       .accuracy = tally_json_number_at(json, "accuracy", (double)NAN),
                       .seconds = tally_json_number_at(json, "seconds", (double)NAN),
                       .epochs = count_of(json, "epochs"),
                       .cut = json_is_true(json_object_get(json, "cut"))};
    snprintf(t->why, sizeof t->why, "%s", tally_json_text_at(json, "why"));
    for (size_t i = 0; i < TALLY_RUNGS_MOST; i++) {
        const json_t *loss = json_array_get(judged, i);

        t->judged[i] = json_is_number(loss) ? json_number_value(loss)
                       : loss               ? (double)INFINITY
                                            : (double)NAN;
    }
    for (size_t d = 0; d < plan->range_count; d++) {
        const char *text = json_string_value(json_array_get(values, d));

        if (!text || !tally_range_find(&plan->ranges[d], text, &t->at[d])) return false;
    }
    return true;
}

tally_status tune_record_trials(const tune_plan *plan, tally_trial *trials,
                                size_t count)
{
    const json_t *all = json_object_get(plan->record, "trials");

    for (size_t i = 0; i < json_array_size(all); i++) {
        const json_t *one = json_array_get(all, i);
        uint64_t number = count_of(one, "trial");

        if (number == 0 || number > count)
            return TALLY_FAIL(OPTION,
                              "%s contains trial %llu; set --trials to more than %zu",
                              plan->out, (unsigned long long)number, count);
        if (!take_trial(plan, one, &trials[number - 1]))
            return TALLY_FAIL(FORMAT,
                              "%s/tune.json: trial %llu has a value outside its range",
                              plan->out, (unsigned long long)number);
    }
    return TALLY_OK;
}
