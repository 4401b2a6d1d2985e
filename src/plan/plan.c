/* plan.c — makes a plan, and gives it to a run. */

#include "plan/plan.h"

#include "base/option.h"
#include "plan/corrections/admm_layout.h"
#include "plan/exchange/form.h"
#include "plan/method/validation.h"
#include "plan/recipe/sparse.h"
#include "plan/request/names.h"
#include "plan/resume/workers.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

static bool is_not_strategy(const char *name)
{
    return strcmp(name, "strategy") != 0;
}

static void adapt_rounds(recipe *r)
{
    if (plan_preset_round(r) > 0 &&
        (plan_choice(r, "mix")->strategy || r->settings->mode == PLAN_DERIVED))
        rounds_adapt(r, plan_preset_round(r));
}

static void adapt_admm(recipe *r)
{
    const plan_facts *f = r->facts;
    const admm_layout_job job = plan_admm_job(r);

    if (f->ridge.penalty > 0 && tally_derived_find(r->settings, "trainer.input_norm"))
        admm_adapt_to_table(r, f->features, f->ridge.penalty);
    if (r->settings->resume.is_resumed || !plan_has_admm_recipe(r)) return;
    if (r->has[CAP_graph_nodes]) admm_adapt_to_graph(r, f->features);
    admm_choose_grid(r);
    admm_choose_layout(r, &job);
}

/* A preference loss compares the model with a reference that has no dropout. */
static void choose_dropout(recipe *r)
{
    char rate[TALLY_NAME_MOST];

    snprintf(rate, sizeof rate, "%g", r->facts->model.dropout);
    if (r->facts->model.dropout > 0 && !r->has[CAP_pair_loss] &&
        !r->facts->only_evaluates)
        recipe_choose(r, "model.dropout", rate, "from config.json");
}

static tally_status choose_numbers(recipe *r)
{
    sparse_choose_model(r);
    choose_dropout(r);
    plan_choose_vote(r);
    gossip_choose_groups(r);
    TALLY_TRY(plan_choose_batch(r));
    if (!(r->facts->rows > 0)) {
        objective_choose_numbers(r);
        TALLY_TRY(resume_follow_workers(r));
        plan_choose_exchange(r);
        return r->status;
    }
    plan_choose_optimizer_keys(r);
    plan_choose_rate(r);
    if (r->settings->mode != PLAN_FIXED) plan_choose_warmup(r);
    adapt_admm(r);
    if (r->settings->mode != PLAN_FIXED) adapt_rounds(r);
    rounds_adapt_to_signs(r);
    TALLY_TRY(resume_follow_workers(r));
    plan_choose_exchange(r);
    plan_choose_batch_norm(r);
    plan_choose_length(r);
    return r->status;
}

static bool has_conflict(const settings *s)
{
    return tally_conflict_find(&s->selection, &(tally_conflict){0});
}

/* Without facts, a rate that may be meant for SGD is taken to be so, unless only the derived recipe
 * accepts the other options. */
tally_status plan_resolve(settings *request)
{
    const tally_status status = plan_choose_components(request, true);

    if (!request->depends_on_rate || !(status || has_conflict(request))) return status;
    tally_error_clear();
    if (!plan_choose_components(request, false) && !has_conflict(request))
        return TALLY_OK;
    tally_error_clear();
    return plan_choose_components(request, true);
}

static tally_status begin_job(settings *plan, const plan_facts *facts,
                              bool rate_is_for_sgd, recipe *r)
{
    TALLY_TRY(plan_choose_components(plan, rate_is_for_sgd));
    TALLY_TRY(plan_choose_order(plan, facts));
    *r = recipe_of(plan, facts);
    return TALLY_OK;
}

/* A higher rate is meant for SGD.  The corrections of a synchronous method do not move that
 * limit.  By choosing fewer hosts or local steps, --strategy async may derive as much as the synchronous
 * rate, and print it.  That choice follows timings, which must not decide the optimizer. */
static double max_adaptive_rate(const recipe *r)
{
    const double rounding = 1.05; /* to the two digits that are printed */
    const bool may_rise =
        plan_fits_server(r->settings) && r->facts->hosts > 1 &&
        (r->has[CAP_predicted_weights] || r->has[CAP_predicted_rounds]);

    if (r->has[CAP_synchronous])
        return fmax(2 * r->synchronous_rate, rounding * r->rate);
    return fmax(2 * r->rate, may_rise ? rounding * r->synchronous_rate : 0);
}

/* Only the derived rate tells what --lr is meant for.  It is that of all-reduce's batch size, so that
 * a compressor does not turn an --lr that all-reduce accepts into one for SGD. */
static bool is_rate_for_sgd(settings *plan, const plan_facts *facts)
{
    recipe r = {0};

    if (!begin_job(plan, facts, false, &r)) {
        r.keeps_batch = r.has[CAP_synchronous];
        if (!choose_numbers(&r) && !has_conflict(plan))
            return plan->resolved->rate > max_adaptive_rate(&r);
    }
    tally_error_clear();
    return true;
}

static tally_status choose_all(settings *plan, const plan_facts *facts)
{
    recipe r;
    tally_status status = begin_job(plan, facts, false, &r);

    if (plan->depends_on_rate)
        status = begin_job(plan, facts, is_rate_for_sgd(plan, facts), &r);
    return status ? status : choose_numbers(&r);
}

static tally_status copy_request(const settings *request,
                                 const plan_candidate *candidate, settings *plan)
{
    *plan = (settings){0};
    TALLY_TRY(tally_settings_copy(plan, request, candidate ? is_not_strategy : NULL));
    return candidate ? candidate_apply(candidate, plan) : TALLY_OK;
}

/* --strategy async shards a table, unless the run has to outlive a rank. */
static bool prefers_row_server(settings *plan, const plan_facts *facts)
{
    const recipe r = recipe_of(plan, facts);

    return facts->model.table_width > 0 && !facts->survives &&
           !r.settings->resume.is_resumed && r.has[CAP_server_ranks] &&
           plan_choice(&r, "trainer")->strategy &&
           !tally_settings_given(plan, "consistency");
}

/* The plan stays if an option needs the dense server. */
static void try_row_server(settings *plan, const plan_facts *facts)
{
    const tally_origin origin = tally_settings_winner(plan, "strategy")->origin;
    settings rows;

    if (!copy_request(plan, NULL, &rows) &&
        !tally_settings_set_from(&rows, origin, NULL, "trainer", "row_server") &&
        !choose_all(&rows, facts) && !has_conflict(&rows)) {
        const settings dense = *plan;

        *plan = rows;
        rows = dense;
    }
    tally_settings_close(&rows);
    tally_error_clear();
}

tally_status plan_compute(const settings *request, const plan_facts *facts,
                          const plan_candidate *candidate, settings *plan)
{
    TALLY_TRY(copy_request(request, candidate, plan));
    if (!facts) return plan_resolve(plan);
    TALLY_TRY(choose_all(plan, facts));
    if (prefers_row_server(plan, facts)) try_row_server(plan, facts);
    return TALLY_OK;
}

static tally_status copy_option(const tally_option *o, const tally_config *from,
                                tally_config *to)
{
    char before[TALLY_SPEC_MOST], after[TALLY_SPEC_MOST];

    TALLY_TRY(tally_option_print(o, to, before, sizeof before));
    TALLY_TRY(tally_option_print(o, from, after, sizeof after));
    return strcmp(before, after) == 0
               ? TALLY_OK
               : tally_option_set("recipe", o, o->name, to, after);
}

/* A run has recorded a published model, with the absolute path of its folder, before it knows the facts. */
static tally_status adopt_dropout(tally_config *own, const derived_value *dropout)
{
    char spec[TALLY_SPEC_MOST];
    const tally_about *model;
    void *keys;

    if (!dropout) return TALLY_OK;
    TALLY_TRY(tally_family_open(&tally_model_family, own->model, &model, &keys));
    tally_status status =
        tally_options_set("recipe", model, keys, "dropout", dropout->value);

    if (!status) status = tally_spec_print(model, keys, spec, sizeof spec);
    tally_options_close(model, keys);
    return status
               ? status
               : tally_options_set("recipe", &tally_config_about, own, "model", spec);
}

/* own->resolved keeps its address, which the parts that are already open may hold. */
static tally_status adopt(settings *own, settings *planned)
{
    for (size_t i = 0; tally_config_about.options[i].name; i++)
        if (!own->is_recorded[i])
            TALLY_TRY(copy_option(&tally_config_about.options[i], planned->resolved,
                                  own->resolved));
    TALLY_TRY(
        adopt_dropout(own->resolved, tally_derived_find(planned, "model.dropout")));
    const settings before = *own;

    *own = *planned;
    *planned = before;
    planned->resolved = own->resolved;
    own->resolved = before.resolved;
    memcpy(own->is_recorded, before.is_recorded, sizeof own->is_recorded);
    return TALLY_OK;
}

tally_status plan_apply(settings *s, const plan_facts *facts,
                        const plan_candidate *candidate)
{
    settings plan;
    tally_status status = plan_compute(s, facts, candidate, &plan);

    if (!status) status = adopt(s, &plan);
    tally_settings_close(&plan);
    return status;
}

tally_status plan_rounds(settings *s, uint64_t steps)
{
    const plan_facts facts = {.ranks = 1, .workers = 1};
    recipe r = recipe_of(s, &facts);

    r.steps = (double)steps;
    adapt_rounds(&r);
    return r.status;
}
