/* rules.c — one pass of each rule over the weights of 784-2048-2048-10.
 *
 * Bytes: the weights read and written, what was agreed read, and each vector of state
 * read and written once.  State belongs to the verb that comes first: the momentum of a
 * voter to propose, which reads the gradient and writes bits. */

#include "tally/rule.h"

#include "optim/optimizer/rule.h"
#include "tools/bench/kernel/kernel.h"

typedef struct task {
    tally_rule rule;
    tally_step step;
} task;

static bool votes(const tally_rule *r)
{
    return r->ops->propose && r->ops->takes_bits;
}

static tally_status propose(kernel *k)
{
    task *t = k->what;
    tally_view v = {.bits = votes(&t->rule) ? k->on->minus : NULL};

    t->step.number++;
    return tally_rule_propose(&t->rule, &t->step, kernel_all(), k->on->b, &v);
}

static tally_status apply(kernel *k)
{
    task *t = k->what;
    tally_view v = {.values = k->on->b};

    if (votes(&t->rule)) v = (tally_view){.bits = k->on->bits[0], .scale = 1};
    t->step.number++;
    return tally_rule_apply(&t->rule, &t->step, kernel_all(), k->on->a, v, k->on->c);
}

/* Bytes a weight of all vectors of state, read and written. */
static double state_bytes(const tally_rule *r)
{
    double bytes = 0;

    for (const tally_slot *s = r->ops->about.slots; s && s->name; s++)
        if (s->extent == TALLY_EACH_WEIGHT) bytes += 2 * sizeof(tally_real);
    return bytes;
}

static tally_status measure_rule(kernel_bench *b, task *t)
{
    const double number = sizeof(tally_real), state = state_bytes(&t->rule);
    double agreed = votes(&t->rule) ? 0.125 : number;
    bool first = t->rule.ops->propose != NULL;
    kernel k = {.run = propose, .on = b, .values = KERNEL_WEIGHTS, .what = t};

    t->step = (tally_step){.number = 1000000, .rate = 1e-6}; /* after any warm-up */
    k.bytes = KERNEL_WEIGHTS * (number + state + agreed);
    if (first) TALLY_TRY(kernel_measure(&k, "%s propose", t->rule.ops->about.name));
    k.run = apply;
    k.bytes = KERNEL_WEIGHTS * (2 * number + agreed + (first ? 0 : state));
    return kernel_measure(&k, "%s apply", t->rule.ops->about.name);
}

tally_status kernel_rules(kernel_bench *b)
{
    const tally_about *about;

    for (size_t i = 0; (about = tally_family_at(&tally_rule_family, i)); i++) {
        task t = {.step = {.number = 0}};

        if (((const tally_rule_ops *)about)->asks)
            continue; /* a pass is its least part */
        tally_status status = tally_rule_open(&t.rule, about->name, &b->layout);
        if (!status) status = tally_rule_start(&t.rule, b->a);
        if (!status) status = measure_rule(b, &t);
        tally_rule_close(&t.rule);
        TALLY_TRY(status);
    }
    return TALLY_OK;
}
