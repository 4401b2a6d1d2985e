/* Every architecture names each of its tensors once, and a model's hash notices its settings.
 * tests/python/architectures.py compares what they compute with transformers. */

#include "model/pretrained/pretrained.h"
#include "support/expect.h"
#include "support/golden.h"

#include <stdio.h>
#include <stdlib.h>

/* The caller frees p->tensors. */
static void list(tally_pretrained *p, const char *type, const char *keys)
{
    char text[512];

    *p = (tally_pretrained){0};
    snprintf(text, sizeof text, "{\"model_type\": \"%s\", \"num_hidden_layers\": 6%s}",
             type, keys);
    expect_ok(tally_pretrained_config_parse(&p->config, type, text, strlen(text)));
    expect_ok(tally_pretrained_list(p));
}

Test(architecture, each_tensor_has_names_of_its_own)
{
    for (const tally_architecture *const *a = tally_architectures; *a; a++) {
        tally_pretrained p;

        if ((*a)->task) continue; /* tests/python/classifiers.py loads their exports */
        list(&p, (*a)->model_type, ", \"tie_word_embeddings\": false");
        cr_expect(p.tensors[0].place == TALLY_BEFORE_BLOCKS &&
                  p.tensors[p.count - 1].place == TALLY_IN_HEAD);
        for (const tally_pretrained_tensor *t = p.tensors; t < p.tensors + p.count;
             t++) {
            const bool is_named_in_block = strstr(t->published, (*a)->blocks) != NULL;

            cr_expect(is_named_in_block == (t->place == TALLY_IN_BLOCK));
            for (const tally_pretrained_tensor *u = p.tensors; u < t; u++)
                if (strcmp(t->published, u->published) == 0 ||
                    ((*a)->gguf && strcmp(t->gguf, u->gguf) == 0))
                    cr_fail("%s: %s and %s", (*a)->model_type, t->name, u->name);
        }
        free(p.tensors);
    }
}

static uint64_t hash_of(const char *type, const char *keys)
{
    tally_pretrained p;

    list(&p, type, keys);
    free(p.tensors);
    return p.layers_hash;
}

Test(architecture, the_hash_has_every_setting_that_changes_the_function)
{
    static const char *const changes[][2] = {
        {"gemma2",      ", \"attn_logit_softcapping\": null"},
        {"gemma2",      ", \"final_logit_softcapping\": 31" },
        {"gemma3_text", ", \"rope_local_base_freq\": 10001" },
        {"gemma3_text", ", \"sliding_window_pattern\": 3"   },
        {"phi3",        ", \"partial_rotary_factor\": 0.75" },
        {"smollm3",     ", \"no_rope_layer_interval\": 3"   },
        {"granite",     ", \"logits_scaling\": 2"           },
        {"gpt_neox",    ", \"use_parallel_residual\": false"},
        {"gpt_neox",    ", \"hidden_act\": \"gelu_new\""    },
    };

    for (size_t i = 0; i < sizeof changes / sizeof *changes; i++) {
        const uint64_t plain = hash_of(changes[i][0], "");

        cr_expect(hash_of(changes[i][0], changes[i][1]) != plain, "%s", changes[i][1]);
        cr_expect(hash_of(changes[i][0], ", \"initializer_range\": 1") == plain);
    }
}

/* Runs record these, so they must never change. */
Test(architecture, hashes_are_those_of_earlier_releases)
{
    static const struct {
        const char *folder;
        uint64_t hash;
    } models[] = {
        {"lm/gpt2",           0xae5ab7459a676619},
        {"lm/llama-config4",  0xcce0fc0c07d0bd34},
        {"lm/llama3-rope",    0x3320193d23fb26de},
        {"lm/mistral-window", 0x11c1284d32fec716},
        {"lm/qwen2",          0x2e9aa1cf47a73908},
        {"lm/qwen3-sharded",  0x6ccef94e5dfc0bb3},
    };

    for (size_t i = 0; i < sizeof models / sizeof *models; i++) {
        tally_pretrained *p;

        expect_ok(tally_pretrained_open(&p, golden_path(models[i].folder), true));
        cr_expect(tally_pretrained_hash(p) == models[i].hash, "%s", models[i].folder);
        tally_pretrained_close(p);
    }
}
