/* chat.c — what an export says about chats: its templates, and how a prompt is tokenized.
 *
 * An export has all templates of the model.  The default one is that of the run's chat format. */

#include "tools/export/language/chat.h"

#include "base/text.h"
#include "data/text/chat/templates.h"
#include "data/text/tokenizer/tokenizer.h"

#include <stdio.h>
#include <string.h>

static void warn(tally_inference *m, const char *text, const char *reason)
{
    size_t used = strlen(m->warning);

    tally_text_append(m->warning, sizeof m->warning, &used, "%s%s%.250s",
                      used ? "; " : "", text, reason);
}

static tally_status use_chat_of_run(export_chat *c, tally_inference *m)
{
    __attribute__((cleanup(tally_chat_close))) tally_chat chat = {0};

    TALLY_TRY(tally_chat_open(&chat, &m->tokens, NULL));
    if (!chat.is_models) {
        c->is_changed = true;
        if (json_object_set_new(c->templates, "default", json_string(chat.jinja)) != 0)
            return TALLY_FAIL(MEMORY, "no memory for a chat template");
    }
    if (tally_chat_find_ends(&chat, &c->ends) == TALLY_OK) return TALLY_OK;
    warn(m, "the export may not stop at the end of an answer, since ",
         tally_error_sentence());
    tally_error_clear();
    return TALLY_OK;
}

tally_status export_chat_open(export_chat *c, tally_inference *m)
{
    const tally_tokens *t = &m->tokens;

    *c = (export_chat){
        tally_chat_templates_of(t),
        json_object_get(t->chat_settings, "adopted") != NULL,
        {TALLY_NO_TOKEN, TALLY_NO_TOKEN}
    };
    if (!c->templates) return TALLY_FAIL(MEMORY, "no memory for chat templates");
    /* Plain prompts may have been rendered by the model's template. */
    if (!*t->chat_format || (!t->chat_was_named && json_object_size(c->templates) &&
                             strcmp(t->chat_format, "plain") == 0))
        return TALLY_OK;
    return use_chat_of_run(c, m);
}

void export_chat_close(export_chat *c)
{
    json_decref(c->templates);
}

/* llama.cpp puts a space before a text and after each special token, or nowhere.  A Prepend step
 * does the former.  Metaspace adds none where there is one, and with "first" only at the start. */
llama_cpp_additions export_chat_for_llama_cpp(const export_chat *c, tally_inference *m)
{
    const tally_tokens *t = &m->tokens;
    const bool is_trained = c->ends.first != TALLY_NO_TOKEN;
    llama_cpp_additions adds = {t->adds_bos, t->adds_eos, t->adds_space};
    bool differs =
        t->adds_space && !tally_tokenizer_has_step(t->tokenizer, TALLY_STEP_PREPEND);

    if (json_object_size(c->templates) == 0) return adds;
    if (is_trained) {
        adds.bos &= c->ends.first == t->bos;
        adds.eos = false;
    }
    if (is_trained && tally_tokenizer_has_step(t->tokenizer, TALLY_STEP_PREFIX_FIRST)) {
        adds.space = false;
        differs =
            !(tally_tokenizer_flags(t->tokenizer, c->ends.first) & TALLY_IS_ADDED);
    }
    if (differs)
        warn(
            m,
            "llama.cpp cannot place this tokenizer's leading spaces as transformers does, so "
            "the tokens of a chat may differ by a space at its start or after a special token",
            "");
    if (!is_trained && adds.bos &&
        !strstr(
            json_string_value(json_object_iter_value(json_object_iter(c->templates))),
            "bos_token"))
        warn(
            m,
            "llama.cpp starts a chat with BOS, which the model's template may not write",
            "");
    return adds;
}

/* In a model named phi3, all added tokens but three strip the white space after them.  llama.cpp
 * fails to load it without those three and </s>. */
const char *export_name_for_llama_cpp(tally_inference *m)
{
    const tally_tokens *t = &m->tokens;
    const uint32_t exempt[] = {tally_tokens_find(t, "<unk>"),
                               tally_tokens_find(t, "<s>"),
                               tally_tokens_find(t, "<|endoftext|>")};
    bool is_phi3 = tally_tokens_find(t, "</s>") != TALLY_NO_TOKEN;
    uint32_t wrong[2] = {0}, example[2] = {0}; /* without and with the name */
    char word[64];

    for (uint32_t id = 0; id < t->count; id++) {
        const unsigned flags = tally_tokenizer_flags(t->tokenizer, id);
        const bool is_exempt = id == exempt[0] || id == exempt[1] || id == exempt[2];

        for (int named = 0; named < 2 && flags & TALLY_IS_ADDED; named++) {
            const unsigned strips = named && !is_exempt ? TALLY_STRIPS_RIGHT : 0;

            if ((flags & (TALLY_STRIPS_LEFT | TALLY_STRIPS_RIGHT)) == strips) continue;
            wrong[named]++;
            example[named] = id;
        }
    }
    for (size_t i = 0; i < sizeof exempt / sizeof *exempt; i++)
        is_phi3 &= exempt[i] < tally_tokens_classes(t);
    is_phi3 &= wrong[1] < wrong[0];
    const tally_passage text = tally_token_text(t, example[is_phi3]);

    snprintf(word, sizeof word, "%.*s", (int)text.n, text.at);
    if (wrong[is_phi3])
        warn(
            m,
            "llama.cpp cannot apply this tokenizer's lstrip and rstrip, so the tokens differ where white space is next to an added token such as ",
            word);
    return is_phi3 ? "phi3" : NULL;
}
