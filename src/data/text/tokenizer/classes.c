/* classes.c — what the tokenizer classes of transformers 5 make of a folder's files.
 *
 * The generic class runs tokenizer.json as it is.  The others take its vocabulary, and build their
 * steps from tokenizer_config.json and their own defaults. */

#include "data/text/tokenizer/classes.h"

#include "base/declaration.h"
#include "data/json.h"
#include "data/text/tokenizer/tokenizer.h"

#include <string.h>

static const char generic[] = "PreTrainedTokenizerFast";

/* Names of classes, up to "Tokenizer". */
static const char like_bert[] =
    "Bert DistilBert Electra ConvBert MobileBert SqueezeBert LayoutLM";
static const char like_gpt2[] = "GPT2 GPTNeoX CodeGen Roberta Bart Longformer";
static const char with_own_code[] =
    "BertJapanese Bertweet GPTNeoXJapanese Phobert RoCBert RoFormer";

static bool is_among(const char *class, const char *names)
{
    const char *end = strstr(class, "Tokenizer");
    const tally_clause list = {
        .words = {names, strlen(names)}
    };

    return end && end > class &&
           tally_clause_has(&list, (tally_substring){class, (size_t)(end - class)});
}

static bool is_generic(const char *class)
{
    return is_among(class, "PreTrained") || strcmp(class, "TokenizersBackend") == 0;
}

/* The class that AutoTokenizer chooses; "" if that is not known. */
static const char *class_of(const json_t *settings)
{
    /* For a type with the generic class, the class that the folder names does not count. */
    static const char *const by_type[][2] = {
        {"bert",       "BertTokenizer"      },
        {"distilbert", "DistilBertTokenizer"},
        {"roberta",    "RobertaTokenizer"   },
        {"gpt2",       "GPT2Tokenizer"      },
        {"gpt_neox",   "GPTNeoXTokenizer"   },
        {"qwen2",      "Qwen2Tokenizer"     },
        {"qwen3",      "Qwen2Tokenizer"     },
        {"granite",    generic              },
        {"mistral",    generic              },
        {"olmo2",      generic              },
        {"phi3",       generic              }
    };
    const char *named = tally_json_text_at(settings, "tokenizer_class");

    for (size_t i = 0; i < sizeof by_type / sizeof *by_type; i++)
        if (strcmp(tally_json_text_at(settings, "model_type"), by_type[i][0]) == 0 &&
            (!*named || by_type[i][1] == generic))
            return by_type[i][1];
    return named;
}

tally_status tally_tokenizer_class_check(const json_t *settings, const char *folder,
                                         bool has_definition)
{
    const char *class = class_of(settings),
               *side = tally_json_text_at(settings, "truncation_side");
    const bool is_known = !*class || is_generic(class) || is_among(class, like_bert) ||
                          is_among(class, like_gpt2);

    if (!tally_settings_are_complete(settings)) return TALLY_OK;
    if (is_among(class, with_own_code) || (!is_known && !has_definition))
        return TALLY_FAIL(
            UNSUPPORTED, "%s: tokenizer_class \"%.60s\" is not supported%s", folder,
            class, is_among(class, with_own_code) ? "" : " without a tokenizer.json");
    if (json_is_true(json_object_get(settings, "split_special_tokens")))
        return TALLY_FAIL(
            UNSUPPORTED,
            "%s/tokenizer_config.json: split_special_tokens is not supported", folder);
    if (*side && strcmp(side, "left") != 0 && strcmp(side, "right") != 0)
        return TALLY_FAIL(
            UNSUPPORTED,
            "%s/tokenizer_config.json: truncation_side is \"%.20s\", expected left or right",
            folder, side);
    return TALLY_OK;
}

void tally_tokenizer_class_add_defaults(json_t *settings)
{
    const char *class = class_of(settings);

    if (is_among(class, like_bert))
        json_object_update_missing_new(
            settings, json_pack("{s:b, s:n, s:b}", "do_lower_case", true,
                                "strip_accents", "tokenize_chinese_chars", true));
    if (is_among(class, "Roberta"))
        json_object_update_missing_new(
            settings, json_pack("{s:s, s:s, s:s, s:s, s:s}", "cls_token", "<s>",
                                "sep_token", "</s>", "unk_token", "<unk>", "pad_token",
                                "<pad>", "mask_token", "<mask>"));
}

static void configure_bert(json_t *normalizer, const json_t *settings)
{
    static const char *const keys[][2] = {
        {"do_lower_case",          "lowercase"           },
        {"strip_accents",          "strip_accents"       },
        {"tokenize_chinese_chars", "handle_chinese_chars"}
    };
    const bool is_complete = tally_settings_are_complete(settings);

    if (is_complete && is_generic(class_of(settings))) return;
    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++) {
        json_t *value = json_object_get(settings, keys[i][0]);

        if (json_is_boolean(value) || (is_complete && json_is_null(value)))
            json_object_set(normalizer, keys[i][1], value);
    }
}

tally_status tally_tokenizer_class_configure(json_t *file, const json_t *settings,
                                             const char *name)
{
    json_t *normalizer = json_object_get(file, "normalizer"),
           *pre_tokenizer = json_object_get(file, "pre_tokenizer");
    const bool adds_space = json_is_true(json_object_get(settings, "add_prefix_space"));
    const char *class = class_of(settings);

    if (tally_json_has_type(normalizer, "BertNormalizer"))
        configure_bert(normalizer, settings);
    if (!tally_settings_are_complete(settings) ||
        !(is_among(class, like_gpt2) || is_among(class, "Qwen2")))
        return TALLY_OK;
    if (tally_json_has_type(pre_tokenizer, "ByteLevel"))
        json_object_set_new(pre_tokenizer, "add_prefix_space",
                            json_boolean(adds_space));
    else if (adds_space)
        return TALLY_FAIL(
            UNSUPPORTED,
            "%s: add_prefix_space of tokenizer_config.json is not supported with this pre-tokenizer",
            name);
    return TALLY_OK;
}

bool tally_tokenizer_class_has_segments(const json_t *settings)
{
    const json_t *inputs = json_object_get(settings, "model_input_names");
    const char *class = class_of(settings);

    if (!tally_settings_are_complete(settings)) return true;
    for (size_t i = 0; i < json_array_size(inputs); i++) {
        const char *name = json_string_value(json_array_get(inputs, i));

        if (name && strcmp(name, "token_type_ids") == 0) return true;
    }
    return !inputs && !is_generic(class);
}

/* GPT-2's class would drop a split of tokenizer.json, such as that of digits in SmolLM2. */
const char *tally_tokenizer_class_for_export(const tally_tokens *t)
{
    const tally_tokenizer *k = t->tokenizer;
    const char *class = class_of(k->settings);
    const bool differs =
        is_among(class, like_gpt2)
            ? tally_tokenizer_has_step(k, TALLY_STEP_SPLIT) || !k->steps.byte_level
            : is_among(class, "Llama") && k->steps.byte_level;

    if (!k->is_published) return "GPT2Tokenizer";
    return differs || !*class ? generic : class;
}
