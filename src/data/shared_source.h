/* shared_source.h — one open source for simulated ranks, which are threads of one process. */

#ifndef TALLY_DATA_SHARED_SOURCE_H
#define TALLY_DATA_SHARED_SOURCE_H

#include "tally/source.h"

typedef struct tally_shared_source tally_shared_source;

/* Makes s, which is open, the first of its users; NULL without memory: s stays as it
 * was.  tally_source_close ends the use, and the last one closes the source. */
tally_shared_source *tally_shared_source_create(tally_source *s);

/* *s <- the same source; while another uses it.  Returns TALLY_MEMORY. */
tally_status tally_shared_source_attach(tally_shared_source *c, tally_source *s);

#endif
