/* mirror.h — paths on a host to which `tally launch --sync` has copied the job.
 *
 * There the launching host's /data/x is ROOT/data/x, with ROOT in TALLY_SYNC_ROOT.  A path gets
 * that prefix when an option is read and loses it when one is printed, so all ranks compare and
 * store the paths of the launching host.  Without the variable, paths stay as they are. */

#ifndef TALLY_BASE_MIRROR_H
#define TALLY_BASE_MIRROR_H

#include "base/file.h"

#define TALLY_SYNC_ROOT "TALLY_SYNC_ROOT"

/* Set for every rank of such a job, also on the launching host, which has no ROOT: "train" if the
 * launcher's command is tally train, else "other". */
#define TALLY_SYNC_RANK "TALLY_SYNC_RANK"

/* The path on this host, in the buffer.  Returns text itself unless it is an absolute path whose
 * first folder is in the mirror. */
const char *tally_mirror_path(const char *text, char buffer[TALLY_PATH_MOST]);

/* The path on the launching host: the end of text, or all of it.  text may be NULL. */
const char *tally_mirror_original(const char *text);

#endif
