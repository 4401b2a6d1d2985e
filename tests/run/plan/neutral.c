/* neutral.c — a flag that leaves the mathematics of a step alone changes no derived value.  The flags
 * come from the component tables, so a new compressor, attack or form of the vote needs no row here. */

#include "tally/attack.h"
#include "tally/codec.h"
#include "tally/exchange.h"

#include "base/option.h"
#include "plan/method/validation.h"
#include "plan/plan.h"
#include "plan/request/names.h"
#include "run/config/config.h"
#include "run/plan/flags.h"
#include "run/plan/request.h"

#include <criterion/criterion.h>
#include <criterion/new/assert.h>

#include <math.h>
#include <stdio.h>
#include <string.h>

enum { TEXT_MAX = 256, VALUES = 4099 };

typedef struct job {
    const char *data, *model;
    plan_facts facts;
} job;

/* clang-format off */
static const job jobs[] = {
    {"digits", "resnet", {6e4, 0, 784, 10, 1, 784, .model = {400, 64, 8e5, 9, 120, 1e5, .has_convolutions = true, .norm = {64, true}}, .ranks = 8, .hosts = 8, .workers = 8}},
    {"text:file=none", "transformer", {3e4, 0, 16, 1024, 16, 16, .model = {64, 32, 2e4, 5, 16, 1e4, .is_transformer = true}, .ranks = 16, .hosts = 4, .workers = 16}},
};

/* clang-format on */

static void must(tally_status status)
{
    if (status) cr_fatal("%s", tally_error_sentence());
}

/* Returns false if the options do not combine. */
static bool make_plan(const job *j, const char *method, const char *option,
                      const char *value, settings *plan)
{
    settings request = {0};

    must(tally_settings_set(&request, "data", j->data));
    must(tally_settings_set(&request, "model", j->model));
    if (option) must(tally_settings_set(&request, option, value));
    if (request_prepare(&request)) tally_error_clear(); /* it may need the method */
    const bool is_valid = !plan_with_flags(&request, &j->facts, method, plan) &&
                          !tally_conflict_find(&plan->selection, &(tally_conflict){0});

    tally_error_clear();
    tally_settings_close(&request);
    return is_valid;
}

/* own: the options that the flag names.  Returns the number of jobs that accept it. */
static int expect_neutral(const char *method, const char *option, const char *value,
                          const char *own)
{
    int accepted = 0;

    for (const job *j = jobs; j < jobs + sizeof jobs / sizeof *jobs; j++) {
        settings plain = {0}, changed = {0};
        char before[TALLY_SPEC_MOST], after[TALLY_SPEC_MOST];

        cr_assert(make_plan(j, method, NULL, NULL, &plain), "%s", method);
        const bool combines = make_plan(j, method, option, value, &changed);

        accepted += combines;
        for (const tally_option *o = tally_config_about.options; combines && o->name;
             o++) {
            if (tally_config_field_is_of(o->name, own)) continue;
            must(tally_option_print(o, plain.resolved, before, sizeof before));
            must(tally_option_print(o, changed.resolved, after, sizeof after));
            /* The key `form` comes first. */
            const bool skips_form = strcmp(option, "exchange.form") == 0 &&
                                    strcmp(o->name, "exchange") == 0;

            cr_expect(eq(str, skips_form ? strchr(after, ',') : after,
                         skips_form ? strchr(before, ',') : before),
                      "%s, %s: %s=%s changes %s", j->model, method, option, value,
                      o->name);
        }
        tally_settings_close(&plain);
        tally_settings_close(&changed);
    }
    return accepted;
}

/* ---- compressors ---- */

/* The judge is a round trip, and not what the compressor declares. */
static bool is_lossless(const char *spec)
{
    static alignas(8) char message[64 * VALUES];
    static tally_real sent[VALUES], received[VALUES];
    const tally_piece piece = {0, 0, VALUES};
    tally_codec k = {0};
    size_t size;

    for (size_t i = 0; i < VALUES; i++)
        sent[i] = (tally_real)(float)(sin((double)i + 1) * exp(-(double)(i % 13)));
    bool is_exact = !tally_codec_open(&k, spec, VALUES, 1, 0) &&
                    tally_codec_bound(&k, VALUES) <= sizeof message &&
                    !tally_codec_encode(&k, piece, sent, message, &size) &&
                    !tally_codec_decode(&k, piece, message, size, received);

    for (size_t i = 0; is_exact && i < VALUES; i++)
        is_exact =
            fabs((double)(received[i] - sent[i])) <= 1e-6 * fabs((double)sent[i]);
    tally_error_clear();
    tally_codec_close(&k);
    return is_exact;
}

/* Tries each combination of the keys from `key` on: the default, 0, 1 and every word.  Returns the number
 * of lossless ones. */
/* NOLINTNEXTLINE(misc-no-recursion): one level for each key */
static int check_settings(const char *spec, const tally_option *key)
{
    if (!key || !key->name) {
        if (!is_lossless(spec)) return 0;
        cr_expect(expect_neutral("--strategy allreduce", "codec", spec,
                                 "codec exchange bucket") > 0,
                  "%s", spec);
        expect_neutral("--strategy async", "codec", spec, "codec");
        return 1;
    }
    int found = check_settings(spec, key + 1);

    for (const char *word = key->kind == TALLY_CHOICE ? key->range : "0|1"; *word;) {
        const size_t length = strcspn(word, "|");
        char longer[TEXT_MAX];

        snprintf(longer, sizeof longer, "%s%c%s=%.*s", spec,
                 strchr(spec, ':') ? ',' : ':', key->name, (int)length, word);
        found += check_settings(longer, key + 1);
        word += length + (word[length] != '\0');
    }
    return found;
}

Test(neutral, a_lossless_setting_of_a_compressor)
{
    const tally_about *codec;
    int with_lossless_setting = 0;

    for (size_t i = 0; (codec = tally_family_at(&tally_codec_family, i)); i++)
        with_lossless_setting += check_settings(codec->name, codec->options) > 0;
    cr_expect(ge(int, with_lossless_setting, 8));
}

/* ---- attacks and the count of the votes ---- */

Test(neutral, any_attack)
{
    static const char *const methods[] = {
        "--strategy allreduce",    "--strategy vote",
        "--strategy powersgd",     "--strategy diloco",
        "--strategy sparseloco",   "--strategy async",
        "--compression topk",      "--compression sign",
        "--mix gossip --groups 0", "--strategy vote --optimizer muon"};
    const tally_about *attack;
    char spec[TEXT_MAX];

    for (size_t i = 0; (attack = tally_family_at(&tally_attack_family, i)); i++) {
        int accepted = 0;

        snprintf(spec, sizeof spec, "%s:ranks=1", attack->name);
        for (size_t m = 0; m < sizeof methods / sizeof *methods; m++)
            accepted += expect_neutral(methods[m], "attack", spec, "attack");
        cr_expect(lt(int, 0, accepted), "%s", spec);
    }
    /* A rank sends false weights only if it gossips itself, but it can delay a group. */
    cr_expect(
        eq(int, expect_neutral("--mix gossip", "attack", "straggler:ranks=1", "attack"),
           2));
}

Test(neutral, any_form_of_counting_votes)
{
    const tally_option *form =
        tally_options_find(tally_spec_member(&tally_exchange_family, "vote"), "form");
    char word[TEXT_MAX];

    for (const char *at = form->range; *at;) {
        const size_t length = strcspn(at, "|");

        snprintf(word, sizeof word, "%.*s", (int)length, at);
        cr_expect(
            eq(int, expect_neutral("--strategy vote", "exchange.form", word, ""), 2),
            "%s", word);
        at += length + (at[length] != '\0');
    }
}
