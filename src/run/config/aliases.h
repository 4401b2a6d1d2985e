/* aliases.h — our options by the names that other programs have for them. */

#ifndef TALLY_RUN_CONFIG_ALIASES_H
#define TALLY_RUN_CONFIG_ALIASES_H

#include <stdbool.h>
#include <stddef.h>

/* text <- "here it is --rate, such as 0.01" for lr, learning_rate and the like, with
 * `dashes` before our name; '-' and '_' are the same.  false: we know no such word. */
bool tally_elsewhere(const char *name, const char *dashes, char *text, size_t most);

#endif
