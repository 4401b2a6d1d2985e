/* device_worker.h — the worker of a program whose gradient and weights are on a GPU.
 *
 * With a compressor that has kernels, the device encodes the pushes, keeps their residual and applies the replies
 * to its copy of the weights, as coding.c does and with its bits.  Otherwise the gradient goes to the host and the
 * weights return, which without a compressor are the messages.
 *
 * The worker's thread makes the calls of the second part, within a call of the program. */

#ifndef TALLY_TRAIN_SERVER_WORKER_DEVICE_WORKER_H
#define TALLY_TRAIN_SERVER_WORKER_DEVICE_WORKER_H

#include "parallel/device/messages.h"

struct worker;

/* Starts as {0}, which can be fetched and closed. */
typedef struct device_worker {
    struct worker *worker; /* which sets it while it runs */
    device_arena arena;
    device_messages pushes, replies; /* {0} if the host codes them */
    tally_real *known,
        *residual;  /* the weights as the replies have left them; may be NULL */
    bool is_placed; /* if the device codes, the worker's own vectors are out of date */
} device_worker;

/* These are for a worker that waits for its next gradient.  The caller waits for the device. */
tally_status device_worker_open(device_worker *on, device *d);
tally_status device_worker_place(device_worker *on);
tally_status device_worker_fetch(device_worker *on);

/* Makes on->known the weights for the next gradient. */
tally_status device_worker_update(device_worker *on);

void device_worker_close(device_worker *on);

/* ---- the worker's side ---- */

/* `on` may be NULL. */
static inline bool device_worker_codes(const device_worker *on)
{
    return on && on->is_placed && on->pushes.coder;
}

/* Takes the gradient of the next push, which it may overwrite. */
tally_status device_worker_take(device_worker *on, tally_real *g);

/* The rest is for a device that codes.  Writes the message of piece k. */
tally_status device_worker_push(const device_worker *on, size_t k, void *message,
                                size_t *bytes);

/* Applies the reply of server s.  If that was whole, the worker has copied it to its own vectors. */
tally_status device_worker_follow(const device_worker *on, int s);

/* Brings the host the residual of a server's slice, and waits. */
tally_status device_worker_fetch_residual(const device_worker *on, int s);

#endif
