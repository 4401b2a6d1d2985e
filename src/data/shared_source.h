/* shared_source.h — one open source for simulated ranks, which are threads of one process. */

#ifndef TALLY_DATA_SHARED_SOURCE_H
#define TALLY_DATA_SHARED_SOURCE_H

#include "tally/source.h"

typedef struct tally_shared_source tally_shared_source;

/* Makes the open source s the first user.  Returns NULL, with s unchanged, if out of
 * memory.  tally_source_close releases a user; the last one closes the source. */
tally_shared_source *tally_shared_source_create(tally_source *s);

/* *s <- another user of the source, which must still have one.  Returns
 * TALLY_MEMORY. */
tally_status tally_shared_source_attach(tally_shared_source *c, tally_source *s);

#endif
