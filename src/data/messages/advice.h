/* advice.h — options of a data source in messages, as they are typed in a shell. */

#ifndef TALLY_DATA_ADVICE_H
#define TALLY_DATA_ADVICE_H

#include "base/strbuf.h"

enum { TALLY_ADVICE_MAX = 1024 };

/* A word, in quotes if a POSIX shell needs them.  The macro's buffer lasts until the end of the block. */
void tally_advice_add_word(tally_strbuf *text, const char *word);
const char *tally_advice_word(char text[TALLY_ADVICE_MAX], const char *word);
#define TALLY_QUOTED(word) tally_advice_word((char[TALLY_ADVICE_MAX]){0}, word)

/* text <- "--data.KEY VALUE".  A flag replaces the option's value, so the items that a
 * list already has (NULL: none) are repeated: "--data.missing -999+unknown".  Returns text. */
const char *tally_advice_option(char text[TALLY_ADVICE_MAX], const char *key,
                                const char *list, const char *value);

#endif
