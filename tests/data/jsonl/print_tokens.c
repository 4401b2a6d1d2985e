/* print_tokens.c — prints token IDs as JSON, for tests/python/tokenization.py.
 *
 *     print_tokens examples SPEC         the training examples; counted IDs are -1 - ID
 *     print_tokens texts TOKENIZER FILE  each string of a JSON array
 *     print_tokens prompt FOLDER FORMAT  the template to export, and a prompt
 *     print_tokens chats FOLDER FILE     a line for each of the file's "templates": for each of
 *                                        its "examples" the IDs and the prompt, or an error */

#include "data/jsonl/example.h"
#include "data/pairs.h"

#include <stdio.h>
#include <string.h>

static void append(void *list, const uint32_t *token, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        const json_int_t id = tally_token_id(token[i]);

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
        tally_sequence e;

        TALLY_TRY(tally_sequence_read(&s, TALLY_TRAIN, i, &e));
        append(add_list(all), e.token, e.count);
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
        status =
            tally_chat_prompt(&c, (tally_conversation){messages + first, 4 - first},
                              (tally_token_sink){append, add_list(all)});
    tally_chat_close(&c);
    return status;
}

static tally_status add_chat(tally_chat *c, tally_conversation talk, json_t *to)
{
    tally_encoder e = {.tokens = c->tokens};
    TALLY_SCOPED_STRBUF ids = {0};
    json_auto_t *list = json_array();
    json_auto_t *prompt = json_array();
    const tally_status status = tally_chat_encode(c, &e, talk, &ids);

    tally_encoder_close(&e);
    TALLY_TRY(status);
    append(list, ids.at, ids.n / sizeof(uint32_t));
    json_object_update_new(to, json_pack("{s:O, s:b}", "ids", list, "joined",
                                         c->remarks >> TALLY_JOINS_PARTS & 1));
    talk.count--;
    TALLY_TRY(tally_chat_prompt(c, talk, (tally_token_sink){append, prompt}));
    json_object_set(to, "prompt", prompt);
    return TALLY_OK;
}

static tally_status print_chats(const tally_tokens *t, const char *template,
                                json_t *examples)
{
    json_auto_t *all = json_array();
    tally_example x = {0};
    tally_chat c;
    const tally_status status = tally_chat_open(&c, t, template);

    for (size_t i = 0; !status && i < json_array_size(examples); i++) {
        json_t *result = json_object();

        if (tally_example_read(&x, json_array_get(examples, i), NULL) ||
            add_chat(&c, x.talk, result))
            json_object_set_new(result, "error", json_string(tally_error_sentence()));
        json_array_append_new(all, result);
    }
    json_dumpf(all, stdout, JSON_COMPACT);
    putchar('\n');
    tally_messages_close(&x.messages);
    tally_chat_close(&c);
    return status;
}

static tally_status list_chats(const tally_tokens *t, const char *path)
{
    json_auto_t *file = json_load_file(path, 0, NULL);
    const json_t *templates = json_object_get(file, "templates");

    for (size_t i = 0; i < json_array_size(templates); i++)
        TALLY_TRY(print_chats(t, json_string_value(json_array_get(templates, i)),
                              json_object_get(file, "examples")));
    return TALLY_OK;
}

int main(int count, char **words)
{
    if (count < 3) return 2;
    json_t *all = json_array();
    tally_tokens t = {0};
    tally_status status =
        count == 3 ? list_examples(words[2], all) : tally_tokens_read(&t, words[2]);

    if (!status && count > 3)
        status = strcmp(words[1], "texts") == 0   ? list_texts(&t, words[3], all)
                 : strcmp(words[1], "chats") == 0 ? list_chats(&t, words[3])
                                                  : list_prompt(&t, words[3], all);
    if (status)
        fprintf(stderr, "%s\n", tally_error_sentence());
    else
        json_dumpf(all, stdout, JSON_COMPACT);
    tally_tokens_close(&t);
    json_decref(all);
    return status != TALLY_OK;
}
