/* tokenizer.json: published test vectors, special tokens, and what is refused.
 * tests/python/tokenization.py compares many more texts with the tokenizers library. */

#include "base/file.h"
#include "data/scratch.h"
#include "data/text/chat/format.h"
#include "data/text/tokenizer/definition.h"
#include "data/text/tokenizer/vocabulary.h"
#include "support/expect.h"
#include "support/golden.h"

#include <stdio.h>
#include <stdlib.h>

TestSuite(tokenizer, .init = scratch_open, .fini = scratch_close);

static void write_text(const char *name, const char *text)
{
    scratch_write(name, text, strlen(text));
}

/* The IDs of a text as " 1 2 3"; valid until the next call. */
static const char *ids_of(const tally_tokens *t, tally_passage text)
{
    static char line[4096];
    tally_strbuf ids = {0};
    size_t used = 0;

    expect_ok(tally_tokens_encode(t, "text", text, tally_sink_into(&ids)));
    *line = '\0';
    for (size_t i = 0; i < ids.n / sizeof(uint32_t); i++)
        used += (size_t)snprintf(line + used, sizeof line - used, " %u",
                                 ((unsigned *)ids.at)[i]);
    tally_strbuf_close(&ids);
    return line;
}

static void expect_ids(const tally_tokens *t, const char *text, const char *ids)
{
    cr_assert_str_eq(ids_of(t, tally_passage_of(text)), ids);
}

static const char *published(const char *format, const char *name)
{
    char path[256];

    snprintf(path, sizeof path, "lm/%s/%s", format, name);
    return public_data_path(path);
}

static void check_vectors(const char *tokenizer, const char *input, const char *output,
                          const char *pre)
{
    static const char separator[] = "\n__ggml_vocab_test__\n";
    char *texts, *lines, *end;
    size_t n, count = 0;
    tally_vocabulary v;
    tally_tokens t;

    expect_ok(tally_tokens_read(&t, published("tokenizers", tokenizer)));
    expect_ok(tally_file_read(published("vectors", input), 1 << 20, &texts, &n));
    expect_ok(tally_file_read(published("vectors", output), 1 << 20, &lines, &n));
    for (char *p = texts, *rest = lines; (end = strstr(p, separator)); count++) {
        cr_assert_str_eq(ids_of(&t, (tally_passage){p, (size_t)(end - p)}),
                         strsep(&rest, "\n"));
        p = end + strlen(separator);
    }
    cr_assert(eq(sz, count, 46));
    expect_ok(tally_vocabulary_open(&v, &t));
    cr_assert_str_eq(v.pre, pre);
    tally_vocabulary_close(&v);
    tally_tokens_close(&t);
    free(texts);
    free(lines);
}

Test(tokenizer, passes_the_vectors_of_llama_cpp)
{
    check_vectors("gpt2", "gpt-2.inp", "gpt-2.out", "gpt-2");
    check_vectors("smollm2", "smollm.inp", "smollm.out", "smollm");
    check_vectors("qwen3", "qwen2.inp", "qwen2.out", "qwen2");
}

static const char small[] =
    "{\"added_tokens\": [{\"id\": 0, \"content\": \"<s>\", \"special\": true}],"
    " \"pre_tokenizer\": {\"type\": \"Metaspace\", \"replacement\": \"▁\", \"split\": false},"
    " \"model\": {\"type\": \"BPE\", \"byte_fallback\": true, \"merges\": [\"a b\", [\"▁\", \"ab\"]],"
    "  \"vocab\": {\"<s>\": 0, \"</s>\": 1, \"▁\": 2, \"a\": 3, \"b\": 4, \"ab\": 5, \"▁ab\": 6, \"<0xFF>\": 7}}}";

Test(tokenizer, takes_special_tokens_and_sizes_from_the_folder)
{
    tally_vocabulary v;
    tally_tokens t;

    write_text("tokenizer.json", small);
    write_text(
        "tokenizer_config.json",
        "{\"eos_token\": {\"content\": \"</s>\"}, \"model_max_length\": 1000000000000000019884624838656}");
    write_text("config.json",
               "{\"vocab_size\": 10, \"bos_token_id\": 0, \"eos_token_id\": [1, 4]}");
    expect_ok(tally_tokens_read(&t, scratch_path("")));
    expect_ids(&t, "ab ba\xff</s>", " 6 2 4 3 7 1");
    cr_assert(t.bos == 0 && t.eos == 1 && !t.adds_bos && t.adds_space);
    cr_assert(tally_token_stops(&t, 1) && tally_token_stops(&t, 4) &&
              !tally_token_stops(&t, 3));
    cr_assert(memcmp(tally_token_text(&t, 6).at, " ab\xff", 4) == 0);
    cr_assert(tally_token_type_of(&t, 1) == TALLY_TOKEN_CONTROL &&
              tally_token_type_of(&t, 7) == TALLY_TOKEN_BYTE &&
              tally_token_type_of(&t, 9) == TALLY_TOKEN_UNUSED);
    expect_ok(tally_vocabulary_open(&v, &t));
    cr_assert(v.count == 10 && v.score[5] > v.score[6]);
    cr_assert_str_eq(v.token[6], "▁ab");
    cr_assert_str_eq(v.token[9], "[PAD9]");
    tally_vocabulary_close(&v);
    tally_tokens_close(&t);
}

Test(tokenizer, of_a_model_is_stored_by_reference_and_any_other_whole)
{
    tally_tokens t;

    write_text("tokenizer.json", small);
    write_text("config.json", "{}");
    expect_ok(tally_tokens_read(&t, scratch_path("")));
    char *reference = tally_tokens_print(&t);
    tally_tokens_close(&t);
    expect_ok(tally_tokens_import(&t, scratch_path("")));
    char *whole = tally_tokens_print(&t);
    tally_tokens_close(&t);

    expect_ok(tally_tokens_parse(&t, reference));
    expect_ids(&t, "ab<s>", " 6 0");
    tally_tokens_close(&t);
    write_text("tokenizer.json",
               "{\"model\": {\"vocab\": {\"a\": 0}, \"merges\": []}}");
    expect_fail(tally_tokens_parse(&t, reference), MISMATCH,
                "not the one that the run");
    tally_tokens_close(&t);
    expect_ok(tally_tokens_parse(&t, whole));
    expect_ids(&t, "ab<s>", " 6 0");
    tally_tokens_close(&t);
    free(reference);
    free(whole);
}

/* Reads the small tokenizer with the keys of `change` replaced. */
static tally_status read_changed(const char *change)
{
    json_t *file = json_loads(small, 0, NULL), *keys = json_loads(change, 0, NULL);
    tally_tokens t;

    cr_assert(json_object_update_recursive(file, keys) == 0);
    tally_status status = tally_definition_read(&t, file, NULL, "file");
    tally_tokens_close(&t);
    json_decref(file);
    json_decref(keys);
    return status;
}

Test(tokenizer, refuses_by_name_what_it_cannot_do)
{
    expect_fail(read_changed("{\"model\": {\"type\": \"Unigram\"}}"), UNSUPPORTED,
                "Unigram");
    expect_fail(read_changed("{\"model\": {\"dropout\": 0.1}}"), UNSUPPORTED,
                "dropout");
    expect_fail(read_changed("{\"model\": {\"end_of_word_suffix\": \"</w>\"}}"),
                UNSUPPORTED, "end_of_word_suffix");
    expect_fail(read_changed("{\"normalizer\": {\"type\": \"Precompiled\"}}"),
                UNSUPPORTED, "Precompiled");
    expect_fail(read_changed("{\"pre_tokenizer\": {\"type\": \"Whitespace\"}}"),
                UNSUPPORTED, "Whitespace");
    expect_fail(read_changed("{\"post_processor\": {\"type\": \"OtherProcessing\"}}"),
                UNSUPPORTED, "OtherProcessing");
    expect_fail(read_changed("{\"model\": {\"merges\": [\"b a\"]}}"), FORMAT,
                "merge 1");
    expect_fail(read_changed("{\"model\": {\"vocab\": {\"c\": 3}}}"), FORMAT,
                "the ID of \"c\"");
    expect_fail(read_changed("{\"model\": {\"vocab\": {\"c\": 99999999}}}"), FORMAT,
                "the ID of \"c\"");
    expect_fail(
        read_changed(
            "{\"pre_tokenizer\": {\"type\": \"Split\", \"behavior\": \"Isolated\", \"pattern\": {\"Regex\": \"(\"}}}"),
        FORMAT, "invalid pattern");
}

Test(tokenizer, guesses_no_format_for_a_chat_template_with_other_text)
{
    static const char *const templates[] = {
        "{{ '<start_of_turn>' + role }}",
        "{{ '<|im_start|>' + role + '<|im_sep|>' + content + '<|im_end|>' }}",
        "{% set system = 'You are a poet.' %}{{ '<|im_start|>system\\n' + system + '<|im_end|>' }}",
        "{{ bos_token + '[INST] <<SYS>>' + content + ' [/INST]' + eos_token }}",
        "{{ bos_token }}<|start_header_id|>{{ content | trim }} Think.<|eot_id|>",
        "{{ '",
        ""};

    for (size_t i = 0; i < sizeof templates / sizeof *templates; i++) {
        tally_chat_format f = {0};

        cr_assert(not(tally_chat_format_guess(&f, templates[i])), "%s", templates[i]);
        tally_chat_format_close(&f);
    }
}
