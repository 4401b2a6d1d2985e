/* peft_targets.c — checks that an adapter's config selects the matrices that its file adapts.
 *
 * PEFT ignores the tensors of any other module, so it would compute another function.  The rules
 * are those of its check_target_module_exists. */

#include "base/allocation.h"
#include "data/json.h"
#include "data/text/tokenizer/pattern.h"
#include "model/tuning/peft.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

static tally_status note_match(void *found, size_t first, size_t end)
{
    (void)first;
    (void)end;
    *(bool *)found = true;
    return TALLY_OK;
}

/* Whether all of a name matches.  `otherwise`: the result for syntax that only Python has. */
static bool matches(const char *expression, const char *module, bool otherwise)
{
    TALLY_SCOPED char *whole = NULL;
    tally_pattern *pattern = NULL;
    tally_pattern_workspace *workspace = NULL;
    bool found = false;

    if (asprintf(&whole, "\\A(?:%s)\\z", expression) < 0) whole = NULL;
    if (!whole || tally_pattern_open(&pattern, whole, false, "an adapter") ||
        tally_pattern_find_all(pattern, &workspace,
                               (tally_passage){module, strlen(module)}, note_match,
                               &found)) {
        tally_error_clear();
        found = otherwise;
    }
    tally_pattern_workspace_close(workspace);
    tally_pattern_close(pattern);
    return found;
}

/* as_suffix: an item may also be the last components of the name. */
static bool is_listed(const json_t *list, const char *module, bool as_suffix)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        const char *item = json_string_value(json_array_get(list, i));

        if (!item || strlen(item) > strlen(module)) continue;
        const char *end = module + strlen(module) - strlen(item);

        if (strcmp(end, item) == 0 && (end == module || (as_suffix && end[-1] == '.')))
            return true;
    }
    return false;
}

/* layers: a number or a list; without any, all are transformed. */
static bool is_in_layers(const json_t *layers, const char *module)
{
    const json_int_t layer = strtol(module + strcspn(module, "0123456789"), NULL, 10);

    if (json_is_integer(layers)) return json_integer_value(layers) == layer;
    for (size_t i = 0; i < json_array_size(layers); i++)
        if (json_integer_value(json_array_get(layers, i)) == layer) return true;
    return json_array_size(layers) == 0;
}

/* The key that leaves the module out, or NULL. */
static const char *find_excluding_key(const json_t *config, const char *module)
{
    const json_t *excluded = json_object_get(config, "exclude_modules"),
                 *targets = json_object_get(config, "target_modules");
    const char *exclusion = json_string_value(excluded),
               *expression = json_string_value(targets);

    if (exclusion ? matches(exclusion, module, false)
                  : is_listed(excluded, module, true))
        return "exclude_modules";
    if (expression)
        return strcasecmp(expression, "all-linear") == 0 ||
                       matches(expression, module, true)
                   ? NULL
                   : "target_modules";
    if (is_listed(targets, module, false)) return NULL;
    if (json_is_array(targets) && !is_listed(targets, module, true))
        return "target_modules";
    return is_in_layers(json_object_get(config, "layers_to_transform"), module)
               ? NULL
               : "layers_to_transform";
}

tally_status tally_peft_check_targets(const tally_peft *p)
{
    char path[TALLY_PATH_MOST], module[TALLY_PEFT_NAME_MOST];
    json_auto_t *config = NULL;

    TALLY_TRY(tally_path(path, "%s/adapter_config.json", p->dir));
    TALLY_TRY(tally_json_read(path, 0, &config));
    for (size_t i = 0; i < p->base->count; i++) {
        if (!p->factors[i][0]) continue;
        snprintf(module, sizeof module, "%s", p->base->tensors[i].published);
        *strrchr(module, '.') = '\0';
        const char *key = find_excluding_key(config, module);

        if (key)
            return TALLY_FAIL(
                MISMATCH,
                "%s: %s leaves out %s, which the adapter has tensors "
                "for; correct the key, or save the adapter again with PEFT",
                path, key, module);
    }
    return TALLY_OK;
}
