/* recipe_differences.c — where a run's recipe differs from the one that all-reduce gets for the same command. */

#include "run/health/recipe_differences.h"

#include "base/option.h"
#include "plan/plan.h"
#include "run/internals.h"

#include <jansson.h>
#include <string.h>

static const char method_options[] =
    "strategy trainer consistency mix outer groups exchange codec aggregate";
static const char recipe_options[] =
    "rule rate schedule warmup clip batch accumulate epochs steps batch_norm";

/* Removes the method, and what run/auto has chosen for it.  Returns false if there is no method. */
static bool remove_method(settings *s)
{
    json_auto_t *flags = s->flags ? json_loads(s->flags, 0, NULL) : NULL;
    size_t kept = 0;

    for (size_t i = 0; i < s->count; i++) {
        const setting x = s->at[i];
        const bool is_chosen = flags && x.typed && !json_object_get(flags, x.name) &&
                               tally_config_field_is_of(x.name, recipe_options);

        if (!is_chosen && !tally_config_field_is_of(x.name, method_options))
            s->at[kept++] = x;
    }
    const bool had_method = kept < s->count;

    s->count = kept;
    return had_method;
}

typedef struct differences {
    FILE *to;
    size_t count;
} differences;

static void compare(differences *d, const char *option, const char *key,
                    const char *own, const char *plain)
{
    if (strcmp(own, plain) == 0) return;
    fprintf(d->to, "%s%s%s%s %s (%s)", d->count++ ? ", " : "; unlike all-reduce, ",
            tally_option_flag(option, (char[TALLY_FLAG_MOST]){0}), *key ? "." : "", key,
            *own ? own : "unset", *plain ? plain : "unset");
}

static void compare_option(differences *d, const tally_run *run, const settings *plain,
                           const char *name)
{
    const settings *s = run->config;
    const tally_choice *a = tally_selection_option(&s->selection, name),
                       *b = tally_selection_option(&plain->selection, name);
    char own[TALLY_OPTION_TEXT_MOST], other[TALLY_OPTION_TEXT_MOST];

    if (a->member && a->member == b->member) {
        for (const tally_option *o = a->member->options; o && o->name; o++)
            compare(d, name, o->name,
                    tally_options_get(a->member, a->keys, o->name, own),
                    tally_options_get(b->member, b->keys, o->name, other));
        return;
    }
    tally_options_get(&tally_config_about, run->options, name, own);
    tally_options_get(&tally_config_about, plain->resolved, name, other);
    if (run->options->steps && strcmp(name, "epochs") == 0) return;
    if (run->options->steps && !plain->resolved->steps && strcmp(name, "steps") == 0)
        snprintf(other, sizeof other, "--epochs %.0f", (double)plain->resolved->epochs);
    own[strcspn(own, ":")] = other[strcspn(other, ":")] = '\0';
    compare(d, name, "", own, other);
}

void run_print_recipe_differences(FILE *to, const tally_run *run)
{
    settings request = {0}, plain = {0};
    differences d = {to};

    if (!run->config || run->resume) return;
    if (!tally_settings_copy(&request, run->config, NULL) && remove_method(&request) &&
        !plan_compute(&request, &run_internals_of(run)->facts, NULL, &plain))
        for (const tally_option *o = tally_config_about.options; o->name; o++)
            if (tally_config_field_is_of(o->name, recipe_options))
                compare_option(&d, run, &plain, o->name);
    tally_error_clear(); /* all-reduce may refuse an option of the method */
    tally_settings_close(&plain);
    tally_settings_close(&request);
}
