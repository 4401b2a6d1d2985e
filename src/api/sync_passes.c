/* sync_passes.c — the error feedback of each backward pass between two optimizer steps.
 *
 * A program may apply, copy or discard the result of a pass, and usually does the same in each
 * iteration.  A residual that returns only to the pass that left it shares the fate of that pass,
 * whatever it is.  The exchange has the state of one pass, and the others are parked.
 *
 * Where the number of passes varies with a period, as in a GAN with several steps of the critic,
 * iterations of another length than the first have further states.  A pass that the period does not
 * explain shows that those before it may not be the usual ones, so their residuals are dropped.
 * Until an optimizer has stepped, all passes share one state. */

#include "api/sync_passes.h"

#include "base/allocation.h"
#include "base/scalar.h"

#include <stdlib.h>
#include <string.h>

/* The last state serves all further passes. */
enum { MAX_STATES = 8, MAX_LARGE_STATES = 3, LARGE_BYTES = 1 << 28, HISTORY = 64 };

typedef struct schedule {
    uint8_t lengths[HISTORY]; /* the passes before each step, latest first; 0: none */
    uint8_t first_length, passes, current, has_steps, has_overflowed;
} schedule;

static const tally_slot slots[] = {
    {"current",    TALLY_PRIVATE, TALLY_OWN_LENGTH },
    {"magnitudes", TALLY_PRIVATE, TALLY_EACH_TENSOR},
    {"schedule",   TALLY_PRIVATE, TALLY_OWN_LENGTH },
    {"parked",     TALLY_PRIVATE, TALLY_OWN_LENGTH },
    TALLY_END
};

static size_t values_for(size_t bytes)
{
    return tally_divide_up(bytes, sizeof(tally_real));
}

static size_t swap(void *a, size_t bytes, unsigned char *other, size_t offset)
{
    for (size_t i = 0; other && i < bytes; i++) {
        const unsigned char byte = other[offset + i];

        other[offset + i] = ((unsigned char *)a)[i];
        ((unsigned char *)a)[i] = byte;
    }
    return offset + bytes;
}

size_t sync_swap_span(tally_exchange *x, tally_span span, unsigned char *other)
{
    const size_t word = tally_divide_up(span.first, 64), end = span.first + span.count;
    size_t bytes = 0;

    for (size_t k = 0; k < x->state.count; k++) {
        const tally_slot *slot = &x->state.slots[k];
        tally_span part = span;

        if (!strcmp(slot->name, "scale"))
            part = (tally_span){word, tally_max(end / 64, word) - word};
        else if (slot->extent != TALLY_EACH_WEIGHT)
            continue;
        if (slot->sharing == TALLY_PRIVATE &&
            x->state.bytes[k] >= (part.first + part.count) * sizeof(tally_real))
            bytes = swap((tally_real *)x->state.at[k] + part.first,
                         part.count * sizeof(tally_real), other, bytes);
    }
    return bytes;
}

/* The same for the whole state of a pass.  Zeros are a valid one. */
static size_t swap_pass(tally_state *passes, tally_exchange *x, unsigned char *other)
{
    const tally_state own = {slots, PASS_SCHEDULE, passes->at, passes->bytes};
    const tally_state *parts[] = {&own, &x->state, &x->aggregator.state};
    size_t bytes = 0;

    for (size_t i = 0; i < 3; i++)
        for (size_t k = 0; k < parts[i]->count; k++)
            bytes = swap(parts[i]->at[k], parts[i]->bytes[k], other, bytes);
    return bytes;
}

tally_status sync_passes_open(tally_state *passes, const tally_exchange *x,
                              size_t parked)
{
    const size_t pass = sizeof(sync_pass) + x->layout->count * sizeof(sync_level);
    bool has_feedback = false;

    *passes = (tally_state){0};
    for (size_t k = 0; k < x->state.count; k++)
        has_feedback |= x->state.slots[k].sharing == TALLY_PRIVATE;
    if (!has_feedback) return TALLY_OK;
    TALLY_TRY(tally_state_open(passes, slots, x->layout));
    TALLY_TRY(tally_state_resize(passes, PASS_CURRENT, values_for(pass)));
    TALLY_TRY(tally_state_resize(passes, PASS_SCHEDULE, values_for(sizeof(schedule))));
    return tally_state_resize(passes, PASS_PARKED, parked);
}

/* Continues the period that explains most of the history, or else expects the most frequent length. */
static size_t expected_length(const schedule *c)
{
    uint8_t counts[UINT8_MAX + 1] = {0};
    size_t length = 0, best = 0;

    for (size_t k = 0; k < HISTORY && c->lengths[k]; k++)
        if (++counts[c->lengths[k]] >= counts[length]) length = c->lengths[k];
    for (size_t period = 1; period <= HISTORY / 2; period++) {
        size_t n = 0;

        while (n + period < HISTORY && c->lengths[n] &&
               c->lengths[n] == c->lengths[n + period])
            n++;
        if (n < period || n <= best) continue;
        best = n;
        length = c->lengths[period - 1];
    }
    return length;
}

static tally_status switch_to(tally_state *passes, tally_exchange *x, uint64_t step,
                              size_t next)
{
    schedule *c = passes->at[PASS_SCHEDULE];
    sync_pass *pass = passes->at[PASS_CURRENT];
    const size_t bytes = swap_pass(passes, x, NULL);
    size_t capacity = passes->bytes[PASS_PARKED];

    next = tally_min(next, (bytes > LARGE_BYTES ? MAX_LARGE_STATES : MAX_STATES) - 1);
    if (next == c->current) return TALLY_OK;
    const size_t needed = tally_max(capacity, tally_max(next, c->current) * bytes);

    TALLY_TRY(tally_array_reserve(&passes->at[PASS_PARKED], &capacity, needed, 1));
    passes->bytes[PASS_PARKED] = needed;
    unsigned char *parked = passes->at[PASS_PARKED];

    /* Pass 0 is parked in the place of the current one.  A parked pass counts the steps that it has seen. */
    pass->lag = step - pass->lag;
    if (c->current) swap_pass(passes, x, parked + (c->current - 1U) * bytes);
    if (next) swap_pass(passes, x, parked + (next - 1) * bytes);
    pass->lag = step - pass->lag;
    c->current = (uint8_t)next;
    return TALLY_OK;
}

tally_status sync_passes_select(tally_state *passes, tally_exchange *x, uint64_t step,
                                bool accumulates)
{
    if (!passes->count) return TALLY_OK;
    const schedule *c = passes->at[PASS_SCHEDULE];
    const size_t length = expected_length(c),
                 first = length == c->first_length ? 0 : c->first_length;
    const bool is_unexpected =
        c->passes == length && length < UINT8_MAX && !accumulates;

    for (size_t pass = 0; is_unexpected && pass < length; pass++) {
        TALLY_TRY(switch_to(passes, x, step, first + pass));
        for (size_t k = 0; k < x->state.count; k++)
            if (x->state.slots[k].extent == TALLY_EACH_WEIGHT)
                memset(x->state.at[k], 0, x->state.bytes[k]);
    }
    return switch_to(passes, x, step,
                     first + (length ? tally_min(c->passes, length - 1) : c->passes));
}

void sync_passes_clear(tally_state *passes, tally_exchange *x, uint64_t step)
{
    for (size_t k = 0; k < x->state.count; k++)
        memset(x->state.at[k], 0, x->state.bytes[k]);
    memset(passes->at[PASS_MAGNITUDES], 0, passes->bytes[PASS_MAGNITUDES]);
    ((sync_pass *)passes->at[PASS_CURRENT])->lag = step;
}

void sync_passes_note(tally_state *passes, sync_event event)
{
    if (!passes->count) return;
    schedule *c = passes->at[PASS_SCHEDULE];

    c->has_steps |= event == SYNC_STEP;
    if (!c->has_steps) return;
    c->has_overflowed |= event == SYNC_OVERFLOW;
    if ((event == SYNC_PASS || event == SYNC_OVERFLOW) && c->passes < UINT8_MAX)
        c->passes++;
    /* The step after an overflow is skipped, and that after a state was saved is not reported. */
    const bool may_be_missed = c->has_overflowed || event == SYNC_RESTORED;

    if (!c->passes ||
        !(event == SYNC_STEP || (may_be_missed && c->passes >= expected_length(c))))
        return;
    memmove(c->lengths + 1, c->lengths, HISTORY - 1);
    c->lengths[0] = c->passes;
    if (!c->first_length) c->first_length = c->passes;
    c->passes = c->has_overflowed = 0;
}
