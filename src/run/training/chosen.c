/* chosen.c — the model that validation has chosen, with which a run ends.
 *
 * Early stopping (checkpoint/best.c) or the cycles of a schedule (cycles.c) decide which one that is.
 * Once it is adopted, tally_policy_weights returns it, so it is what the run scores and leaves in run->w. */

#include "run/training/chosen.h"

#include "comm/comm.h"
#include "model/buffers.h"
#include "run/checkpoint/policy.h"
#include "run/internals.h"
#include "run/rows/sharded_table.h"
#include "train/trainer.h"

#include <stdlib.h>
#include <string.h>

static const tally_slot slots[] = {
    {"weights", TALLY_SHARED, TALLY_EACH_WEIGHT},
    TALLY_END
};

static chosen_model *chosen_of(const tally_run *run)
{
    return &run_internals_of(run)->chosen;
}

static size_t buffer_bytes(const tally_run *run)
{
    return run->f->kept.length * sizeof(tally_real);
}

tally_status chosen_open(tally_run *run, tally_state *state)
{
    chosen_model *m = chosen_of(run);

    if (m->state) return TALLY_OK;
    if (!state) TALLY_TRY(tally_state_open(&m->own, slots, &run->f->layout));
    m->state = state ? state : &m->own;
    TALLY_TRY(run_shard_slot(run, m->state, 0));
    return buffer_bytes(run) ? tally_buffers_allocate(run->f, &m->buffers) : TALLY_OK;
}

void chosen_close(tally_run *run)
{
    if (!run->internals) return;
    tally_state_close(&chosen_of(run)->own);
    free(chosen_of(run)->buffers);
}

/* An asynchronous trainer has moved on, but run->w is still what was validated. */
tally_status chosen_keep(tally_run *run)
{
    const chosen_model *m = chosen_of(run);
    tally_real *w = run->w;

    if (run_has_sharded_table(run)) {
        if (m->buffers) tally_buffers_save(run->f, m->buffers);
        return run_copy_shard(run, false);
    }
    if (!tally_trainer_has(run->trainer, TALLY_LOSES_RANKS))
        TALLY_TRY(tally_policy_weights(run, NULL, &w));
    memcpy(m->state->at[0], w, m->state->bytes[0]);
    if (m->buffers) memcpy(m->buffers, run->learner->buffers.mean, buffer_bytes(run));
    return TALLY_OK;
}

static tally_status read_copy(tally_run *run, const char *checkpoint)
{
    const chosen_model *m = chosen_of(run);
    tally_part parts[TALLY_POLICY_PARTS];
    tally_checkpoint what = tally_policy_describe(run, parts);

    what.w = m->state->at[0];
    what.buffers = m->buffers;
    what.lent = false;
    what.part_count = 0;
    return tally_folder_weights(checkpoint, &what, NULL, 0);
}

/* Other hosts may lack the checkpoint, so only the ranks of a divided model all read it. */
tally_status chosen_read(tally_run *run, const char *checkpoint)
{
    const chosen_model *m = chosen_of(run);
    const bool is_divided = run_pipeline_of(run) || run_has_sharded_table(run);

    TALLY_TRY(tally_agree(run->crew, chosen_open(run, NULL)));
    TALLY_TRY(tally_agree(run->crew, is_divided || run->crew->rank == 0
                                         ? read_copy(run, checkpoint)
                                         : TALLY_OK));
    if (run_has_sharded_table(run)) return run_copy_shard(run, false);
    if (is_divided) return TALLY_OK;
    TALLY_TRY(comm_broadcast(run->crew, 0, m->state->at[0], m->state->bytes[0]));
    return m->buffers ? comm_broadcast(run->crew, 0, m->buffers, buffer_bytes(run))
                      : TALLY_OK;
}

tally_status chosen_adopt(tally_run *run)
{
    chosen_of(run)->end_step = run->step;
    return run_has_sharded_table(run) ? run_copy_shard(run, true) : TALLY_OK;
}
