/* byzantine.c — wraps a learner in an attack, for studies of robustness.
 *
 *     honest      g -> clip -> propose, bucket by bucket -> send
 *     attacked    g -> clip -> propose, whole -> attack -> send
 *
 * An attack that reads the honest ranks' proposals is collective, so all ranks are wrapped,
 * and not only the Byzantine ones. */

#include "train/common/learner/byzantine.h"

#include "parallel/attack/attack.h"
#include "train/nap.h"

#include <string.h>

double byzantine_begin_gradient(const tally_learner *l)
{
    return l->attack ? trainer_busy(l->attack->comm) : 0;
}

void byzantine_end_gradient(tally_learner *l, double begin)
{
    if (l->attack)
        l->attack->worked += l->declared + trainer_busy(l->attack->comm) - begin;
}

tally_status byzantine_submit(tally_learner *l, const tally_step *t)
{
    if (!l->attack || l->defers_attack) return TALLY_OK;
    TALLY_TRY(
        tally_attack_say(l->attack, l->optimizer_start + t->number - 1, l->g, &l->g));
    l->attack->worked = 0;
    return TALLY_OK;
}

bool byzantine_needs_proposal(const tally_learner *l)
{
    return l->attack && !l->defers_attack &&
           (l->attack->ops->lie || l->attack->ops->insight != TALLY_OWN);
}

tally_status byzantine_falsify(tally_learner *l, uint64_t step, tally_real *v)
{
    tally_real *sent = v;

    if (l->attack) TALLY_TRY(tally_attack_say(l->attack, step, v, &sent));
    if (sent != v) memcpy(v, sent, l->attack->length * sizeof *v);
    return TALLY_OK;
}

void byzantine_wrap(tally_learner *l, tally_attack *a)
{
    if (!a || !a->ops) return;
    l->attack = a;
    l->defers_attack = false;
}

/* A straggler is slow in each step, however rarely it sends. */
void byzantine_defer(tally_learner *l)
{
    if (byzantine_alters(l->attack)) l->defers_attack = true;
}

void byzantine_wrap_rounds(tally_learner *l, tally_attack *a)
{
    if (byzantine_alters(a)) byzantine_wrap(l, a);
}

bool byzantine_alters(const tally_attack *a)
{
    return a && a->ops && !tally_attack_only_delays(a->ops);
}

const char *byzantine_divergence_advice(const tally_attack *a)
{
    return byzantine_alters(a)
               ? "--attack is the likely cause; compare with a run without it"
               : "try a lower --lr, --warmup or --clip norm:max=1";
}
