/* state.h — an exchange's private state, such as its residual, while a device works on it.
 *
 * The exchange keeps its arrays on the host, in the format that is stored.  Whoever reads or changes them
 * fetches the state first, and the next step places it on the device again. */

#ifndef TALLY_PARALLEL_DEVICE_STATE_H
#define TALLY_PARALLEL_DEVICE_STATE_H

#include "kernels/device/memory.h"

enum { DEVICE_STATE_SLOTS = 4 };

/* Starts as {0}, which can be fetched and closed. */
typedef struct device_state {
    const tally_state *host; /* borrowed */
    device_arena arena;
    void *slots[DEVICE_STATE_SLOTS]; /* NULL: only the host has it */
    bool is_placed;                  /* the host's arrays are out of date */
    unsigned char *aside;            /* on the device */
    size_t aside_bytes;
} device_state;

tally_status device_state_open(device_state *s, const tally_state *host, device *d);
void device_state_close(device_state *s);

/* These do nothing if the state is there already, and otherwise wait for the copy. */
tally_status device_state_place(device_state *s);
tally_status device_state_fetch(device_state *s);

/* The device's array of a private slot. */
void *device_state_slot(const device_state *s, size_t k);

/* Sets the placed state of some spans of coordinates aside, and leaves zeros; and puts it back. */
tally_status device_state_set_aside(device_state *s, const tally_span *spans,
                                    size_t count);
tally_status device_state_put_back(device_state *s, const tally_span *spans,
                                   size_t count);

#endif
