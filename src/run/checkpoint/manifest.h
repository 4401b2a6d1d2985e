/* manifest.h — OUT/manifest.json: what was run, by what, on what. */

#ifndef TALLY_RUN_MANIFEST_H
#define TALLY_RUN_MANIFEST_H

#include "run/outline.h"

/* Writes options, version, precision, ranks and machine.  Collective over writers. */
tally_status tally_manifest_write(const job_outline *job, tally_comm *writers,
                                  struct tally_folder *folder);

/* The same for an open run, into run->folder.  Collective over run->crew. */
tally_status run_write_manifest(const tally_run *run);

#endif
