/* queue.h — the frames in flight, in the order of their arrival. */

#ifndef TALLY_TOOLS_SWITCH_QUEUE_H
#define TALLY_TOOLS_SWITCH_QUEUE_H

#include <stddef.h>
#include <stdint.h>

typedef struct switch_frame {
    int64_t arrival;
    uint64_t number; /* orders the frames that arrive at the same time */
    size_t size;
    void *bytes;
} switch_frame;

/* A binary heap: frames[0] arrives first. */
typedef struct switch_queue {
    switch_frame *frames;
    size_t count, capacity, bytes;
    uint64_t pushed;
} switch_queue;

/* Copies the frame, or drops it if there is no memory for it. */
void switch_queue_push(switch_queue *queue, int64_t arrival, const void *bytes,
                       size_t size);

/* Removes frames[0].  The caller frees its bytes. */
switch_frame switch_queue_pop(switch_queue *queue);

#endif
