/* sender.h — the sending end of protocol.h.  Nothing here waits for the receiver. */

#ifndef TALLY_RUN_ELASTIC_TRANSFER_SENDER_H
#define TALLY_RUN_ELASTIC_TRANSFER_SENDER_H

#include "run/elastic/transfer/protocol.h"

#include <time.h>

/* Starts with the first three fields set, and must not move. */
typedef struct file_sender {
    transfer_link link;
    size_t block_bytes;
    double budget; /* bytes that it may still send */

    struct queued_file *files;
    size_t count, capacity, next;
    bool ends, has_ended;
    uint64_t sent, acknowledged, acknowledgement; /* numbers of messages */
    tally_request sends[TRANSFER_MAX_WINDOW], receive;
} file_sender;

/* Whether the receiver has stored all that was added.  Add only between such a moment and the
 * next call of file_sender_advance. */
bool file_sender_is_idle(const file_sender *s);

/* Adds folder/name as it is at this moment, if it exists.  With *offset, only the bytes from
 * there on are sent, and *offset becomes the file's length; offset may be NULL. */
tally_status file_sender_add(file_sender *s, const char *folder, const char *name,
                             uint64_t *offset);

/* Adds the files of the folder that were modified at `since` or later. */
tally_status file_sender_add_folder(file_sender *s, const char *folder, time_t since);

/* Tells the receiver that the files so far complete the checkpoint of this step. */
tally_status file_sender_add_step(file_sender *s, uint64_t step);

/* Ends the transfer after the files that were added, or with `cancels` at once. */
void file_sender_end(file_sender *s, bool cancels);

/* Sends what the window and the budget allow.  Call it again when s->receive has completed. */
tally_status file_sender_advance(file_sender *s);

void file_sender_close(file_sender *s);

#endif
