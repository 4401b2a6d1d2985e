/* loop.h — a rank's training loop for the tests of sync.h, with its gradients on the host or on a device. */

#ifndef TALLY_TESTS_DEVICE_LOOP_H
#define TALLY_TESTS_DEVICE_LOOP_H

#include "api/sync.h"

enum { LOOP_TENSORS = 6 };

/* Each tensor is a matrix. */
typedef struct loop_model {
    const char *options[8]; /* names and values */
    size_t shapes[LOOP_TENSORS][2];
    tally_sync_type types[LOOP_TENSORS];
} loop_model;

typedef struct loop {
    const loop_model *model;
    tally_comm *comm;
    tally_sync *sync;
    device *device; /* the synchronizer's; NULL: there is none */
    bool is_on_device;
    /* All gradients, then their earlier parts, at odd addresses. */
    unsigned char *here, *there;
    size_t bytes, offsets[LOOP_TENSORS];
    bool is_unused[LOOP_TENSORS], has_earlier;
    double weights[LOOP_TENSORS], summary[1 + 2 * LOOP_TENSORS];
} loop;

/* The synchronizer takes over `d`, which may be NULL.  Close the loop also after a failure. */
tally_status loop_open(loop *l, tally_comm *c, const loop_model *model, device *d);
void loop_close(loop *l);

/* Gradients of about this size, which follow from the seed and the rank.  Some values are zero, and most
 * rows of the first tensor. */
void loop_fill(loop *l, uint64_t seed, double size);

size_t loop_count(const loop *l, size_t tensor);
double loop_get(const loop *l, size_t tensor, size_t i);
void loop_set(loop *l, size_t tensor, size_t i, double value);

/* If the loop is on its device, these copy all gradients.  The upload stays pending, like a backward pass. */
tally_status loop_upload(loop *l);
tally_status loop_download(loop *l);

/* The calls of sync.h for the loop's memory.  summarize also sums over the ranks. */
tally_status loop_reduce(loop *l, double rate);
tally_status loop_send(loop *l, double rate, size_t count, const size_t *indices);
tally_status loop_summarize(loop *l);

#endif
