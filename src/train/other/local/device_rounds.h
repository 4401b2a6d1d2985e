/* device_rounds.h — the rounds of a program whose weights are on a GPU.
 *
 * While they are placed, the device has x, the update, the state of the mix, of the outer optimizer and of the
 * exchange.  The mix then gets NULL as the weights, and only messages reach the host.  The results have the same
 * bits as on the host. */

#ifndef TALLY_TRAIN_OTHER_LOCAL_DEVICE_ROUNDS_H
#define TALLY_TRAIN_OTHER_LOCAL_DEVICE_ROUNDS_H

#include "tally/mix.h"

#include "parallel/device/device_exchange.h"

enum { DEVICE_ROUND_VECTORS = 4 };

/* Starts as {0}, which can be fetched and closed. */
typedef struct device_rounds {
    tally_mix *mix; /* borrowed; NULL: it is closed */
    device_arena arena;
    device_exchange exchange;
    device_tensor *tensors; /* of the update, one for each of the layout */

    struct {
        tally_real *here, *there;
        bool is_state;
    } vectors[DEVICE_ROUND_VECTORS];

    size_t vector_count;
    gradient_sync_producer *produce; /* of the rounds on the host */
    bool is_in_flight;
    tally_real *w; /* the program's, during a step; set by the owner */
} device_rounds;

/* Whether there are kernels for this mix, its outer optimizer and its exchange. */
bool device_rounds_suit(const tally_mix *m);

/* They suit m.  Close also after a failure, but only after m's exchange.  Local. */
tally_status device_rounds_open(device_rounds *on, tally_mix *m, device *d);
void device_rounds_close(device_rounds *on);

/* These do nothing if the state is there already.  Otherwise they first receive a round that is in flight.  The
 * caller waits for the device. */
tally_status device_rounds_place(device_rounds *on);
tally_status device_rounds_fetch(device_rounds *on);

bool device_rounds_are_placed(const device_rounds *on);

/* ---- for rounds.h, while they are placed ---- */

/* The device's copy of a vector of the mix or of its exchange; NULL for NULL. */
tally_real *device_rounds_vector(const device_rounds *on, const tally_real *here);

/* As mix_rounds_send, with the number of the round from 1; and as mix_rounds_receive and mix_rounds_apply. */
tally_status device_rounds_send(device_rounds *on, uint64_t round, double share);
tally_status device_rounds_receive(device_rounds *on);
tally_status device_rounds_apply(const device_rounds *on);

#endif
