/* format.c — the built-in chat formats, and templates that write them. */

#include "data/text/chat/format.h"

#include "base/allocation.h"
#include "base/text.h"
#include "data/text/tokenizer/tokenizer.h"

#include <stdlib.h>
#include <string.h>

#define CHATML(role) "<|im_start|>" role "\n"
#define LLAMA3(role) "<|start_header_id|>" role "<|end_header_id|>\n\n"

static const tally_chat_format formats[] = {
    {.name = "chatml",
     .begin = {CHATML("system"), CHATML("user"), CHATML("assistant")},
     .end = {"<|im_end|>\n", "<|im_end|>\n", "\n"},
     .end_of_turn = "<|im_end|>"},
    {.name = "qwen3",
     .begin = {CHATML("system"), CHATML("user"), CHATML("assistant")},
     .end = {"<|im_end|>\n", "<|im_end|>\n", "\n"},
     .end_of_turn = "<|im_end|>",
     .thinks = true},
    {.name = "llama2",
     .begin = {"<<SYS>>\n", "[INST] "},
     .end = {"\n<</SYS>>\n\n", " [/INST]"},
     .lead = " ",
     .tail = " ",
     .trims = {false, true, true},
     .writes_bos = true,
     .repeats_bos = true,
     .system_place = TALLY_IN_FIRST_TURN},
    {.name = "llama3",
     .begin = {LLAMA3("system"), LLAMA3("user"), LLAMA3("assistant")},
     .end = {"<|eot_id|>", "<|eot_id|>"},
     .end_of_turn = "<|eot_id|>",
     .trims = {true, true, true},
     .writes_bos = true},
    {.name = "llama3.1",
     .begin = {LLAMA3("system") "Cutting Knowledge Date: December 2023\n"
                                "Today Date: 26 Jul 2024\n\n",
               LLAMA3("user"), LLAMA3("assistant")},
     .end = {"<|eot_id|>", "<|eot_id|>"},
     .end_of_turn = "<|eot_id|>",
     .system = "",
     .trims = {true, true, true},
     .writes_bos = true},
    {.name = "mistral",
     .begin = {NULL, " [INST] "},
     .end = {"\n\n", " [/INST]"},
     .lead = " ",
     .writes_bos = true,
     .system_place = TALLY_IN_FIRST_TURN},
    {.name = "mistral-nemo",
     .begin = {NULL, "[INST]"},
     .end = {"\n\n", "[/INST]"},
     .writes_bos = true,
     .system_place = TALLY_IN_LAST_TURN},
    {.name = "zephyr",
     .begin = {"<|system|>\n", "<|user|>\n", "<|assistant|>\n"},
     .end = {"</s>\n", "</s>\n", "\n"},
     .end_of_turn = "</s>",
     .stands_for_eos = true},
    {.name = "alpaca",
     .begin = {NULL, "### Instruction:\n", "### Response:"},
     .end = {"\n\n", "\n\n", "\n\n"},
     .system = "Below is an instruction that describes a task. Write a response that "
               "appropriately completes the request."},
    {.name = "roles",
     .begin = {NULL, "User: ", "Assistant:"},
     .end = {"\n\n", "\n\n", "\n\n"},
     .lead = " "},
    {.name = "plain",                              .end = {"\n\n"}                                     },
};

bool tally_chat_format_exists(const char *name)
{
    for (size_t i = 0; i < sizeof formats / sizeof *formats; i++)
        if (strcmp(name, formats[i].name) == 0) return true;
    return false;
}

tally_status tally_chat_format_find(tally_chat_format *f, const char *name)
{
    char names[256] = "";
    size_t used = 0;

    for (size_t i = 0; i < sizeof formats / sizeof *formats; i++) {
        if (strcmp(name, formats[i].name) == 0) {
            *f = formats[i];
            return TALLY_OK;
        }
        tally_text_append(names, sizeof names, &used, ", %s", formats[i].name);
    }
    return TALLY_FAIL(
        OPTION, "unknown chat format \"%.40s\"; expected model%s, or a template file",
        name, names);
}

void tally_chat_format_close(tally_chat_format *f)
{
    tally_strbuf_close(&f->own_system);
    tally_strbuf_close(&f->own_jinja);
    *f = (tally_chat_format){0};
}

/* Other models' templates write BOS themselves, or do without it. */
bool tally_chat_format_has_bos(const tally_chat_format *f, const tally_tokens *t)
{
    return f->writes_bos || (t->adds_bos && !f->end_of_turn);
}

/* ---- templates ---- */

/* The text of a format that does not write BOS is tokenized as the start of a text.  If only that
 * gets a space, a template must write the space itself. */
static const char *write_start(const tally_chat_format *f, const tally_tokens *t)
{
    if (!tally_chat_format_has_bos(f, t)) return "";
    return !f->writes_bos &&
                   tally_tokenizer_has_step(t->tokenizer, TALLY_STEP_PREFIX_FIRST)
               ? "{{ bos_token + ' ' }}"
               : "{{ bos_token }}";
}

/* The Jinja equivalent of add_reasoning in render.c. */
static const char reasoning[] =
    "{% if m['role'] == 'assistant' %}{% set thought = m['reasoning_content'] %}"
    "{% if thought is not string and '</think>' in text %}"
    "{% set thought = text.split('</think>')[0].split('<think>')[-1] %}"
    "{% set text = text.split('</think>')[-1].lstrip('\\n') %}{% endif %}"
    "{% if loop.last %}{% set text = '<think>\\n' + (thought or '').strip('\\n') + "
    "'\\n</think>\\n\\n' + text.lstrip('\\n') %}{% endif %}{% endif %}";

/* Appends code, with the literals for its one or two $.  A JSON string is a Jinja one. */
static void write_code(tally_strbuf *to, const char *code, const char *first,
                       const char *second)
{
    for (const char *mark; (mark = strchr(code, '$'));
         code = mark + 1, first = second) {
        json_auto_t *json = json_string(first ? first : "");
        TALLY_SCOPED char *quoted = json_dumps(json, JSON_ENCODE_ANY);

        tally_strbuf_add(to, code, (size_t)(mark - code));
        tally_strbuf_add_text(to, quoted);
        to->failed |= !quoted;
    }
    tally_strbuf_add_text(to, code);
}

tally_status tally_chat_format_write_jinja(tally_chat_format *f, const tally_tokens *t)
{
    static const char *const systems[] = {
        NULL, "{% if loop.first and system is not none %}",
        "{% if loop.last and m['role'] == 'user' and system is not none %}"};
    tally_strbuf *to = &f->own_jinja;
    const char *begin = f->begin[TALLY_ROLE_SYSTEM], *end = f->end[TALLY_ROLE_SYSTEM];

    tally_strbuf_add_text(to, TALLY_JINJA_MARK);
    tally_strbuf_add_text(to, f->name);
    tally_strbuf_add_text(to,
                          " #}{% set has_system = messages[0]['role'] == 'system' %}"
                          "{% set system = messages[0]['content']");
    tally_strbuf_add_text(to, f->trims[TALLY_ROLE_SYSTEM] ? " | trim" : "");
    write_code(to,
               f->system ? " if has_system else $ %}" : " if has_system else none %}",
               f->system, NULL);
    tally_strbuf_add_text(to, write_start(f, t));
    if (f->system_place == TALLY_OWN_TURN)
        write_code(to, "{% if system is not none %}{{ $ + system + $ }}{% endif %}",
                   begin, end);
    tally_strbuf_add_text(to,
                          "{% for m in (messages[1:] if has_system else messages) %}"
                          "{% set text = m['content'] %}");
    if (f->system_place != TALLY_OWN_TURN) {
        tally_strbuf_add_text(to, systems[f->system_place]);
        write_code(to, "{% set text = $ + system + $ + text %}{% endif %}", begin, end);
    }
    if (f->thinks) tally_strbuf_add_text(to, reasoning);
    if (f->trims[TALLY_ROLE_USER])
        tally_strbuf_add_text(to, "{% set text = text | trim %}");
    write_code(to, "{% if m['role'] == 'assistant' %}{{ $ + $ + text + ",
               f->begin[TALLY_ROLE_ASSISTANT], f->lead);
    write_code(to, f->end_of_turn ? "$ + $" : "$ + eos_token", f->tail, f->end_of_turn);
    write_code(to, " + $ }}{% else %}", f->end[TALLY_ROLE_ASSISTANT], NULL);
    if (f->repeats_bos)
        tally_strbuf_add_text(to, "{% if not loop.first %}{{ bos_token }}{% endif %}");
    write_code(to, "{{ $ + text + $ }}{% endif %}{% endfor %}",
               f->begin[TALLY_ROLE_USER], f->end[TALLY_ROLE_USER]);
    write_code(to, "{% if add_generation_prompt %}{{ $ }}{% endif %}",
               f->begin[TALLY_ROLE_ASSISTANT], NULL);
    return tally_strbuf_status(to);
}
