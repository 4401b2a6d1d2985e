/* learner.h — what learns: weights, and all that moves them.
 *
 *     gradient   g <- grad f(at; samples), clipped          objective, clip, attack
 *     propose    what this rank wants to say of g           rule, attack
 *     apply      w <- w moved by what was agreed on         clip, rule
 *     snapshot   the weights as everyone may read them      and then: score
 *
 * A trainer decides who waits for whom, and drives one learner or more by these.  The
 * first one of a run is run->learner, and its parts are fields of tally_run. */

#ifndef TALLY_TRAIN_LEARNER_LEARNER_H
#define TALLY_TRAIN_LEARNER_LEARNER_H

#include "tally/attack.h"
#include "tally/objective.h"
#include "tally/prox.h"
#include "tally/rule.h"
#include "tally/schedule.h"

#include "train/learner/oracle.h"
#include "train/learner/rank_buffers.h"

typedef struct tally_learner {
    /* Set before open: where they are.  The attack is open by then, for it may twist the
     * data; close closes all three. */
    tally_rule *rule;
    tally_clip *clip;
    tally_attack *attack;

    tally_objective *f; /* borrowed */
    tally_real *w;      /* owned */
    tally_real *room;   /* owned: as long; NULL: nobody needs it */
    tally_real *mean;   /* owned: of all ranks; NULL before a snapshot needs it */
    tally_real *g;      /* borrowed: what this rank says, from gradient to apply */
    /* Nobody else has a say in what it applies: any clip is of its own gradient. */
    bool alone;
    /* Others hear of its weights, not of its gradients: nothing lies about these. */
    bool plain;
    /* Seconds that a gradient is to take beside those of the processor: set by its
     * trainer, read by attacks. */
    double declared;
    /* The ranks that hold the same weights, and answer what a rule asks together; NULL:
     * this one alone.  Set by its trainer before prepare. */
    tally_comm *comm;
    tally_comm *household; /* whose ranks here have w in common; NULL: it is its own */
    learner_oracle oracle;
    rank_buffers buffers;
    const tally_prox *prox; /* borrowed, set before prepare; NULL: as one without ops */
    uint64_t
        told; /* bit i: slot i of the rule, one number, was not 0 when last told of */
} tally_learner;

/* rule, clip: specs.  Draws the weights as f, which must outlive l, says.  Local. */
tally_status tally_learner_open(tally_learner *l, tally_objective *f, const char *rule,
                                const char *clip, uint64_t seed);
void tally_learner_close(tally_learner *l);

/* Takes memory for place and apply.  bits: what is agreed on comes as bits.  Local. */
tally_status tally_learner_prepare(tally_learner *l, bool bits);

/* Whether all of a gradient must be there before any of it is proposed. */
bool tally_learner_waits(const tally_learner *l);

/* *at <- where the rule looks: w itself, or l->room. */
tally_status tally_learner_place(tally_learner *l, const tally_step *t,
                                 const tally_real **at);

/* l->g <- this rank's gradient at `at`, or what an attack makes of its proposal.
 *
 * g         room for it, of the layout's length
 * listener  told of spans that may be proposed; of none when the learner waits
 *
 * Collective with an attack that looks at others, else local. */
tally_status tally_learner_gradient(tally_learner *l, const tally_step *t,
                                    const tally_real *at, tally_samples s,
                                    tally_real *g, tally_listener listener,
                                    tally_score *score);

/* The second half of that, of a g that came about otherwise: clipped where that is of a
 * rank's own, and l->g <- g or a lie. */
tally_status tally_learner_say(tally_learner *l, const tally_step *t, tally_real *g);

/* *v <- what this rank says over s; v->bits: as for the rule's propose.  Local. */
tally_status tally_learner_propose(tally_learner *l, const tally_step *t, tally_span s,
                                   tally_view *v);

/* l->w <- l->w moved by `agreed` over s.  Spans come last first; a clip of what was
 * agreed on keeps them in l->g until the one that starts at 0.  Local. */
tally_status tally_learner_apply(tally_learner *l, const tally_step *t, tally_span s,
                                 tally_view agreed);

/* *w <- the weights that are to be evaluated, saved and kept: l->w, or where ranks hold
 * `different` ones their mean, in memory of l.  l->buffers.mean <- the buffers that go
 * with them.  Nothing changes that training reads.  Collective over c. */
tally_status tally_learner_snapshot(tally_learner *l, tally_comm *c, bool different,
                                    tally_real **w);

/* Adds the loss of these samples at w to *score.  Local. */
tally_status tally_learner_score(tally_learner *l, const tally_real *w, tally_samples s,
                                 tally_score *score);

#endif
