/* form.c — chooses the form of an exchange, for the command and for every interface of the library.
 *
 * The keys do not depend on the ranks or the hosts, so they suit every layout on which the run
 * continues: levels=2 is flat where no host has several ranks or there is only one host, and back=auto
 * picks its messages when the exchange is opened.  Only Muon's owners, which hold optimizer state,
 * follow the first layout.  A resume on other ranks derives the buckets again (run/resume/options.c). */

#include "run/plan/exchange/form.h"

#include "base/spec/pairs.h"
#include "comm/two_level.h"
#include "parallel/buckets/owner_exchange.h"
#include "run/config/names.h"

#include <stdio.h>
#include <string.h>

static bool has_any(const plan_job *j, const char *text)
{
    tally_substring words = {text, strlen(text)}, word;

    while (tally_substring_next(&words, &word))
        if (tally_selection_find(&j->settings->selection, NULL, word)) return true;
    return false;
}

/* Without the full plan, a program does not load the options of the run or the state that it continues.
 * It gets a key only if that has the key too. */
static bool may_set(const plan_job *j, const char *name, const char *value)
{
    const settings *s = j->settings;
    const char *stored = j->facts->stored_exchange,
               *complete = s->request.complete_specs;

    if ((s->request.is_resumed && tally_settings_stored(s, "exchange")) ||
        j->recipe.given(&j->recipe, name).at ||
        (complete && plan_is_given(s, "exchange") &&
         tally_config_field_is_of(name, complete)))
        return false;
    if (tally_spec_member(&tally_exchange_family, stored) !=
        plan_choice(j, "exchange")->member)
        return true;
    const tally_substring old = tally_spec_value(NULL, stored, strchr(name, '.') + 1);

    return old.at && (!value || tally_substring_is(old, value));
}

/* Unlike the recipe's keys, these also complete an exchange that a program has named. */
static void set_key(plan_job *j, const char *name, const char *value,
                    const char *reason)
{
    if (!j->status && may_set(j, name, value))
        j->status =
            tally_derived_apply(j->settings, (derived_value){name, value, reason});
}

/* ---- the vote ---- */

static bool optimizer_takes_bits(const plan_job *j)
{
    const tally_rule_ops *optimizer = (const void *)plan_choice(j, "rule")->member;

    return optimizer && optimizer->takes_bits;
}

/* Signum and signSGD name the papers' methods, as do the keys of Distributed Lion and of no momentum.
 * Without the strategy, only a full plan with an open optimizer has the default vote. */
static bool names_method(const plan_job *j)
{
    const settings *s = j->settings;

    if (!plan_strategy_has(s, "adapted_vote") &&
        (plan_is_given(s, "rule") || !s->request.has_full_plan))
        return true;
    return optimizer_takes_bits(j) &&
           (plan_is_given(s, "rule") || plan_has(j, "rule.beta2") ||
            !(j->recipe.get(&j->recipe, "rule.beta") > 0));
}

/* A residual or a host's vote needs one gradient in each of many steps, which rounds and tasks do not provide. */
static bool is_plain_vote(const plan_job *j)
{
    return plan_has(j, "optional_feedback") && plan_has(j, "synchronous") &&
           !has_any(j, "exchange.weights mix task");
}

static double vote_size(const plan_job *j)
{
    if (plan_has(j, "worker_momentum") || plan_has(j, "orthogonal_updates"))
        return MOMENTUM_VOTE_SIZE;
    if (!plan_has(j, "sign_updates")) return GRADIENT_VOTE_SIZE;
    return j->settings->mode.derives && synchronous_raises_vote_rate(
                                            &j->recipe, j->facts->model.is_transformer)
               ? DERIVED_VOTE_SIZE
               : MOMENTUM_VOTE_SIZE;
}

/* The models' own keys abstain on zeros, which takes a second bit.  With error feedback, every other
 * step inverts the random signs, so a weight without a gradient does not drift. */
static void choose_one_bit(plan_job *j)
{
    static const char reason[] = "one bit per weight, and random signs cancel";

    if (!j->settings->mode.derives_anew || plan_is_given(j->settings, "rule") ||
        !plan_has(j, "pretrained_weights"))
        return;
    set_key(j, "exchange.zero", "coin", reason);
    set_key(j, "exchange.tie", "coin", reason);
    if (plan_has(j, "text_encoder") &&
        !has_any(j, "adapter model.backbone penalty estimator"))
        set_key(j, "exchange.table", "rows", "a batch uses few token embeddings");
}

void plan_choose_vote(plan_job *j)
{
    char size[16];

    if (j->status || !is_plain_vote(j) || names_method(j) ||
        !may_set(j, "exchange.feedback", NULL))
        return;
    snprintf(size, sizeof size, "%g", vote_size(j));
    j->status = tally_derived_apply(
        j->settings, (derived_value){"exchange.feedback", size,
                                     "error feedback keeps what few voters have seen"});
    choose_one_bit(j);
}

/* ---- levels ---- */

static bool needs_each_rank(const plan_job *j)
{
    return has_any(j, "aggregate exchange.bucket sign_updates outer_proposal "
                      "per_tensor_messages per_sender_messages") ||
           (plan_has(j, "local_steps") && plan_has(j, "momentum_correction")) ||
           (plan_has(j, "groups") && plan_has(j, "coded_replies")) ||
           (plan_has(j, "codec") && !plan_has(j, "accepts_host_sums"));
}

bool plan_promises_equal_bits(const plan_job *j)
{
    return has_any(j, "ranks virtual_ranks guard reproducible");
}

/* The plain all-reduce, which PowerSGD also uses, has its own levels (butterfly/shape.h).  The papers'
 * votes keep one vote per rank, as does a given form of counting under the legacy rules. */
static bool suits_two_levels(const plan_job *j)
{
    if (plan_promises_equal_bits(j)) return false;
    if (is_plain_vote(j))
        return !names_method(j) ||
               !(optimizer_takes_bits(j) ||
                 (plan_has(j, "exchange.form") && j->recipe.derives_on_resume));
    return plan_has(j, "synchronous") && plan_has(j, "optional_levels") &&
           has_any(j, "encoded_messages zero groups") && !needs_each_rank(j) &&
           !plan_has(j, "optional_feedback");
}

double plan_count_senders(const plan_job *j)
{
    const bool sums = plan_has(j, "host_sums") ||
                      (suits_two_levels(j) && may_set(j, "exchange.levels", "2"));

    return sums && two_level_applies(j->facts->ranks, j->facts->hosts)
               ? j->recipe.hosts
               : j->recipe.workers;
}

/* ---- replies ---- */

/* With far more senders than matrices, the links of the few owners would carry all messages. */
static bool suits_owners(const plan_job *j)
{
    const double matrices = j->facts->model.matrices;

    return j->settings->mode.derives_anew && j->recipe.workers >= 2 && matrices >= 2 &&
           plan_count_senders(j) <= 2 * matrices && plan_has(j, "muon_matrices") &&
           plan_has(j, "low_distortion") &&
           !has_any(j, OWNER_OBSTACLES
                    " exchange.warmup exchange.bucket exchange.decay exchange.memory");
}

/* Local steps read the error feedback as a rank's own unsent updates, so it cannot hold that of a reply. */
static void choose_replies(plan_job *j)
{
    if (!plan_has(j, "synchronous") || !plan_has(j, "optional_replies")) return;
    if (suits_owners(j))
        set_key(j, "exchange.form", "owner",
                "one rank sums and orthogonalizes each matrix");
    if (plan_has(j, "matrix_owners") &&
        tally_derived_find(j->settings, "exchange.form"))
        set_key(j, "exchange.back", "coded", "its update returns in 4 bits");
    else if (plan_has(j, "codec") && has_any(j, "accepts_host_sums half_precision") &&
             !has_any(j, "exchange.form exchange.bucket aggregate summable_messages "
                         "per_tensor_messages per_sender_messages"))
        set_key(j, "exchange.back", plan_has(j, "mix") ? "unbiased" : "auto",
                "the sums return compressed too");
}

/* ---- the form ---- */

void plan_choose_exchange(plan_job *j)
{
    const settings *s = j->settings;

    if (suits_two_levels(j))
        set_key(j, "exchange.levels", "2", "each host sends the sum of its ranks");
    if (plan_is_given(s, "recipe") && s->resolved->recipe == RECIPE_FIXED) return;
    choose_replies(j);
    if (j->facts->rows > 0 ? plan_chooses_messages(j) : j->recipe.weights > 0)
        synchronous_choose_buckets(&j->recipe);
}

/* A state does not depend on the levels of a compressor, so earlier releases chose them anew. */
tally_status plan_program_exchange(tally_run *run, int ranks, int hosts, size_t weights,
                                   const char *stored)
{
    plan_facts facts = {.ranks = ranks,
                        .hosts = hosts,
                        .workers = ranks,
                        .model.weights = (double)weights};

    if (stored)
        snprintf(facts.stored_exchange, sizeof facts.stored_exchange, "%s%s", stored,
                 tally_spec_provides(&tally_exchange_family, stored, "optional_replies")
                     ? ",levels=2"
                     : "");
    plan_job j = plan_job_of(run, &facts);

    plan_choose_vote(&j);
    plan_choose_exchange(&j);
    return j.status;
}
