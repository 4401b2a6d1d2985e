/* learner.h — the weights, and everything that updates them.
 *
 *     gradient   g <- grad f(at; samples), clipped          objective, clip
 *     propose    what this rank sends of g                  optimizer
 *     apply      w <- w updated by the exchanged result     clip, optimizer, prox
 *     snapshot   the weights to evaluate and to save
 *
 * A trainer decides who waits for whom, and drives one or more learners by these calls. */

#ifndef TALLY_TRAIN_COMMON_LEARNER_LEARNER_H
#define TALLY_TRAIN_COMMON_LEARNER_LEARNER_H

#include "tally/attack.h"
#include "tally/objective.h"
#include "tally/prox.h"
#include "tally/rule.h"
#include "tally/schedule.h"

#include "kernels/vector/ranges.h"
#include "train/common/control.h"
#include "train/common/learner/oracle.h"
#include "train/common/learner/rank_buffers.h"
#include "train/common/learner/split_clip.h"
#include "train/common/learner/zero.h"

typedef struct tally_learner tally_learner;

struct tally_learner {
    /* Set before open: where they are stored.  Open and close include both. */
    tally_rule *rule;
    tally_clip *clip;
    bool shards; /* the rule has no state until tally_learner_shard */

    tally_objective *f; /* borrowed */
    tally_real *w;      /* owned */
    tally_real *room;   /* owned: workspace of the same length; NULL: not needed */
    tally_real *mean;   /* owned: over all ranks; NULL until a snapshot needs it */
    tally_real *g;      /* borrowed: what this rank sends, from gradient to apply */
    bool alone;         /* it applies its own gradients, so every clip is local */
    /* Seconds that a gradient takes in addition to CPU time: naps and simulated work.  Set
     * by the trainer. */
    double declared;
    /* The ranks that hold the same weights and answer the optimizer's queries together;
     * NULL: only this one.  Set by the trainer before prepare. */
    tally_comm *comm;
    /* sharing_comm: its ranks in this process share w; NULL: w is private. */
    tally_comm *sharing_comm;
    /* With a pipeline, f is one stage of the model, and this has one rank of each stage in
     * their order; else NULL.  Borrowed; set before a checkpoint is read. */
    tally_comm *stage_comm;
    /* Groups and stages have consecutive positions in this order (comm/nodes.h).  Borrowed. */
    const struct tally_nodes *rank_order;
    struct pipeline *pipeline;               /* borrowed: of that stage */
    const struct batch_weighting *weighting; /* borrowed; may be NULL */
    struct batch_shares *shares; /* borrowed; NULL: all replicas have equal batches */
    bool can_balance;     /* on rank 0: --balance is off, and would divide the batch */
    bool updates_rows;    /* the gradient of the table is a row set */
    bool balances_tokens; /* texts are divided by balance/token_balance.h */
    learner_zero *zero;   /* owned; NULL: the optimizer's state is not sharded */
    struct host_weights *host; /* owned; NULL: no other process updates w */
    tally_layout dense;        /* owned, if it updates rows: the other tensors */
    struct zero_mask *zeros;   /* borrowed, for synchronous steps; may be NULL */
    split_clip split_clip;
    /* The sums of squares of the last `measured` blocks of an arriving gradient. */
    double squares[TALLY_SUM_BLOCKS_MOST];
    size_t measured;
    learner_oracle oracle;
    rank_buffers buffers;
    trainer_control control; /* of the run's own learner */
    double gradient_norm;    /* what the last clipping has measured; 0: nothing */
    const tally_prox *prox;  /* borrowed, set before prepare; NULL: none */
    tally_attack *attack;    /* borrowed, see byzantine.h; NULL: none */
    bool defers_attack;      /* it only counts the time of the gradients */
    /* The step of the run at which a resume has reset the optimizer, which counts from there; or 0. */
    uint64_t optimizer_start;
};

/* rule, clip: specs.  Initializes the weights by f, which must outlive l.  Local. */
tally_status tally_learner_open(tally_learner *l, tally_objective *f, const char *rule,
                                const char *clip, uint64_t seed);
void tally_learner_close(tally_learner *l);

/* With l->shards: opens and starts the rule on this rank's shard of x, which is a
 * sharded exchange unless it has one rank.  Local. */
tally_status tally_learner_shard(tally_learner *l, tally_exchange *x, const char *rule);

/* Takes memory for place and apply.  bits: what is agreed on comes as bits.  Local. */
tally_status tally_learner_prepare(tally_learner *l, bool bits);

/* Whether all of a gradient must be there before any of it is proposed. */
bool tally_learner_waits(const tally_learner *l);

/* Whether buckets may leave during the backward pass: it neither waits nor has an attack. */
bool tally_learner_overlaps(const tally_learner *l);

/* Whether local clipping has found every value of l->g to be finite. */
bool tally_learner_is_finite(const tally_learner *l);

/* Seconds that an attack has delayed this rank so far. */
static inline double tally_learner_delayed(const tally_learner *l)
{
    return l->attack ? l->attack->lingered : 0;
}

/* *at <- where the optimizer wants the gradient: w itself, or l->room. */
tally_status tally_learner_place(tally_learner *l, const tally_step *t,
                                 const tally_real **at);

/* l->g <- this rank's gradient at `at`, written to g, or what an attack makes of
 * it.  The listener gets the spans that may be proposed, unless the learner waits.
 * Collective under an attack that reads other ranks, else local. */
tally_status tally_learner_gradient(tally_learner *l, const tally_step *t,
                                    const tally_real *at, tally_samples s,
                                    tally_real *g, tally_listener listener,
                                    tally_score *score);

/* The second half of that, for a g that was computed elsewhere: local clipping, and
 * the attack. */
tally_status tally_learner_submit(tally_learner *l, const tally_step *t, tally_real *g);

/* *v <- what this rank sends for s; v->bits: as in the optimizer's propose.  Local. */
tally_status tally_learner_propose(tally_learner *l, const tally_step *t, tally_span s,
                                   tally_view *v);

/* l->w <- l->w moved by `agreed` over s.  Spans come last first; a clip of what was
 * agreed on keeps them in l->g until the one that starts at 0.  Collective with
 * l->zero, or with stages and a clip; else local. */
tally_status tally_learner_apply(tally_learner *l, const tally_step *t, tally_span s,
                                 tally_view agreed);

/* Applies the proximal operator, if there is one, once all of w is updated.  room: a
 * vector of workspace. */
void tally_learner_prox(const tally_learner *l, const tally_step *t, tally_real *w,
                        tally_real *room);

/* *w <- the weights that are to be evaluated, saved and kept: l->w, or where ranks hold
 * `different` ones their mean, in memory of l.  l->buffers.mean <- the buffers that go
 * with them.  Nothing changes that training reads.  Collective over c. */
tally_status tally_learner_snapshot(tally_learner *l, tally_comm *c, bool different,
                                    tally_real **w);

#endif
