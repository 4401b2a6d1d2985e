/* message.h — a message between two stages, which travels while both compute. */

#ifndef TALLY_TRAIN_OTHER_PIPELINE_MESSAGE_H
#define TALLY_TRAIN_OTHER_PIPELINE_MESSAGE_H

#include "tally/comm.h"

enum { MESSAGE_PARTS_MAX = 5 };

typedef struct pipeline_message {
    tally_task task; /* so that the progress thread advances it */
    tally_request parts[MESSAGE_PARTS_MAX];
} pipeline_message;

/* Optional: reserves what the comm needs to wait for m, so that no later call allocates. */
tally_status pipeline_message_open(pipeline_message *m, tally_comm *c);

/* All are local.  Zero-initialize m; it may be used again after a wait.  most: an upper
 * bound of the bytes, which is the same at both ends. */
tally_status pipeline_message_send(pipeline_message *m, tally_comm *c, int to, int tag,
                                   const void *p, size_t bytes, size_t most);
tally_status pipeline_message_receive(pipeline_message *m, tally_comm *c, int from,
                                      int tag, void *p, size_t most);

bool pipeline_message_is_under_way(const pipeline_message *m);

/* Returns at once if nothing is under way. */
tally_status pipeline_message_wait(pipeline_message *m);

/* How many arrived. */
size_t pipeline_message_bytes(const pipeline_message *m);
void pipeline_message_close(pipeline_message *m);

#endif
