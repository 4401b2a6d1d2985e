/* copies.h — copies each new checkpoint, so that all its files are on two disks.
 *
 * If the ranks that hold the weights have several disks, each sends the next one the files
 * that it alone has, and waits.  The workers of a parameter server on one disk take no part in
 * its checkpoints: the server sends them in the background, and one worker stores them. */

#ifndef TALLY_RUN_ELASTIC_COPIES_H
#define TALLY_RUN_ELASTIC_COPIES_H

#include "run/elastic/disks.h"
#include "run/elastic/parcel.h"

typedef struct copies {
    const disks *disks;
    int holders; /* the number of disks of the ranks that hold weights */
    uint64_t keep;
    parcel outgoing;
    uint64_t metrics_bytes, best_step; /* that have been sent */
    time_t probes_time;
    parcel_header incoming; /* of the worker that stores copies */
    tally_request request;
} copies;

/* holders: the number of ranks that hold weights.  Local. */
tally_status copies_open(copies *c, const disks *d, int holders, uint64_t keep);
void copies_close(copies *c);

bool copies_in_background(const copies *c);

/* After the checkpoint of this step.  Collective over the ranks that hold weights. */
tally_status copies_make(copies *c, uint64_t step, uint64_t best_step);

/* For workers, between gradients.  *step <- that of a checkpoint that was stored, or 0. */
tally_status copies_poll(copies *c, uint64_t *step);

/* Completes what is under way in the background.  Collective. */
tally_status copies_finish(copies *c);

#endif
