/* bilevel.c — bilevel optimization: learns a weight for each class on the validation
 * set.
 *
 *     w descends along dG/dw(w, u)        G: the training loss with class weights n softmax(u)
 *     u descends along d/du F(w(u))       F: the validation loss;  w(u) minimizes G
 *
 * w and u are both weights of the run, so the exchange and the optimizer treat them
 * alike.  The hypergradient, that of u, is computed by `method` every few steps.  The
 * class weights reveal noisy labels, and classes that are rarer in training than in
 * validation.
 *
 * Work for a hypergradient: see the methods.  With synchronous training, each
 * Hessian-vector product covers the samples of all ranks and sends as much as a
 * gradient. */

#include "data/source.h"
#include "model/buffers.h"
#include "optim/wrapper.h"
#include "train/research/task/bilevel/problem.h"
#include "train/research/task/task.h"
#include "train/synchronous/lockstep.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

typedef struct bilevel {
    int method;
    uint64_t every, products;
    double decay, inner_rate, damping, tolerance, bound, speed;
} bilevel;

static const tally_option options[] = {
    TALLY_OPTION(CHOICE, bilevel, method, "cg", "unroll|cg|neumann",
                 "method for the hypergradient, the gradient of the validation loss"),
    TALLY_OPTION(COUNT, bilevel, every, "5", "[1, 1e9]",
                 "steps between hypergradients"),
    TALLY_OPTION(COUNT, bilevel, products, "10", "[1, 1e6]",
                 "Hessian-vector products per hypergradient: iterations, terms or "
                 "unrolled steps"),
    TALLY_OPTION(REAL, bilevel, decay, "0.01", "[0, inf)",
                 "weight decay in the inner objective"),
    TALLY_OPTION(REAL, bilevel, inner_rate, "0.1", "(0, inf)",
                 "unroll, neumann: inner learning rate"),
    TALLY_OPTION(REAL, bilevel, damping, "1", "[0, inf)",
                 "cg: damping added to the diagonal of the Hessian"),
    TALLY_OPTION(REAL, bilevel, tolerance, "1e-3", "[0, 1)",
                 "cg: tolerance of the relative residual"),
    TALLY_OPTION(REAL, bilevel, bound, "0.1", "(0, inf)",
                 "maximum norm of the hypergradient"),
    TALLY_OPTION(REAL, bilevel, speed, "1", "[0, inf)",
                 "factor on the hypergradient; 0: the class weights stay fixed"),
    TALLY_END,
};

enum { UNROLL, CG, NEUMANN };

/* What the run minimises. */
typedef struct training {
    bilevel_problem problem;
    bilevel_method *method;
    const bilevel *o; /* borrowed, as is the sampler */
    const tally_sampler *sampler;
    int worker, workers;
    uint64_t *rows;      /* the validation samples of a step; in the problem's arena */
    tally_real *part;    /* this rank's part of the hypergradient */
    double *all;         /* the hypergradient, summed over ranks */
    tally_real *buffers; /* a copy, so that validation samples do not change them */
} training;

/* ---- the hypergradient ---- */

/* The next validation samples, as many as a step trains on, divided among the
 * workers. */
static tally_samples validation_batch(training *t, tally_samples s)
{
    tally_sampler all = *t->sampler;
    int rank = t->worker, size = t->workers;
    uint64_t most = all.batch * (uint64_t)size, total = all.validate_count,
             count = most < total ? most : total,
             first = s.step / t->o->every * count % total;
    tally_span mine = tally_shard(count, rank, size);
    bool alone = size > 1 && !s.peers;

    all.size = 1;
    for (size_t i = 0; i < mine.count; i++)
        tally_sampler_rows(&all, TALLY_VALIDATE, 0, (first + mine.first + i) % total, 1,
                           t->rows + i);
    return (tally_samples){.split = TALLY_VALIDATE,
                           .rows = t->rows,
                           .count = mine.count,
                           .weight = 1 / (double)(alone ? mine.count : count),
                           .step = s.step};
}

/* by <- this rank's part of the gradient of u, which is cut as a whole: where a Hessian is
 * nearly singular its length means nothing. */
static tally_status clipped_hypergradient(training *t, tally_real *by)
{
    const tally_peers *peers = t->problem.train.peers;
    size_t n = t->problem.classes;
    double square = 0;

    tally_buffers_save(t->problem.f, t->buffers);
    TALLY_TRY(t->method(&t->problem, by));
    tally_buffers_restore(t->problem.f, t->buffers);
    for (size_t i = 0; i < n; i++)
        t->all[i] = (double)by[i];
    if (peers) TALLY_TRY(peers->sum(peers->context, t->all, n));
    for (size_t i = 0; i < n; i++)
        square += t->all[i] * t->all[i];
    double factor = t->o->speed * fmin(1, t->o->bound / sqrt(square));
    for (size_t i = 0; i < n; i++)
        by[i] *= (tally_real)factor;
    return TALLY_OK;
}

/* ---- the objective ---- */

static tally_status init(tally_objective *f, uint64_t seed, tally_real *w)
{
    training *t = f->inner;

    return custom_net_init(&t->problem.net, f, seed, w);
}

/* t->part <- this rank's part of the gradient of u.  A rank without peers solves the problem
 * of its own samples, and its result counts by their share of the step. */
static tally_status hypergradient(training *t, tally_samples s)
{
    bilevel_problem *p = &t->problem;
    bool alone = t->workers > 1 && !s.peers && s.count > 0;
    tally_real share = alone ? (tally_real)((double)s.count * s.weight) : 1;

    memset(t->part, 0, p->classes * sizeof *t->part);
    if (s.step % t->o->every != 0 || !(t->o->speed > 0)) return TALLY_OK;
    p->train = s;
    if (alone) p->train.weight = 1.0 / (double)s.count;
    p->validation = validation_batch(t, s);
    TALLY_TRY(clipped_hypergradient(t, t->part));
    for (size_t i = 0; i < p->classes; i++)
        t->part[i] *= share;
    return TALLY_OK;
}

/* The gradient of the weighted loss by w, and 0 for u. */
static tally_status inner_gradient(tally_objective *f, const tally_real *w,
                                   tally_samples s, tally_real *g, tally_listener l,
                                   tally_score *score)
{
    bilevel_problem *p = &((training *)f->inner)->problem;

    (void)l;
    memset(g + p->length, 0, p->classes * sizeof *g);
    return bilevel_training_gradient(p, w, s, g, score);
}

static tally_status gradient(tally_objective *f, const tally_real *w, tally_samples s,
                             tally_real *g, tally_listener l, tally_score *score)
{
    training *t = f->inner;
    bilevel_problem *p = &t->problem;
    tally_real decay = (tally_real)(p->decay * (double)s.count * s.weight);

    p->w = w;
    p->u = w + p->length;
    TALLY_TRY(hypergradient(t, s));
    TALLY_TRY(custom_net_gradient(&p->net, inner_gradient, f, w, s, g, score));
    for (size_t i = 0; i < p->length; i++)
        g[i] += decay * w[i];
    memcpy(g + p->length, t->part, p->classes * sizeof *g);
    return objective_notify(f, l);
}

static tally_status value(tally_objective *f, const tally_real *w, tally_samples s,
                          tally_score *score)
{
    training *t = f->inner;

    return bilevel_value(&t->problem, w, s, score);
}

static tally_cost cost(const tally_objective *f, tally_samples s)
{
    const training *t = f->inner;
    tally_cost one = tally_net_cost(&t->problem.net.net,
                                    tally_request_size(&t->problem.net.loader, s));
    double often = 1 + (1 + 2 * (double)t->o->products) / (double)t->o->every;

    return (tally_cost){often * one.flops, often * one.bytes};
}

static void close_objective(tally_objective *f)
{
    training *t = f->inner;

    bilevel_close(&t->problem);
    free(t);
}

static const tally_objective_ops ops = {
    .name = "bilevel",
    .init = init,
    .gradient = gradient,
    .value = value,
    .cost = cost,
    .close = close_objective,
};

/* ---- opening ---- */

static tally_status open_task(tally_objective *f, const void *values,
                              const task_terms *terms)
{
    static bilevel_method *const methods[] = {bilevel_unroll, bilevel_cg,
                                              bilevel_neumann};
    const tally_source *s = terms->source;
    const bilevel *o = values;

    if (s->classes < 2 || s->labels > 1)
        return TALLY_FAIL(OPTION,
                          "--task bilevel learns class weights, but --data %s has no "
                          "classes; use data with one class label per sample",
                          s->ops->about.name);
    training *t = malloc(sizeof *t);

    if (!t) return TALLY_FAIL(MEMORY, "no memory for --task bilevel");
    *f = (tally_objective){.ops = &ops, .inner = t, .source = s, .classifies = true};
    *t = (training){
        .problem = {.f = f,
                    .decay = o->decay,
                    .rate = o->inner_rate,
                    .damping = o->damping,
                    .products = (size_t)o->products,
                    .tolerance = o->tolerance},
        .method = methods[o->method],
        .o = o,
        .sampler = terms->sampler,
        .worker = terms->worker,
        .workers = terms->workers
    };
    return bilevel_open(
        &t->problem, (custom_specs){terms->model, terms->loss, terms->precision},
        terms->batch, o->method == UNROLL ? (size_t)o->products + 1 : 4);
}

static tally_status prepare(tally_objective *f)
{
    training *t = f->inner;
    tally_arena *a = &t->problem.memory;

    if (t->sampler->validate_count == 0)
        return TALLY_FAIL(
            OPTION,
            "--task bilevel needs a validation set; set its size with --validate");
    t->rows = tally_arena_allocate(a, t->sampler->batch, sizeof *t->rows);
    t->part = tally_arena_allocate(a, t->problem.classes, sizeof *t->part);
    t->all = tally_arena_allocate(a, t->problem.classes, sizeof *t->all);
    t->buffers = tally_arena_allocate(a, f->kept.length, sizeof *t->buffers);
    return tally_arena_check(a, "a validation batch");
}

/* ---- metrics ---- */

static tally_status log_step(tally_objective *f, const tally_real *w, metric_writer out)
{
    const bilevel_problem *p = &((const training *)f->inner)->problem;
    const tally_real *u = w + p->length;
    double sum = 0;
    char name[64];

    for (size_t i = 0; i < p->classes; i++)
        sum += exp((double)u[i]);
    for (size_t i = 0; i < p->classes; i++) {
        snprintf(name, sizeof name, "class%zu/weight", i);
        TALLY_TRY(
            out.write(out.context, name, (double)p->classes * exp((double)u[i]) / sum));
    }
    return TALLY_OK;
}

const training_task_ops tally_task_bilevel = {
    .about = {.name = "bilevel",
              .brief =
                  "bilevel optimization: learns class weights on the validation set", //
              .paper = "arXiv:1602.02355",
              .options = options,
              .options_size = sizeof(bilevel),
              .brings =
                  TASK_WITH_OWN_OBJECTIVE "validate=200\n"
                                          "if method=unroll|neumann uses inner_rate\n"
                                          "if method=cg uses damping tolerance"},
    .open = open_task,
    .prepare = prepare,
    .log_step = log_step,
    .logs_weights = true,
};

const tally_trainer_ops tally_trainer_bilevel = {
    .about = {.name = "bilevel",
              .brief = "the same as --trainer lockstep --task bilevel",
              .paper = "arXiv:1602.02355",
              .options = options,
              .options_size = sizeof(bilevel)},
    LOCKSTEP_WITH_DEFAULTS,
};
