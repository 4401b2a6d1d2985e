/* words.c — what a person reads for the kinds of a table. */

#include "tools/console/words.h"

#include "base/aliases.h"
#include "base/declaration.h"
#include "base/option.h"
#include "base/printable.h"
#include "base/text.h"
#include "plan/request/settings.h"

#include <stdarg.h>
#include <string.h>

void cli_say(FILE *to, const char *before, const char *words)
{
    char shown[2048];

    snprintf(shown, sizeof shown, "%s", words);
    tally_printable_make(shown);
    fprintf(to, "%s%s\n", before, shown);
}

void cli_say_note(void *, const char *message)
{
    cli_say(stderr, "", message);
}

const char *cli_format(tally_arena *arena, const char *format, ...)
{
    va_list arguments;
    char *text;

    va_start(arguments, format);
    if (vasprintf(&text, format, arguments) < 0) text = NULL;
    va_end(arguments);
    return tally_arena_adopt(arena, text) ? text : "";
}

const char *cli_words_kind(tally_option_kind kind)
{
    static const char *const words[] = {
        [TALLY_REAL] = "number",        [TALLY_COUNT] = "count",
        [TALLY_FLAG] = "true or false", [TALLY_CHOICE] = "choice",
        [TALLY_TEXT] = "text",          [TALLY_SIZES] = "sizes"};

    return words[kind];
}

const char *cli_words_sharing(tally_sharing sharing)
{
    static const char *const words[] = {[TALLY_SHARED] = "identical on all ranks",
                                        [TALLY_PRIVATE] = "private to each rank",
                                        [TALLY_SHARDED] = "sharded over ranks"};

    return words[sharing];
}

const char *cli_words_extent(tally_extent extent)
{
    static const char *const words[] = {[TALLY_EACH_WEIGHT] = "a number per weight",
                                        [TALLY_EACH_TENSOR] = "a number per tensor",
                                        [TALLY_EACH_BIT] = "a bit per weight",
                                        [TALLY_OWN_LENGTH] = "depends on the options",
                                        [TALLY_ONCE] = "one number"};

    return words[extent];
}

void cli_words_range(const tally_option *option, char *text, size_t most)
{
    size_t used = 0, length;
    const char *word;

    text[0] = '\0';
    if (!option->range) return;
    if (option->kind != TALLY_CHOICE) {
        tally_text_append(text, most, &used, "%s", option->range);
        return;
    }
    for (int i = 0; (word = tally_option_word(option->range, i, &length)); i++)
        tally_text_append(text, most, &used, "%s%.*s", i ? ", " : "", (int)length,
                          word);
}

const char *cli_words_flag(const tally_family *family, char flag[TALLY_LABEL_MOST])
{
    const char *nearest = NULL;
    char label[TALLY_LABEL_MOST];

    flag[0] = '\0';
    if (tally_config_knows(family->name, &nearest))
        snprintf(flag, TALLY_LABEL_MOST, "--%.61s",
                 tally_flag_label(family->name, label));
    return flag;
}

const char *cli_words_defaults(const tally_about *about, char *text, size_t most)
{
    char option[TALLY_LABEL_MOST], label[TALLY_LABEL_MOST];
    tally_clause clause;
    tally_substring pair;
    size_t used = 0;

    for (const char *at = about->brings;
         tally_clause_next(&at, TALLY_IMPLIES, &clause);)
        while (!clause.conditions.length &&
               tally_substring_next(&clause.words, &pair)) {
            size_t key = strcspn(pair.at, "= \n");

            snprintf(option, sizeof option, "%.*s", (int)key, pair.at);
            tally_text_append(text, most, &used, "%s%s%.*s", used ? " " : "",
                              tally_flag_label(option, label), (int)(pair.length - key),
                              pair.at + key);
        }
    return used ? text : NULL;
}

const char *cli_words_default(const tally_option *option)
{
    const tally_option *of_run = tally_options_find(&tally_config_about, option->name);
    const tally_family *family =
        option == of_run ? tally_settings_family(option->name) : NULL;

    return family ? tally_member_label(family, option->initial) : option->initial;
}

/* With the smallest prefix, each 1000 times the one before, that needs three digits at most. */
static const char *print_quantity(double value, const char *const *prefixes,
                                  const char *unit, char text[CLI_QUANTITY_MOST])
{
    for (; value >= 999.5 && prefixes[1]; prefixes++)
        value /= 1000;
    snprintf(text, CLI_QUANTITY_MOST, value >= 999.5 ? "%.0f %s%s" : "%.3g %s%s", value,
             *prefixes, unit);
    return text;
}

const char *cli_words_seconds(double seconds, char text[CLI_QUANTITY_MOST])
{
    return print_quantity(1e6 * seconds, (const char *[]){"u", "m", "", NULL}, "s",
                          text);
}

const char *cli_words_bytes(double bytes, char text[CLI_QUANTITY_MOST])
{
    return print_quantity(bytes, (const char *[]){"bytes", "kB", "MB", "GB", NULL}, "",
                          text);
}

const char *cli_scaled(double x, const char *unit, char text[CLI_QUANTITY_MOST])
{
    return print_quantity(x, (const char *[]){"", "k", "M", "G", "T", NULL}, unit,
                          text);
}

tally_status cli_words_family(const char *name, const tally_family **family)
{
    const char *nearest = NULL;

    for (const tally_family *const *f = tally_families; *f; f++) {
        *family = *f;
        if (strcmp((*f)->name, tally_alias_resolve(TALLY_ALIAS_FAMILY, NULL, name)) ==
            0)
            return TALLY_OK;
        tally_text_nearer(name, (*f)->name, &nearest);
    }
    for (const tally_family *const *f = tally_families; *f; f++)
        if (tally_family_lookup(*f, name))
            return TALLY_FAIL(OPTION,
                              "there is no family %s; did you mean tally info %s %s?",
                              name, tally_family_label(*f), name);
    tally_alias_nearer(TALLY_ALIAS_FAMILY, NULL, name, &nearest);
    tally_text_nearer(name, "train", &nearest);
    tally_text_nearer(name, "machine", &nearest);
    if (nearest)
        return TALLY_FAIL(OPTION, "there is no family %s; did you mean %s?", name,
                          nearest);
    return TALLY_FAIL(OPTION, "there is no family %s; tally info lists them", name);
}
