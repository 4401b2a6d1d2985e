/* second_copy.h — which member keeps the second copy of another member's state. */

#ifndef TALLY_RUN_ELASTIC_SECOND_COPY_H
#define TALLY_RUN_ELASTIC_SECOND_COPY_H

#include "tally/status.h"

/* A failure domain is a set of members that may fail together, such as a host or a site.  The
 * k-th member of a domain chooses the k-th of the next one, modulo its size.  With one domain,
 * or if a member could get more than max_copies, each chooses the next member.
 *
 * members   [i]: any number that identifies the domain of member i; becomes its choice */
tally_status second_copy_choose(int *members, int count, int max_copies);

#endif
