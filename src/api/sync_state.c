/* sync_state.c — the state of an exchange, for the checkpoint of a program that owns its training loop. */

#include "api/program_state.h"
#include "api/sync.h"
#include "parallel/exchange/exchange.h"
#include "parallel/exchange/levels.h"
#include "parallel/plugin/state.h"

static tally_status describe_state(tally_sync *s, tally_program_state *state)
{
    static const char what[] = "the state of the exchange";

    if (!s->opened)
        return TALLY_FAIL(OPTION, "%s is available only after tally_sync_open", what);
    if (s->in_step)
        return TALLY_FAIL(OPTION, "%s is available only between steps", what);
    const tally_status fetched = device_state_fetch(&s->on_device.state);

    if (fetched) return s->failure = fetched;
    *state = (tally_program_state){
        .what = what,
        .run = &s->settings,
        .parts = {{"exchange", &s->exchange.state},
                  {"aggregate", &s->exchange.aggregator.state},
                  {PLUGIN_PART, plugin_state_of(&s->exchange)},
                  {"passes", &s->passes},
                  {ZERO_MASK_PART, &s->zeros.state}},
        .part_count = 5,
        .metadata = { "format", "tally exchange 1", "exchange", s->options->exchange,
                  "codec", s->options->codec, "layout", state->layout, "ranks",
                  state->ranks, "rank", state->rank}
    };
    tally_program_state_identify(state, &s->layout, s->comm);
    return TALLY_OK;
}

tally_status tally_sync_save(tally_sync *s, void **bytes, size_t *size)
{
    tally_program_state state;

    TALLY_TRY(describe_state(s, &state));
    return tally_program_state_save(&state, s->step, bytes, size);
}

/* The stored state may have parked any number of passes. */
static tally_status restore_arrays(tally_sync *s, const tally_program_state *state,
                                   const void *bytes, size_t size)
{
    TALLY_SCOPED_SAFETENSORS file = {0};

    TALLY_TRY(tally_safetensors_parse(&file, state->what, bytes, size));
    const tally_array *parked = tally_safetensors_find(&file, "passes.parked");
    const tally_array *history = tally_safetensors_find(&file, ZERO_MASK_ARRAY);
    tally_state passes = s->passes, zeros = s->zeros.state;

    s->zeros.state = (tally_state){0};
    tally_status status = sync_passes_open(
        &s->passes, &s->exchange, parked ? parked->bytes / sizeof(tally_real) : 0);

    if (!status)
        status = zero_mask_open_state(&s->zeros, &s->zeros.state,
                                      history ? history->bytes : 0);
    if (!status)
        status = tally_program_state_restore(state, NULL, bytes, size, &s->step);
    tally_state_close(status ? &s->passes : &passes);
    tally_state_close(status ? &s->zeros.state : &zeros);
    if (status) {
        s->passes = passes;
        s->zeros.state = zeros;
        return status;
    }
    if (!history) zero_mask_assume_gradients(&s->zeros);
    s->zeros.is_verified = false;
    sync_passes_note(&s->passes, SYNC_RESTORED);
    return TALLY_OK;
}

tally_status tally_sync_restore(tally_sync *s, const void *bytes, size_t size)
{
    tally_program_state state = {0};
    bool has_changed;

    TALLY_TRY(describe_state(s, &state));
    s->gradient.had_no_rate = false;
    if (!bytes) {
        s->step = 0;
        s->has_agreed = false;
        return sync_open_exchange(s);
    }
    TALLY_TRY(tally_program_state_adopt(&state, NULL, bytes, size, &has_changed));
    if (has_changed) TALLY_TRY(sync_open_exchange(s));
    TALLY_TRY(describe_state(s, &state));
    exchange_note_restore(&s->exchange);
    return restore_arrays(s, &state, bytes, size);
}
