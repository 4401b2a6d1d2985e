/* name_list.c — counts names and keeps the first ones, for a message. */

#include "data/messages/name_list.h"

#include "base/text.h"

#include <stdio.h>
#include <string.h>

void tally_name_list_add(tally_name_list *l, const char *name, const char *remark)
{
    if (l->count < TALLY_NAMES_KEPT)
        snprintf(l->name[l->count], sizeof *l->name, "%.80s%s%.60s%s", name,
                 remark ? " (" : "", remark ? remark : "", remark ? ")" : "");
    l->count++;
}

void tally_name_list_join(tally_name_list *l, const tally_name_list *more)
{
    for (size_t i = 0; i < more->count && l->count + i < TALLY_NAMES_KEPT; i++)
        memcpy(l->name[l->count + i], more->name[i], sizeof *l->name);
    l->count += more->count;
}

const char *tally_name_list_print(const tally_name_list *l, size_t shown,
                                  char text[TALLY_NAME_LIST_TEXT_MAX])
{
    size_t used = 0, i = 0;

    *text = '\0';
    for (; i < l->count && i < shown && i < TALLY_NAMES_KEPT; i++)
        tally_text_append(text, TALLY_NAME_LIST_TEXT_MAX, &used, "%s%s", i ? ", " : "",
                          l->name[i]);
    if (i < l->count)
        tally_text_append(text, TALLY_NAME_LIST_TEXT_MAX, &used, " and %zu more",
                          l->count - i);
    return text;
}
