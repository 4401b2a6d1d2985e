/* name_list.h — counts names and keeps the first ones, for a message. */

#ifndef TALLY_DATA_NAME_LIST_H
#define TALLY_DATA_NAME_LIST_H

#include <stddef.h>

enum { TALLY_NAMES_KEPT = 8, TALLY_NAME_LIST_TEXT_MAX = 1400 };

/* A zeroed list is empty. */
typedef struct tally_name_list {
    char name[TALLY_NAMES_KEPT][160];
    size_t count;
} tally_name_list;

/* remark: shown in parentheses after the name; NULL: none. */
void tally_name_list_add(tally_name_list *l, const char *name, const char *remark);

void tally_name_list_join(tally_name_list *l, const tally_name_list *more);

/* text <- the first `shown` names: "a, b and 3 more".  Returns text. */
const char *tally_name_list_print(const tally_name_list *l, size_t shown,
                                  char text[TALLY_NAME_LIST_TEXT_MAX]);

#endif
