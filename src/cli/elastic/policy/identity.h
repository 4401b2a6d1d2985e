/* identity.h — whether a stored run is that of this command. */

#ifndef TALLY_CLI_ELASTIC_POLICY_IDENTITY_H
#define TALLY_CLI_ELASTIC_POLICY_IDENTITY_H

#include "cli/elastic/history.h"
#include "cli/elastic/job.h"

/* h->options <- those that the ranks will resolve.  Values that they derive are null. */
tally_status identity_resolve(history *h, elastic_job *job);

enum { MAX_DIFFERENCE_BYTES = 384 };

/* stored: the history on a host, or NULL.  If its options differ, difference <- the first, in
 * words, or "". */
bool identity_matches(const history *h, const json_t *stored,
                      char difference[MAX_DIFFERENCE_BYTES]);

#endif
