/* signature.c — validation of a call's arguments, and its description in messages. */

#include "comm/process_group/signature.h"

#include "base/text.h"
#include "comm/process_group/reduction.h"

typedef enum arity { NONE, ONE, PER_RANK, PER_RANK_ON_ROOT } arity;

static const struct {
    const char *name;
    arity inputs, outputs;
    bool reduces, has_root;
} kinds[TALLY_PG_KINDS] = {
    [TALLY_PG_BARRIER] = {"barrier",        NONE,             NONE,             false, false},
    [TALLY_PG_BROADCAST] = {"broadcast",      NONE,             ONE,              false, true },
    [TALLY_PG_ALL_REDUCE] = {"all_reduce",     NONE,             ONE,              true,  false},
    [TALLY_PG_REDUCE] = {"reduce",         NONE,             ONE,              true,  true },
    [TALLY_PG_REDUCE_SCATTER] = {"reduce_scatter", PER_RANK,         ONE,              true,  false},
    [TALLY_PG_ALL_GATHER] = {"all_gather",     ONE,              PER_RANK,         false, false},
    [TALLY_PG_GATHER] = {"gather",         ONE,              PER_RANK_ON_ROOT, false, true },
    [TALLY_PG_SCATTER] = {"scatter",        PER_RANK_ON_ROOT, ONE,              false, true },
    [TALLY_PG_ALL_TO_ALL] = {"all_to_all",     PER_RANK,         PER_RANK,         false, false},
    [TALLY_PG_SEND] = {"send",           ONE,              NONE,             false, false},
    [TALLY_PG_RECEIVE] = {"recv",           NONE,             ONE,              false, false},
};

static const char *const reductions[TALLY_PG_REDUCTIONS] = {
    "SUM", "AVG", "PRODUCT", "MIN", "MAX", "BAND", "BOR", "BXOR"};

const char *tally_pg_kind_name(tally_pg_kind kind)
{
    return kinds[kind].name;
}

void tally_pg_signature_print(const tally_pg_signature *s,
                              char text[TALLY_PG_SIGNATURE_TEXT])
{
    const size_t capacity = TALLY_PG_SIGNATURE_TEXT;
    const tally_pg_dtype dtype = (tally_pg_dtype)s->dtype;
    uint64_t count = s->bytes / tally_pg_dtype_size(dtype);
    size_t used = 0;

    tally_text_append(text, capacity, &used, "%s", kinds[s->kind].name);
    if (kinds[s->kind].reduces)
        tally_text_append(text, capacity, &used, " (%s)", reductions[s->reduction]);
    if (count)
        tally_text_append(text, capacity, &used, " of %llu %s value%s",
                          (unsigned long long)count, tally_pg_dtype_name(dtype),
                          tally_text_plural(count));
    else if (dtype != TALLY_PG_BYTES)
        tally_text_append(text, capacity, &used, " of %s values",
                          tally_pg_dtype_name(dtype));
    if (kinds[s->kind].has_root)
        tally_text_append(text, capacity, &used, " with root %d", s->root);
    if (!s->is_collective)
        tally_text_append(text, capacity, &used, " with tag %lld", (long long)s->key);
}

static int count_of(arity a, bool is_root, int size)
{
    if (a == PER_RANK_ON_ROOT) return is_root ? size : 0;
    return a == PER_RANK ? size : a == ONE;
}

static tally_status check_reduction(const tally_pg_call *call,
                                    const tally_pg_buffer *output)
{
    const char *name = kinds[call->kind].name;

    if (call->dtype == TALLY_PG_BYTES ||
        (call->reduction >= TALLY_PG_BAND && call->dtype < TALLY_PG_INT8) ||
        (call->reduction == TALLY_PG_AVG && call->dtype == TALLY_PG_BOOL))
        return TALLY_FAIL(OPTION, "%s: %s is not defined for %s values", name,
                          reductions[call->reduction],
                          tally_pg_dtype_name(call->dtype));
    if (output->bytes % tally_pg_dtype_size(call->dtype))
        return TALLY_FAIL(OPTION, "%s: %zu bytes are not a whole number of %s values",
                          name, output->bytes, tally_pg_dtype_name(call->dtype));
    return TALLY_OK;
}

tally_status tally_pg_call_check(const tally_pg_call *call,
                                 const tally_pg_buffer *inputs,
                                 const tally_pg_buffer *outputs, int rank, int size)
{
    if ((unsigned)call->kind >= TALLY_PG_KINDS ||
        (unsigned)call->dtype >= TALLY_PG_DTYPES ||
        (unsigned)call->reduction >= TALLY_PG_REDUCTIONS)
        return TALLY_FAIL(OPTION, "the kind, dtype or reduction of a call is unknown");
    const char *name = kinds[call->kind].name;
    int in = count_of(kinds[call->kind].inputs, call->peer == rank, size);
    int out = count_of(kinds[call->kind].outputs, call->peer == rank, size);

    if (call->peer < (call->kind == TALLY_PG_RECEIVE ? TALLY_ANY : 0) ||
        call->peer >= size)
        return TALLY_FAIL(OPTION, "%s: there is no rank %d in a group of %d", name,
                          call->peer, size);
    if (call->input_count != in || call->output_count != out)
        return TALLY_FAIL(
            OPTION, "%s: expected %d input%s and %d output%s, got %d and %d", name, in,
            tally_text_plural((uint64_t)in), out, tally_text_plural((uint64_t)out),
            call->input_count, call->output_count);
    if (in && out &&
        inputs[in > 1 ? rank : 0].bytes != outputs[out > 1 ? rank : 0].bytes)
        return TALLY_FAIL(
            OPTION, "%s: this rank's input has %zu bytes, but its output %zu", name,
            inputs[in > 1 ? rank : 0].bytes, outputs[out > 1 ? rank : 0].bytes);
    return kinds[call->kind].reduces ? check_reduction(call, outputs) : TALLY_OK;
}
