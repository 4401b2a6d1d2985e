/* advice.c — options of a data source in messages, as they are typed in a shell. */

#include "data/messages/advice.h"

#include "base/text.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

static bool needs_quotes(const char *word)
{
    for (const unsigned char *c = (const unsigned char *)word; *c; c++)
        if (*c < 0x80 && !isalnum(*c) && !strchr("+-./:=@_%", *c)) return true;
    return !*word;
}

const char *tally_advice_word(char text[TALLY_ADVICE_MAX], const char *word)
{
    const char *quote = needs_quotes(word) ? "'" : "";
    size_t used = 0;

    tally_text_append(text, TALLY_ADVICE_MAX, &used, "%s", quote);
    for (const char *c = word; *c; c++)
        tally_text_append(text, TALLY_ADVICE_MAX - 1, &used,
                          *c == '\'' ? "'\\%c'" : "%c", *c);
    tally_text_append(text, TALLY_ADVICE_MAX, &used, "%s", quote);
    return text;
}

const char *tally_advice_option(char text[TALLY_ADVICE_MAX], const char *key,
                                const char *list, const char *value)
{
    char joined[TALLY_ADVICE_MAX], word[TALLY_ADVICE_MAX];

    snprintf(joined, sizeof joined, "%s%s%s", list ? list : "", list ? "+" : "", value);
    /* A separate argument that begins with "--" would be the next flag. */
    snprintf(text, TALLY_ADVICE_MAX, "--data.%.24s%c%.360s", key,
             strncmp(joined, "--", 2) == 0 ? '=' : ' ',
             tally_advice_word(word, joined));
    return text;
}
