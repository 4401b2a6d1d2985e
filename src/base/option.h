/* option.h — what the library knows of option tables beyond tally/option.h. */

#ifndef TALLY_BASE_OPTION_H
#define TALLY_BASE_OPTION_H

#include "tally/option.h"

/* The range of a text option that holds the spec of a model.  Brackets around its value
 * are never part of it; around any other text they are, unless they protect a comma. */
#define TALLY_RANGE_MODEL "a model"

enum { TALLY_OPTION_TEXT_MOST = 128 };

/* text <- the value of option `name` as a user would type it, cut to fit; "" when it is
 * not set or the member has no such option.  Returns text.  Local. */
const char *tally_options_get(const tally_about *about, const void *options,
                              const char *name, char text[TALLY_OPTION_TEXT_MOST]);

/* text <- "adam:beta1=0.9,...", or the name alone if no option has a value.  Fails as
 * tally_options_print does. */
tally_status tally_spec_print(const tally_about *about, const void *options, char *text,
                              size_t most);

/* The option with this name or alias, or NULL. */
const tally_option *tally_options_find(const tally_about *about, const char *name);

/* Sets one option; an error message calls it `typed`, as the user did. */
tally_status tally_option_set(const char *who, const tally_option *option,
                              const char *typed, void *options, const char *value);

/* Options of one table alone: defaults, then the pairs of `pairs` ("beta=0.9,eps=1e-8"
 * or NULL).  `who` begins error sentences, such as "rule adam". */
tally_status tally_options_open(const char *who, const tally_about *about,
                                const char *pairs, void **options);
tally_status tally_options_set(const char *who, const tally_about *about, void *options,
                               const char *name, const char *value);
void tally_options_close(const tally_about *about, void *options);

/* Writes "beta=0.9,eps=1e-08" into text: all options with their present values, at full
 * precision; what has no value is left out.  Never more than `most` bytes with the NUL;
 * returns TALLY_MEMORY if it does not fit. */
tally_status tally_options_print(const tally_about *about, const void *options,
                                 char *text, size_t most);

/* One option's present value as a user would type it; the same errors. */
tally_status tally_option_print(const tally_option *option, const void *options,
                                char *text, size_t most);

/* The word of a choice: tally_option_word("ring|halving", 1) is "halving" (its length
 * in *length; the text is not terminated there). */
const char *tally_option_word(const char *choices, int index, size_t *length);

#endif
