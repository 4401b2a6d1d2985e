/* state.c — an exchange's private state while a device works on it. */

#include "parallel/device/state.h"

#include "base/scalar.h"

#include <assert.h>
#include <string.h>

tally_status device_state_open(device_state *s, const tally_state *host, device *d)
{
    *s = (device_state){host, {d}};
    for (size_t k = 0; !device_is_host(d) && k < host->count; k++) {
        assert(k < DEVICE_STATE_SLOTS);
        if (host->slots[k].sharing == TALLY_PRIVATE)
            TALLY_TRY(device_arena_allocate(&s->arena, DEVICE_MEMORY, host->bytes[k],
                                            (void *)&s->slots[k]));
    }
    return TALLY_OK;
}

void device_state_close(device_state *s)
{
    device_release(s->arena.device, DEVICE_MEMORY, s->aside);
    device_arena_free(&s->arena);
    *s = (device_state){0};
}

void *device_state_slot(const device_state *s, size_t k)
{
    return device_is_host(s->arena.device) ? s->host->at[k] : s->slots[k];
}

static tally_status copy_slots(const device_state *s, bool places)
{
    for (size_t k = 0; k < DEVICE_STATE_SLOTS; k++) {
        if (!s->slots[k]) continue;
        void *here = s->host->at[k], *there = s->slots[k];

        TALLY_TRY(device_copy(s->arena.device, places ? DEVICE_UPLOAD : DEVICE_DOWNLOAD,
                              places ? there : here, places ? here : there,
                              s->host->bytes[k]));
    }
    return TALLY_OK;
}

static tally_status move(device_state *s, bool places)
{
    if (s->is_placed == places) return TALLY_OK;
    TALLY_TRY(device_finish(s->arena.device, copy_slots(s, places)));
    s->is_placed = places;
    return TALLY_OK;
}

tally_status device_state_place(device_state *s)
{
    return move(s, true);
}

tally_status device_state_fetch(device_state *s)
{
    return move(s, false);
}

/* ---- spans that sit out a step ---- */

/* The values of slot k that belong to these coordinates alone. */
static tally_span part_of(const tally_state *state, size_t k, tally_span span)
{
    const tally_slot *slot = &state->slots[k];
    const size_t word = tally_divide_up(span.first, 64), end = span.first + span.count;

    if (!strcmp(slot->name, "scale"))
        span = (tally_span){word, tally_max(end / 64, word) - word};
    else if (slot->extent != TALLY_EACH_WEIGHT)
        return (tally_span){0};
    const bool exists =
        state->bytes[k] >= (span.first + span.count) * sizeof(tally_real);

    return slot->sharing == TALLY_PRIVATE && exists ? span : (tally_span){0};
}

static tally_status move_spans(const device_state *s, const tally_span *spans,
                               size_t count, bool sets_aside)
{
    device *d = s->arena.device;
    unsigned char *aside = s->aside;

    for (const tally_span *span = spans; span < spans + count; span++)
        for (size_t k = 0; k < s->host->count; k++) {
            const tally_span part = part_of(s->host, k, *span);
            const size_t bytes = part.count * sizeof(tally_real);

            if (bytes == 0) continue;
            void *at = (tally_real *)device_state_slot(s, k) + part.first;

            TALLY_TRY(device_copy(d, DEVICE_WITHIN, sets_aside ? aside : at,
                                  sets_aside ? at : aside, bytes));
            if (sets_aside) TALLY_TRY(device_clear(d, at, bytes));
            aside += bytes;
        }
    return TALLY_OK;
}

tally_status device_state_set_aside(device_state *s, const tally_span *spans,
                                    size_t count)
{
    size_t bytes = 0;

    for (size_t i = 0; i < count; i++)
        for (size_t k = 0; k < s->host->count; k++)
            bytes += part_of(s->host, k, spans[i]).count * sizeof(tally_real);
    if (bytes > s->aside_bytes) {
        device_release(s->arena.device, DEVICE_MEMORY, s->aside);
        s->aside_bytes = 0;
        TALLY_TRY(
            device_allocate(s->arena.device, DEVICE_MEMORY, bytes, (void *)&s->aside));
        s->aside_bytes = bytes;
    }
    return move_spans(s, spans, count, true);
}

tally_status device_state_put_back(device_state *s, const tally_span *spans,
                                   size_t count)
{
    return move_spans(s, spans, count, false);
}
