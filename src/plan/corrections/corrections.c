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

void recipe_correct(recipe *r)
{
    compression_choose_block(r);
    if (recipe_uses(r, "mix"))
        local_correct_optimizer(r);
    else if (averages_fresh_gradients(r))
        compression_correct_optimizer(r);
    else
        server_correct_optimizer(r);
}
