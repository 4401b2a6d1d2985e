/* shared_source.h — one open source for simulated ranks, which are threads of one process. */

#ifndef TALLY_DATA_SHARED_SOURCE_H
#define TALLY_DATA_SHARED_SOURCE_H

#include "tally/source.h"

typedef struct tally_common tally_common;

/* Makes s, which is open, the first of its users; NULL without memory: s stays as it
 * was.  tally_source_close ends the use, and the last one closes the source. */
tally_common *tally_common_make(tally_source *s);

/* *s <- the same source; while another uses it.  Returns TALLY_MEMORY. */
tally_status tally_common_join(tally_common *c, tally_source *s);

#endif
