/* queue.c — a binary heap of frames. */

#include "tools/switch/queue.h"

#include <stdlib.h>
#include <string.h>

static const size_t MAX_BYTES = (size_t)1 << 30;

static bool precedes(const switch_frame *a, const switch_frame *b)
{
    return a->arrival != b->arrival ? a->arrival < b->arrival : a->number < b->number;
}

static bool reserve(switch_queue *queue)
{
    if (queue->count < queue->capacity) return true;
    size_t capacity = 2 * queue->capacity + 1024;
    switch_frame *frames = realloc(queue->frames, capacity * sizeof *frames);

    if (!frames) return false;
    queue->frames = frames;
    queue->capacity = capacity;
    return true;
}

void switch_queue_push(switch_queue *queue, int64_t arrival, const void *bytes,
                       size_t size)
{
    if (queue->bytes + size > MAX_BYTES || !reserve(queue)) return;
    switch_frame frame = {arrival, queue->pushed++, size, malloc(size)};

    if (!frame.bytes) return;
    memcpy(frame.bytes, bytes, size);
    queue->bytes += size;
    size_t at = queue->count++;
    for (; at > 0 && precedes(&frame, &queue->frames[(at - 1) / 2]); at = (at - 1) / 2)
        queue->frames[at] = queue->frames[(at - 1) / 2];
    queue->frames[at] = frame;
}

switch_frame switch_queue_pop(switch_queue *queue)
{
    switch_frame *frames = queue->frames;
    switch_frame first = frames[0], last = frames[--queue->count];
    size_t at = 0;

    for (size_t child = 1; child < queue->count; at = child, child = 2 * at + 1) {
        if (child + 1 < queue->count && precedes(&frames[child + 1], &frames[child]))
            child++;
        if (!precedes(&frames[child], &last)) break;
        frames[at] = frames[child];
    }
    frames[at] = last;
    queue->bytes -= first.size;
    return first;
}
