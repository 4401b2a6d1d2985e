/* model.c — shares the stages' layers and calibrates the last one, only when the run looks at them.
 *
 * A trainer may first fit that layer anew.  The factor is fitted on the held-out samples, or else on training samples.  It multiplies W and b of the
 * last layer in the run's weights, so a saved model is an ordinary network.  Training continues from a copy
 * of the layer as trained, so no evaluation or checkpoint changes its bits. */

#include "train/common/stages/model.h"

#include "base/declaration.h"
#include "comm/comm.h"
#include "model/net.h"
#include "train/common/stages/calibration.h"

#include <string.h>

static bool gives_probabilities(const stage_model *m)
{
    return tally_provides(&tally_net_loss(&m->run->net)->ops->about, NULL,
                          "log_likelihood");
}

tally_status stage_model_open_calibration(stage_model *m, size_t slot)
{
    tally_run *run = m->run;
    const tally_span last = stage_last_layer(&m->evaluator)->span;

    if (!last.count || !(m->refit || gives_probabilities(m))) return TALLY_OK;
    TALLY_TRY(tally_state_resize(&run->trainer_state, slot, last.count + 1));
    m->unscaled = run->trainer_state.at[slot];
    m->last = run->w + last.first;
    m->count = last.count;
    return calibration_open(&m->sums, run->comm);
}

void stage_model_close(stage_model *m)
{
    tally_fold_close(&m->sums);
    stage_evaluator_close(&m->evaluator);
}

/* Returns the factor that the layer had, or 0. */
static tally_real unscale(stage_model *m)
{
    if (!m->last || m->unscaled[m->count] <= 0) return 0;
    const tally_real factor = m->unscaled[m->count];

    memcpy(m->last, m->unscaled, m->count * sizeof *m->last);
    m->unscaled[m->count] = 0;
    return factor;
}

/* The first call after an update copies the layer as trained. */
static void scale(stage_model *m, tally_real factor)
{
    if (!m->last || factor <= 0) return;
    if (m->unscaled[m->count] <= 0)
        memcpy(m->unscaled, m->last, m->count * sizeof *m->last);
    m->unscaled[m->count] = factor;
    for (size_t i = 0; i < m->count; i++)
        m->last[i] *= factor;
}

void stage_model_begin_update(stage_model *m)
{
    unscale(m);
    m->is_unshared = true;
    m->is_uncalibrated = m->last != NULL;
}

/* All ranks need the same unscaled layer, since a checkpoint holds it once.  After a refit they have it. */
static tally_status share(stage_model *m)
{
    if (!m->is_unshared) return TALLY_OK;
    const tally_real factor = m->refit ? 0 : unscale(m);

    m->is_unshared = false;
    TALLY_TRY(m->share(m->run));
    scale(m, factor);
    return TALLY_OK;
}

static tally_status prepare_pass(stage_model *m, tally_split split, uint64_t max_rows)
{
    return stage_evaluation_needs_weights(&m->evaluator, split, max_rows) ? share(m)
                                                                          : TALLY_OK;
}

static tally_status share_last_layer(const stage_model *m)
{
    return comm_broadcast(m->run->comm, stage_last_rank(&m->evaluator), m->last,
                          m->count * sizeof *m->last);
}

static tally_status refit(stage_model *m)
{
    TALLY_TRY(prepare_pass(m, TALLY_TRAIN, UINT64_MAX));
    if (m->is_unshared) TALLY_TRY(share_last_layer(m));
    scale(m, 1);
    TALLY_TRY(m->refit(m->run));
    return share_last_layer(m);
}

static tally_status calibrate(stage_model *m)
{
    const tally_split split =
        m->run->sampler.validate_count ? TALLY_VALIDATE : TALLY_TRAIN;
    tally_real factor = 0;

    if (!m->is_uncalibrated) return TALLY_OK;
    m->is_uncalibrated = false;
    if (m->refit) TALLY_TRY(refit(m));
    if (!gives_probabilities(m)) return TALLY_OK;
    TALLY_TRY(prepare_pass(m, split, CALIBRATION_ROWS));
    TALLY_TRY(calibration_fit(&m->sums, &m->evaluator, split, &factor));
    scale(m, factor);
    return TALLY_OK;
}

tally_status stage_model_snapshot(stage_model *m)
{
    TALLY_TRY(calibrate(m));
    return share(m);
}

tally_status stage_model_score(stage_model *m, tally_split split, uint64_t max_rows,
                               tally_score *score)
{
    if (max_rows == UINT64_MAX) TALLY_TRY(calibrate(m));
    TALLY_TRY(prepare_pass(m, split, max_rows));
    return stage_evaluate(&m->evaluator, split, max_rows, score);
}
