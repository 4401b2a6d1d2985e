/* unused.c — warnings about options that have no effect on a run.
 *
 * plan/method/validation.c refuses a component that nothing would use.  What is left here are settings
 * that one choice reads and its alternatives do not, such as the learning rate under ADMM
 * or FedProx's pull under FedAvg.  A comparison of methods passes the same settings to
 * all of them, and stored runs hold them, so they are warnings and not errors. */

#include "base/option.h"
#include "base/spec/pairs.h"
#include "base/text.h"
#include "model/net.h"
#include "run/config/config.h"
#include "train/common/observer.h"

#include <stdio.h>
#include <string.h>

enum { MESSAGE_MOST = 512 };

bool tally_option_is_ignored(const tally_selection *s, const tally_choice *x)
{
    const tally_substring name = {x->option->name, strlen(x->option->name)};
    tally_clause clause;

    for (const tally_choice *c = s->at; c < s->at + s->count; c++)
        for (const char *text = c->declaration;
             c->read && tally_selection_next(s, c, &text, TALLY_IGNORES, &clause);)
            if (tally_clause_has(&clause, name)) return true;
    return !x->read;
}

/* A default counts only if it was typed: run files list all, and s->flags has none that Tally sets.
 * An exchange that reads no compressor or aggregate does what their defaults say. */
static bool is_set(const tally_run *run, const tally_choice *c, const char *key)
{
    const settings *s = run->config;
    const bool is_plain = tally_config_field_is_of(c->option->name, "codec aggregate");
    json_auto_t *flags = is_plain && !key ? NULL : json_loads(s->flags, 0, NULL);

    for (const setting *x = s->at; x < s->at + s->count; x++) {
        const char *own = tally_setting_key(x, c->option->name);

        if (x->origin == TALLY_FROM_COMMAND && json_object_get(flags, x->name) &&
            (own || strcmp(x->name, c->option->name) == 0) &&
            (!key || (own ? strcmp(own, key) == 0 : tally_spec_has_key(x->typed, key))))
            return true;
    }
    return key ? tally_choice_key_changed(c, key) : c->changed;
}

static void check_options(const tally_run *run, const tally_selection *s)
{
    const tally_choice *reference = tally_selection_option(s, "rate_reference");
    char message[MESSAGE_MOST] = "", flag[TALLY_FLAG_MOST];
    size_t used = 0;

    for (const tally_choice *c = s->at; c < s->at + s->count; c++)
        if (!c->implied_by && tally_option_is_ignored(s, c) && is_set(run, c, NULL))
            tally_text_append(message, sizeof message, &used, "%s%s",
                              used ? ", " : "not read by this trainer: ",
                              tally_option_flag(c->option->name, flag));
    if (used) run_warn(run, "%s", message);
    if (is_set(run, reference, NULL) && reference->read &&
        run->options->rate_scaling == TALLY_SCALING_NONE)
        run_warn(run, "--lr-reference has no effect without --lr-scaling");
    if (run->options->zero &&
        (run->exchange.comm ? run->exchange.comm->size : run->workers) == 1)
        run_warn(run, "--zero has no effect with one data-parallel rank");
    if (run->options->validate_every && !run->sampler.validate_count && !run->like)
        run_warn(
            run,
            "--validate-every has no effect without a validation set: add --validate 0.05");
}

/* ---- keys of a member ---- */

static void warn_of_key(const tally_run *run, const tally_choice *c, const char *key,
                        const char *reason)
{
    char flag[TALLY_FLAG_MOST], value[TALLY_OPTION_TEXT_MOST];

    if (!is_set(run, c, key)) return;
    run_warn(run, "%s %s: %s=%s has no effect %s",
             tally_option_flag(c->option->name, flag), c->member->name, key,
             tally_options_get(c->member, c->keys, key, value), reason);
}

/* "if KEY=A|B uses KEY...", where the condition does not hold. */
static void check_uses(const tally_run *run, const tally_choice *c)
{
    char key[TALLY_FLAG_MOST], value[TALLY_OPTION_TEXT_MOST], reason[MESSAGE_MOST];
    tally_clause clause;
    tally_substring word;

    for (const char *text = c->member->brings;
         tally_clause_next(&text, TALLY_USES, &clause);) {
        const tally_substring on = clause.conditions;

        if (tally_clause_applies(&clause, c->member, c->keys)) continue;
        const bool is_negated = on.at[0] == '!';
        const char *name = on.at + is_negated;

        snprintf(key, sizeof key, "%.*s", (int)strcspn(name, "= "), name);
        snprintf(reason, sizeof reason, "with %s=%s: it is %sfor %.*s", key,
                 tally_options_get(c->member, c->keys, key, value),
                 is_negated ? "not " : "", (int)on.length - 1 - is_negated, name);
        while (tally_substring_next(&clause.words, &word)) {
            snprintf(key, sizeof key, "%.*s", (int)word.length, word.at);
            warn_of_key(run, c, key, reason);
        }
    }
}

/* "ignores OPTION.KEY...: REASON" */
static void check_ignores(const tally_run *run, const tally_selection *s,
                          const tally_choice *c)
{
    char name[TALLY_FLAG_MOST], reason[MESSAGE_MOST];
    tally_clause clause;
    tally_substring word;

    for (const char *text = c->declaration;
         tally_selection_next(s, c, &text, TALLY_IGNORES, &clause);)
        while (tally_substring_next(&clause.words, &word)) {
            snprintf(name, sizeof name, "%.*s", (int)word.length, word.at);
            char *key = name;
            const tally_choice *owner =
                *strsep(&key, ".") ? tally_selection_option(s, name) : c;

            if (!key || !owner || !owner->member) continue;
            snprintf(reason, sizeof reason, "%.*s", (int)clause.reason.length,
                     clause.reason.length ? clause.reason.at : "");
            if (tally_options_find(owner->member, key))
                warn_of_key(run, owner, key, reason[0] ? reason : "in this run");
        }
}

/* ---- layers ---- */

/* An estimator that sees only values of the loss runs the network as in evaluation, unless
 * it has running statistics. */
static void check_layers(const tally_run *run)
{
    size_t count = 0;
    const tally_layer *l = tally_net_layers(&run->net, &count);

    if (run->net.kept.length > 0) return;
    for (size_t i = 0; i < count && run->estimator.traits & TALLY_TAKES_NO_SLOPE; i++) {
        if (!tally_provides(&l[i].ops->about, NULL, "training_noise")) continue;
        run_warn(run,
                 "layer %s has no effect with estimator %s, which runs the network in "
                 "evaluation mode",
                 l[i].name, run->estimator.ops->about.name);
        return;
    }
}

void tally_unused_warn(const tally_run *run)
{
    const tally_selection *s = &((const settings *)run->config)->selection;

    if (!run->observer.warned || run->comm->rank != 0) return;
    check_options(run, s);
    for (const tally_choice *c = s->at; c < s->at + s->count; c++) {
        if (c->member) check_uses(run, c);
        if (c->read) check_ignores(run, s, c);
    }
    check_layers(run);
}
