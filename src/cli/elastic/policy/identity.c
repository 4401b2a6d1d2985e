/* identity.c — whether a stored run is that of this command.
 *
 * Runs are compared by their resolved options.  Another version of Tally may have resolved the same
 * command differently, and --resume stores no options, so the hash of the arguments decides then. */

#include "cli/elastic/policy/identity.h"

#include "tally/tally.h"

#include "base/allocation.h"
#include "cli/elastic/channel.h"
#include "model/pretrained/hub/hub.h"
#include "plan/plan.h"
#include "plan/request/names.h"

#include <stdio.h>
#include <string.h>

static tally_status describe(const settings *request, json_t **portable)
{
    json_auto_t *options = NULL;

    TALLY_TRY(plan_describe(request, request, false, &options));
    json_object_del(options, "out");
    TALLY_SCOPED char *text = json_dumps(options, 0);

    if (text) tally_hub_remove_cache_path(text);
    *portable = json_loads(text, 0, NULL);
    return *portable ? TALLY_OK : TALLY_FAIL(MEMORY, "no memory for the options");
}

tally_status identity_resolve(history *h, elastic_job *job)
{
    if (!job->folder || job->resumes) return TALLY_OK;
    return describe(&job->settings, &h->options);
}

static const char *value_of(const json_t *options, const char *name)
{
    const char *value = json_string_value(json_object_get(options, name));

    return value ? value : "not given";
}

/* Among the options that `ours` has. */
static const char *first_difference(json_t *ours, const json_t *theirs)
{
    for (void *at = json_object_iter(ours); at; at = json_object_iter_next(ours, at)) {
        const char *name = json_object_iter_key(at);

        if (strcmp(value_of(ours, name), value_of(theirs, name)) != 0) return name;
    }
    return NULL;
}

bool identity_matches(const history *h, const json_t *stored,
                      char difference[MAX_DIFFERENCE_BYTES])
{
    json_t *theirs = json_object_get(stored, "options");
    char flag[TALLY_LABEL_MOST];

    difference[0] = '\0';
    if (!theirs || !h->options ||
        strcmp(tally_json_text_at(stored, "version"), TALLY_VERSION) != 0)
        return stored && strcmp(tally_json_text_at(stored, "command"), h->command) == 0;
    const char *name = first_difference(h->options, theirs);

    if (!name) name = first_difference(theirs, h->options);
    if (name)
        snprintf(difference, MAX_DIFFERENCE_BYTES,
                 " (--%s is %.140s there and %.140s here)",
                 tally_flag_label(name, flag), value_of(theirs, name),
                 value_of(h->options, name));
    return !name;
}
