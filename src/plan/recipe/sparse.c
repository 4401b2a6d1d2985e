/* sparse.c — the model and the recipe for sparse features. */

#include "plan/recipe/sparse.h"

#include "base/option.h"
#include "data/sparse_rows.h"

#include <math.h>
#include <stdio.h>

/* ---- the model ---- */

/* Initial weights and a whole spec, as a run stores it, describe a model that exists. */
static bool gets_table(const recipe *r)
{
    const tally_config *o = r->settings->resolved;
    const plan_facts *f = r->facts;

    if (!(f->entries > 0) || r->settings->resume.is_resumed || f->only_evaluates ||
        o->start)
        return false;
    if (r->has[CAP_sparse_table]) return true;
    return !recipe_uses(r, "task pipeline adapter freeze") &&
           plan_choice(r, "task")->read && recipe_is_open(r, "model.sparse") &&
           !recipe_given(r, "model.init").at &&
           tally_rows_are_sparse(f->features, f->entries);
}

/* The widths of the hidden layers; NULL if they are given, or the model has none.  Data with
 * fewer rows than features is linearly separable. */
static const char *hidden_widths(const recipe *r, char text[TALLY_NAME_MOST])
{
    const plan_facts *f = r->facts;
    const tally_choice *model = plan_choice(r, "model");
    bool is_default = !plan_is_given(r->settings, "model");

    if (!recipe_is_open(r, "model.hidden")) return NULL;
    for (const tally_option *o = model->member->options; o->name; o++)
        is_default &=
            !o->initial || !tally_settings_key(r->settings, model, o->name).at;
    if (is_default && f->rows < f->features && f->classes <= SPARSE_MIN_WIDTH &&
        r->has[CAP_sparse_features])
        return "none";
    double width = SPARSE_MAX_WIDTH;

    while (width > SPARSE_MIN_WIDTH && width * f->features > SPARSE_MAX_WEIGHTS)
        width /= 2;
    snprintf(text, TALLY_NAME_MOST, "%.0fx%.0f", width, SPARSE_MAX_WIDTH);
    return text;
}

static tally_status print_model(const recipe *r, const tally_about *model, void *keys,
                                char *text)
{
    char widths[TALLY_NAME_MOST];
    const char *hidden = hidden_widths(r, widths);

    if (hidden) TALLY_TRY(tally_options_set("recipe", model, keys, "hidden", hidden));
    TALLY_TRY(tally_options_set("recipe", model, keys, "sparse", "true"));
    return tally_spec_print(model, keys, text, TALLY_SPEC_MOST);
}

const char *sparse_model_spec(const recipe *r, char text[TALLY_SPEC_MOST])
{
    const char *spec = r->settings->resolved->model;
    const tally_about *model;
    void *keys;

    if (!gets_table(r) ||
        tally_family_open(tally_settings_family("model"), spec, &model, &keys))
        return spec;
    if (print_model(r, model, keys, text) == TALLY_OK) spec = text;
    tally_options_close(model, keys);
    return spec;
}

void sparse_choose_scale(recipe *r)
{
    if (r->has[CAP_sparse_features] && r->has[CAP_sparse_table] &&
        !recipe_uses(r, "data.scale"))
        recipe_choose(r, "data.scale", "sparse", "an embedding bag skips only zeros");
}

void sparse_choose_model(recipe *r)
{
    if (gets_table(r)) {
        char widths[TALLY_NAME_MOST];
        const char *hidden = hidden_widths(r, widths);

        recipe_choose(r, "model.sparse", "true",
                      "an embedding bag for sparse features");
        if (hidden)
            recipe_choose(r, "model.hidden", hidden,
                          "widths by the number of features and rows");
        sparse_choose_scale(r); /* which scale=auto has already given such rows */
    }
    if (sparse_applies(r)) r->kind = RECIPE_TABLE;
}

/* ---- the recipe ---- */

bool sparse_applies(const recipe *r)
{
    return r->settings->mode != PLAN_FIXED && r->facts->model.table_width > 0;
}

double sparse_entries(const recipe *r)
{
    return r->facts->entries > 0 ? fmax(r->facts->entries, 1) : r->facts->features;
}

/* The epochs of the first cycle, or of the whole run if nothing validates it.  From the second
 * epoch on, the embeddings of rare features memorize their samples (Zhang et al., arXiv:2209.06053). */
double sparse_epochs(const recipe *r, double batch, double usual)
{
    return recipe_clamp(ceil(NEEDED_STEPS * batch / r->facts->rows), 1, usual);
}
