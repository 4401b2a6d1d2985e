/* shard.c — one server's part of a model with a table, and its optimizer.
 *
 * An update takes as many pushes as there are workers, from whichever send them.  It then has
 * the batch size of a synchronous step, and its mean staleness does not grow with the workers.
 * Nguyen et al., Federated Learning with Buffered Asynchronous Aggregation, 2022,
 * arXiv:2106.06639. */

#include "train/other/row_server/shard.h"

#include "base/scalar.h"
#include "comm/collective/in_order.h"
#include "model/sparse/working_set.h"
#include "optim/optimizer/rule.h"
#include "optim/rows/row_update.h"

#include <string.h>

tally_span table_shard_slice(const table_shard *s, size_t server)
{
    return tally_shard(s->dense_length, (int)server, (int)s->servers);
}

static size_t own_table_length(const table_shard *s)
{
    return s->layout.tensors->span.count;
}

static tally_status lay_out(table_shard *s, const tally_layout *model, size_t rows)
{
    const size_t shape[] = {rows, s->width};

    for (size_t i = 0; i < model->count; i++) {
        const tally_tensor *t = &model->tensors[i];

        TALLY_TRY(tally_layout_add(&s->layout, t->name, t->kind, t->dimensions,
                                   i ? t->shape : shape));
        s->layout.tensors[i].decays = t->decays;
    }
    s->slice = table_shard_slice(s, s->server);
    s->slice.first += own_table_length(s);
    return TALLY_OK;
}

tally_status table_shard_open(table_shard *s, const tally_layout *model,
                              const char *rule)
{
    const tally_tensor *table = model->tensors;
    const size_t rows = tally_divide_up(table->shape[0], s->servers);

    s->sum.width = s->width = table->shape[1];
    s->table_length = table->span.count;
    s->dense_length = model->length - s->table_length;
    TALLY_TRY(lay_out(s, model, rows));
    s->w = tally_arena_allocate(&s->arena, s->layout.length, sizeof *s->w);
    s->position = tally_arena_allocate(&s->arena, rows, sizeof *s->position);
    s->dense_sum =
        tally_arena_allocate(&s->arena, s->slice.count, sizeof *s->dense_sum);
    TALLY_TRY(tally_arena_check(&s->arena, "%zu rows of %s", rows, table->name));
    return tally_rule_open(&s->rule, rule, &s->layout);
}

void table_shard_close(table_shard *s)
{
    tally_rule_close(&s->rule);
    tally_row_set_close(&s->sum);
    tally_layout_close(&s->layout);
    tally_arena_free(&s->arena);
}

void table_shard_init(table_shard *s, const tally_objective *net, uint64_t seed,
                      const tally_real *dense)
{
    for (size_t row = s->server; row * s->width < s->table_length; row += s->servers)
        tally_net_init_rows(net, seed, row, 1, s->w + row / s->servers * s->width);
    table_shard_write(s, 0, (tally_span){s->table_length, s->dense_length}, dense);
}

/* ---- training ---- */

void table_shard_pull(const table_shard *s, const uint32_t *row, size_t count,
                      tally_real *values)
{
    tally_rows_gather(s->w, s->width, row, count, values);
    memcpy(values + count * s->width, s->w + s->slice.first,
           s->slice.count * sizeof *values);
}

tally_clip_size table_shard_measure(const table_shard *s)
{
    return tally_clip_measure_rows(s->clip, &s->sum, s->dense_sum, s->slice.count);
}

tally_status table_shard_update(table_shard *s, tally_clip_size whole)
{
    const uint64_t number = s->pushes / s->servers;
    const tally_step t = {number - s->optimizer_start,
                          tally_schedule_rate(s->schedule, number - 1)};
    const tally_view dense = {.values = s->dense_sum - s->slice.first};

    if (s->clip)
        s->norm = tally_clip_limit_rows(s->clip, whole, &s->sum, s->dense_sum,
                                        s->slice.count);
    TALLY_TRY(tally_rule_apply_rows(&s->rule, &t, &s->sum, s->w));
    if (s->slice.count)
        TALLY_TRY(tally_rule_apply(&s->rule, &t, s->slice, s->w, dense, NULL));
    for (size_t i = 0; i < s->sum.count; i++)
        s->position[s->sum.row[i]] = 0;
    s->sum.count = 0;
    s->is_full = false;
    memset(s->dense_sum, 0, s->slice.count * sizeof *s->dense_sum);
    return TALLY_OK;
}

tally_status table_shard_push(table_shard *s, const uint32_t *row, size_t count,
                              const tally_real *values)
{
    enum { AHEAD = 16 };

    tally_row_set *sum = &s->sum;
    size_t used = sum->count;

    TALLY_TRY(tally_row_set_resize(sum, used + count));
    for (size_t i = 0; i < count; i++, values += s->width) {
        uint32_t *position = &s->position[row[i]];

        if (i + AHEAD < count) __builtin_prefetch(&s->position[row[i + AHEAD]]);
        if (*position) {
            tally_add_to(sum->value + (*position - 1) * s->width, values, s->width);
            continue;
        }
        memcpy(sum->value + used * s->width, values, s->width * sizeof *values);
        sum->row[used++] = row[i];
        *position = (uint32_t)used;
    }
    sum->count = used;
    tally_add_to(s->dense_sum, values, s->slice.count);
    s->is_full = ++s->pushes % s->servers == 0;
    return TALLY_OK;
}

/* ---- the flat vectors of the whole model ---- */

tally_real *table_shard_vector(const table_shard *s, size_t vector)
{
    if (vector > s->rule.state.count) return s->copy;
    return vector ? s->rule.state.at[vector - 1] : s->w;
}

tally_span table_shard_next(const table_shard *s, size_t server, tally_span *left)
{
    const size_t n = s->servers, row = left->first / s->width,
                 end = left->first + left->count;
    tally_span own = {(row + (server + n - row % n) % n) * s->width, s->width};

    if (own.first >= s->table_length) {
        own = table_shard_slice(s, server);
        own.first += s->table_length;
    }
    const size_t from = tally_max(own.first, left->first),
                 to = tally_min(own.first + own.count, end);

    if (from >= to) return (tally_span){0};
    *left = (tally_span){to, end - to};
    return (tally_span){from, to - from};
}

size_t table_shard_locate(const table_shard *s, size_t i)
{
    if (i >= s->table_length) return i - s->table_length + own_table_length(s);
    return i / s->width / s->servers * s->width + i % s->width;
}

void table_shard_write(table_shard *s, size_t vector, tally_span span,
                       const tally_real *values)
{
    for (tally_span left = span, p; (p = table_shard_next(s, s->server, &left)).count;)
        memcpy(table_shard_vector(s, vector) + table_shard_locate(s, p.first),
               values + (p.first - span.first), p.count * sizeof *values);
}
