/* receiver.h — the receiving end of protocol.h.  Each file appears atomically. */

#ifndef TALLY_RUN_ELASTIC_TRANSFER_RECEIVER_H
#define TALLY_RUN_ELASTIC_TRANSFER_RECEIVER_H

#include "base/file.h"
#include "run/elastic/transfer/protocol.h"

/* Must not move. */
typedef struct file_receiver {
    transfer_link link;
    char *buffers; /* owned: a block for each receive */
    tally_request receives[TRANSFER_MAX_WINDOW];
    uint64_t stored; /* messages */
    transfer_header header;
    uint64_t missing; /* bytes of that file */
    char partial[TALLY_PATH_MOST];
    tally_file file;
    uint64_t step; /* of the last complete checkpoint; 0: none */
    bool has_ended;
} file_receiver;

/* Close it after a failure too. */
tally_status file_receiver_open(file_receiver *r, transfer_link link);
void file_receiver_close(file_receiver *r);

/* The receive of the next message.  Once that has completed, store the message. */
tally_request *file_receiver_next(file_receiver *r);
tally_status file_receiver_store(file_receiver *r, size_t bytes);

/* Removes the unfinished files of all receivers, also of earlier launches. */
void file_receiver_clean(const char *root);

#endif
