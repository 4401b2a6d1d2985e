/* chat_schema.c — how a run's examples are rendered, for its resumes, its prompts and exports.
 *
 * The run's chat format is the one that was named; or else that of its messages; or else
 * Alpaca's or the plain one.  Plain prompts never replace a model's template, since they may
 * have been rendered by it. */

#include "data/jsonl/chat_schema.h"

#include "base/file.h"
#include "data/text/chat/templates.h"

#include <stdio.h>
#include <time.h>

static tally_status read_mask(tally_chat_mask *mask, const char *name)
{
    static const char *const names[] = {"answer", "turn", "all"};

    for (*mask = TALLY_MASK_ANSWER; *mask <= TALLY_MASK_ALL; ++*mask)
        if (!name || strcmp(name, names[*mask]) == 0) return TALLY_OK;
    return TALLY_FAIL(OPTION, "data jsonl: mask=%.40s is not one of answer|turn|all",
                      name);
}

/* A template may write the date.  A run keeps its first day, so that a resume gets the same text. */
static tally_status fix_date(tally_tokens *t)
{
    const time_t now = time(NULL);
    struct tm day;
    char date[16] = "";

    if (json_object_get(json_object_get(t->chat_settings, "arguments"), "strftime_now"))
        return TALLY_OK;
    if (localtime_r(&now, &day)) strftime(date, sizeof date, "%Y-%m-%d", &day);
    json_auto_t *arguments = json_pack("{s:s}", "strftime_now", date);

    return tally_chat_add_arguments(t, arguments);
}

tally_status tally_chat_schema_begin(tally_tokens *t, tally_tokenizing *z,
                                     const tally_chat_options *o)
{
    json_auto_t *arguments = NULL;

    TALLY_TRY(read_mask(&z->mask, o->mask));
    TALLY_TRY(tally_chat_parse_arguments(&arguments, o->arguments));
    if (o->templates && !t->chat_is_guessed &&
        !json_object_get(t->chat_settings, "adopted")) {
        if (!tally_file_exists(o->templates))
            return TALLY_FAIL(FILE, "there is no folder %s with chat templates",
                              o->templates);
        TALLY_TRY(tally_chat_adopt(t, o->templates));
    }
    TALLY_TRY(tally_chat_add_arguments(t, arguments));
    if (!t->chat_is_guessed) TALLY_TRY(fix_date(t));
    z->format = o->template ? o->template : t->chat_was_named ? t->chat_format : NULL;
    z->example.alpaca_prompt = !z->format || strcmp(z->format, "alpaca") == 0;
    if (!z->format) return TALLY_OK;
    TALLY_TRY(tally_chat_open(z->chat, t, z->format));
    return tally_chat_check_arguments(z->chat, arguments);
}

/* NULL: the run has no format of its own. */
static tally_chat *find_main_chat(tally_tokenizing *z)
{
    json_auto_t *templates = tally_chat_templates_of(z->tokens);
    tally_chat *c = z->chat;

    if (c[TALLY_EXAMPLE_MESSAGES].tokens) return &c[TALLY_EXAMPLE_MESSAGES];
    if (c[TALLY_EXAMPLE_COMPLETION].tokens && json_object_size(templates)) return NULL;
    return z->first_chat ? c + (z->first_chat - c) : NULL;
}

static tally_status record_end_of_turn(tally_tokens *t, tally_chat *c)
{
    json_auto_t *templates = tally_chat_templates_of(t);
    tally_chat_ends ends;

    TALLY_TRY(tally_chat_find_ends(c, &ends));
    const tally_passage text = tally_token_text(t, ends.end_of_turn);

    json_object_del(t->chat_settings, "end_of_turn");
    json_t *spelling = text.n ? json_stringn(text.at, text.n) : NULL;

    if (!spelling) return TALLY_OK;
    return tally_chat_record(t, "end_of_turn",
                             json_pack("{s:I, s:o, s:b}", "id",
                                       (json_int_t)ends.end_of_turn, "text", spelling,
                                       "is_new",
                                       json_object_size(templates) == 0 &&
                                           !tally_token_stops(t, ends.end_of_turn)));
}

static tally_status record_format(tally_tokens *t, const tally_tokenizing *z,
                                  tally_chat *c)
{
    const bool is_stored = c->is_template && !c->is_models;
    char name[sizeof t->chat_format];

    if (is_stored && strcmp(z->format, TALLY_STORED_TEMPLATE) != 0) {
        json_t *text = json_string(c->jinja);

        TALLY_TRY(tally_chat_record(t, "template", text));
        TALLY_TRY(tally_chat_record(t, "source", json_string(z->format)));
    }
    snprintf(name, sizeof name, "%s",
             is_stored      ? TALLY_STORED_TEMPLATE
             : z->format    ? z->format
             : c->is_models ? "model"
                            : c->name);
    t->chat_is_guessed &= !is_stored;
    t->chat_was_named = z->format != NULL;
    memcpy(t->chat_format, name, sizeof name);
    return z->first_chat ? record_end_of_turn(t, c) : TALLY_OK;
}

tally_status tally_chat_schema_finish(tally_tokens *t, tally_tokenizing *z,
                                      const tally_chat_options *o)
{
    tally_chat *c = find_main_chat(z);
    json_t *recorded = json_object_get(t->chat_settings, "arguments");
    json_auto_t *arguments = NULL;

    TALLY_TRY(tally_chat_parse_arguments(&arguments, o->arguments));
    if (o->arguments && !(c && z->first_chat))
        return TALLY_FAIL(
            OPTION, "data jsonl: template_arguments is set, but no example is rendered "
                    "by a template; add --data.template model");
    if (c) TALLY_TRY(tally_chat_check_arguments(c, arguments));
    if (!c || !json_object_get(c->arguments, "strftime_now"))
        json_object_del(recorded, "strftime_now");
    if (json_object_size(recorded) == 0) json_object_del(t->chat_settings, "arguments");
    if (t->chat_is_guessed && !o->template) return TALLY_OK;
    return c ? record_format(t, z, c) : TALLY_OK;
}
