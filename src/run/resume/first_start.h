/* first_start.h — whether `--output RUN --resume RUN` starts its run, because there is none yet. */

#ifndef TALLY_RUN_RESUME_FIRST_START_H
#define TALLY_RUN_RESUME_FIRST_START_H

#include "tally/run.h"

#include "plan/request/settings.h"

/* For --auto-resume: makes `folder` the output, unless the request has one or *resume is set.  With
 * `resumes`, a *resume that is NULL becomes the output.  Does nothing if folder is NULL.  Local. */
tally_status first_start_auto_resume(settings *request, const char *folder,
                                     bool resumes, const char **resume);

/* The output folder of a request that has no stored options yet, on this host; NULL if it names
 * none.  The request owns the text. */
const char *first_start_output(settings *s);

/* Whether that is also the folder `resume`, which need not exist, and the request has data or
 * needs none.  resume may be NULL.  Local. */
bool first_start_is_allowed(settings *request, const char *resume);

/* *found <- whether the folder has any part of a run.  Fails if it cannot tell.  Local. */
tally_status first_start_find_part(const char *folder, bool *found);

/* The same for the disks of all ranks.  Collective. */
tally_status first_start_find_any_part(tally_comm *c, const char *folder, bool *found);

/* *resume <- NULL if a start is allowed, and this disk has no part of a run there.  Fails if it
 * cannot tell.  Local. */
tally_status first_start_decide(settings *request, const char **resume);

/* Fails if some ranks start the run in that folder, and others resume it.  Collective. */
tally_status first_start_agree(tally_comm *c, const char *folder, bool starts);

#endif
