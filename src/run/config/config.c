/* config.c — the settings of a tally_run: what the planner does with them, and what the opened run
 * records in them. */

#include "run/config/config.h"

#include "data/text/text.h"
#include "model/model.h"
#include "plan/method/validation.h"
#include "plan/plan.h"
#include "run/elastic/supervision.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

tally_status run_open_settings(tally_run *run)
{
    settings *s = run->config ? run->config : tally_allocate(1, sizeof *s);

    if (!s) return TALLY_FAIL(MEMORY, "no memory for the options");
    s->job.own_objective = run->objective;
    s->job.only_evaluates = run->like;
    s->job.keeps_ranks |= getenv(TALLY_SUPERVISION) != NULL;
    run->config = s;
    return TALLY_OK;
}

tally_status run_show_options(tally_run *run, tally_status status)
{
    run->options = run_settings(run)->resolved;
    return status;
}

tally_status tally_run_set(tally_run *run, const char *name, const char *value)
{
    TALLY_TRY(run_open_settings(run));
    return tally_settings_set(run->config, name, value);
}

tally_status tally_config_copy(tally_run *to, const settings *from,
                               bool (*wants)(const char *name))
{
    TALLY_TRY(run_open_settings(to));
    return tally_settings_copy(to->config, from, wants);
}

tally_status tally_config_take(tally_run *run, const json_t *options,
                               bool (*wants)(const char *name))
{
    TALLY_TRY(run_open_settings(run));
    return tally_settings_take(run->config, TALLY_FROM_COMMAND, options, wants);
}

tally_status tally_config_read(tally_run *run, const char *path,
                               const json_t *description,
                               bool (*wants)(const char *name))
{
    TALLY_TRY(run_open_settings(run));
    return tally_settings_read(run->config, path, description, wants);
}

bool tally_config_says(const tally_run *run, const char *name)
{
    return run->config && tally_settings_given(run->config, name);
}

tally_status tally_config_resolve(tally_run *run)
{
    TALLY_TRY(run_open_settings(run));
    return run_show_options(run, tally_settings_resolve(run->config));
}

tally_status tally_config_check(const tally_run *run, int ranks)
{
    return tally_settings_check(run->config, ranks, run->sourceless);
}

tally_status run_plan_resolve(tally_run *run)
{
    TALLY_TRY(run_open_settings(run));
    return run_show_options(run, plan_resolve(run->config));
}

void tally_config_close(tally_run *run)
{
    if (!run->config) return;
    tally_settings_close(run->config);
    free(run->config);
    run->config = NULL;
    run->options = NULL;
}

tally_status tally_config_hold(tally_run *run, bool *fits)
{
    char model[TALLY_SPEC_MOST];

    TALLY_TRY(tally_model_hold(run->options->model, model, sizeof model, fits));
    return *fits ? tally_settings_record(run->config, "model", model) : TALLY_OK;
}

tally_status tally_config_hold_out(tally_run *run, double size, uint64_t count)
{
    settings *s = run->config;
    bool is_fraction = size > 0 && size < 1;
    char text[32];

    s->resolved->validate = count;
    if (is_fraction && strcmp(s->resolved->holdout, "auto") != 0) return TALLY_OK;
    snprintf(text, sizeof text, "%.15g", size);
    return tally_settings_record(s, "validate", text);
}

tally_status tally_config_fit(settings *s)
{
    char data[TALLY_SPEC_MOST];
    size_t length;

    TALLY_TRY(tally_model_length(s->resolved->model, &length));
    TALLY_TRY(tally_text_fit(s->resolved->data, &tally_model_family, s->resolved->model,
                             length, data, sizeof data));
    return strcmp(data, s->resolved->data) ? tally_settings_record(s, "data", data)
                                           : TALLY_OK;
}
