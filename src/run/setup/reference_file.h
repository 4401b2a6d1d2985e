/* reference_file.h — OUT/reference.safetensors: the reference log-probabilities of a run on
 * preference pairs. */

#ifndef TALLY_RUN_SETUP_REFERENCE_FILE_H
#define TALLY_RUN_SETUP_REFERENCE_FILE_H

#include "model/loss/pairs.h"

typedef struct tally_reference_origin {
    uint64_t run;     /* its identifier */
    uint64_t weights; /* the hash of the reference's trained weights; 0: unknown */
} tally_reference_origin;

/* Both return TALLY_FILE, TALLY_CORRUPT or TALLY_MEMORY.  Local. */
tally_status tally_reference_write(const net_pairs *p, const char *out,
                                   tally_reference_origin origin);

/* Fills the reference of the pairs that the file of origin->run has, and origin->weights.  path:
 * the run folder, or a checkpoint in it.  Without such a file nothing changes. */
tally_status tally_reference_read(net_pairs *p, const char *path,
                                  tally_reference_origin *origin);

#endif
