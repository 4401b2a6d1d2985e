/* pipeline.c — p goes down a cut and q goes up, as values or as codes of the grid or of changes.
 *
 * Per iteration and cut exactly n n_l (b_p + b_q) / 8 bytes, b = 8 sizeof(tally_real)
 * or the bits of a code (the last byte of a message is full).  Nothing else crosses:
 * both sides of a cut know p and q, so each applies u += rho (p - q) itself, to the
 * same bits.  A value on the grid comes back as the same value.
 *
 * The codes of a change are made by the update, in changes.c, and add a range per row.
 *
 * A message is under way from its sending until its sender notices that it has left.
 * That time is hidden while this rank computes, and exposed while it waits. */

#include "base/scalar.h"
#include "comm/monitor/trace.h"
#include "train/admm/admm.h"

#include <assert.h>

size_t admm_find_peers(const admm *a, int group, size_t bytes,
                       admm_peer peers[ADMM_PEERS_MAX])
{
    const tally_span team = admm_group_ranks(a->comm->size, a->groups, group);

    if (team.count == (size_t)a->team_size) {
        peers[0] = (admm_peer){
            tally_nodes_rank_at(a->rank_order, (int)team.first + a->member), 0, bytes};
        return 1;
    }
    const tally_span own = tally_shard(a->total, a->member, a->team_size);
    const size_t row_bytes = bytes / own.count;
    size_t count = 0;

    for (int member = 0; member < (int)team.count; member++) {
        const tally_span rows = tally_shard(a->total, member, (int)team.count);
        const size_t first = tally_max(rows.first, own.first),
                     end = tally_min(rows.first + rows.count, own.first + own.count);

        if (first >= end) continue;
        assert(count < ADMM_PEERS_MAX);
        peers[count++] =
            (admm_peer){tally_nodes_rank_at(a->rank_order, (int)team.first + member),
                        (first - own.first) * row_bytes, (end - first) * row_bytes};
    }
    return count;
}

bool admm_is_under_way(const admm_wire *wire)
{
    for (int i = 0; i < ADMM_PEERS_MAX; i++)
        if (pipeline_message_is_under_way(&wire->messages[i])) return true;
    return false;
}

/* Adds up the time since the last look. */
static void look(admm *a, bool waited)
{
    double now = tally_now(a->comm);
    bool sending = admm_is_under_way(&a->p_down) || admm_is_under_way(&a->q_up);

    if (waited)
        a->exposed += now - a->seen;
    else if (sending)
        a->hidden += now - a->seen;
    a->seen = now;
}

static tally_status wait_for(admm *a, admm_wire *wire)
{
    look(a, false);
    double begin = a->seen;
    for (int i = 0; i < ADMM_PEERS_MAX; i++)
        TALLY_TRY(pipeline_message_wait(&wire->messages[i]));
    look(a, true);
    tally_trace_interrupt(a->comm->trace, "wait", begin, a->seen);
    a->spent.wait += a->seen - begin;
    return TALLY_OK;
}

void admm_begin_looking(admm *a)
{
    a->seen = tally_now(a->comm);
}

/* Layer 1 has the first weights. */
void admm_solve_for(const admm *a, const char *unknowns, const admm_layer *l)
{
    tally_trace_do(a->comm, unknowns);
    if (l) tally_trace_about(a->comm->trace, (size_t)(l->w - a->layers[0].w));
}

tally_status admm_poll(admm *a)
{
    look(a, false);
    return tally_poll(a->comm);
}

static size_t max_bytes(const admm *a, const admm_wire *wire, size_t count)
{
    const stage_quantizer changes = admm_quantizer(a->o, a->n, count / a->n);

    if (a->o->quantize == ADMM_CHANGE) return stage_quantizer_bytes(&changes);
    return wire->codes ? tally_codec_bound(&a->grid, count)
                       : count * sizeof(tally_real);
}

tally_status admm_send(admm *a, admm_wire *wire, int to, int tag, const tally_real *v,
                       size_t count)
{
    size_t bytes = max_bytes(a, wire, count);
    const void *p = wire->codes ? wire->codes : v;

    look(a, false);
    double begin = a->seen;
    if (wire->codes && a->o->quantize != ADMM_CHANGE) {
        tally_piece piece = {.count = count};

        TALLY_TRY(tally_codec_encode(&a->grid, piece, v, wire->codes, &bytes));
    }
    admm_peer peers[ADMM_PEERS_MAX];
    const size_t n = admm_find_peers(a, to, max_bytes(a, wire, count), peers);

    for (size_t i = 0; i < n; i++)
        TALLY_TRY(pipeline_message_send(&wire->messages[i], a->comm, peers[i].rank, tag,
                                        (const char *)p + peers[i].first,
                                        tally_min(bytes, peers[i].bytes),
                                        peers[i].bytes));
    double end = tally_now(a->comm);
    tally_trace_interrupt(a->comm->trace, "encode", begin, end);
    a->spent.encode += end - begin;
    return TALLY_OK;
}

tally_status admm_await(admm *a, admm_wire *wire, int from, int tag, tally_real *v,
                        size_t count)
{
    char *p = wire->codes ? wire->codes : v;
    admm_peer peers[ADMM_PEERS_MAX];
    const size_t n = admm_find_peers(a, from, max_bytes(a, wire, count), peers);

    for (size_t i = 0; i < n; i++)
        TALLY_TRY(pipeline_message_receive(&wire->messages[i], a->comm, peers[i].rank,
                                           tag, p + peers[i].first, peers[i].bytes));
    return TALLY_OK;
}

tally_status admm_sent(admm *a, admm_wire *wire)
{
    return admm_is_under_way(wire) ? wait_for(a, wire) : TALLY_OK;
}

tally_status admm_arrive(admm *a, admm_wire *wire, tally_real *v, size_t count)
{
    TALLY_TRY(wait_for(a, wire));
    if (!wire->codes || !v) return TALLY_OK;
    double begin = a->seen;
    const stage_quantizer changes = admm_quantizer(a->o, a->n, count / a->n);

    if (a->o->quantize == ADMM_CHANGE)
        stage_dequantize(&changes, wire->codes, v, v);
    else
        TALLY_TRY(tally_codec_decode(&a->grid, (tally_piece){.count = count},
                                     wire->codes,
                                     pipeline_message_bytes(wire->messages), v));
    double end = tally_now(a->comm);
    tally_trace_interrupt(a->comm->trace, "decode", begin, end);
    a->spent.decode += end - begin;
    return TALLY_OK;
}
