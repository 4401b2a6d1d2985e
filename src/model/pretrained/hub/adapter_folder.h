/* adapter_folder.h — what the folder of a PEFT adapter says besides its weights. */

#ifndef TALLY_MODEL_PRETRAINED_HUB_ADAPTER_FOLDER_H
#define TALLY_MODEL_PRETRAINED_HUB_ADAPTER_FOLDER_H

#include "base/file.h"

bool tally_is_adapter_folder(const char *path);
bool tally_adapter_has_templates(const char *folder);

/* folder <- the option `init` of an adapter's spec; "" if it has none. */
tally_status tally_adapter_folder(const char *spec, char folder[TALLY_PATH_MOST]);

/* dir <- the folder of the base model that the adapter names, by its path or on the Hub.  Fails
 * as tally_hub_find does. */
tally_status tally_adapter_find_base(const char *folder, char dir[TALLY_PATH_MOST]);

#endif
