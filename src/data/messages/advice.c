/* advice.c — options of a data source in messages, as they are typed in a shell. */

#include "data/messages/advice.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

static bool needs_quotes(const char *word)
{
    for (const unsigned char *c = (const unsigned char *)word; *c; c++)
        if (*c < 0x80 && !isalnum(*c) && !strchr("+,-./:=@_%", *c)) return true;
    return !*word;
}

void tally_advice_add_word(tally_strbuf *text, const char *word)
{
    const char *quote = needs_quotes(word) ? "'" : "";

    tally_strbuf_add_text(text, quote);
    tally_strbuf_add_replacing(text, tally_passage_of(word), "'", "'\\''");
    tally_strbuf_add_text(text, quote);
}

const char *tally_advice_word(char text[TALLY_ADVICE_MAX], const char *word)
{
    TALLY_SCOPED_STRBUF quoted = {0};

    tally_advice_add_word(&quoted, word);
    snprintf(text, TALLY_ADVICE_MAX, "%s", tally_strbuf_text(&quoted).at);
    return text;
}

const char *tally_advice_option(char text[TALLY_ADVICE_MAX], const char *key,
                                const char *list, const char *value)
{
    char joined[TALLY_ADVICE_MAX];

    snprintf(joined, sizeof joined, "%s%s%s", list ? list : "", list ? "+" : "", value);
    /* A separate argument that begins with "--" would be the next flag. */
    snprintf(text, TALLY_ADVICE_MAX, "--data.%.24s%c%.360s", key,
             strncmp(joined, "--", 2) == 0 ? '=' : ' ', TALLY_QUOTED(joined));
    return text;
}
