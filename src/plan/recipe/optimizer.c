/* optimizer.c — the options beside the learning rate: moments, weight decay, clipping and the warm-up.
 *
 * The batch size and the steps are known.  None of these values follows the learning rate. */

#include "base/option.h"
#include "kernels/vector/elementary.h"
#include "plan/recipe/scaling.h"
#include "plan/recipe/sparse.h"

#include <math.h>
#include <stdlib.h>

/* ---- weight decay ---- */

/* A table tolerates little decay if it has little noise, or if its signal lies in small differences
 * between correlated columns. */
static double max_table_decay(const recipe *r)
{
    const ridge_facts ridge = r->facts->ridge;

    return r->settings->mode != PLAN_FIXED && ridge.penalty > 0
               ? fmin(DECAY_PER_PENALTY * ridge.penalty, DECAY_PER_NOISE * ridge.noise)
               : (double)INFINITY;
}

/* The decay falls with the rows as the weight of a prior does.  It keeps the final weights from
 * overfitting a small, noisy table, but a model with few weights would underfit.
 *
 * Adam divides an L2 penalty by the size of a weight's gradient, so it shrinks a rare category far more
 * than a column that every row has.  Decoupled decay cannot tell them apart.  The gradient of each
 * class falls with their number. */
static void set_table_decay(recipe *r)
{
    const plan_facts *f = r->facts;
    const double by_size =
        fmin(TABLE_DECAY * sqrt(plan_count_inputs(r)) / f->rows, TABLE_MAX_DECAY);
    const double full = fmin(by_size, max_table_decay(r));
    const double decay = r->settings->mode != PLAN_FIXED
                             ? full * fmin(f->model.width / TABLE_FULL_WIDTH, 1)
                             : full;
    const bool couples =
        r->settings->mode == PLAN_DERIVED &&
        tally_options_find(plan_choice(r, "rule")->member, "coupled_decay");

    if (r->settings->mode != PLAN_FIXED ? plan_is_linear(r)
                                        : !plan_choice(r, "model")->implied_by)
        return;
    recipe_set(r, "rule.decay",
               !couples         ? decay
               : f->classes > 1 ? decay / 2
                                : decay * TARGET_DECAY_SHARE,
               "weight decay %s%s%s",
               full < by_size ? "as low as a ridge regression needs it"
                              : "in proportion to sqrt(columns) / rows",
               decay < full ? ", less for a narrow model" : "",
               couples ? ", in part as an L2 penalty" : "");
    if (!tally_options_find(plan_choice(r, "rule")->member, "decay"))
        recipe_set(r, "rule.l2", decay * TABLE_GRADIENT_SIZE,
                   "an L2 penalty in place of the weight decay %.2g", decay);
    if (couples)
        recipe_set(r, "rule.coupled_decay",
                   decay * TABLE_GRADIENT_SIZE * 2 / fmax(f->classes, 2),
                   "the L2 penalty acts most on rare categories");
}

static void adapt_to_sparse_features(recipe *r)
{
    const plan_facts *f = r->facts;

    recipe_set(r, "rule.epsilon", SPARSE_EPSILON / plan_base_batch(r),
               "a large epsilon shortens the steps of rare features");
    if (r->settings->mode != PLAN_DERIVED) return;
    if (f->model.matrices >= 2)
        recipe_set(
            r, "rule.decay",
            fmin(SPARSE_DECAY * sqrt(sparse_entries(r)) / f->rows, TABLE_MAX_DECAY) *
                (f->classes > 1 ? 2 / f->classes : TARGET_DECAY_SHARE),
            "weight decay %g sqrt(nonzero features) / rows for two classes, else less",
            SPARSE_DECAY);
}

/* Where the neighbors do not help, a node gets the L2 penalty of a logistic regression. */
static void regularize(recipe *r)
{
    if (r->has[CAP_orthogonal_updates]) {
        if (r->facts->model.has_convolutions)
            recipe_set(r, "rule.decay", MUON_CONVOLUTION_DECAY,
                       "weight decay for convolutions");
    } else if (sparse_applies(r)) {
        adapt_to_sparse_features(r);
    } else if (plan_has_table_rules(r)) {
        set_table_decay(r);
    } else if (r->facts->unused > 0) {
        recipe_set(r, "rule.coupled_decay", 1 / r->facts->rows,
                   "an L2 penalty of 1 / nodes, since the edges do not regularize");
    }
}

/* ---- the length of the run ---- */

static double long_run_weight(const recipe *r)
{
    return scaling_long_run_weight(r, r->steps * r->global_batch);
}

/* Interpolates between the values for a short run and for a long one. */
static double by_length(const recipe *r, double short_run, double long_run)
{
    return short_run + long_run_weight(r) * (long_run - short_run);
}

/* A published model declares its clipping.  A vote needs none, since a sign is bounded. */
static void clip(recipe *r, const char *reason)
{
    if (!r->has[CAP_pretrained] && !r->has[CAP_signs_only] && !recipe_uses(r, "clip"))
        recipe_choose(r, "clip", "norm:scope=agreed,max=1,order=2", reason);
}

/* With little noise to average, long moments only delay the few steps, and an early decay wastes
 * them.  A transformer tolerates its higher rate better with clipping. */
static void adapt_to_few_steps(recipe *r)
{
    static const char reason[] = "short moments for few steps";
    const bool is_muon = r->has[CAP_orthogonal_updates];
    const bool is_signum = plan_sends_momentum_signs(r);

    if (long_run_weight(r) < 1 && (is_muon || is_signum))
        recipe_set(r, "rule.beta",
                   by_length(r, SHORT_BETA1, recipe_number(r, "rule.beta")), reason);
    if (long_run_weight(r) < 1 && !is_signum)
        recipe_set(r, "rule.beta1",
                   by_length(r, SHORT_BETA1, recipe_number(r, "rule.beta1")), reason);
    if (!r->has[CAP_sign_updates]) recipe_set(r, "rule.beta2", SHORT_BETA2, reason);
    recipe_set(r, "schedule.hold", HOLD_SHARE, "a late decay for few steps");
    if (!is_muon && r->facts->model.is_transformer)
        clip(r, "a high rate for few steps");
}

/* llm.c and nanoGPT pretrain with a weight decay of 0.1, beta2 = 0.95 and clipping.  The last two limit
 * the loss spikes of a transformer. */
static void adapt_to_long_run(recipe *r)
{
    static const char reason[] = "for a long run";

    recipe_set(r, "rule.decay",
               by_length(r, recipe_number(r, "rule.decay"), LONG_RUN_DECAY), reason);
    if (r->facts->model.is_transformer && recipe_number(r, "rule.beta2") > MAX_BETA)
        recipe_set(r, "rule.beta2", by_length(r, MAX_BETA, SHORT_BETA2), reason);
    if (r->facts->model.is_transformer) clip(r, reason);
    if (plan_pretrains_on_images(r) && !recipe_uses(r, "task") &&
        !recipe_uses(r, "estimator"))
        recipe_choose(r, "augment", "resized_crop:min_area=0.08",
                      "many epochs overfit without it");
}

/* Without annealing, only a long run warms up.  An orthogonal update is bounded from the first step. */
void plan_choose_warmup(recipe *r)
{
    if (!r->has[CAP_annealing] && !(long_run_weight(r) > 0)) return;
    const bool is_bounded = r->has[CAP_orthogonal_updates] && scaling_applies(r);
    const double implied = strtod(plan_choice(r, "warmup")->value, NULL);
    const double usual = implied > 0 || !r->has[CAP_annealing] ? implied : MAX_WARMUP;
    const double max = rint(by_length(r, usual, MAX_WARMUP));
    const double share = implied > 0  ? TUNING_WARMUP_SHARE
                         : is_bounded ? by_length(r, MUON_WARMUP_SHARE, WARMUP_SHARE)
                                      : WARMUP_SHARE;

    recipe_set_count(r, "warmup", fmin(floor(r->steps * share), max),
                     "%.0f %% of the steps, at most %.0f", 100 * share, max);
}

/* ---- optimizers that bound their steps or weights ---- */

/* In mini-batches a sign turns every other step, so Rprop's steps shrink to their minimum. */
static void keep_minimum_step(recipe *r)
{
    if (r->global_batch < r->facts->rows)
        recipe_set(r, "rule.least", 1 / recipe_number(r, "rule.most"),
                   "noisy signs would shrink the steps to nothing");
}

/* More classes need larger logits.  The added levels keep the smallest magnitude of a weight. */
static void raise_weight_bound(recipe *r)
{
    const double factor = sqrt(fmax(r->facts->classes, 1));
    const double unit = recipe_number(r, "rule.unit");

    if (!recipe_is_open(r, "rule.bound")) return;
    recipe_set(r, "rule.bound", factor * recipe_number(r, "rule.bound"),
               "the weights may grow with sqrt(classes)");
    if (unit > 0)
        recipe_set_count(r, "rule.levels",
                         recipe_number(r, "rule.levels") +
                             tally_math_log(factor) / unit,
                         "for the larger weights");
}

void plan_choose_optimizer_keys(recipe *r)
{
    const bool is_muon = r->has[CAP_orthogonal_updates];

    if (r->settings->mode == PLAN_FIXED) {
        if (plan_choice(r, "rule")->is_fallback) set_table_decay(r);
        return;
    }
    if ((plan_follows_adam(r) ? r->has[CAP_ends_as_sgd] : r->has[CAP_gradient_steps]) &&
        !sparse_applies(r))
        clip(r, "it bounds the steps of SGD for any model");
    if (r->has[CAP_batch_signs]) keep_minimum_step(r);
    if (r->has[CAP_multiplicative_steps]) raise_weight_bound(r);
    if (!plan_follows_adam(r) && !is_muon) return;
    if (is_muon && plan_votes(r) && r->has[CAP_synchronous])
        recipe_choose(r, "rule.signs", "true",
                      "orthogonalizing before the vote learns more than after it");
    if (scaling_is_step_limited(r) || (is_muon && r->steps < AMPLE_STEPS))
        adapt_to_few_steps(r);
    if (!r->has[CAP_pretrained_weights]) regularize(r);
    if (long_run_weight(r) > 0) adapt_to_long_run(r);
}
