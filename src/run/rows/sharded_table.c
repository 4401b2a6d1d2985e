/* sharded_table.c — a run whose table is on row servers. */

#include "run/rows/sharded_table.h"

#include "base/declaration.h"
#include "base/system/memory.h"
#include "comm/comm.h"
#include "model/net.h"
#include "run/checkpoint/split/remote.h"
#include "train/other/row_server/model.h"

#include <stdlib.h>
#include <string.h>

/* A program may have closed its own objective already. */
static served_model *model_of(const tally_run *run)
{
    return run->objective ? NULL : served_model_of(run->f);
}

bool run_has_sharded_table(const tally_run *run)
{
    return model_of(run) != NULL;
}

static tally_status check_memory(const tally_run *run, const tally_tensor *table)
{
    const tally_about *rule = tally_spec_member(&tally_rule_family, run->options->rule);
    const double weights = (double)table->span.count;
    double vectors = 1;

    for (const tally_slot *slot = rule->slots; slot && slot->name; slot++)
        vectors += slot->extent == TALLY_EACH_WEIGHT;
    return tally_memory_check(
        vectors * weights / run->comm->size * sizeof(tally_real),
        "1 / %d of the table's %.1f million weights and their optimizer state",
        run->comm->size, 1e-6 * weights);
}

tally_status run_open_sharded_table(tally_run *run, const char *rule)
{
    if (run->like || !tally_provides(&run->trainer->about, NULL, "sharded_table"))
        return TALLY_OK;
    const tally_tensor *table = tally_net_table(run->f);
    served_model *m;

    if (!table)
        return TALLY_FAIL(
            OPTION,
            "trainer %s needs a model whose first layer is an embedding bag; add --model.sparse true, or use --trainer server",
            run->trainer->about.name);
    TALLY_TRY(check_memory(run, table));
    const tally_status status = served_model_open(&m, run->f, run->comm, rule);

    if (m) run->f = &m->f;
    return status;
}

void run_close_sharded_table(tally_run *run)
{
    if (!model_of(run)) return;
    served_model_close(model_of(run));
    run->f = &run->net;
}

tally_status run_start_sharded_table(tally_run *run)
{
    served_model *m = model_of(run);

    if (!m) return TALLY_OK;
    m->service.shard.schedule = &run->schedule;
    TALLY_TRY(tally_agree(run->comm, row_service_start(&m->service)));
    return tally_agree(run->comm, served_model_read_dense(m, run->w));
}

/* ---- checkpoints ---- */

static tally_status read_span(void *service, size_t vector, tally_span span,
                              tally_real *values)
{
    return row_client_read(service, vector, span, values);
}

static void write_span(void *service, size_t vector, tally_span span,
                       const tally_real *values)
{
    table_shard_write(&((row_service *)service)->shard, vector, span, values);
}

void run_describe_sharded_table(const tally_run *run, tally_checkpoint *what,
                                tally_part *rule)
{
    static const remote_vectors ops = {read_span, write_span};
    served_model *m = model_of(run);

    if (!m) return;
    what->layout = &run->net.layout;
    what->remote = (tally_remote){&ops, &m->service};
    rule->state = &m->state;
}

void run_keep_shard(tally_run *run, const tally_real *whole)
{
    table_shard *s = &served_model_of(run->f)->service.shard;

    table_shard_write(s, 0, (tally_span){0, run->net.layout.length}, whole);
    memcpy(run->w, whole + s->table_length, s->dense_length * sizeof *whole);
}

tally_status run_shard_slot(tally_run *run, tally_state *state, size_t slot)
{
    served_model *m = model_of(run);

    if (!m) return TALLY_OK;
    table_shard *s = &m->service.shard;

    free(state->at[slot]);
    state->at[slot] = NULL;
    state->bytes[slot] = run->net.layout.length * sizeof *s->w;
    s->copy = tally_arena_allocate(&s->arena, s->layout.length, sizeof *s->copy);
    return tally_arena_check(&s->arena, "a copy of the table's shard");
}

tally_status run_copy_shard(tally_run *run, bool restores)
{
    served_model *m = served_model_of(run->f);
    table_shard *s = &m->service.shard;

    memcpy(restores ? s->w : s->copy, restores ? s->copy : s->w,
           s->layout.length * sizeof *s->w);
    TALLY_TRY(comm_barrier(run->comm));
    return tally_agree(run->comm, served_model_read_dense(m, run->w));
}

/* ---- results ---- */

tally_status run_logits(tally_run *run, tally_samples s, tally_real *logits)
{
    if (model_of(run))
        return served_model_evaluate(model_of(run), run->w, s, logits,
                                     &(tally_score){0});
    return tally_net_outputs(&run->net, run->w, s, tally_net_of(&run->net)->count,
                             logits);
}

uint64_t run_hash_of_shards(const tally_run *run)
{
    return served_model_of(run->f)->hash;
}
