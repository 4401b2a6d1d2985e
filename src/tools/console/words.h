/* words.h — what a person reads for the kinds of a table. */

#ifndef TALLY_CLI_WORDS_H
#define TALLY_CLI_WORDS_H

#include "base/aliases.h"

#include <stdio.h>

/* A line for people: `words` may hold what a file, a host or a path is called. */
void cli_say(FILE *to, const char *before, const char *words);

const char *cli_words_kind(tally_option_kind kind);
const char *cli_words_sharing(tally_sharing sharing);
const char *cli_words_extent(tally_extent extent);

/* "plus|minus|coin" -> "plus, minus, coin"; an interval as it is; "" for NULL. */
void cli_words_range(const tally_option *option, char *text, size_t most);

/* flag <- "--optimizer"; "" for a family that no flag chooses from, such as layer. */
const char *cli_words_flag(const tally_family *family, char flag[TALLY_LABEL_MOST]);

/* text <- the defaults that a member always implies, by their standard names: "lr=0.001".
 * Returns text, or NULL when there are none. */
const char *cli_words_defaults(const tally_about *about, char *text, size_t most);

/* The default of an option as it is shown; NULL: it has none. */
const char *cli_words_default(const tally_option *option);

enum { CLI_QUANTITY_MOST = 32 };

/* text <- a quantity in a unit that fits: "5.43 s", "820 us"; "1.2 MB".  Returns text. */
const char *cli_words_seconds(double seconds, char text[CLI_QUANTITY_MOST]);
const char *cli_words_bytes(double bytes, char text[CLI_QUANTITY_MOST]);

/* The family of that name; else TALLY_OPTION with the nearest one. */
tally_status cli_words_family(const char *name, const tally_family **family);

#endif
