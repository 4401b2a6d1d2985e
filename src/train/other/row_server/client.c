/* client.c — pulls and pushes the rows of a working set. */

#include "train/other/row_server/client.h"

#include <stdlib.h>
#include <string.h>

static tally_status group_by_server(served_batch *b, uint32_t servers)
{
    const tally_row_set *rows = &b->set.rows;

    TALLY_TRY(tally_array_reserve(&b->position, &b->position_capacity, rows->count + 1,
                                  sizeof *b->position));
    TALLY_TRY(tally_array_reserve(&b->first, &b->first_capacity, servers + 2,
                                  sizeof *b->first));
    memset(b->first, 0, (servers + 2) * sizeof *b->first);
    for (size_t i = 0; i < rows->count; i++)
        b->first[rows->row[i] % servers + 2]++;
    for (size_t k = 2; k <= servers; k++)
        b->first[k] += b->first[k - 1];
    for (size_t i = 0; i < rows->count; i++)
        b->position[b->first[rows->row[i] % servers + 1]++] = (uint32_t)i;
    return TALLY_OK;
}

static size_t count_of(const served_batch *b, size_t server)
{
    return b->first[server + 1] - b->first[server];
}

/* Lists the rows of the link's peer, by their numbers in its shard. */
static tally_status begin_message(const served_batch *b, row_link *l, size_t values)
{
    const size_t count = count_of(b, (size_t)l->peer);
    const uint32_t *position = b->position + b->first[l->peer];
    const uint32_t servers = (uint32_t)l->comm->size;

    TALLY_TRY(row_buffer_begin(&l->out, count, values * sizeof(tally_real)));
    for (size_t i = 0; i < count; i++)
        l->out.message->row[i] = b->set.rows.row[position[i]] / servers;
    return TALLY_OK;
}

tally_status served_batch_request(served_batch *b, row_service *s, row_link_kind kind,
                                  const tally_objective *net, tally_samples samples)
{
    TALLY_TRY(tally_working_set_load(&b->set, net, samples));
    TALLY_TRY(group_by_server(b, (uint32_t)s->shard.servers));
    for (size_t k = 0; k < s->shard.servers; k++)
        TALLY_TRY(begin_message(b, &s->links[kind][k], 0));
    return row_service_send(s, kind);
}

tally_status served_batch_receive(served_batch *b, row_service *s, row_link_kind kind,
                                  tally_real *dense)
{
    const size_t width = s->shard.width;

    TALLY_TRY(row_service_await_replies(s, kind));
    for (size_t k = 0; k < s->shard.servers; k++) {
        row_message *m = s->replies[k];
        const tally_span slice = table_shard_slice(&s->shard, k);
        const size_t count = count_of(b, k);

        TALLY_TRY(row_coder_decode(&s->worker.reply, &m, count * width + slice.count,
                                   &s->worker.decoded));
        const tally_real *values = row_message_payload(m);

        tally_rows_scatter(values, width, b->position + b->first[k], count,
                           b->set.weights);
        if (dense)
            memcpy(dense + slice.first, values + count * width,
                   slice.count * sizeof *dense);
    }
    return TALLY_OK;
}

tally_status served_batch_push(const served_batch *b, row_service *s,
                               const tally_real *dense, uint64_t step,
                               tally_real *error)
{
    const size_t width = s->shard.width;
    row_feedback feedback = {.stride = s->shard.servers,
                             .rate = tally_schedule_rate(s->shard.schedule, step),
                             .decay = 1};

    TALLY_TRY(row_service_await_pushes(s, 0));
    for (size_t k = 0; k < s->shard.servers; k++) {
        row_link *l = &s->links[ROW_PUSH][k];
        const tally_span slice = table_shard_slice(&s->shard, k);
        const size_t count = count_of(b, k);

        TALLY_TRY(begin_message(b, l, count * width + slice.count));
        tally_real *values = row_message_payload(l->out.message);

        tally_rows_gather(b->set.rows.value, width, b->position + b->first[k], count,
                          values);
        memcpy(values + count * width, dense + slice.first,
               slice.count * sizeof *dense);
        if (error) {
            feedback.table = error + k * width;
            feedback.tail = error + s->shard.table_length + slice.first;
        }
        TALLY_TRY(row_coder_encode(&s->worker.push, &l->out, step, feedback));
    }
    return row_service_send(s, ROW_PUSH);
}

void served_batch_close(served_batch *b)
{
    tally_working_set_close(&b->set);
    free(b->position);
    free(b->first);
}

tally_status row_client_read(row_service *s, size_t vector, tally_span span,
                             tally_real *values)
{
    const row_span_query query = {vector, span};

    for (size_t k = 0; k < s->shard.servers; k++) {
        row_buffer *out = &s->links[ROW_QUERY][k].out;

        TALLY_TRY(row_buffer_begin(out, 0, sizeof query));
        memcpy(row_message_payload(out->message), &query, sizeof query);
    }
    TALLY_TRY(row_service_send(s, ROW_QUERY));
    TALLY_TRY(row_service_await_replies(s, ROW_QUERY));
    for (size_t k = 0; k < s->shard.servers; k++) {
        const tally_real *from = row_message_payload(s->replies[k]);

        for (tally_span left = span, p;
             (p = table_shard_next(&s->shard, k, &left)).count; from += p.count)
            memcpy(values + (p.first - span.first), from, p.count * sizeof *from);
    }
    return TALLY_OK;
}
