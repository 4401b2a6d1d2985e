/* transfer.h — the file senders and receivers of a rank, which advance together.
 *
 * Failures are local: the caller ends the job, and closes the transfer only then. */

#ifndef TALLY_RUN_ELASTIC_TRANSFER_TRANSFER_H
#define TALLY_RUN_ELASTIC_TRANSFER_TRANSFER_H

#include "run/elastic/transfer/receiver.h"
#include "run/elastic/transfer/sender.h"

/* {0} has no peers. */
typedef struct file_transfer {
    transfer_link link;
    file_sender *senders;
    file_receiver *receivers;
    size_t sender_count, receiver_count;
    tally_request **awaited;
} file_transfer;

/* The peer of the link is ignored. */
tally_status transfer_open(file_transfer *t, transfer_link link);
void transfer_close(file_transfer *t);

/* A second call for a peer opens nothing.  The sender has no limit on its budget. */
file_sender *transfer_send_to(file_transfer *t, int peer);
tally_status transfer_receive_from(file_transfer *t, int peer);

/* Handles the messages that have arrived.  Waits for more, up to the deadline, until the
 * senders are idle and each receiver has ended or has the checkpoint of this step. */
tally_status transfer_advance(file_transfer *t, uint64_t step, double deadline);

/* Ends all senders, waits for the end of all receivers, and closes the transfer. */
tally_status transfer_finish(file_transfer *t, bool cancels);

#endif
