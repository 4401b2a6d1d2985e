/* protocol.h — the messages that copy files to the same run folder on another disk.
 *
 *     sender      for each file a header, then its bytes in blocks
 *                 after the last file of a checkpoint, a header with only its step
 *                 at the end an empty message, which also cancels an unfinished file
 *     receiver    acknowledges the number of messages that it has stored
 *
 * At most `window` messages are unacknowledged, and the receiver has a buffer posted for each. */

#ifndef TALLY_RUN_ELASTIC_TRANSFER_PROTOCOL_H
#define TALLY_RUN_ELASTIC_TRANSFER_PROTOCOL_H

#include "tally/comm.h"

enum { TRANSFER_MAX_WINDOW = 32, TRANSFER_MAX_BLOCK_BYTES = 1 << 20 };

/* The parameters of a transfer, which are the same at both ends, except for the peer. */
typedef struct transfer_link {
    tally_comm *comm;
    const char *root; /* borrowed: the run folder */
    int peer, tag;    /* acknowledgements have the next tag */
    size_t window;
} transfer_link;

typedef struct transfer_header {
    char folder[64], name[256];
    char original
        [64]; /* a folder that has received the same file; no bytes follow then */
    uint64_t offset, end; /* of the bytes that follow */
    uint64_t step;
} transfer_header;

#endif
