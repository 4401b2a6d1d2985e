/* boundary.c — the quantized messages that cross a layer boundary in one direction. */

#include "train/common/stages/boundary.h"

#include "comm/monitor/trace.h"

#include <string.h>

static bool is_remote(const stage_boundary *b)
{
    return b->peer != b->comm->rank;
}

static char *buffer_of(const stage_boundary *b, uint64_t i)
{
    return b->buffers + i % b->depth * stage_boundary_bytes(b);
}

/* Traces an activity that ends now, and returns its seconds.  Within a rank, quantization
 * counts as computation. */
static double record(const stage_boundary *b, const char *activity, double begin)
{
    if (!is_remote(b)) return 0;
    const double end = tally_now(b->comm);

    tally_trace_interrupt(b->comm->trace, activity, begin, end);
    return end - begin;
}

static tally_status wait_for(stage_boundary *b, uint64_t i)
{
    pipeline_message *m = &b->messages[i % b->depth];

    if (!pipeline_message_is_under_way(m)) return TALLY_OK;
    const double begin = tally_now(b->comm);

    TALLY_TRY(pipeline_message_wait(m));
    b->spent->wait += record(b, "wait", begin);
    return TALLY_OK;
}

size_t stage_boundary_bytes(const stage_boundary *b)
{
    return b->header_bytes + stage_quantizer_bytes(&b->quantizer);
}

tally_status stage_boundary_open(stage_boundary *b, tally_arena *arena)
{
    b->messages = tally_arena_allocate(arena, b->depth, sizeof *b->messages);
    b->buffers = tally_arena_allocate(arena, b->depth, stage_boundary_bytes(b));
    TALLY_TRY(tally_arena_check(arena, "%zu messages between layers", b->depth));
    for (size_t i = 0; is_remote(b) && i < b->depth; i++)
        TALLY_TRY(pipeline_message_open(&b->messages[i], b->comm));
    return TALLY_OK;
}

void stage_boundary_close(stage_boundary *b)
{
    for (size_t i = 0; b->messages && i < b->depth; i++)
        pipeline_message_close(&b->messages[i]);
    b->messages = NULL;
}

tally_status stage_boundary_send(stage_boundary *b, uint64_t i, const void *header,
                                 const tally_real *x, tally_real *base)
{
    const size_t bytes = stage_boundary_bytes(b);
    char *buffer = buffer_of(b, i), *codes = buffer + b->header_bytes;

    TALLY_TRY(wait_for(b, i));
    const double begin = tally_now(b->comm);

    if (b->header_bytes) memcpy(buffer, header, b->header_bytes);
    stage_quantize(&b->quantizer, i, x, base, codes);
    if (is_remote(b))
        TALLY_TRY(pipeline_message_send(&b->messages[i % b->depth], b->comm, b->peer,
                                        b->tag, buffer, bytes, bytes));
    if (base) stage_dequantize(&b->quantizer, codes, base, base);
    b->spent->encode += record(b, "encode", begin);
    return TALLY_OK;
}

tally_status stage_boundary_expect(stage_boundary *b, uint64_t i)
{
    if (!is_remote(b)) return TALLY_OK;
    return pipeline_message_receive(&b->messages[i % b->depth], b->comm, b->peer,
                                    b->tag, buffer_of(b, i), stage_boundary_bytes(b));
}

tally_status stage_boundary_receive(stage_boundary *b, uint64_t i, void *header,
                                    const tally_real *base, tally_real *x)
{
    const char *buffer = buffer_of(b, i);

    TALLY_TRY(wait_for(b, i));
    const double begin = tally_now(b->comm);

    if (b->header_bytes) memcpy(header, buffer, b->header_bytes);
    stage_dequantize(&b->quantizer, buffer + b->header_bytes, base, x);
    b->spent->decode += record(b, "decode", begin);
    return TALLY_OK;
}

tally_status stage_boundary_flush(stage_boundary *b)
{
    for (size_t i = 0; i < b->depth; i++)
        TALLY_TRY(wait_for(b, i));
    return TALLY_OK;
}
