/* identity.c — whether a stored run is that of this command.
 *
 * Runs are compared by their resolved options.  Those of earlier releases, and those last
 * continued with --resume, have only a hash of their arguments. */

#include "cli/elastic/policy/identity.h"

#include "cli/elastic/channel.h"
#include "run/config/config.h"
#include "run/config/names.h"
#include "run/config/precedence.h"
#include "run/plan/describe.h"
#include "run/weights/hub.h"

#include <stdio.h>
#include <string.h>

tally_status identity_resolve(history *h, elastic_job *job)
{
    tally_run *run = &job->settings;
    json_auto_t *options = NULL;

    if (!job->folder || job->resumes) return TALLY_OK;
    h->derives_precision = !tally_config_says(run, "compute");
    TALLY_TRY(plan_describe(run, run, false, &options));
    json_object_del(options, "out");
    TALLY_SCOPED char *text = json_dumps(options, 0);

    if (text) tally_hub_remove_cache_path(text);
    h->options = json_loads(text, 0, NULL);
    return h->options ? TALLY_OK : TALLY_FAIL(MEMORY, "no memory for the options");
}

/* An earlier release has not stored the options that were added since. */
static const char *value_of(const json_t *options, const char *name)
{
    const json_t *value = json_object_get(options, name);
    const tally_option *o = tally_settings_option(name);

    if (json_is_string(value)) return json_string_value(value);
    return !value && o && o->initial ? o->initial : "not given";
}

/* Release 0.6 stored its fixed default of what train/synchronous/recipe.c derives. */
static bool was_fixed(const history *h, const char *name)
{
    return json_is_null(json_object_get(h->options, name)) &&
           !json_is_null(json_object_get(h->options, "mix")) &&
           tally_config_field_is_of(name, "bucket exchange");
}

static const char *first_difference(const history *h, json_t *a, const json_t *b)
{
    for (void *at = json_object_iter(a); at; at = json_object_iter_next(a, at)) {
        const char *name = json_object_iter_key(at);

        if (h->derives_precision && strcmp(name, "compute") == 0) continue;
        if (was_fixed(h, name)) continue;
        if (strcmp(value_of(a, name), value_of(b, name)) != 0) return name;
    }
    return NULL;
}

bool identity_matches(const history *h, const json_t *stored,
                      char difference[MAX_DIFFERENCE_BYTES])
{
    json_t *theirs = json_object_get(stored, "options");
    char flag[TALLY_LABEL_MOST];

    difference[0] = '\0';
    if (!theirs || !h->options)
        return stored && strcmp(message_text(stored, "command"), h->command) == 0;
    const char *name = first_difference(h, h->options, theirs);

    if (!name) name = first_difference(h, theirs, h->options);
    if (name)
        snprintf(difference, MAX_DIFFERENCE_BYTES,
                 " (--%s is %.140s there and %.140s here)",
                 tally_flag_label(name, flag), value_of(theirs, name),
                 value_of(h->options, name));
    return !name;
}
