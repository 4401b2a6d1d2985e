/* words.h — what a person reads for the kinds of a table. */

#ifndef TALLY_CLI_WORDS_H
#define TALLY_CLI_WORDS_H

#include "base/aliases.h"
#include "base/allocation.h"

#include <stdio.h>

/* A line for people: `words` may hold what a file, a host or a path is called. */
void cli_say(FILE *to, const char *before, const char *words);

/* cli_say to standard error, as a callback. */
void cli_say_note(void *unused, const char *message);

/* A string that lasts as long as the arena.  Without memory it is "", and the arena has failed. */
const char *cli_format(tally_arena *arena, const char *format, ...) TALLY_PRINTF(2, 3);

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
/* With a decimal prefix to the unit: "100 Mbit/s". */
const char *cli_scaled(double x, const char *unit, char text[CLI_QUANTITY_MOST]);

/* The same as arguments for %s; valid until the end of the enclosing block. */
#define CLI_SECONDS(x)      cli_words_seconds(x, (char[CLI_QUANTITY_MOST]){0})
#define CLI_BYTES(x)        cli_words_bytes(x, (char[CLI_QUANTITY_MOST]){0})
#define CLI_SCALED(x, unit) cli_scaled(x, unit, (char[CLI_QUANTITY_MOST]){0})

/* The family of that name; else TALLY_OPTION with the nearest one. */
tally_status cli_words_family(const char *name, const tally_family **family);

#endif
