/* precision.c — the precision of a new run that names none: auto or float.
 * run/config/precision.c then resolves auto for the CPUs of the ranks. */

#include "run/plan/job.h"

/* int16 rounds relative to the norm of a sample, so one large feature erases the others.  Its
 * error of 3e-4 is below the noise of a mini-batch, but not below a difference of two gradients
 * or losses, or a gradient near an optimum. */
static const struct {
    const char *word, *reason;
} needs_float[] = {
    {"task",               "only supervised training defaults to auto"  },
    {"probe",              "probes need exact gradients"                },
    {"estimator",          "the estimator needs exact gradients"        },
    {"compares_gradients", "the optimizer needs exact gradients"        },
    {"linear_model",       "a linear model can converge to many digits" },
    {"no_hidden_layers",   "a linear model can converge to many digits" },
    {"unscaled_features",  "the features may have very different scales"},
};

/* Why the run needs float; NULL if auto suits it. */
static const char *reason_for_float(const settings *s)
{
    const tally_selection *chosen = &s->selection;

    if (sizeof(tally_real) > sizeof(float)) return "this is a double build";
    if (!tally_selection_option(chosen, "task")->read)
        return "only supervised training by gradients defaults to auto";
    if (tally_settings_winner(s, "recipe") && s->resolved->recipe == RECIPE_FIXED &&
        !tally_selection_has(chosen, "pretrained_weights"))
        return "the default of --recipe fixed";
    for (size_t i = 0; i < sizeof needs_float / sizeof *needs_float; i++)
        if (tally_selection_has(chosen, needs_float[i].word))
            return needs_float[i].reason;
    return s->resolved->accumulate ? NULL : "full batches are for exact gradients";
}

void plan_choose_precision(plan_job *j)
{
    const char *reason = reason_for_float(j->settings);

    if (!j->settings->request.derives_precision || plan_choice(j, "compute")->given)
        return;
    j->recipe.choose(&j->recipe, "compute", reason ? NULL : "auto",
                     reason ? reason : "the default for mini-batch gradients");
}
