/* A config.json means what it means to transformers, or is refused by the name of a key. */

#include "model/pretrained/config.h"

#include "support/expect.h"

#include <stdio.h>
#include <string.h>

static tally_status parse(tally_pretrained_config *c, const char *type,
                          const char *keys)
{
    char text[512];

    snprintf(text, sizeof text, "{\"model_type\": \"%s\"%s%s}", type, *keys ? ", " : "",
             keys);
    for (char *p = text; (p = strchr(p, '\'')) != NULL;)
        *p = '"';
    return tally_pretrained_config_parse(c, "config.json", text, strlen(text));
}

static tally_decoder decoder_of(const char *type, const char *keys)
{
    tally_pretrained_config c;

    expect_ok(parse(&c, type, keys));
    return c.decoder;
}

Test(pretrained_config, absent_keys_differ_from_null_ones)
{
    cr_assert(decoder_of("mistral", "").window == 4096);
    cr_assert(false == decoder_of("mistral", "'sliding_window': null").windowed[0]);
    cr_assert(decoder_of("mistral", "").kv_heads == 8);
    cr_assert(decoder_of("mistral", "'num_key_value_heads': null").kv_heads == 32);
    cr_assert(decoder_of("llama", "'num_attention_heads': 4").kv_heads == 4);
    cr_assert(decoder_of("qwen3", "'hidden_size': 64").head_width == 128);
    cr_assert(decoder_of("qwen2", "'hidden_size': 64").head_width == 2);
    cr_assert(decoder_of("gpt2", "'n_inner': null").hidden == 3072);
    cr_assert(decoder_of("gpt2", "").tied && !decoder_of("llama", "").tied);
}

Test(pretrained_config, qwen_has_a_window_only_if_it_says_so)
{
    const tally_decoder d =
        decoder_of("qwen2", "'use_sliding_window': true, 'sliding_window': 9, "
                            "'max_window_layers': 2");

    cr_assert(d.window == 9 && !d.windowed[1] && d.windowed[2]);
    cr_assert(
        false ==
        decoder_of("qwen2", "'sliding_window': 9, 'max_window_layers': 0").windowed[0]);
}

Test(pretrained_config, both_versions_of_the_rotary_keys_agree)
{
    const tally_decoder four = decoder_of(
        "llama", "'rope_theta': 500, 'rope_scaling': {'type': 'linear', 'factor': 2}");
    const tally_decoder five = decoder_of(
        "llama",
        "'rope_parameters': {'rope_theta': 5e2, 'rope_type': 'linear', 'factor': 2.0}");

    for (size_t i = 0; i < 2; i++) {
        const double wanted = (i ? 1 / sqrt(500) : 1) / 2;

        cr_assert(fabs(tally_rope_frequency(&four.rope, i, 4, 1) - wanted) < 1e-15);
        cr_assert(fabs(tally_rope_frequency(&five.rope, i, 4, 1) - wanted) < 1e-15);
    }
}

Test(pretrained_config, what_is_not_implemented_or_not_valid_is_named)
{
    static const struct {
        const char *type, *keys;
        tally_status status;
        const char *message;
    } cases[] = {
  /* clang-format off */
        {"mamba", "", TALLY_UNSUPPORTED, "model_type is \"mamba\"; Tally supports llama, "},
        {"gemma3", "'text_config': {'a': 1}", TALLY_UNSUPPORTED, "save the language model alone"},
        {"llama", "'final_logit_softcapping': 30", TALLY_UNSUPPORTED, "final_logit_softcapping is 30"},
        {"llama", "'auto_map': {'AutoModelForCausalLM': 'a.B'}", TALLY_UNSUPPORTED, "auto_map"},
        {"llama", "'rope_scaling': {'type': 'longrope', 'short_factor': [1]}", TALLY_FORMAT, "each of the 64 frequencies"},
        {"qwen2", "'rope_scaling': {'type': 'yarn', 'beta_fast': 0.5}", TALLY_FORMAT, "more than beta_slow"},
        {"llama", "'hidden_act': 'gelu'", TALLY_UNSUPPORTED, "hidden_act is \"gelu\""},
        {"llama", "'rope_scaling': {'type': 'dynamic'}", TALLY_UNSUPPORTED, "rope_scaling: type is \"dynamic\""},
        {"qwen2", "'rope_parameters': {'mrope_section': [1]}", TALLY_UNSUPPORTED, "mrope_section"},
        {"llama", "'partial_rotary_factor': 0.5", TALLY_UNSUPPORTED, "partial_rotary_factor is 0.5"},
        {"qwen3", "'rope_parameters': {'partial_rotary_factor': 0.5}", TALLY_UNSUPPORTED, "partial_rotary"},
        {"llama", "'quantization_config': {'bits': 4}", TALLY_UNSUPPORTED, "quantization_config"},
        {"llama", "'rope_interleaved': true", TALLY_UNSUPPORTED, "rope_interleaved is true"},
        {"gpt2", "'add_cross_attention': true", TALLY_UNSUPPORTED, "add_cross_attention"},
        {"gpt2", "'activation_function': 'mish'", TALLY_UNSUPPORTED, "activation_function"},
        {"qwen3", "'num_hidden_layers': 1, 'layer_types': ['linear_attention']", TALLY_UNSUPPORTED, "linear_attention"},
        {"qwen3", "'num_hidden_layers': 1, 'layer_types': ['sliding_attention']", TALLY_FORMAT, "use_sliding_window"},
        {"llama", "'rope_scaling': {'type': 'linear'}", TALLY_FORMAT, "factor is missing"},
        {"llama", "'num_key_value_heads': 5", TALLY_FORMAT, "must divide"},
        {"llama", "'num_hidden_layers': 1e9", TALLY_FORMAT, "from 1 to 1000"},
        {"llama", "'hidden_size': '64'", TALLY_FORMAT, "hidden_size is \"64\""},
        {"llama", "'head_dim': 7", TALLY_FORMAT, "even width"},
        {"llama", "'eos_token_id': [2.5]", TALLY_FORMAT, "eos_token_id"},
        {"llama", ",", TALLY_FORMAT, "config.json:1: invalid JSON"},
  /* clang-format on */
    };

    tally_pretrained_config c;

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        cr_expect(parse(&c, cases[i].type, cases[i].keys) == cases[i].status, "%s",
                  cases[i].keys);
        cr_expect(strstr(tally_error_sentence(), cases[i].message) != NULL, "%s",
                  tally_error_sentence());
    }
}
