/* lockstep.c — all ranks take every step together: five verbs in one loop.
 *
 *     for step = 1, 2, ...
 *         gradient   g <- grad f(at; batch(step, rank))     learner
 *         propose    g <- what this rank wants to say       learner, span by span
 *         exchange   g <- what the ranks agree on           exchange, span by span
 *         apply      w <- w moved by g                      learner, span by span
 *         mix        w <- w averaged with neighbours        mix, often none
 *
 * A span is proposed and sent as soon as the backward pass has finished it, last layer
 * first; it is applied as soon as it is agreed.  Clipping by a norm needs all of g: a
 * local one comes between gradient and propose, an agreed one between exchange and
 * apply, and either turns off the overlap on its side.
 *
 * Before anything is applied the ranks hear how the step went on all of them
 * (agreement.c): weights are never moved by a step that failed.
 *
 * With accumulate K a rank's share of a step is K batches.  The objective cuts it into
 * pieces of one batch, sums their gradients and announces a span in the last piece: the
 * memory is that of one batch, and the exchange happens once.
 *
 * With a mix that is `apart` a rank applies its own gradient, weighted as if it were
 * alone, and exchange is the mix's: what ranks tell each other of is their weights.  They
 * then report where a mix meets or the run looks, for all steps since.
 *
 * Reproducible: the same weights, bit for bit, for the same seed, ranks and threads,
 * when the exchange is (docs/determinism.md).  After the first step nothing allocates.
 */

#include "base/status.h"
#include "comm/monitor/trace.h"
#include "train/batch.h"
#include "train/learner/batch_statistics.h"
#include "train/learner/learner.h"
#include "train/learner/shared_weights.h"
#include "train/local/mix.h"
#include "train/local/replica_group.h"
#include "train/loop/agreement.h"
#include "train/loop/timing.h"
#include "train/trainer.h"

#include <stdlib.h>

typedef struct lockstep {
    double flops, nap;
} lockstep;

static const tally_option options[] = {
    TALLY_OPTION(REAL, lockstep, flops, "1e11", "(0, inf)",
                 "a rank's speed in FLOP/s; read by simulated comms only"),
    TALLY_OPTION(REAL, lockstep, nap, "0", "[0, 3600]",
                 "seconds of sleep before each gradient, to stand for computing"),
    TALLY_END,
};

/* One rank's loop. */
typedef struct loop {
    tally_run *run;         /* borrowed, as are the next two */
    tally_learner *learner; /* the run's */
    tally_real *g;          /* where a gradient goes: `own`, or as the exchange wants */
    tally_real *own;        /* owned */
    uint64_t *rows;         /* owned */
    tally_step t;
    uint64_t joined; /* steps that are taken as one, by batch-schedule */
    size_t next;     /* spans [next, plan_count) are on their way */
    size_t count;    /* of this rank's samples in this step */
    bool apart;
    tally_score score; /* of the steps that nobody was told of yet */
    learner_peers peers;
    trainer_together together;
    trainer_timing timing;
    trainer_agreement agreement;
} loop;

/* ---- what a gradient is of, and where it goes ---- */

static tally_samples samples_of(loop *l, uint64_t step)
{
    tally_run *run = l->run;
    double rest;

    run->sampler.joined = trainer_batch_joined(run, step, &rest);
    tally_samples s = trainer_batch(run, step, run->comm->rank, l->apart, l->rows);

    if (run->comm->size > 1 && !l->apart) {
        s.peers = &l->peers.all;
        s.most = !run->f->source       ? 1 /* none has more */
                 : run->sampler.shards ? run->sampler.batch
                                       : tally_sampler_count(&run->sampler, step, 0);
    }
    return s;
}

/* The gradient may lie where the exchange wants it; until then the others may be
 * reading the last one there. */
static tally_status find_room(loop *l, const char *next)
{
    tally_spent *spent = &l->run->spent;
    tally_real *room;

    TALLY_TRY(trainer_timing_turn_to_comm(&l->timing, &spent->encode, &spent->wait));
    TALLY_TRY(tally_exchange_room(&l->run->exchange, &room));
    trainer_timing_turn_away(&l->timing, next);
    l->g = room ? room : l->own;
    return TALLY_OK;
}

/* The next step's first rows, while this step's messages travel; a rule that asks is not
 * done with the ones that are here. */
static tally_status read_ahead(loop *l)
{
    tally_run *run = l->run;

    uint64_t next = run->step + l->joined;

    if (run->comm->size == 1 || !run->f->ops->fetch || next == run->steps ||
        run->rule.ops->asks)
        return TALLY_OK;
    double begin = trainer_timing_begin_reading(&l->timing);
    TALLY_TRY(run->f->ops->fetch(run->f, samples_of(l, next)));
    trainer_timing_end_reading(&l->timing, begin);
    return TALLY_OK;
}

/* ---- the five verbs ---- */

/* propose and exchange: whatever is complete from weight `first` on. */
static tally_status send_from(loop *l, size_t first)
{
    tally_run *run = l->run;
    tally_exchange *x = &run->exchange;
    tally_spent *spent = &run->spent;

    TALLY_TRY(trainer_timing_turn_to_comm(&l->timing, &spent->encode, &spent->wire));
    while (l->next > 0 && run->plan[l->next - 1].first >= first) {
        size_t k = --l->next;
        tally_view v = {0};

        trainer_agreement_look(&l->agreement, run->plan[k], l->learner->g);
        if (x->ops->offer) x->ops->offer(x, k, &v);
        TALLY_TRY(tally_learner_propose(l->learner, &l->t, run->plan[k], &v));
        TALLY_TRY(x->ops->start(x, k, run->step, v));
    }
    trainer_timing_turn_away(&l->timing, "gradient");
    return TALLY_OK;
}

static tally_status ready(void *context, tally_span s)
{
    loop *l = context;

    if (l->apart) return tally_poll(l->run->mix.comm); /* a mix may be under way */
    trainer_timing_pass(&l->timing, s);
    return send_from(l, s.first);
}

/* Of the update under way, from 1.  Steps that are taken as one are one update, and how
 * many of these there were is kept. */
static uint64_t number_of(const tally_run *run)
{
    const double *updates = run->trainer_state.count ? run->trainer_state.at[0] : NULL;

    return updates ? (uint64_t)*updates + 1 : run->step + 1;
}

/* g <- grad f(at; batch(step, rank)).  An attack may be late with all of it. */
static tally_status gradient(loop *l, tally_score *score)
{
    tally_run *run = l->run;
    tally_samples s = samples_of(l, run->step);
    bool waits = l->apart || run->attack.ops || tally_learner_waits(l->learner);
    const tally_real *at;
    double rest;

    l->joined = trainer_batch_joined(run, run->step, &rest);
    l->t =
        (tally_step){.number = number_of(run),
                     .rate = tally_schedule_rate(&run->schedule, run->step) * rest,
                     .share = run->estimator.agrees ? 1 : (double)s.count * s.weight};
    run->exchange.rate = l->t.rate;
    l->next = run->plan_count;
    l->count = s.count;
    TALLY_TRY(tally_learner_place(l->learner, &l->t, &at));
    trainer_timing_begin_gradient(&l->timing, s, waits);
    TALLY_TRY(find_room(l, "gradient"));
    l->learner->declared = l->timing.nap + l->timing.work;
    return tally_learner_gradient(
        l->learner, &l->t, at, s, l->g,
        (tally_listener){waits && !l->apart ? NULL : ready, l}, score);
}

/* The rest of the exchange: span k of what the ranks agree on. */
static tally_status receive(loop *l, size_t k, tally_view *agreed)
{
    tally_exchange *x = &l->run->exchange;
    tally_spent *spent = &l->run->spent;

    TALLY_TRY(trainer_timing_turn_to_comm(&l->timing, &spent->decode, &spent->wire));
    *agreed = (tally_view){0};
    TALLY_TRY(x->ops->finish(x, k, agreed));
    trainer_timing_turn_away(&l->timing, "apply");
    return TALLY_OK;
}

/* w <- w moved by g */
static tally_status apply(loop *l)
{
    const tally_run *run = l->run;

    for (size_t k = run->plan_count; k-- > 0;) {
        tally_view agreed;

        TALLY_TRY(receive(l, k, &agreed));
        for (tally_span left = run->plan[k], s; left.count > 0;
             left.first += s.count, left.count -= s.count) {
            s = tally_exchange_part(&run->exchange, k, left, &agreed);
            TALLY_TRY(tally_learner_apply(l->learner, &l->t, s, agreed));
        }
    }
    return learner_household_meet(l->learner);
}

/* ---- one step ---- */

/* How the step went on all ranks. */
static tally_status agree(loop *l, const tally_score *score, step_verdict *verdict)
{
    tally_spent *spent = &l->run->spent;

    TALLY_TRY(trainer_timing_turn_to_comm(&l->timing, &spent->encode, &spent->wait));
    TALLY_TRY(trainer_agreement_tell(&l->agreement, score, l->learner->g));
    trainer_timing_turn_away(&l->timing, NULL);
    TALLY_TRY(read_ahead(l));
    trainer_timing_await_reports(&l->timing);
    TALLY_TRY(trainer_timing_turn_to_comm(&l->timing, &spent->decode, &spent->wire));
    tally_status status = trainer_agreement_hear(&l->agreement, verdict);
    trainer_timing_turn_away(&l->timing, NULL);
    return status;
}

/* The last line of the metrics is of the step that failed. */
static void note_divergence(tally_run *run, const tally_score *score)
{
    run->step++;
    if (run->metric(run, "train/loss", score->loss_sum / (double)score->count))
        tally_error_clear(); /* that it diverged matters more */
    run->step--;
}

/* Nothing may be under way when the run ends; what comes of it is not used. */
static tally_status drain(loop *l, const tally_score *score, tally_status failed)
{
    tally_error error;

    tally_error_save(&error);
    note_divergence(l->run, score);
    if (l->apart) tally_mix_pause(&l->run->mix);
    for (size_t k = l->apart ? 0 : l->run->plan_count; k-- > 0;) {
        tally_view agreed;

        if (receive(l, k, &agreed)) break;
    }
    tally_error_restore(&error);
    return failed;
}

static tally_status take_step(loop *l)
{
    tally_run *run = l->run;
    tally_score score = {0};
    step_verdict verdict;

    trainer_timing_begin_step(&l->timing, run->step + 1);
    trainer_agreement_begin(&l->agreement);
    TALLY_TRY(gradient(l, &score)); /* and propose and exchange, as spans are ready */
    TALLY_TRY(send_from(l, 0));
    trainer_timing_end_gradient(&l->timing, &l->agreement.mine);
    tally_status status = agree(l, &score, &verdict);
    if (status == TALLY_DIVERGED) return drain(l, &verdict.score, status);
    TALLY_TRY(status);
    TALLY_TRY(apply(l));
    TALLY_TRY(tally_mix_weights(&run->mix, l->t.number, run->w));
    trainer_timing_end_step(&l->timing, verdict.ready, l->agreement.all);
    if (run->trainer_state.count) *(double *)run->trainer_state.at[0] += 1;
    run->joined = l->joined;
    run->step += l->joined;
    return run->after_step(run, &verdict.score, l->t.rate, verdict.stop);
}

/* ---- one step apart ---- */

/* w <- w moved by this rank's own gradient. */
static tally_status move_alone(loop *l)
{
    tally_run *run = l->run;
    tally_span all = {0, run->f->layout.length};
    tally_view v = {0};

    TALLY_TRY(tally_mix_steer(&run->mix, &l->t, run->w, l->learner->g));
    TALLY_TRY(tally_learner_propose(l->learner, &l->t, all, &v));
    return tally_learner_apply(l->learner, &l->t, all, v);
}

/* A rank may rest in this step: then it has no gradient to report. */
static tally_status step_alone(loop *l, step_report *mine)
{
    tally_run *run = l->run;
    bool rests = tally_mix_rests(&run->mix, run->step + 1);

    l->t = (tally_step){.number = run->step + 1,
                        .rate = tally_schedule_rate(&run->schedule, run->step)};
    if (!rests) TALLY_TRY(gradient(l, &l->score));
    trainer_timing_end_gradient(&l->timing, mine);
    run->mix.mine = rests ? 0 : (double)l->count;
    if (!rests)
        TALLY_TRY(trainer_together_mean(&l->together, l->learner->g, &run->mix.mine));
    run->mix.all = run->f->source
                       ? (double)tally_sampler_global(&run->sampler, run->step)
                       : run->workers;
    return rests ? TALLY_OK : move_alone(l);
}

static tally_status mix(loop *l)
{
    tally_run *run = l->run;
    tally_spent *spent = &run->spent;

    TALLY_TRY(trainer_timing_turn_to_comm(&l->timing, &spent->encode, &spent->wire));
    TALLY_TRY(tally_mix_weights(&run->mix, l->t.number, run->w));
    trainer_timing_turn_away(&l->timing, NULL);
    return TALLY_OK;
}

static tally_status take_step_apart(loop *l)
{
    tally_run *run = l->run;
    uint64_t number = run->step + 1;
    bool meets = tally_mix_meets(&run->mix, number) || tally_trainer_shows(run, number);
    step_verdict verdict = {0};
    tally_status status = TALLY_OK;

    trainer_timing_begin_step(&l->timing, number);
    if (meets) trainer_agreement_begin(&l->agreement);
    TALLY_TRY(step_alone(l, meets ? &l->agreement.mine : NULL));
    if (meets) status = agree(l, &l->score, &verdict);
    if (status == TALLY_DIVERGED) return drain(l, &verdict.score, status);
    TALLY_TRY(status);
    if (meets) l->score = (tally_score){0};
    TALLY_TRY(mix(l));
    trainer_timing_end_step(&l->timing, verdict.ready, meets ? l->agreement.all : NULL);
    run->step++;
    return run->after_step(run, &verdict.score, l->t.rate, verdict.stop);
}

/* ---- the loop ---- */

static tally_status open_loop(loop *l)
{
    static const lockstep plain = {.flops = 1e11};
    const lockstep *o = l->run->trainer == &tally_trainer_lockstep
                            ? l->run->trainer_options
                            : &plain; /* of a trainer that has this loop */
    size_t length = l->run->f->layout.length;

    learner_peers_open(&l->peers, l->run->comm);
    TALLY_TRY(trainer_timing_open(&l->timing, l->run, o->flops, o->nap));
    TALLY_TRY(find_room(l, "set up"));
    if (!l->g) l->own = tally_allocate(length + 1, sizeof *l->own);
    uint64_t most = trainer_batch_grows(l->run) ? l->run->steps_per_epoch : 1;
    l->rows = tally_allocate(l->run->sampler.batch * most, sizeof *l->rows);
    if ((!l->g && !l->own) || !l->rows)
        return TALLY_FAIL(MEMORY, "no memory for the gradient of %zu weights", length);
    l->learner->comm = l->apart ? NULL : l->run->comm;
    TALLY_TRY(
        tally_learner_prepare(l->learner, l->run->exchange.ops->form == TALLY_BITS));
    TALLY_TRY(trainer_together_open(&l->together, l->run->mix.group, length));
    return trainer_agreement_open(&l->agreement, l->run);
}

static void close_loop(loop *l)
{
    trainer_together_close(&l->together);
    trainer_agreement_close(&l->agreement);
    trainer_timing_close(&l->timing);
    learner_peers_close(&l->peers);
    free(l->own);
    free(l->rows);
}

/* first: how often the exchange was used before. */
static tally_status keep_books(tally_run *run, uint64_t first)
{
    uint64_t end = tally_mix_rounds(&run->mix, run->step);
    tally_ledger *ledger = &run->result.ledger;

    TALLY_TRY(tally_agree(run->comm,
                          tally_exchange_ledger(&run->exchange, first, end, ledger)));
    return tally_ledger_gather(ledger, run->comm);
}

static tally_status open(tally_run *run)
{
    static const tally_slot slots[] = {
        {"updates", TALLY_SHARED, TALLY_ONCE},
        TALLY_END
    };

    if (!trainer_batch_grows(run)) return TALLY_OK;
    return tally_state_open(&run->trainer_state, slots, &run->f->layout);
}

static tally_status train(tally_run *run)
{
    loop l = {.run = run, .learner = run->learner, .apart = tally_mix_apart(&run->mix)};
    uint64_t first = tally_mix_rounds(&run->mix, run->step);
    tally_status status = tally_agree(run->comm, open_loop(&l));

    if (!status) status = tally_comm_set_clock(run->comm);
    while (status == TALLY_OK && run->step < run->steps)
        status = l.apart ? take_step_apart(&l) : take_step(&l);
    tally_trace_do(run->comm, "finish");
    if (status == TALLY_OK || status == TALLY_STOPPED) trainer_timing_tell(&l.timing);
    if (status == TALLY_OK) status = keep_books(run, first);
    close_loop(&l);
    return status;
}

const tally_trainer_ops tally_trainer_lockstep = {
    .about = {.name = "lockstep",
              .brief = "all ranks take every step together",
              .paper = "",
              .options = options,
              .options_size = sizeof(lockstep)},
    .traits = TALLY_EXCHANGES | TALLY_STEPS_BY_RULE | TALLY_LEARNS,
    .open = open,
    .train = train,
};
