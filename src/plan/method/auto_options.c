/* auto_options.c — the options that --strategy auto sets. */

#include "plan/method/auto_options.h"

#include "base/text.h"
#include "plan/method/validation.h"
#include "plan/recipe/recipe.h"

#include <string.h>

static const char chosen[] = "exchange codec mix outer";

bool auto_is_requested(const settings *s)
{
    return s && plan_strategy_has(s, "automatic_strategy");
}

bool auto_is_async(const settings *s)
{
    return s && plan_fits_server(s);
}

bool auto_sets(const char *name)
{
    return tally_config_field_is_of(name, chosen);
}

/* ---- what the user has decided ---- */

/* The option that the user has set and that decides c, or NULL. */
static const tally_choice *decider_of(const tally_choice *c)
{
    if (!c->member) return c->changed ? c : NULL;
    if (tally_provides(c->member, c->keys, "synchronous")) return NULL;
    if (c->given) return c;
    if (c->strategy || !c->changed) return NULL;
    return c->implied_by;
}

bool auto_fixed_flags(const settings *request, char *text, size_t size)
{
    static const char *const names[] = {"trainer", "zero",  "exchange", "codec",
                                        "mix",     "outer", NULL};
    char flag[TALLY_FLAG_MOST];
    size_t used = 0;

    text[0] = '\0';
    for (const char *const *name = names; *name; name++) {
        const tally_choice *c =
            decider_of(tally_selection_option(&request->selection, *name));

        if (c && !strstr(text, tally_option_flag(c->option->name, flag)))
            tally_text_append(text, size, &used, "%s%s", used ? " and " : "", flag);
    }
    return used > 0;
}

/* ---- candidates ---- */

bool auto_knows_server(const settings *plan)
{
    const tally_selection *s = &plan->selection;

    return plan->mode != PLAN_FIXED && (tally_selection_has(s, "predicted_weights") ||
                                        tally_selection_has(s, "asynchronous_rounds") ||
                                        tally_selection_has(s, "sharded_table"));
}

bool auto_batch_is_open(const settings *request)
{
    return !tally_settings_given(request, "batch") &&
           !request->resolved->global_batch && request->resolved->accumulate > 0;
}

/* Derived numbers may follow the method, but no other value or member. */
bool auto_keeps_options(const settings *exact, const settings *candidate,
                        bool sets_optimizer)
{
    const tally_selection *before = &exact->selection, *after = &candidate->selection;

    if (tally_conflict_find(after, &(tally_conflict){0})) return false;
    if (sets_optimizer) return candidate->mode != PLAN_FIXED;
    for (const tally_option *o = tally_config_about.options; o->name; o++) {
        const char *a = tally_selection_option(before, o->name)->value;
        const char *b = tally_selection_option(after, o->name)->value;

        if (auto_sets(o->name) ||
            tally_config_field_is_of(o->name, "balance trainer consistency"))
            continue;
        if (strcmp(a ? a : "", b ? b : "") != 0) return false;
    }
    return true;
}
