/* Declarations of members, the conflicts between them, and the defaults that they imply. */

#include "plan/method/validation.h"

#include "base/option.h"
#include "plan/method/traits.h"
#include "plan/request/settings.h"
#include "run/config/config.h"
#include "support/expect.h"

#include <stdio.h>
#include <stdlib.h>

/* options: "name=value name=value" */
static void resolve(tally_run *run, const char *options)
{
    tally_substring rest = {options, strlen(options)};
    tally_substring word;
    char pair[256];

    while (tally_substring_next(&rest, &word)) {
        snprintf(pair, sizeof pair, "%.*s", (int)word.length, word.at);
        char *value = strchr(pair, '=');

        *value = '\0';
        expect_ok(tally_run_set(run, pair, value + 1));
    }
    expect_ok(tally_config_resolve(run));
}

/* message NULL: they are accepted. */
static void expect_answer(const char *options, int ranks, const char *message)
{
    tally_run run = {0};

    resolve(&run, options);
    tally_status status = tally_config_check(&run, ranks);

    cr_expect(status == (message ? TALLY_OPTION : TALLY_OK), "%s: %s", options,
              status ? tally_error_sentence() : "accepted");
    if (message && status)
        cr_expect(strstr(tally_error_sentence(), message) == tally_error_sentence(),
                  "%s: %s", options, tally_error_sentence());
    tally_config_close(&run);
}

static void expect_member(const char *options, const char *option, const char *member)
{
    tally_run run = {0};

    resolve(&run, options);
    expect_ok(tally_config_check(&run, 4));
    const tally_choice *c =
        tally_selection_option(&((const settings *)run.config)->selection, option);

    cr_expect(strcmp(c->member->name, member) == 0, "%s: %s", options, c->value);
    tally_config_close(&run);
}

Test(validation, a_refusal_names_what_the_user_gave)
{
    expect_answer("mix=gossip exchange=vote", 4,
                  "--mix gossip cannot be used with --exchange vote:");
    expect_answer("estimator=saga precision=fp16", 4,
                  "--estimator saga cannot be used with --precision fp16:");
    expect_answer("trainer=admm precision=bf16", 4,
                  "--precision bf16 cannot be used with --trainer admm;");
    expect_answer("trainer=server optimizer=lbfgs", 4,
                  "--optimizer lbfgs cannot be used with --trainer server:");
    expect_answer("trainer=server rule=lbfgs", 4, "--rule lbfgs cannot be used with");
    expect_answer("trainer=server trainer.damp=inverse consistency=ssp:bound=0", 4,
                  "--consistency ssp:bound=0 cannot be used with --trainer "
                  "server:damp=inverse:");
}

Test(validation, a_refusal_says_who_chose_what_the_user_did_not)
{
    expect_answer(
        "consistency=ssp", 4,
        "--consistency ssp cannot be used with --trainer lockstep (the default)");
    expect_answer("trainer=admm codec=sign", 4,
                  "--exchange gather (implied by --codec sign) cannot be used with");
    expect_answer("strategy=vote mix=gossip", 4,
                  "--mix gossip cannot be used with --exchange vote (set by --strategy "
                  "vote):");
    expect_answer(
        "trainer=server consistency=eamsgd estimator=zeroth lr=0.1", 4,
        "--consistency eamsgd cannot be used with --optimizer adam (implied by "
        "--estimator zeroth):");
}

Test(validation, the_default_strategy_accepts_what_implies_an_exchange)
{
    expect_answer("strategy=allreduce codec=topk", 4, NULL);
    expect_answer("strategy=allreduce aggregate=median", 4, NULL);
}

Test(validation, the_remedy_follows_options_that_are_not_read_either)
{
    expect_answer("trainer=admm outer=adam", 4,
                  "--outer adam cannot be used with --trainer admm; use --trainer "
                  "lockstep --mix outer, or remove --outer");
}

Test(validation, some_conflicts_need_several_ranks)
{
    static const char heavy[] = "trainer=hogwild optimizer=momentum:form=heavyball";

    expect_answer(heavy, 1, NULL);
    expect_answer(heavy, 2, "--trainer hogwild cannot be used with");
    expect_answer("exchange=none", 1, NULL);
    expect_answer("exchange=none", 2, "--exchange none cannot be used with");
}

Test(validation, an_implied_default_that_conflicts_is_dropped)
{
    expect_member("compression=topk", "exchange", "gather");
    expect_member("compression=topk mix=outer", "exchange", "gather");
    expect_member("compression=topk trainer=server", "exchange", "allreduce");
    expect_member("compression=sign mix=gossip:method=choco", "exchange", "allreduce");
    expect_member("model=transformer", "rule", "adamw");
    expect_member("model=transformer trainer=server consistency=eamsgd", "rule", "sgd");
    expect_member("data=text:file=none.txt", "model", "transformer");
    expect_member("data=text:file=none.txt trainer=game game=gan", "model", "mlp");
}

Test(validation, implied_defaults_may_have_conditions)
{
    expect_member("estimator=zeroth", "exchange", "none");
    expect_member("estimator=zeroth mix=outer", "exchange", "allreduce");
    expect_member("estimator=zeroth attack=alie:ranks=1", "exchange", "allreduce");
    expect_member("exchange=vote mix=outer", "outer", "signum");
    expect_member("exchange=vote mix=outer", "rule", "momentum");
    expect_member("trainer=server", "rule", "sgd");
    expect_member("trainer=server lr=0.01", "rule", "momentum");
    expect_member("trainer=server model=cnn", "rule", "momentum");
    expect_member("trainer=server consistency=ssp:bound=0", "rule", "momentum");
}

/* ---- members that a program registers ---- */

static tally_status apply(tally_rule *r, const tally_step *t, tally_span s,
                          tally_real *w, tally_view agreed)
{
    (void)r, (void)t, (void)s, (void)w, (void)agreed;
    return TALLY_OK;
}

Test(validation, a_registered_member_declares_like_a_built_in_one)
{
    static const tally_rule_ops picky = {
        .about = {.name = "picky",
                  .brings =
                      "rate=0.5\n"
                      "provides plain_sgd\n"
                      "if several_ranks rejects local_steps: it needs equal weights"},
        .apply = apply,
    };

    expect_ok(tally_register_rule(&picky));
    expect_answer("rule=picky trainer=server consistency=eamsgd", 4, NULL);
    expect_answer("rule=picky mix=gossip", 1, NULL);
    expect_answer("rule=picky mix=gossip", 4,
                  "--rule picky cannot be used with --mix gossip: it needs equal "
                  "weights; remove --mix or --rule");
}

Test(validation, a_registered_member_is_judged_by_its_traits_too)
{
    static const tally_rule_ops searching = {
        .about = {.name = "searching"}, .apply = apply, .asks = true};

    expect_ok(tally_register_rule(&searching));
    expect_answer("rule=searching", 4, NULL);
    expect_answer("rule=searching trainer=server", 4,
                  "--rule searching cannot be used");
}

/* ---- the declarations of all members: text has no compiler ---- */

typedef bool (*visitor)(const tally_about *member, const char *declaration,
                        void *context);

static bool any_member(visitor visit, void *context)
{
    const tally_about *member;
    bool found = false;

    for (const tally_option *o = tally_config_about.options; o->name && !found; o++) {
        const tally_family *family = tally_settings_family(o->name);

        for (size_t i = 0; family && !found && (member = tally_family_at(family, i));
             i++) {
            char *text;

            expect_ok(tally_traits_declare(o->name, true, member, NULL, &text));
            found = visit(member, text, context);
            free(text);
        }
    }
    return found;
}

static bool provides(const tally_about *member, const char *declaration, void *word)
{
    return tally_declaration_has(declaration, TALLY_PROVIDES,
                                 (tally_substring){word, strlen(word)}, member, NULL);
}

static bool family_has_key(const char *option, const char *key)
{
    const tally_family *family = tally_settings_family(option);
    const tally_about *member;

    for (size_t i = 0; family && (member = tally_family_at(family, i)); i++)
        if (strcmp(key, "*") == 0 || tally_options_find(member, key)) return true;
    return false;
}

static bool has_values(const tally_about *member, const char *key, char *values)
{
    void *options;
    char *next = NULL;
    bool all = true;

    expect_ok(tally_options_open("", member, NULL, &options));
    for (char *v = strtok_r(values, "|", &next); v; v = strtok_r(NULL, "|", &next))
        all = all && !tally_options_set("", member, options, key, v);
    tally_options_close(member, options);
    return all;
}

static bool is_known(const tally_about *member, char *word)
{
    char *at = word + strcspn(word, "=.:");
    char separator = *at;

    *at = '\0';
    if (separator == '=') return has_values(member, word, at + 1);
    if (separator == ':') return tally_options_find(&tally_config_about, at + 1);
    if (separator == '.')
        return *word ? family_has_key(word, at + 1)
                     : !!tally_options_find(member, at + 1);
    return tally_options_find(&tally_config_about, word) ||
           strcmp(word, "several_ranks") == 0 || strcmp(word, "own_objective") == 0 ||
           strcmp(word, "per_tensor_messages") == 0 /* only plug-ins provide it */ ||
           strcmp(word, "per_sender_messages") == 0 /* likewise */ ||
           any_member(provides, word);
}

static void expect_known(const tally_about *member, const char *prefix,
                         tally_substring words)
{
    tally_substring w;
    char word[256];

    while (tally_substring_next(&words, &w)) {
        int negated = *w.at == '!';

        snprintf(word, sizeof word, "%s%.*s", prefix, (int)w.length - negated,
                 w.at + negated);
        cr_expect(is_known(member, word), "%s: %.*s", member->name, (int)w.length,
                  w.at);
    }
}

/* A line whose verb is misspelled is read as defaults, and has a word without '='. */
static bool check_words(const tally_about *member, const char *declaration, void *count)
{
    tally_clause clause;
    tally_substring word;

    for (tally_verb verb = TALLY_IMPLIES; verb <= TALLY_USES; verb++)
        for (const char *text = declaration; tally_clause_next(&text, verb, &clause);) {
            ++*(int *)count;
            expect_known(member, "", clause.conditions);
            if (verb > TALLY_PROVIDES)
                expect_known(member, verb == TALLY_USES ? "." : "", clause.words);
            while (verb == TALLY_IMPLIES && tally_substring_next(&clause.words, &word))
                cr_expect(memchr(word.at, '=', word.length) != NULL, "%s",
                          member->name);
        }
    for (const char *text = declaration;
         tally_clause_next(&text, TALLY_DEFINES, &clause);)
        cr_expect(tally_substring_next(&clause.words, &word) &&
                      (tally_substring_is(word, "nothing") ||
                       tally_substring_is(word, "method") ||
                       tally_substring_is(word, "problem") ||
                       tally_substring_is(word, "start")),
                  "%s", member->name);
    return false;
}

Test(validation, every_word_of_a_declaration_means_something)
{
    int clauses = 0;

    any_member(check_words, &clauses);
    cr_assert(lt(int, 100, clauses));
}
