/* bracket.c — finds the end of a value in brackets. */

#include "base/spec/pairs.h"

#include <string.h>

/* Whether text is empty, or begins with ",key=". */
static bool ends_pair(const char *text)
{
    if (*text != ',') return !*text;
    size_t key = strcspn(text + 1, "=,()/ ");

    return key > 0 && text[1 + key] == '=';
}

char *tally_pair_bracket(const char *pair)
{
    char *at = strpbrk(pair, "=,");
    const char *comma = strchr(pair, ',');

    if (!at || at[0] != '=' || at[1] != '(' || !comma) return NULL;
    for (int depth = 0; *++at;) {
        depth += (*at == '(') - (*at == ')');
        if (depth == 0) break;
    }
    if (*at && comma < at && (!at[1] || at[1] == ',')) return at;
    if (ends_pair(comma)) return NULL;
    /* The brackets of a path need not match. */
    for (at = strchr(comma, ')'); at && !ends_pair(at + 1);)
        at = strchr(at + 1, ')');
    return at;
}
