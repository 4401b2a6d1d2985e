/* synchronous.c — drives trainer lockstep: vote, local SGD, DiLoCo and gossip.
 *
 * The trainer yields after each step.  There the program's weights and learning rate
 * replace the run's, and the state can be saved.  The run is opened without an end, and
 * finish gives it one. */

#include "api/dist_optimizer/dist_optimizer.h"
#include "comm/monitor/watch.h"
#include "run/health/replicas.h"
#include "train/common/learner/learner.h"
#include "train/other/local/mix.h"
#include "train/synchronous/report.h"

#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <string.h>

static tally_status gradient(tally_objective *f, const tally_real *w, tally_samples s,
                             tally_real *g, tally_listener listener, tally_score *score)
{
    const tally_dist_optimizer *o = f->inner;

    if (!w) return dist_copy_gradient(o, 0, NULL, listener, score);
    if (o->g && w != o->run.learner->w &&
        memcmp(w, o->run.learner->w, dist_vector_bytes(o)) != 0)
        return TALLY_FAIL(UNSUPPORTED,
                          "optimizer %s needs the gradient at another point than the "
                          "weights, which a program with its own loop does not compute",
                          o->run.options->rule);
    /* The trainer recognizes divergence by the loss, and a vote would hide it. */
    if ((o->g && !tally_all_finite(o->g, f->layout.length)) ||
        (o->was_local && !tally_all_finite(w, f->layout.length)))
        score->loss_sum = (double)NAN;
    return dist_copy_gradient(o, s.weight, g, listener, score);
}

static tally_status after_step(tally_run *run, const tally_score *score, double rate,
                               bool stop)
{
    tally_dist_optimizer *o = run->objective->inner;

    (void)score, (void)rate, (void)stop;
    tally_watch_step(run->comm, run->step + 1);
    TALLY_TRY(dist_log_step(run));
    return o->finishing ? TALLY_OK : coroutine_yield(&o->trainer);
}

tally_status dist_open_zeros(tally_dist_optimizer *o)
{
    zero_mask_close(&o->zeros);
    if (o->run.mix.ops->mix) return TALLY_OK;
    return tally_agree(o->run.comm, zero_mask_open(&o->zeros, &o->run.exchange));
}

static tally_status open(tally_dist_optimizer *o)
{
    if (o->run.rule.ops->asks)
        return TALLY_FAIL(UNSUPPORTED,
                          "optimizer %s evaluates each batch several times, which a "
                          "program with its own loop does not do",
                          o->run.options->rule);
    if (o->run.mix.ops->rests)
        return TALLY_FAIL(UNSUPPORTED,
                          "mix %s chooses the samples of each rank, which a program "
                          "with its own loop does itself: use mix outer",
                          o->run.mix.ops->about.name);
    run_settings(&o->run)->resolved->census = 0; /* gradient checks every value */
    o->ops.gradient = gradient;
    o->run.after_step = after_step;
    return dist_open_zeros(o);
}

/* Differences of rounding, from the program's own changes of w, are removed. */
static tally_status check_weights(tally_dist_optimizer *o, tally_real *w)
{
    const replica r = {o->comm, &o->objective.layout, w, o->run.step, 1e-4, w};
    char rates[64];

    snprintf(rates, sizeof rates, "learning rates that sum to %g", o->lr_sum);
    return replicas_check_program(&r, rates);
}

/* w: the weights that the trainer updates; NULL: it makes no pass over them. */
static tally_status resume_trainer(tally_dist_optimizer *o, tally_real *w)
{
    o->run.learner->w = w;
    o->run.learner->zeros = o->zeros.exchange ? &o->zeros : NULL;
    o->run.schedule.rate = o->lr;
    const tally_status status = coroutine_resume(&o->trainer);

    o->run.learner->w = o->run.w;
    o->lr_sum += o->lr;
    return status;
}

static bool is_check_due(const tally_dist_optimizer *o)
{
    return o->run.step % o->run.options->replica_every == 0 &&
           !tally_mix_differs(&o->run.mix, o->run.step);
}

/* Without a mix, the ranks agree on a step before they apply it, so w is updated in place. */
static tally_status step(tally_dist_optimizer *o, tally_real *w)
{
    const bool in_place =
        !w || (o->trainer.started && !o->finishing && !o->run.mix.ops->mix);

    if (!in_place) memcpy(o->run.w, w, dist_vector_bytes(o));
    const tally_status status = resume_trainer(o, in_place ? w : o->run.w);

    o->was_local = !w;
    TALLY_TRY(status);
    if (!in_place) memcpy(w, o->run.w, dist_vector_bytes(o));
    return is_check_due(o) || o->finishing ? check_weights(o, w) : TALLY_OK;
}

static bool suits_gpu(const tally_dist_optimizer *o)
{
    return device_rounds_suit(&o->run.mix);
}

static tally_status open_on_gpu(tally_dist_optimizer *o)
{
    return device_rounds_open(&o->gpu.rounds, &o->run.mix, o->gpu.device);
}

static tally_status place_on_gpu(tally_dist_optimizer *o)
{
    return device_rounds_place(&o->gpu.rounds);
}

static tally_status copy_vector(tally_dist_optimizer *o, device_direction direction,
                                tally_real *to, const tally_real *from)
{
    device *d = o->gpu.device;

    return o->gpu.failure = device_finish(
               d, device_copy(d, direction, to, from, dist_vector_bytes(o)));
}

/* As `gradient` does on the host. */
static tally_status look_for_divergence(tally_dist_optimizer *o, const tally_real *w)
{
    bool *has_diverged = &o->gpu.has_diverged;

    if (o->g && !*has_diverged)
        TALLY_TRY(dist_gpu_inspect(o, o->g, NULL, has_diverged));
    return o->was_local && !*has_diverged ? dist_gpu_inspect(o, w, NULL, has_diverged)
                                          : TALLY_OK;
}

/* The ranks' next agreement ends the run, and names the tensor from the trainer's own vectors. */
static tally_status step_after_divergence(tally_dist_optimizer *o, tally_real *w)
{
    const size_t length = o->objective.layout.length;
    TALLY_SCOPED tally_real *copies = tally_allocate(2 * length, sizeof *copies);

    if (!copies)
        return o->gpu.failure =
                   TALLY_FAIL(MEMORY, "no memory for a copy of %zu weights", length);
    TALLY_TRY(dist_gpu_fetch(o));
    TALLY_TRY(copy_vector(o, DEVICE_DOWNLOAD, copies, w));
    if (o->g) TALLY_TRY(copy_vector(o, DEVICE_DOWNLOAD, copies + length, o->g));
    if (o->g) o->g = copies + length;
    TALLY_TRY(step(o, copies));
    return copy_vector(o, DEVICE_UPLOAD, w, copies);
}

/* When the check is due, each rank has copied the same x to its weights, so the check does not change them. */
static tally_status step_on_gpu(tally_dist_optimizer *o, tally_real *w)
{
    const descend_arguments a = {
        {0, o->objective.layout.length},
        w, NULL, o->g, (tally_real)o->lr
    };

    TALLY_TRY(o->gpu.failure = look_for_divergence(o, w));
    if (o->gpu.has_diverged) return step_after_divergence(o, w);
    if (o->g)
        TALLY_TRY(o->gpu.failure = device_run(o->gpu.device, KERNEL_descend, &a,
                                              device_items(a.span)));
    o->was_local = false;
    o->gpu.rounds.w = w;
    TALLY_TRY(resume_trainer(o, NULL));
    if (!is_check_due(o)) return TALLY_OK;
    TALLY_TRY(copy_vector(o, DEVICE_DOWNLOAD, o->run.w, w));
    return check_weights(o, o->run.w);
}

bool tally_dist_optimizer_is_local(const tally_dist_optimizer *o)
{
    const tally_run *run = &o->run;

    return run->mix.ops &&
           tally_provides(&run->mix.ops->about, NULL, "mix_ends_round") &&
           !run->mix.group &&
           tally_provides(&run->rule.ops->about, NULL, "plain_sgd") &&
           !run->mix.ops->meets(&run->mix, run->step + 1);
}

static tally_status find_common(const tally_dist_optimizer *o, const tally_real **w,
                                bool *is_on_gpu)
{
    const device_rounds *rounds = &o->gpu.rounds;

    *w = o->driver == &dist_synchronous ? tally_mix_shared_weights(&o->run.mix) : NULL;
    if (!*w)
        return TALLY_FAIL(
            UNSUPPORTED,
            "only the rounds of mix outer or streaming have common weights");
    *is_on_gpu = device_rounds_are_placed(rounds);
    if (*is_on_gpu) *w = device_rounds_vector(rounds, *w);
    return dist_gpu_check(o);
}

tally_status tally_dist_optimizer_common(const tally_dist_optimizer *o, tally_real *w)
{
    const tally_real *common;
    bool is_on_gpu = false;

    TALLY_TRY(find_common(o, &common, &is_on_gpu));
    device *d = is_on_gpu ? o->gpu.device : &device_host;

    return device_finish(
        d, device_copy(d, DEVICE_DOWNLOAD, w, common, dist_vector_bytes(o)));
}

tally_status tally_dist_optimizer_common_cuda(tally_dist_optimizer *o, tally_real *w,
                                              void *stream)
{
    const tally_real *common;
    bool is_on_gpu = false;

    TALLY_TRY(find_common(o, &common, &is_on_gpu));
    tally_status status = dist_gpu_enter(o, w, stream);

    if (!status)
        status = device_copy(o->gpu.device, is_on_gpu ? DEVICE_WITHIN : DEVICE_UPLOAD,
                             w, common, dist_vector_bytes(o));
    return dist_gpu_leave(o, status);
}

static tally_status check_step_counts(tally_dist_optimizer *o)
{
    const uint64_t *steps = (const void *)o->arrivals.all;

    TALLY_TRY(tally_gather_wait(&o->arrivals));
    for (int rank = 1; rank < o->comm->size; rank++)
        if (steps[rank] != steps[0])
            return TALLY_FAIL(MISMATCH,
                              "rank 0 took %" PRIu64 " steps and rank %d took %" PRIu64
                              ": all ranks must take the same number",
                              steps[0], rank, steps[rank]);
    return TALLY_OK;
}

/* Where the ranks' weights differ, a last step without a gradient ends the round. */
static tally_status finish(tally_dist_optimizer *o, tally_real *w)
{
    tally_run *run = &o->run;
    bool differs = tally_mix_differs(&run->mix, run->step);

    TALLY_TRY(check_step_counts(o));
    if (!o->trainer.started && (run->step == 0 || !differs)) return check_weights(o, w);
    run->steps = run->step + differs;
    if (differs) run->mix.terms.steps = run->steps;
    return step(o, w);
}

const dist_driver dist_synchronous = {open,        step,         finish,     suits_gpu,
                                      open_on_gpu, place_on_gpu, step_on_gpu};
