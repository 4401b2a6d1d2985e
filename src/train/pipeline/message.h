/* message.h — a message between two stages, which travels while both compute. */

#ifndef TALLY_TRAIN_PIPELINE_MESSAGE_H
#define TALLY_TRAIN_PIPELINE_MESSAGE_H

#include "tally/comm.h"

typedef struct pipeline_message {
    tally_task task; /* so that the progress thread advances it */
    tally_request request;
} pipeline_message;

/* All are local.  Zero-initialize m; it may be used again after a wait. */
tally_status pipeline_message_send(pipeline_message *m, tally_comm *c, int to, int tag,
                                   const void *p, size_t bytes);
tally_status pipeline_message_receive(pipeline_message *m, tally_comm *c, int from,
                                      int tag, void *p, size_t most);

/* Returns at once if nothing is under way.  m->request.bytes: how many arrived. */
tally_status pipeline_message_wait(pipeline_message *m);
void pipeline_message_close(pipeline_message *m);

#endif
