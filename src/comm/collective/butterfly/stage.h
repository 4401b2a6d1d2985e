/* stage.h — carries out the stages of a butterfly all-reduce on one segment. */

#ifndef TALLY_COMM_COLLECTIVE_BUTTERFLY_STAGE_H
#define TALLY_COMM_COLLECTIVE_BUTTERFLY_STAGE_H

#include "comm/collective/butterfly/plan.h"

typedef struct butterfly_segment {
    tally_real *v; /* NULL: only the messages are listed */
    size_t count;
    tally_real *workspace;
} butterfly_segment;

typedef struct butterfly_message {
    bool is_send;
    int rank;
    tally_span span; /* of the segment; it may be empty */
    tally_real *data;
} butterfly_message;

typedef tally_status butterfly_post(void *context, const butterfly_message *message);

/* The values of workspace for segments of up to `count` values. */
size_t butterfly_workspace_values(const butterfly_plan *p, size_t count);

/* Before the first stage, for a member with several ranks: adds their vectors.  The segment
 * begins at vectors[i] + first. */
void butterfly_add_leaves(const butterfly_plan *p, butterfly_segment s,
                          tally_real *const *vectors, size_t first);

/* Posts the receives of a stage, then its sends.  Both ends list the messages between them in
 * the same order. */
tally_status butterfly_stage_start(const butterfly_plan *p, int stage,
                                   butterfly_segment s, butterfly_post *post,
                                   void *context);

/* Completes a stage for one segment, once all its messages are done. */
void butterfly_stage_finish(const butterfly_plan *p, int stage, butterfly_segment s);

#endif
