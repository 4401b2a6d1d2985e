/* model_links.h — where this machine has the models that its exports name without a path.  Local. */

#ifndef TALLY_MODEL_WEIGHTS_MODEL_LINKS_H
#define TALLY_MODEL_WEIGHTS_MODEL_LINKS_H

#include "base/file.h"

#include <jansson.h>

/* Does nothing if it cannot: the export still finds the folder from its working directory. */
void model_link_add(const char *hash, const char *folder);

/* Replaces a relative path that leads nowhere by the folder with this hash, if there is one. */
void model_link_follow(const char *hash, char folder[TALLY_PATH_MOST]);

/* The same for the tokenizer of a description, which may be NULL. */
void model_link_find_tokenizer(json_t *description);

#endif
