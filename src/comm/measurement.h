/* measurement.h — makes the network of a communicator known, and describes its links. */

#ifndef TALLY_COMM_MEASUREMENT_H
#define TALLY_COMM_MEASUREMENT_H

#include "comm/links/survey.h"

/* Makes the links of c known, unless they are or it has one node: from rank 0's
 * TALLY_LINK, or by a measurement of some tens of round trips.  Its messages do not count
 * as traffic.  It warns if they leave rank 0's RDMA ports idle.  Collective. */
tally_status tally_network_measure(tally_comm *c);

/* Measures the links as tally_network_measure does, but needs only a few round trips for those
 * whose latency is within a quarter of the expected one: they are taken to have its other costs
 * too.  expected may be NULL. */
tally_status tally_network_confirm(tally_comm *c, const tally_link_cost *expected);

/* tally_network_measure for a caller that wants the survey, which is opened in any case. */
tally_status tally_network_survey(tally_comm *c, link_survey *s);

/* *net <- the result of tally_network_measure, with a measured link within a node in place of the
 * assumed one, with TCP's cost, and with its racks unless the links are given.  Collective. */
tally_status tally_network_measure_all(tally_comm *c, tally_network *net);

/* *cost <- TCP's cost between the first two nodes, if real ones use it; otherwise it stays as it is.
 * Collective. */
tally_status tally_network_measure_tcp(tally_comm *c, tally_tcp_cost *cost);

/* ---- names and messages ---- */

typedef struct tally_host_name {
    char text[64];
} tally_host_name;

/* *names <- one per node; the caller frees it, also after a failure.  Collective. */
tally_status tally_gather_host_names(tally_comm *c, tally_host_name **names);

enum { TALLY_LINK_TEXT_MAX = 96, TALLY_SLOW_TEXT_MAX = 384 };

/* "941 Mbit/s and 52 us".  The macro's result is valid until the end of the enclosing block. */
const char *tally_link_text(tally_link_cost link, char text[TALLY_LINK_TEXT_MAX]);
#define TALLY_LINK_TEXT(link) tally_link_text(link, (char[TALLY_LINK_TEXT_MAX]){0})

/* "host NAME has a slow link: ..."; returns text. */
const char *tally_describe_slow_host(const char *name, tally_link_cost link,
                                     tally_link_cost healthy,
                                     char text[TALLY_SLOW_TEXT_MAX]);

/* The same for the slowest host of a network; NULL if none is slow. */
const char *tally_network_describe_slow(const tally_network *net,
                                        char text[TALLY_SLOW_TEXT_MAX]);

/* "an uplink is oversubscribed 4.0:1, ..."; returns text.  link: of a host. */
const char *tally_describe_racks(tally_racks racks, tally_link_cost link,
                                 char text[TALLY_SLOW_TEXT_MAX]);

#endif
