/* corrections.c — whose corrections of all-reduce's recipe a run gets. */

#include "plan/recipe/recipe.h"

static bool averages_fresh_gradients(const recipe *r)
{
    return r->has[CAP_synchronous] || r->has[CAP_gathered_pushes];
}

batch_correction recipe_correct_batch(const recipe *r)
{
    if (r->keeps_batch) return (batch_correction){1};
    if (recipe_uses(r, "mix")) return local_correct_batch(r);
    return averages_fresh_gradients(r) ? compression_correct_batch(r)
                                       : server_correct_batch(r);
}

/* AdaBound's final rate is for a gradient.  SWATS estimates its own, which a stale gradient inflates. */
static void correct_switch_to_sgd(recipe *r)
{
    if (plan_gets_signs(r))
        recipe_set(r, "rule.final", 1, "signs already have the size of Adam's steps");
    if ((r->has[CAP_update_per_push] || r->has[CAP_shared_weights]) &&
        !recipe_uses(r, "rule.relative"))
        recipe_choose(r, "rule.close", "1e-9",
                      "the paper's strict test, since gradients are stale");
}

void recipe_correct(recipe *r)
{
    compression_choose_block(r);
    if (r->has[CAP_ends_as_sgd]) correct_switch_to_sgd(r);
    if (recipe_uses(r, "mix"))
        local_correct_optimizer(r);
    else if (averages_fresh_gradients(r))
        compression_correct_optimizer(r);
    else
        server_correct_optimizer(r);
}
