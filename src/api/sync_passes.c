/* sync_passes.c — the error feedback of each backward pass between two optimizer steps.
 *
 * A program may apply, copy or discard the result of a pass, and usually does the same in each
 * iteration.  A residual that returns only to the pass that left it shares the fate of that pass,
 * whatever it is.  The exchange has the state of one pass, and the others are parked.
 *
 * A group is a pass and those that accumulate into its gradient.  Passes of one group share a state
 * where there are too few.  The length of an iteration is its number of groups.
 *
 * Where that length varies with a period, as in a GAN with several steps of the critic, iterations
 * of another length than the first have further states.  A group that the period does not explain
 * shows that those before it may not be the usual ones, so their residuals are dropped, and the
 * states are used from the first again.  Until an optimizer has stepped, all passes share one state. */

#include "api/sync_passes.h"

#include "base/allocation.h"
#include "base/scalar.h"

#include <stdlib.h>
#include <string.h>

/* The last state serves all further groups. */
enum { MAX_STATES = 8, MAX_LARGE_STATES = 3, LARGE_BYTES = 1 << 28, HISTORY = 64 };

typedef struct schedule {
    uint8_t lengths[HISTORY]; /* the groups before each step, latest first; 0: none */
    uint8_t first_length, groups, current, has_steps, has_overflowed;
    uint8_t passes,
        usual_passes;    /* of the latest group, and of that before the last step */
    uint8_t accumulates; /* the next pass continues the latest group */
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

/* Swaps the whole state of a pass with `other`, unless that is NULL.  Returns its bytes.  Zeros are a
 * valid state. */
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

static size_t max_states(tally_state *passes, tally_exchange *x)
{
    return swap_pass(passes, x, NULL) > LARGE_BYTES ? MAX_LARGE_STATES : MAX_STATES;
}

/* The groups have the first states, their second passes the next ones, and so on. */
static size_t state_of(const schedule *c, size_t group, size_t pass, size_t states)
{
    const size_t length = expected_length(c);
    size_t other = 0;

    if (!length) return tally_min(group, states - 1);
    for (size_t k = 0; k < HISTORY; k++)
        if (c->lengths[k] != c->first_length) other = tally_max(other, c->lengths[k]);
    const size_t stride = c->first_length + other,
                 offset = length == c->first_length ? 0 : c->first_length,
                 first = tally_min(offset + group % length, states - 1);

    return first + stride * tally_min(pass, (states - 1 - first) / stride);
}

static tally_status switch_to(tally_state *passes, tally_exchange *x,
                              device_state *placed, uint64_t step, size_t next)
{
    schedule *c = passes->at[PASS_SCHEDULE];
    sync_pass *pass = passes->at[PASS_CURRENT];
    const size_t bytes = swap_pass(passes, x, NULL);
    size_t capacity = passes->bytes[PASS_PARKED];

    if (next == c->current) return TALLY_OK;
    TALLY_TRY(device_state_fetch(placed));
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

tally_status sync_passes_select(tally_state *passes, tally_exchange *x,
                                device_state *placed, uint64_t step)
{
    if (!passes->count) return TALLY_OK;
    const schedule *c = passes->at[PASS_SCHEDULE];
    const size_t length = expected_length(c), states = max_states(passes, x);

    if (c->accumulates)
        return switch_to(passes, x, placed, step,
                         state_of(c, c->groups - 1U, c->passes, states));
    const bool is_unexpected = c->groups == length && length < UINT8_MAX;

    for (size_t i = 0; is_unexpected && i < length * c->passes; i++) {
        TALLY_TRY(switch_to(passes, x, placed, step,
                            state_of(c, i % length, i / length, states)));
        TALLY_TRY(device_state_fetch(placed));
        for (size_t k = 0; k < x->state.count; k++)
            if (x->state.slots[k].extent == TALLY_EACH_WEIGHT)
                memset(x->state.at[k], 0, x->state.bytes[k]);
    }
    return switch_to(passes, x, placed, step, state_of(c, c->groups, 0, states));
}

size_t sync_passes_current(const tally_state *passes)
{
    return passes->count ? ((const schedule *)passes->at[PASS_SCHEDULE])->current : 0;
}

tally_status sync_passes_clear(tally_state *passes, tally_exchange *x,
                               device_state *placed, uint64_t step)
{
    TALLY_TRY(device_state_fetch(placed));
    for (size_t k = 0; k < x->state.count; k++)
        memset(x->state.at[k], 0, x->state.bytes[k]);
    memset(passes->at[PASS_MAGNITUDES], 0, passes->bytes[PASS_MAGNITUDES]);
    ((sync_pass *)passes->at[PASS_CURRENT])->lag = step;
    return TALLY_OK;
}

/* The passes of the first iteration share a state, but are no evidence of its usual magnitude. */
static void count_as_one_pass(tally_state *passes)
{
    sync_pass *pass = passes->at[PASS_CURRENT];

    pass->age = pass->age > 0;
    for (size_t i = 0; i < passes->bytes[PASS_MAGNITUDES] / sizeof(tally_real); i++)
        pass->levels[i].age = pass->levels[i].age > 0;
}

void sync_passes_note(tally_state *passes, sync_event event)
{
    if (!passes->count) return;
    schedule *c = passes->at[PASS_SCHEDULE];
    const bool accumulates = c->accumulates;

    c->accumulates = event == SYNC_ACCUMULATION && c->groups;
    if (event == SYNC_STEP && !c->has_steps) count_as_one_pass(passes);
    c->has_steps |= event == SYNC_STEP;
    if (!c->has_steps || event == SYNC_ACCUMULATION || event == SYNC_NOTHING_SENT)
        return;
    c->has_overflowed |= event == SYNC_OVERFLOW;
    if (event == SYNC_PASS || event == SYNC_OVERFLOW) {
        if (!accumulates && c->groups < UINT8_MAX) c->groups++;
        if (!accumulates) c->passes = 0;
        if (c->passes < UINT8_MAX) c->passes++;
    }
    /* The step after an overflow is skipped, and that after a state was saved is not reported. */
    const bool is_missed = (c->has_overflowed || event == SYNC_RESTORED) &&
                           c->groups >= expected_length(c) &&
                           c->passes >= c->usual_passes;

    if (!c->groups || !(event == SYNC_STEP || is_missed)) return;
    memmove(c->lengths + 1, c->lengths, HISTORY - 1);
    c->lengths[0] = c->groups;
    if (!c->first_length) c->first_length = c->groups;
    c->usual_passes = c->passes;
    c->groups = c->passes = c->has_overflowed = 0;
}
