/* precision.c — the precision of a new run that names none: auto or float.
 * run/config/precision.c then resolves auto for the CPUs of the ranks. */

#include "plan/recipe/recipe.h"

/* int16 rounds relative to the norm of a sample, so one large feature erases the others.  Its
 * error of 3e-4 is below the noise of a mini-batch, but not below a difference of two gradients
 * or losses, or a gradient near an optimum. */
static const char *why_exact(const recipe *r)
{
    if (recipe_uses(r, "task")) return "only supervised training defaults to auto";
    if (recipe_uses(r, "probe")) return "probes need exact gradients";
    if (recipe_uses(r, "estimator")) return "the estimator needs exact gradients";
    if (r->has[CAP_compares_gradients]) return "the optimizer needs exact gradients";
    if (r->has[CAP_linear_model] || r->has[CAP_no_hidden_layers])
        return "a linear model can converge to many digits";
    if (r->has[CAP_unscaled_features])
        return "the features may have very different scales";
    return r->settings->resolved->accumulate ? NULL
                                             : "full batches are for exact gradients";
}

/* Why the run needs float; NULL if auto suits it. */
static const char *reason_for_float(const recipe *r)
{
    if (sizeof(tally_real) > sizeof(float)) return "this is a double build";
    if (!plan_choice(r, "task")->read)
        return "only supervised training by gradients defaults to auto";

    return why_exact(r);
}

void plan_choose_precision(recipe *r)
{
    const char *reason = reason_for_float(r);

    if (r->settings->resume.is_resumed || r->settings->job.only_evaluates ||
        r->has[CAP_own_objective] || plan_choice(r, "compute")->given)
        return;
    recipe_choose(r, "compute", reason ? NULL : "auto",
                  reason ? reason : "the default for mini-batch gradients");
}
