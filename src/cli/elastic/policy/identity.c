/* identity.c — whether a stored run is that of this command.
 *
 * Runs are compared by their resolved options.  Those of earlier releases, and those last
 * continued with --resume, have only a hash of their arguments. */

#include "cli/elastic/policy/identity.h"

#include "base/option.h"
#include "cli/elastic/channel.h"
#include "run/config/config.h"
#include "run/config/names.h"
#include "run/config/precedence.h"
#include "run/plan/describe.h"
#include "run/plan/plan.h"
#include "run/plan/request.h"
#include "run/weights/hub.h"

#include <stdio.h>
#include <string.h>

/* Options without this key are those of release 0.6. */
static const char version_key[] = "plan_version";

static tally_status describe(const tally_run *request, json_t **portable)
{
    json_auto_t *options = NULL;

    TALLY_TRY(plan_describe(request, request, false, &options));
    json_object_del(options, "out");
    TALLY_SCOPED char *text = json_dumps(options, 0);

    if (text) tally_hub_remove_cache_path(text);
    *portable = json_loads(text, 0, NULL);
    return *portable ? TALLY_OK : TALLY_FAIL(MEMORY, "no memory for the options");
}

/* In release 0.6, --lr or --optimizer alone selected what is --recipe manual.  A command that fails
 * with it has no run of that release. */
static void describe_as_manual(const tally_run *request, json_t **options)
{
    tally_run manual = {0};

    if (!request_gives_optimizer_or_rate(request)) return;
    if (tally_config_copy(&manual, request, NULL) ||
        tally_run_set(&manual, "recipe", "manual") || plan_resolve(&manual) ||
        describe(&manual, options))
        tally_error_clear();
    else
        json_object_set_new(*options, "recipe", json_string("auto"));
    tally_config_close(&manual);
}

tally_status identity_resolve(history *h, elastic_job *job)
{
    const tally_run *request = &job->settings;
    const settings *s = request->config;

    if (!job->folder || job->resumes) return TALLY_OK;
    h->derives_precision = !tally_config_says(request, "compute");
    h->derives_clip = !tally_config_says(request, "clip") &&
                      tally_selection_has(&s->selection, "server_ranks");
    h->omits_dropout = s->request.omits_dropout;
    describe_as_manual(request, &h->manual_options);
    TALLY_TRY(describe(request, &h->options));
    if (json_object_set_new(h->options, version_key, json_string("2")) == 0)
        return TALLY_OK;
    return TALLY_FAIL(MEMORY, "no memory for the options");
}

/* An earlier release has not stored the options that were added since. */
static const char *value_of(const json_t *options, const char *name)
{
    const json_t *value = json_object_get(options, name);
    const tally_option *o = tally_settings_option(name);

    if (json_is_string(value)) return json_string_value(value);
    return !value && o && o->initial ? o->initial : "not given";
}

typedef struct comparison {
    const history *history;
    json_t *ours, *theirs;
    bool is_earlier, has_same_arguments; /* the stored run */
} comparison;

/* Keys that a trainer has gained since the run was stored count with their defaults. */
static bool has_same_trainer(const comparison *c)
{
    char spec[TALLY_SPEC_MOST];
    const tally_about *about;
    void *keys;
    tally_status status = tally_family_open(
        &tally_trainer_family, value_of(c->theirs, "trainer"), &about, &keys);

    if (!status) {
        status = tally_spec_print(about, keys, spec, sizeof spec);
        tally_options_close(about, keys);
    }
    if (status) tally_error_clear();
    return !status && strcmp(spec, value_of(c->ours, "trainer")) == 0;
}

/* Release 0.6 stored its own default of some values that are derived now. */
static bool may_differ(const comparison *c, const char *name)
{
    if (strcmp(name, "compute") == 0) return c->history->derives_precision;
    if (strcmp(name, "clip") == 0)
        return c->has_same_arguments && (c->is_earlier || c->history->derives_clip);
    /* Release 0.8 derived the buckets of fewer methods. */
    if (strcmp(name, "bucket") == 0 && json_is_null(json_object_get(c->ours, name)) &&
        strcmp(value_of(c->theirs, name), tally_settings_option(name)->initial) == 0)
        return true;
    if (strcmp(name, "trainer") == 0 && has_same_trainer(c)) return true;
    if (!c->is_earlier) return false;
    if (json_is_null(json_object_get(c->ours, name)) &&
        !json_is_null(json_object_get(c->ours, "mix")) &&
        tally_config_field_is_of(name, "bucket exchange"))
        return true;
    return strcmp(name, version_key) == 0 ||
           (c->has_same_arguments &&
            (tally_config_field_is_of(name, "trainer consistency mix batch_norm") ||
             (c->history->omits_dropout &&
              tally_config_field_is_of(name, "model adapter"))));
}

static const char *first_difference(const comparison *c, json_t *names)
{
    for (void *at = json_object_iter(names); at;
         at = json_object_iter_next(names, at)) {
        const char *name = json_object_iter_key(at);

        if (!may_differ(c, name) &&
            strcmp(value_of(c->ours, name), value_of(c->theirs, name)) != 0)
            return name;
    }
    return NULL;
}

bool identity_matches(const history *h, const json_t *stored,
                      char difference[MAX_DIFFERENCE_BYTES])
{
    comparison c = {
        .history = h, .ours = h->options, .theirs = json_object_get(stored, "options")};
    char flag[TALLY_LABEL_MOST];

    difference[0] = '\0';
    c.has_same_arguments =
        stored && strcmp(message_text(stored, "command"), h->command) == 0;
    if (!c.theirs || !c.ours) return c.has_same_arguments;
    c.is_earlier = !json_object_get(c.theirs, version_key);
    if (c.is_earlier && h->manual_options) c.ours = h->manual_options;
    const char *name = first_difference(&c, c.ours);

    if (!name) name = first_difference(&c, c.theirs);
    if (name)
        snprintf(difference, MAX_DIFFERENCE_BYTES,
                 " (--%s is %.140s there and %.140s here)",
                 tally_flag_label(name, flag), value_of(c.theirs, name),
                 value_of(c.ours, name));
    return !name;
}
