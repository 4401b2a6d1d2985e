/* method.c — what several methods of device_exchange.h need. */

#include "parallel/buckets/zero_mask.h"
#include "parallel/device/device_exchange.h"

tally_status device_exchange_open_vector(device_exchange *e)
{
    const size_t length = e->gradient->exchange->layout->length;

    if (e->vector_table.here) return TALLY_OK;
    if (!e->vector)
        TALLY_TRY(device_arena_allocate(
            &e->arena, DEVICE_MEMORY, length * sizeof *e->vector, (void *)&e->vector));
    TALLY_TRY(device_mirror_open(&e->vector_table, &e->arena, sizeof(device_tensor)));
    *(device_tensor *)e->vector_table.here = (device_tensor){
        {0, length},
        e->vector, NULL, 1, DEVICE_REAL
    };
    return device_mirror_upload(&e->vector_table, 0, sizeof(device_tensor));
}

tally_status device_exchange_agree_on_zeros(device_exchange *e)
{
    zero_mask *z = e->gradient->zeros;

    if (!z) return TALLY_OK;
    TALLY_TRY(zero_mask_agree(z));
    if (!z->has_frozen) return TALLY_OK;
    e->result.mask = e->nonzeros.bits;
    return device_nonzeros_place_mask(&e->nonzeros);
}
