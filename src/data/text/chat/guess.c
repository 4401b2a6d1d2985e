/* guess.c — the chat format that a template resembles, for a run with "chat_is_guessed".
 *
 * Such a run was trained on the text of that format, and must get the same tokens when it is
 * resumed or asked.  No other run uses this file.
 *
 * The template is reduced to an outline: its code without white space and its string literals,
 * less comments, error messages and the branches for tool calls.  Markers choose the format and
 * its variant.  Then every literal must be one that this format writes. */

#include "data/text/chat/format.h"

#include <stdio.h>
#include <string.h>

/* What encloses a literal in the outline. */
#define OPEN  "\001"
#define CLOSE "\002"

typedef struct outline {
    tally_strbuf text;
    size_t depth;   /* of if and for */
    size_t skipped; /* the depth of the branch being left out; 0: none */
} outline;

static bool starts(const char *text, const char *word)
{
    return strncmp(text, word, strlen(word)) == 0;
}

/* ---- the outline ---- */

/* Appends the literal whose quote is at p, and returns what follows it. */
static const char *add_literal(tally_strbuf *to, const char *p)
{
    const char quote = *p++;

    tally_strbuf_add_text(to, OPEN);
    for (; *p && *p != quote; p++) {
        const bool escaped = *p == '\\' && p[1] && strchr("n'\"\\", p[1]);

        p += escaped;
        tally_strbuf_add(to, escaped && *p == 'n' ? "\n" : p, 1);
    }
    tally_strbuf_add_text(to, CLOSE);
    return *p ? p + 1 : p;
}

/* Appends the inside of the tag at p, and returns what follows it. */
static const char *add_tag(tally_strbuf *to, const char *p)
{
    const char *end = p[1] == '%' ? "%}" : "}}";

    for (p += 2 + (p[2] == '-' || p[2] == '+'); *p && !starts(p, end);) {
        if (*p == '\'' || *p == '"') {
            p = add_literal(to, p);
            continue;
        }
        if (!strchr(" \t\r\n", *p)) tally_strbuf_add(to, p, 1);
        p++;
    }
    tally_strbuf_add_text(to, ";");
    return *p ? p + 2 : p;
}

static bool is_for_tools(const char *condition)
{
    return strstr(condition, "tool") && !starts(condition, "not") &&
           !strstr(condition, OPEN "user" CLOSE);
}

static void follow_branches(outline *o, const char *statement)
{
    const bool opens = starts(statement, "if") || starts(statement, "for");
    const bool closes = starts(statement, "endif") || starts(statement, "endfor");
    const bool continues = starts(statement, "elif") || starts(statement, "else");

    if ((closes || continues) && o->skipped == o->depth) o->skipped = 0;
    if (opens) o->depth++;
    if (closes && o->depth) o->depth--;
    if ((opens || continues) && !o->skipped &&
        is_for_tools(statement + (continues           ? 4
                                  : *statement == 'i' ? 2
                                                      : 3)))
        o->skipped = o->depth;
}

/* Appends the text up to the next tag as a literal, and returns that tag. */
static const char *add_raw(tally_strbuf *to, const char *p)
{
    const char *end = p;

    while (*end && !(*end == '{' && end[1] && strchr("{%#", end[1])))
        end++;
    if (p + strspn(p, " \t\r\n") == end) return end;
    tally_strbuf_add_text(to, OPEN);
    tally_strbuf_add(to, p, (size_t)(end - p));
    tally_strbuf_add_text(to, CLOSE);
    return end;
}

static void read_outline(outline *o, const char *p)
{
    while (*p && tally_strbuf_extend(&o->text, 0)) {
        const size_t before = o->text.n;
        const bool is_statement = starts(p, "{%");

        if (starts(p, "{#"))
            p = strstr(p + 2, "#}") ? strstr(p + 2, "#}") + 2 : "";
        else
            p = is_statement || starts(p, "{{") ? add_tag(&o->text, p)
                                                : add_raw(&o->text, p);
        char *added = (char *)o->text.at + before;

        if (is_statement) follow_branches(o, added);
        if (!o->skipped && !starts(added, "raise_exception(")) continue;
        o->text.n = before;
        *added = '\0';
    }
}

/* Whether each literal is a key or consists of `pieces` and the default system message. */
static bool has_only(const char *code, const char *const *pieces, const char *system)
{
    static const char *const keys[] = {"role" CLOSE,
                                       "content" CLOSE,
                                       "equalto" CLOSE,
                                       "tool" CLOSE,
                                       "tool_calls" CLOSE,
                                       "tool_results" CLOSE,
                                       "ipython" CLOSE,
                                       "system",
                                       "user",
                                       "assistant",
                                       "\n",
                                       NULL};
    const char *const *const lists[] = {
        (const char *[]){system, NULL},
          pieces, keys
    };

    for (const char *p = code; (p = strchr(p, *OPEN));) {
        for (p++; *p != *CLOSE;) {
            const char *before = p;

            for (size_t i = 0; i < 3 && p == before; i++)
                for (const char *const *word = lists[i]; *word && p == before; word++)
                    if (starts(p, *word)) p += strcspn(*word, CLOSE);
            if (p == before) return false;
        }
    }
    return true;
}

/* ---- the formats ---- */

static bool is_chatml(tally_chat_format *f, const char *code)
{
    static const char *const pieces[] = {
        "<think>",    "</think>", "<tool_response>", "</tool_response>", "<|im_start|>",
        "<|im_end|>", NULL};
    const bool thinks = strstr(code, "last_query_index") && strstr(code, "</think>");

    if (tally_chat_format_find(f, thinks ? "qwen3" : "chatml") != TALLY_OK)
        return false;
    for (const char *p = code;
         !f->system && (p = strstr(p, f->begin[TALLY_ROLE_SYSTEM]));) {
        p += strlen(f->begin[TALLY_ROLE_SYSTEM]);
        const char *end = strstr(p, f->end_of_turn);

        if (!end || memchr(p, *CLOSE, (size_t)(end - p))) continue;
        tally_strbuf_add(&f->own_system, p, (size_t)(end - p));
        f->system = f->own_system.at;
    }
    f->writes_bos = strstr(code, "bos_token") != NULL;
    for (size_t i = 0; i < 3; i++)
        f->trims[i] = strstr(code, "|trim") || strstr(code, ".strip()");
    return strstr(code, f->end_of_turn) && !strstr(code, "eos_token") &&
           has_only(code, thinks ? pieces : pieces + 2, f->system);
}

static bool is_llama3(tally_chat_format *f, const char *code)
{
    static const char *const pieces[] = {"Cutting Knowledge Date: December 2023\n",
                                         "Today Date: ",
                                         "26 Jul 2024",
                                         "%d %b %Y",
                                         "<|start_header_id|>",
                                         "<|end_header_id|>",
                                         "<|eot_id|>",
                                         NULL};
    const bool dated = strstr(code, pieces[0]) != NULL;

    return tally_chat_format_find(f, dated ? "llama3.1" : "llama3") == TALLY_OK &&
           strstr(code, "bos_token") && strstr(code, "|trim") &&
           !strstr(code, "eos_token") &&
           has_only(code, dated ? pieces : pieces + 4, NULL);
}

/* Copies of Llama 2's template differ in whether they trim. */
static bool is_llama2(tally_chat_format *f, const char *code)
{
    static const char *const pieces[] = {"[INST] ",  " [/INST]", "<<SYS>>",
                                         "<</SYS>>", " ",        NULL};
    const bool trims = strstr(code, "|trim") || strstr(code, ".strip()");

    if (tally_chat_format_find(f, "llama2") != TALLY_OK) return false;
    f->trims[TALLY_ROLE_USER] = f->trims[TALLY_ROLE_ASSISTANT] = trims;
    return strstr(code, "bos_token+" OPEN "[INST] " CLOSE "+content") &&
           strstr(code, OPEN "<<SYS>>\n" CLOSE "+system_message+" OPEN
                             "\n<</SYS>>\n\n" CLOSE) &&
           strstr(code, OPEN " " CLOSE "+content") &&
           strstr(code, OPEN " " CLOSE "+eos_token") && has_only(code, pieces, NULL);
}

/* The line break that ends a turn is white space between tags, which the outline omits. */
static bool is_zephyr(tally_chat_format *f, const char *code, const char *jinja)
{
    static const char *const pieces[] = {"<|system|>\n", "<|user|>\n", "<|assistant|>",
                                         NULL};

    return tally_chat_format_find(f, "zephyr") == TALLY_OK &&
           strstr(jinja, "eos_token }}\n{% ") && !strstr(code, "bos_token") &&
           !strstr(code, "|trim") && !strstr(code, ".strip(") &&
           has_only(code, pieces, NULL);
}

/* Mistral's models differ in spaces, and in which turn holds the system message. */
static bool is_mistral(tally_chat_format *f, const char *code)
{
    static const char *const pieces[] = {"[INST]", "[/INST]", " ", NULL};
    const bool last = strstr(code, "loop.lastandsystem_message") != NULL;

    if (tally_chat_format_find(f, "mistral") != TALLY_OK) return false;
    if (!strstr(code, OPEN " [INST] "))
        f->begin[TALLY_ROLE_USER] = strstr(code, OPEN "[INST] ") ? "[INST] " : "[INST]";
    if (!strstr(code, OPEN " [/INST]")) f->end[TALLY_ROLE_USER] = "[/INST]";
    if (!strstr(code, OPEN " " CLOSE "+message") &&
        !strstr(code, OPEN " " CLOSE "+content"))
        f->lead = NULL;
    if (strstr(code, OPEN " " CLOSE "+eos_token")) f->tail = " ";
    f->repeats_bos = strstr(code, "bos_token+" OPEN "[INST]") != NULL;
    if (strstr(code, "eos_token+" OPEN " " CLOSE)) f->end[TALLY_ROLE_ASSISTANT] = " ";
    if (last) f->system_place = TALLY_IN_LAST_TURN;
    f->trims[TALLY_ROLE_ASSISTANT] = strstr(code, "|trim+eos_token") != NULL;
    return strstr(code, "[/INST]" CLOSE) && strstr(code, "bos_token") &&
           strstr(code, "eos_token") && !strstr(code, ".strip(") &&
           (f->trims[TALLY_ROLE_ASSISTANT] || !strstr(code, "|trim")) &&
           has_only(code, pieces, NULL);
}

bool tally_chat_format_guess(tally_chat_format *f, const char *jinja)
{
    outline o = {0};
    char name[16];

    if (sscanf(jinja, TALLY_JINJA_MARK "%15s", name) == 1)
        return tally_chat_format_find(f, name) == TALLY_OK;
    read_outline(&o, jinja);
    const char *code = tally_strbuf_text(&o.text).at;
    const bool known = strstr(code, "<|im_start|>")          ? is_chatml(f, code)
                       : strstr(code, "<|start_header_id|>") ? is_llama3(f, code)
                       : strstr(code, "<<SYS>>")             ? is_llama2(f, code)
                       : strstr(code, "<|user|>")            ? is_zephyr(f, code, jinja)
                                                             : is_mistral(f, code);
    const bool failed = o.text.failed || f->own_system.failed;

    tally_strbuf_close(&o.text);
    return known && !failed;
}
