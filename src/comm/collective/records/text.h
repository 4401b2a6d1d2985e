/* text.h — broadcasts a text whose length only the root knows. */

#ifndef TALLY_COMM_COLLECTIVE_RECORDS_TEXT_H
#define TALLY_COMM_COLLECTIVE_RECORDS_TEXT_H

#include "tally/comm.h"

#include "base/strbuf.h"

/* shared, which starts empty, <- the root's text.  The ranks agree on a lack of memory.  Collective. */
tally_status comm_broadcast_text(tally_comm *c, int root, tally_passage text,
                                 tally_strbuf *shared);

#endif
