/* halves.c — exchange gather on a GPU for bf16 and fp16, without error feedback: the all-reduce in 16 bits.
 *
 * The messages of all buckets are one vector of 16-bit values, which the kernels read from the tensors and write
 * to them.  So a 16-bit gradient is widened only in registers.
 *
 *     form=all       the device has the vector of each rank, and sums them while it stores the result
 *     form=sharded   it has one.  The progress thread sums this rank's shard, and the answers replace the vector */

#include "parallel/device/device_exchange.h"
#include "parallel/device/messages.h"
#include "parallel/exchange/gather.h"

#include <string.h>

typedef struct halves {
    device_type type;
    device_mirror rows;
} halves;

static gather_state *state_of(const device_exchange *e)
{
    return e->gradient->exchange->inner;
}

static bool suits(const device_exchange *e)
{
    device_type type, back;

    if (device_is_host(e->device) || !gather_is_plain(e->gradient->exchange))
        return false;
    const gather_state *o = state_of(e);

    return !o->error && device_messages_are_halves(&o->codec, &type) &&
           (o->form == ALL ||
            (device_messages_are_halves(&o->back, &back) && back == type));
}

static size_t count_rows(const device_exchange *e)
{
    return state_of(e)->form == ALL ? (size_t)peers_of(e->gradient->exchange)->size : 1;
}

/* Where a rank's value of a coordinate lies, in bytes. */
static size_t offset_of(const device_exchange *e, int rank, size_t coordinate)
{
    const size_t row = state_of(e)->form == ALL ? (size_t)rank : 0;

    return (row * e->gradient->exchange->layout->length + coordinate) *
           sizeof(uint16_t);
}

static size_t own_offset(const device_exchange *e, size_t coordinate)
{
    return offset_of(e, peers_of(e->gradient->exchange)->me, coordinate);
}

static tally_status open(device_exchange *e)
{
    halves *h = e->inner;

    device_messages_are_halves(&state_of(e)->codec, &h->type);
    return device_mirror_open(&h->rows, &e->arena,
                              count_rows(e) * e->gradient->exchange->layout->length *
                                  sizeof(uint16_t));
}

static tally_status take(device_exchange *e, device_tensors tensors, tally_span span)
{
    const halves *h = e->inner;
    const load_arguments a = {
        tensors, span,
        .halves = (void *)((char *)h->rows.there + own_offset(e, span.first)),
        .type = h->type};

    return device_run(e->device, KERNEL_load, &a, device_items(span));
}

/* The compressor reads the own shard from an aligned copy. */
static tally_status send_bucket(device_exchange *e, size_t k)
{
    const tally_exchange *x = e->gradient->exchange;
    const bool is_sharded = state_of(e)->form == SHARDED;
    const int me = peers_of(x)->me;
    gather_bucket *p = &state_of(e)->buckets[k];

    for (int q = 0; q < peers_of(x)->size; q++) {
        const tally_span part = gather_owned_span(x, k, q);

        p->at[q] = (const char *)((const halves *)e->inner)->rows.here +
                   own_offset(e, part.first);
        p->bytes[q] = part.count * sizeof(uint16_t);
    }
    if (is_sharded) p->at[me] = memcpy(p->out, p->at[me], p->bytes[me]);
    return gather_start_encoded(p, e->gradient->round, is_sharded);
}

static tally_status start(device_exchange *e, size_t first)
{
    const tally_span span = device_exchange_unsent(e, first);

    TALLY_TRY(device_mirror_download(&((const halves *)e->inner)->rows,
                                     own_offset(e, span.first),
                                     span.count * sizeof(uint16_t)));
    TALLY_TRY(device_wait(e->device));
    while (e->gradient->unsent > first)
        TALLY_TRY(send_bucket(e, --e->gradient->unsent));
    return TALLY_OK;
}

static tally_status copy_letter(device_exchange *e, const tally_alltoall *from,
                                size_t k, int sender)
{
    const tally_exchange *x = e->gradient->exchange;
    const tally_span part = gather_owned_span(x, k, sender);
    const size_t bytes = part.count * sizeof(uint16_t);

    if (bytes == 0) return TALLY_OK;
    if (from->bytes[sender] != bytes)
        return TALLY_FAIL(
            MISMATCH, "rank %d has sent %zu bytes of 16-bit values, expected %zu",
            tally_group_rank(peers_of(x), sender), from->bytes[sender], bytes);
    memcpy((char *)((const halves *)e->inner)->rows.here +
               offset_of(e, sender, part.first),
           from->letter[sender], bytes);
    return TALLY_OK;
}

/* Its upload overlaps the messages of the next buckets. */
static tally_status receive_bucket(device_exchange *e, size_t k)
{
    const tally_group *peers = peers_of(e->gradient->exchange);
    const bool is_sharded = state_of(e)->form == SHARDED;
    gather_bucket *p = &state_of(e)->buckets[k];

    TALLY_TRY(tally_alltoall_wait(&p->up));
    if (is_sharded) TALLY_TRY(tally_alltoall_wait(&p->back));
    for (int q = 0; q < peers->size; q++) {
        if (!is_sharded && q == peers->me) continue;
        TALLY_TRY(copy_letter(e, is_sharded ? &p->back : &p->up, k, q));
        if (is_sharded && q + 1 < peers->size) continue;
        TALLY_TRY(device_mirror_upload(&((const halves *)e->inner)->rows,
                                       offset_of(e, q, p->whole.first),
                                       p->whole.count * sizeof(uint16_t)));
    }
    return TALLY_OK;
}

static tally_status finish(device_exchange *e)
{
    const halves *h = e->inner;

    e->result = (device_result){
        e->device, .rows = {h->rows.there, count_rows(e),
                            e->gradient->exchange->layout->length, h->type}
    };
    while (e->gradient->unfinished > 0)
        TALLY_TRY(receive_bucket(e, --e->gradient->unfinished));
    return TALLY_OK;
}

const device_method device_method_halves = {.suits = suits,
                                            .has_kernels = true,
                                            .has_long_messages = true,
                                            .inner_bytes = sizeof(halves),
                                            .open = open,
                                            .take = take,
                                            .start = start,
                                            .finish = finish};
