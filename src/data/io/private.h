/* private.h — folders for copies of a user's data, which only that user can read. */

#ifndef TALLY_DATA_IO_PRIVATE_H
#define TALLY_DATA_IO_PRIVATE_H

#include "tally/status.h"

/* Makes the folder with mode 0700, and those above it as the umask says.  Existing ones stay as
 * they are.  Returns TALLY_FILE. */
tally_status tally_private_folder_make(const char *path);

/* From now on this process makes no such copies: the function above fails. */
void tally_private_forbid(void);
bool tally_private_is_forbidden(void);

#endif
