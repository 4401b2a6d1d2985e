/* order.c — the order of the samples, if --shards is not given. */

#include "plan/recipe/recipe.h"

static bool accepts_blocks(const recipe *r)
{
    return plan_choice(r, "shards")->read && !plan_choice(r, "shards")->given &&
           !recipe_uses(r, "task") && !recipe_uses(r, "sampling") &&
           !recipe_uses(r, "estimator");
}

/* The order decides the validation set, so a run keeps that of the run which it builds on. */
static const char *why_blocks(const recipe *r)
{
    const order_facts *f = &r->facts->order;

    if (!accepts_blocks(r)) return NULL;
    if (f->is_inherited) return f->had_blocks ? "the order of the earlier run" : NULL;
    return f->bytes > f->max_shuffled_bytes ? "the data is too large for a full shuffle"
                                            : NULL;
}

tally_status plan_choose_order(settings *plan, const plan_facts *facts)
{
    const recipe r = recipe_of(plan, facts);
    const char *reason = why_blocks(&r);

    if (!reason) return TALLY_OK;
    TALLY_TRY(tally_derived_add(plan, (derived_value){"shards", "blocks", reason}));
    return tally_settings_resolve(plan);
}
