/* sparse.c — the model and the recipe for sparse features. */

#include "run/plan/sparse.h"

#include "base/option.h"

#include <math.h>
#include <stdio.h>

/* ---- the model ---- */

/* Initial weights and a whole spec, as a run stores it, describe a model that exists. */
static bool gets_table(const plan_job *j)
{
    static const char *const need_dense_layers[] = {"task", "pipeline", "adapter",
                                                    "freeze"};
    const tally_config *o = j->settings->resolved;
    const plan_facts *f = j->facts;

    if (!(f->entries > 0) || !plan_is_new(j->settings) || f->only_evaluates ||
        o->recipe == RECIPE_FIXED || o->start || j->settings->request.keeps_tensors)
        return false;
    if (plan_has(j, "sparse_table")) return true;
    for (size_t i = 0; i < sizeof need_dense_layers / sizeof *need_dense_layers; i++)
        if (plan_has(j, need_dense_layers[i])) return false;
    return plan_choice(j, "task")->read &&
           j->recipe.is_open(&j->recipe, "model.sparse") &&
           !j->recipe.given(&j->recipe, "model.init").at &&
           f->features >=
               fmax(SPARSE_MIN_FEATURES, SPARSE_FEATURES_PER_ENTRY * f->entries);
}

/* The widths of the hidden layers; NULL if they are given, or the model has none.  Data with
 * fewer rows than features is linearly separable. */
static const char *hidden_widths(const plan_job *j, char text[TALLY_NAME_MOST])
{
    const plan_facts *f = j->facts;
    const tally_choice *model = plan_choice(j, "model");
    bool is_default = !plan_is_given(j->settings, "model");

    if (!j->recipe.is_open(&j->recipe, "model.hidden")) return NULL;
    for (const tally_option *o = model->member->options; o->name; o++)
        is_default &=
            !o->initial || !tally_settings_key(j->settings, model, o->name).at;
    if (is_default && f->rows < f->features && f->classes <= SPARSE_MIN_WIDTH &&
        !plan_has(j, "csv_columns"))
        return "none";
    double width = SPARSE_MAX_WIDTH;

    while (width > SPARSE_MIN_WIDTH && width * f->features > SPARSE_MAX_WEIGHTS)
        width /= 2;
    snprintf(text, TALLY_NAME_MOST, "%.0fx%.0f", width, SPARSE_MAX_WIDTH);
    return text;
}

static tally_status print_model(const plan_job *j, const tally_about *model, void *keys,
                                char *text)
{
    char widths[TALLY_NAME_MOST];
    const char *hidden = hidden_widths(j, widths);

    if (hidden) TALLY_TRY(tally_options_set("recipe", model, keys, "hidden", hidden));
    TALLY_TRY(tally_options_set("recipe", model, keys, "sparse", "true"));
    return tally_spec_print(model, keys, text, TALLY_SPEC_MOST);
}

const char *sparse_model_spec(const plan_job *j, char text[TALLY_SPEC_MOST])
{
    const char *spec = j->settings->resolved->model;
    const tally_about *model;
    void *keys;

    if (!gets_table(j) ||
        tally_family_open(tally_settings_family("model"), spec, &model, &keys))
        return spec;
    if (print_model(j, model, keys, text) == TALLY_OK) spec = text;
    tally_options_close(model, keys);
    return spec;
}

void sparse_choose_model(plan_job *j)
{
    recipe *r = &j->recipe;

    if (gets_table(j)) {
        char widths[TALLY_NAME_MOST];
        const char *hidden = hidden_widths(j, widths);

        r->choose(r, "model.sparse", "true", "an embedding bag for sparse features");
        if (hidden)
            r->choose(r, "model.hidden", hidden,
                      "widths by the number of features and rows");
    }
    if (sparse_applies(j)) j->kind = RECIPE_TABLE;
}

/* ---- the recipe ---- */

bool sparse_applies(const plan_job *j)
{
    return j->settings->mode.derives && j->facts->model.table_width > 0;
}

/* The epochs of the first cycle, or of the whole run if nothing validates it.  From the second
 * epoch on, the embeddings of rare features memorize their samples (Zhang et al., arXiv:2209.06053). */
double sparse_epochs(const plan_job *j, double batch, double usual)
{
    return recipe_clamp(ceil(NEEDED_STEPS * batch / j->facts->rows), 1, usual);
}

/* Adam moves every touched row by the learning rate, and a sample sums its rows. */
void sparse_set_rate(plan_job *j)
{
    const plan_facts *f = j->facts;
    const double entries = f->entries > 0 ? fmax(f->entries, 1) : f->features;

    recipe_set_rate(&j->recipe, SPARSE_RATE / sqrt(entries),
                    "%g / sqrt(%.0f nonzero features in a row)", SPARSE_RATE, entries);
    recipe_set(&j->recipe, "rule.epsilon", SPARSE_EPSILON / plan_base_batch(j),
               "a large epsilon shortens the steps of rare features");
    if (j->settings->mode.derives_anew && !plan_is_given(j->settings, "rule"))
        synchronous_adapt_to_row_votes(&j->recipe);
    if (f->model.matrices >= 2 && j->settings->mode.derives_anew)
        recipe_set(
            &j->recipe, "rule.decay",
            fmin(SPARSE_DECAY * sqrt(entries) / f->rows, TABLE_MAX_DECAY) *
                (f->classes > 1 ? 2 / f->classes : TARGET_DECAY_SHARE),
            "weight decay %g sqrt(nonzero features) / rows for two classes, else less",
            SPARSE_DECAY);
}
