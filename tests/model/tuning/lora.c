/* Names of tensors, PEFT's config, and an adapter that PEFT wrote. */

#include "model/tuning/patterns.h"
#include "model/tuning/peft.h"
#include "support/expect.h"
#include "support/golden.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

static bool matches(const char *pattern)
{
    return tally_pattern_matches((tally_substring){pattern, strlen(pattern)},
                                 "model.layers.30.self_attn.q_proj.weight");
}

Test(lora, patterns_match_whole_components)
{
    cr_assert(matches("q_proj") && matches("layers.30") && matches("model") &&
              matches("weight"));
    cr_assert(matches("layers.3?") && matches("self_attn.*") && matches("[qv]_proj"));
    cr_assert(
        not(matches("layers.3") || matches("proj") || matches("layers.self_attn")));
}

static tally_status parse(tally_low_rank *config, const char *pairs)
{
    char text[256];

    snprintf(text, sizeof text, "{\"peft_type\": \"LORA\", %s}", pairs);
    return tally_peft_parse_config(config, "config", text, strlen(text));
}

Test(lora, peft_keys_that_change_the_function_are_refused_by_name)
{
    tally_low_rank c;

    expect_ok(parse(
        &c, "\"r\": 16, \"use_rslora\": true, \"use_dora\": false, \"new\": null"));
    cr_assert(c.rank == 16 && fabs(c.scale - 2) < 1e-12);
    expect_fail(parse(&c, "\"use_dora\": true"), UNSUPPORTED, "use_dora");
    expect_fail(parse(&c, "\"rank_pattern\": {\"q_proj\": 2}"), UNSUPPORTED,
                "rank_pattern");
    expect_fail(parse(&c, "\"trainable_token_indices\": [1]"), UNSUPPORTED,
                "trainable_token_indices");
    expect_fail(parse(&c, "\"bias\": \"all\""), UNSUPPORTED, "bias");
    expect_fail(parse(&c, "\"init_lora_weights\": \"pissa\""), UNSUPPORTED, "pissa");
    expect_fail(parse(&c, "\"use_a_future_variant\": true"), UNSUPPORTED, "future");
    expect_fail(parse(&c, "\"r\": 0"), FORMAT, "r is not");
}

Test(lora, the_dropout_of_a_peft_config_is_read)
{
    tally_low_rank c;

    expect_ok(parse(&c, "\"lora_dropout\": 0.25"));
    cr_assert(fabs(c.dropout - 0.25) < 1e-12);
    expect_fail(parse(&c, "\"lora_dropout\": 1.5"), FORMAT, "lora_dropout");
    expect_fail(parse(&c, "\"lora_dropout\": \"0.1\""), FORMAT, "lora_dropout");
}

static tally_status fetch(const tally_source *s, tally_split split,
                          const uint64_t *rows, size_t n, tally_real *x, int32_t *label)
{
    const double *ids = s->inner;

    (void)split, (void)rows, (void)n;
    for (size_t i = 0; i < s->features; i++) {
        x[i] = (tally_real)ids[i];
        label[i] = (int32_t)ids[i + 1];
    }
    return TALLY_OK;
}

Test(lora, a_llama_has_the_loss_that_peft_gives_with_its_adapter)
{
    static const tally_source_ops one_text = {.fetch = fetch};
    const char *folder = golden_path("lm");
    char model[4200], adapter[4200];
    tally_objective f;
    tally_score score = {0};
    size_t n;

    snprintf(model, sizeof model, "pretrained:dir=%s/llama-config4", folder);
    snprintf(adapter, sizeof adapter, "lora:init=%s/adapter", folder);
    json_t *expected = golden_open("expected.adapter");
    tally_source text = {&one_text, .classes = 512,
                         .inner = golden_numbers(golden_at(expected, "token_ids"), &n)};

    text.features = text.labels = n - 1;
    expect_ok(tally_net_open_with(
        &f, &(net_options){model, "cross_entropy", "float", &text, 1, adapter}));
    tally_real *w = calloc(f.layout.length, sizeof *w);

    expect_ok(f.ops->init(&f, 1, w));
    expect_ok(tally_peft_load(tally_net_of(&f), strchr(adapter, '=') + 1, w));
    expect_ok(f.ops->value(&f, w, (tally_samples){TALLY_TRAIN, &(uint64_t){0}, 1, 1},
                           &score));
    cr_assert(fabs(score.loss_sum / (double)score.count -
                   golden_number(expected, "loss", 0)) < 1e-5);
    free(w);
    free(text.inner);
    json_decref(expected);
    tally_objective_close(&f);
}
