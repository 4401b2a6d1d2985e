/* audit.h — finds signs that a set of parts is incomplete. */

#ifndef TALLY_DATA_FILES_AUDIT_H
#define TALLY_DATA_FILES_AUDIT_H

#include "data/rows/files.h"

/* Adds a warning for each kind of finding to the record of this thread (record.h), if it keeps one. */
void tally_files_audit(const tally_example_files *f);

#endif
