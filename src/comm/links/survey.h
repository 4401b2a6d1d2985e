/* survey.h — measures the links of all hosts, in rounds of disjoint pairs.
 *
 * Training, `tally doctor` and the benchmarks all use it.  Every rank gets the same table. */

#ifndef TALLY_COMM_LINKS_SURVEY_H
#define TALLY_COMM_LINKS_SURVEY_H

#include "comm/links/table.h"

/* The caller may set the first two fields, and zeroes the rest. */
typedef struct link_survey {
    const tally_link_cost *expected; /* see link_probe_estimate */
    bool is_thorough; /* repeats every estimate, and not only the slow ones */
    link_table table;
    int rounds; /* so far */
    link_probe probe;
    size_t repeats;  /* of link_probe_benchmark; 0: links are estimated */
    size_t capacity; /* of table.pairs */
    tally_arena memory;
} link_survey;

/* Pairs each host with its neighbors, and those that seem slow or distant with others.  On a single
 * host it pairs the first two ranks.  Close s after a failure, too.  Collective. */
tally_status link_survey_open(link_survey *s, tally_comm *c);
void link_survey_close(link_survey *s);

/* Replaces the table by one of all pairs, or else of each host with the first and the next.  If
 * `repeats` is positive, they have the figures of link_probe_benchmark.  Collective. */
tally_status link_survey_extend(link_survey *s, bool all_pairs, size_t repeats);

/* *link <- the link between the first two ranks of that node.  Collective. */
tally_status link_survey_within_node(tally_comm *c, int node, tally_link_cost *link);

#endif
