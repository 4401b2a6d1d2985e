/* summary.c — tells the user what became of the examples. */

#include "data/jsonl/summary.h"

#include "base/text.h"
#include "data/text/chat/templates.h"

#include <string.h>

#define APPEND(s, used, ...)                                                           \
    tally_text_append((s)->note, sizeof(s)->note, used, __VA_ARGS__)

static void report_dropped(tally_source *s, size_t *used, const tally_example_counts *c,
                           size_t length, const char *set)
{
    const size_t read = c->examples + c->too_long + c->empty;
    char names[TALLY_NAME_LIST_TEXT_MAX];

    if (c->divided)
        APPEND(s, used, "; %zu %s %s in further examples after length=%zu", c->divided,
               set, c->divided == 1 ? "text continues" : "texts continue", length);
    if (c->truncated || c->too_long)
        APPEND(
            s, used,
            "; %zu of %zu %s example%s %s truncated at length=%zu (the longest has %zu tokens)",
            c->truncated + c->too_long, read, set, tally_text_plural(read),
            c->truncated + c->too_long == 1 ? "is" : "are", length, c->longest_read);
    if (c->too_long)
        APPEND(s, used, ", and %zu of those dropped, with no answer left", c->too_long);
    if (c->empty)
        APPEND(s, used, "; %zu of %zu %s examples %s dropped", c->empty, read, set,
               c->empty == 1 ? "has no text or answer and is"
                             : "have no text or answer and are");
    if (c->empty)
        APPEND(s, used, " (%s)", tally_name_list_print(&c->empty_rows, 2, names));
    if (c->unquoted)
        APPEND(s, used, "; quotes are read as text in %zu %s row%s", c->unquoted, set,
               tally_text_plural(c->unquoted));
}

static void report_remarks(tally_source *s, size_t *used, const tally_example_counts *c,
                           const char *set)
{
    static const char *const remarks[TALLY_CHAT_REMARKS] = {
        [TALLY_OMITS_SYSTEM] = "the template omits the system message of",
        [TALLY_OMITS_REASONING] = "the template omits \"reasoning_content\" in",
        [TALLY_OMITS_TEXT] = "the template omits the text beside \"tool_calls\" in",
        [TALLY_HAS_NULL_ARGUMENT] =
            "a tool call has a null argument, which is learned, in",
        [TALLY_JOINS_PARTS] = "text parts are joined in",
        [TALLY_IGNORES_VARIABLE] =
            "the template has no variable for \"chat_template_kwargs\" or \"enable_thinking\" of",
        [TALLY_LACKS_END_OF_TURN] =
            "the template has no end-of-turn token, so the model will not learn to stop, in"};

    for (size_t i = 0; i < TALLY_CHAT_REMARKS; i++)
        if (c->remarks[i])
            APPEND(s, used, "; %s %zu %s example%s", remarks[i], c->remarks[i], set,
                   tally_text_plural(c->remarks[i]));
}

static void report_chat(tally_source *s, size_t *used, const tally_tokenizing *z,
                        tally_example_kind kind)
{
    const tally_chat *c = &z->chat[kind];
    const bool is_default =
        z->format ? strcmp(z->format, "model") == 0 : kind == TALLY_EXAMPLE_MESSAGES;
    json_auto_t *templates = tally_chat_templates_of(z->tokens);
    const char *whose =
        json_object_get(z->tokens->chat_settings, "adopted") ? "adapter's" : "model's";

    if (c->is_models)
        APPEND(s, used, "; the %s chat template", whose);
    else if (c->is_template)
        APPEND(s, used, "; chat template %.200s", z->format);
    else
        APPEND(s, used, "; chat format %s%s", c->name,
               is_default
                   ? ", since the model has no chat template (--data.template NAME "
                     "chooses another)"
               : !z->format && json_object_size(templates)
                   ? " (--data.template model uses the model's chat template)"
                   : "");
}

void tally_examples_summarize(tally_source *s, const tally_tokenizing *z,
                              const tally_example_files *files,
                              const tally_example_counts counts[3], bool are_same)
{
    size_t used = 0;

    APPEND(s, &used,
           "%zu %s%s, %zu tokens, %zu counted in the loss, vocabulary size %zu",
           counts->examples, z->are_pairs ? "preference pair" : "example",
           tally_text_plural(counts->examples), counts->tokens, counts->counted,
           s->classes);
    tally_example_files_describe(files, s->note, sizeof s->note, &used);
    for (tally_example_kind kind = 0; kind < TALLY_EXAMPLE_TEXT; kind++)
        if (z->chat[kind].tokens && z->first_chat) report_chat(s, &used, z, kind);
    if (z->tokens->eos == TALLY_NO_TOKEN)
        APPEND(s, &used, "; the tokenizer has no EOS to end a text with");
    for (size_t i = are_same; i < 3; i++) {
        report_dropped(s, &used, &counts[i], z->length, tally_split_words[i]);
        report_remarks(s, &used, &counts[i], tally_split_words[i]);
    }
    for (size_t i = are_same; i < 3; i++)
        tally_unusable_warn(&counts[i].unusable, s);
}
