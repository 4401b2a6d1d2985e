/* print_tokens.c — prints token IDs as JSON, for tests/python/tokenization.py.
 *
 *     print_tokens examples SPEC         the training examples; counted IDs are -1 - ID
 *     print_tokens texts TOKENIZER FILE  each string of a JSON array
 *     print_tokens prompt FOLDER FORMAT  the template to export, and a prompt */

#include "data/sequences.h"
#include "data/text/chat.h"

#include <stdio.h>
#include <string.h>

static void append(void *list, const uint32_t *token, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        const json_int_t id = token[i] & ~TALLY_COUNTED;

        json_array_append_new(list,
                              json_integer(token[i] & TALLY_COUNTED ? -1 - id : id));
    }
}

static json_t *add_list(json_t *all)
{
    json_t *list = json_array();

    json_array_append_new(all, list);
    return list;
}

static tally_status list_examples(const char *spec, json_t *all)
{
    tally_source s;

    TALLY_TRY(tally_source_open(&s, spec));
    for (uint64_t i = 0; i < s.train_count; i++) {
        const tally_span e = tally_sequence_at(&s, TALLY_TRAIN, i);

        append(add_list(all), tally_sequences_of(&s)->token + e.first, e.count);
    }
    tally_source_close(&s);
    return TALLY_OK;
}

static tally_status list_texts(const tally_tokens *t, const char *path, json_t *all)
{
    json_t *texts = json_load_file(path, JSON_ALLOW_NUL, NULL);
    tally_encoder e = {.tokens = t};
    tally_status status = TALLY_OK;

    for (size_t i = 0; !status && i < json_array_size(texts); i++) {
        const json_t *text = json_array_get(texts, i);
        const tally_passage passage = {json_string_value(text),
                                       json_string_length(text)};
        json_t *list = add_list(all);

        if (t->adds_bos) append(list, &t->bos, 1);
        status = tally_encoder_run(&e, path, passage, true,
                                   (tally_token_sink){append, list});
        if (t->adds_eos) append(list, &t->eos, 1);
    }
    tally_encoder_close(&e);
    json_decref(texts);
    return status;
}

static tally_status list_prompt(const tally_tokens *t, const char *format, json_t *all)
{
    const tally_message messages[] = {
        {TALLY_ROLE_SYSTEM,    .content = tally_passage_of("Be brief.")},
        {TALLY_ROLE_USER,      .content = tally_passage_of("One?")     },
        {TALLY_ROLE_ASSISTANT, .content = tally_passage_of("Two.")     },
        {TALLY_ROLE_USER,      .content = tally_passage_of("Three?")   }
    };
    tally_chat c;
    tally_status status = tally_chat_open(&c, t, format);

    if (!status) json_array_append_new(all, json_string(c.jinja));
    for (size_t first = 0; !status && first < 2; first++)
        status = tally_chat_prompt(&c, messages + first, 4 - first,
                                   (tally_token_sink){append, add_list(all)});
    tally_chat_close(&c);
    return status;
}

int main(int count, char **words)
{
    if (count < 3) return 2;
    json_t *all = json_array();
    tally_tokens t = {0};
    tally_status status =
        count == 3 ? list_examples(words[2], all) : tally_tokens_read(&t, words[2]);

    if (!status && count > 3)
        status = strcmp(words[1], "texts") == 0 ? list_texts(&t, words[3], all)
                                                : list_prompt(&t, words[3], all);
    if (status)
        fprintf(stderr, "%s\n", tally_error_sentence());
    else
        json_dumpf(all, stdout, JSON_COMPACT);
    tally_tokens_close(&t);
    json_decref(all);
    return status != TALLY_OK;
}
