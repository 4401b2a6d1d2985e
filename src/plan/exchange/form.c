/* form.c — chooses the form of an exchange, for the command and for every interface of the library.
 *
 * The keys do not depend on the ranks or the hosts, so they suit every layout on which the run
 * continues: levels=2 is flat where no host has several ranks or there is only one host, and back=auto
 * picks its messages when the exchange is opened.  Only Muon's owners, which hold optimizer state,
 * follow the first layout.  A resume on other ranks derives the buckets again (plan/resume/options.c). */

#include "plan/exchange/form.h"

#include "comm/two_level.h"
#include "parallel/buckets/owner_exchange.h"

#include <stdio.h>

static bool may_set(const recipe *r, const char *name)
{
    const settings *s = r->settings;

    return !(s->resume.is_resumed && tally_settings_stored(s, "exchange")) &&
           !recipe_given(r, name).at;
}

/* Unlike the recipe's keys, these also complete an exchange that a program has named. */
static void set_key(recipe *r, const char *name, const char *value, const char *reason)
{
    if (may_set(r, name)) recipe_store(r, name, value, reason);
}

/* ---- the vote ---- */

/* Signum and signSGD name the papers' methods, as do Signum's keys for Distributed Lion and for no momentum. */
static bool names_method(const recipe *r)
{
    const tally_rule_ops *optimizer = (const void *)plan_choice(r, "rule")->member;

    return optimizer && optimizer->takes_bits && !plan_votes_on_adam_updates(r) &&
           (plan_is_given(r->settings, "rule") || recipe_uses(r, "rule.beta2") ||
            !(recipe_number(r, "rule.beta") > 0));
}

/* A residual or a host's vote needs one gradient in each of many steps, which rounds and tasks do not provide. */
static bool is_plain_vote(const recipe *r)
{
    return r->has[CAP_optional_feedback] && r->has[CAP_synchronous] &&
           !recipe_uses(r, "exchange.weights mix task");
}

static bool refuses_feedback(const recipe *r)
{
    return recipe_given(r, "exchange.feedback").at && !synchronous_has_vote_feedback(r);
}

bool plan_suits_vote_adamw(const recipe *r)
{
    const tally_substring input = recipe_given(r, "exchange.input");

    return is_plain_vote(r) && r->has[CAP_sign_steps] &&
           !plan_is_given(r->settings, "rule") && !refuses_feedback(r) &&
           (!input.at || tally_substring_is(input, "update"));
}

/* The models' own keys abstain on zeros, which takes a second bit.  With error feedback, every other
 * step inverts the random signs, so a weight without a gradient does not drift. */
static void choose_one_bit(recipe *r)
{
    static const char reason[] = "one bit per weight, and random signs cancel";

    if (r->settings->mode != PLAN_DERIVED || plan_is_given(r->settings, "rule") ||
        !r->has[CAP_pretrained_weights])
        return;
    set_key(r, "exchange.zero", "coin", reason);
    set_key(r, "exchange.tie", "coin", reason);
    if (r->has[CAP_text_encoder] &&
        !recipe_uses(r, "adapter model.backbone penalty estimator aggregate"))
        set_key(r, "exchange.table", "rows", "a batch uses few token embeddings");
}

static void set_feedback(recipe *r, double size)
{
    char text[16];

    snprintf(text, sizeof text, "%g", size);
    set_key(r, "exchange.feedback", text,
            "error feedback keeps what few voters have seen");
}

void plan_choose_vote(recipe *r)
{
    if (!is_plain_vote(r) || names_method(r) || refuses_feedback(r)) return;
    if (plan_votes_on_adam_updates(r)) {
        set_feedback(r, ADAM_VOTE_SIZE);
        set_key(r, "exchange.input", "update", "Adam's updates have a known size");
    } else if (r->has[CAP_sign_updates] || r->has[CAP_orthogonal_updates]) {
        set_feedback(r, MOMENTUM_VOTE_SIZE);
    } else {
        set_feedback(r, GRADIENT_VOTE_SIZE);
        set_key(r, "exchange.input", "gradient", "the optimizer follows the vote");
        if (!r->has[CAP_pretrained]) /* whose own keys have tie=zero */
            set_key(r, "exchange.tie", "auto", "few voters tie often");
    }
    if (r->has[CAP_sign_updates]) choose_one_bit(r);
}

/* ---- levels ---- */

static bool needs_each_rank(const recipe *r)
{
    return recipe_uses(r, "aggregate exchange.bucket") || r->has[CAP_sign_updates] ||
           r->has[CAP_outer_proposal] || r->has[CAP_per_tensor_messages] ||
           r->has[CAP_per_sender_messages] ||
           (r->has[CAP_local_steps] && r->has[CAP_momentum_correction]) ||
           (recipe_uses(r, "groups") && r->has[CAP_coded_replies]) ||
           (recipe_uses(r, "codec") && !r->has[CAP_accepts_host_sums]);
}

bool plan_promises_equal_bits(const recipe *r)
{
    return r->has[CAP_virtual_ranks] || recipe_uses(r, "ranks guard reproducible");
}

/* The plain all-reduce, which PowerSGD also uses, has its own levels (butterfly/shape.h).  The papers'
 * votes keep one vote per rank. */
static bool suits_two_levels(const recipe *r)
{
    if (plan_promises_equal_bits(r)) return false;
    if (is_plain_vote(r)) return !names_method(r);
    return r->has[CAP_synchronous] && r->has[CAP_optional_levels] &&
           (r->has[CAP_encoded_messages] || recipe_uses(r, "zero") ||
            (recipe_uses(r, "groups") && r->has[CAP_averaged_rounds])) &&
           !needs_each_rank(r) && !r->has[CAP_optional_feedback];
}

double plan_count_senders(const recipe *r)
{
    const bool sums =
        r->has[CAP_host_sums] || (suits_two_levels(r) && may_set(r, "exchange.levels"));

    return sums && two_level_applies(r->facts->ranks, r->facts->hosts) ? r->hosts
                                                                       : r->workers;
}

/* ---- replies ---- */

/* With far more senders than matrices, the links of the few owners would carry all messages. */
static bool suits_owners(const recipe *r)
{
    const double matrices = r->facts->model.matrices;

    return r->settings->mode == PLAN_DERIVED && r->workers >= 2 && matrices >= 2 &&
           plan_count_senders(r) <= 2 * matrices && r->has[CAP_muon_matrices] &&
           r->has[CAP_low_distortion] &&
           !recipe_uses(
               r, OWNER_OBSTACLES
               " exchange.warmup exchange.bucket exchange.decay exchange.memory");
}

/* Local steps read the error feedback as a rank's own unsent updates, so it cannot hold that of a reply. */
static void choose_replies(recipe *r)
{
    if (!r->has[CAP_synchronous] || !r->has[CAP_optional_replies]) return;
    if (suits_owners(r))
        set_key(r, "exchange.form", "owner",
                "one rank sums and orthogonalizes each matrix");
    if (r->has[CAP_matrix_owners] && tally_derived_find(r->settings, "exchange.form"))
        set_key(r, "exchange.back", "coded", "its update returns in 4 bits");
    else if (recipe_uses(r, "codec") &&
             !recipe_uses(r, "exchange.form exchange.bucket aggregate") &&
             !r->has[CAP_summable_messages] && !r->has[CAP_per_tensor_messages] &&
             !r->has[CAP_per_sender_messages])
        set_key(r, "exchange.back", recipe_uses(r, "mix") ? "unbiased" : "auto",
                "the sums return compressed too");
}

/* ---- the form ---- */

void plan_choose_exchange(recipe *r)
{
    if (suits_two_levels(r))
        set_key(r, "exchange.levels", "2", "each host sends the sum of its ranks");

    choose_replies(r);
    if (r->facts->rows > 0 ? plan_chooses_messages(r) : r->weights > 0)
        synchronous_choose_buckets(r);
}
