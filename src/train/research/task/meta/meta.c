/* meta.c — meta-learning: initial weights that adapt to a new task from few samples.
 *
 *     v <- the meta-gradient of each task of the step       maml, fomaml, reptile
 *     g <- the mean of v
 *
 * A task takes the place of a sample: the sampler assigns tasks to ranks, and each rank
 * runs their inner loops without communication.  An evaluation adapts to each test task
 * on its support set and scores its query set.
 *
 * Memory: the weights after each inner step. */

#include "base/scalar.h"
#include "comm/collective/records/fold.h"
#include "model/net.h"
#include "optim/wrapper.h"
#include "train/research/task/meta/adapt.h"
#include "train/research/task/meta/tasks.h"
#include "train/research/task/task.h"
#include "train/synchronous/lockstep.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

typedef struct meta {
    int method;
    uint64_t inner, shots, queries, ways, held, tasks, test_tasks;
    double inner_rate;
} meta;

static const tally_option options[] = {
    TALLY_OPTION(CHOICE, meta, method, "maml", "maml|fomaml|reptile",
                 "meta-learning algorithm"),
    TALLY_OPTION(COUNT, meta, inner, "0", "[0, 1000]",
                 "inner gradient steps per task; 0: 5 for reptile, else 1"),
    TALLY_OPTION(REAL, meta, inner_rate, "0.1", "(0, inf)", "inner learning rate"),
    TALLY_OPTION(COUNT, meta, shots, "10", "[1, 1e6]",
                 "support samples per task, or per class in classification"),
    TALLY_OPTION(COUNT, meta, queries, "10", "[1, 1e6]",
                 "query samples per task, or per class in classification"),
    TALLY_OPTION(COUNT, meta, ways, "3", "[2, 1e6]",
                 "classes per task, if the data has no tasks of its own"),
    TALLY_OPTION(COUNT, meta, held, "3", "[0, 1e6]",
                 "classes reserved for test tasks; 0: all tasks draw from all "
                 "classes"),
    TALLY_OPTION(COUNT, meta, tasks, "500", "[1, 1e12]",
                 "number of training tasks built from classes"),
    TALLY_OPTION(COUNT, meta, test_tasks, "100", "[1, 1e12]",
                 "number of test tasks built from classes"),
    TALLY_END,
};

enum { MAML, FOMAML, REPTILE };

/* What the run minimises. */
typedef struct meta_objective {
    meta_method *method;
    meta_tasks tasks;
    tally_objective f; /* owned: the loss of samples */
    meta_adapter adapter;
    uint64_t *rows; /* of a task; in the adapter's arena, as is the next */
    double *curve;  /* loss after 0, 1, ... steps, summed over tasks */
} meta_objective;

static meta_task task_of(meta_objective *m, tally_samples s, size_t i)
{
    const meta_tasks *t = &m->tasks;
    meta_task task = {.support = s, .query = s};

    meta_tasks_rows(t, s.rows[i], m->rows);
    task.support.peers = task.query.peers = NULL;
    task.support.rows = m->rows;
    task.support.count = t->support;
    task.support.weight = 1.0 / (double)t->support;
    task.query.rows = m->rows + t->support;
    task.query.count = t->query;
    task.query.weight = 1.0 / (double)t->query;
    return task;
}

/* ---- the objective ---- */

static tally_status init(tally_objective *f, uint64_t seed, tally_real *w)
{
    meta_objective *m = f->inner;

    return m->f.ops->init(&m->f, seed, w);
}

static tally_status gradient(tally_objective *f, const tally_real *w, tally_samples s,
                             tally_real *g, tally_listener l, tally_score *score)
{
    meta_objective *m = f->inner;
    size_t length = f->layout.length;
    tally_real weight = (tally_real)s.weight;

    memset(g, 0, length * sizeof *g);
    for (size_t k = 0; k < s.count; k++) {
        const meta_task task = task_of(m, s, k);

        TALLY_TRY(m->method(&m->adapter, w, &task, score));
        for (size_t i = 0; i < length; i++)
            g[i] += weight * m->adapter.v[i];
    }
    return objective_notify(f, l);
}

static tally_status value(tally_objective *f, const tally_real *w, tally_samples s,
                          tally_score *score)
{
    meta_objective *m = f->inner;

    for (size_t k = 0; k < s.count; k++) {
        const meta_task task = task_of(m, s, k);

        TALLY_TRY(meta_evaluate(&m->adapter, w, &task, m->curve, score));
    }
    return TALLY_OK;
}

/* The cost of a meta-gradient.  In MAML, a product with the Hessian counts as two gradients. */
static tally_cost cost(const tally_objective *f, tally_samples s)
{
    const meta_objective *m = f->inner;
    double steps = (double)m->adapter.steps, tasks = (double)s.count;
    size_t count = s.count ? m->tasks.support : 0;
    double gradients = tasks * (1 + steps * (m->method == meta_maml ? 3 : 1));
    tally_cost one = m->f.ops->cost(&m->f, (tally_samples){.count = count});

    return (tally_cost){gradients * one.flops, gradients * one.bytes};
}

static void close_objective(tally_objective *f)
{
    meta_objective *m = f->inner;

    wrapper_release(f);
    meta_adapter_close(&m->adapter);
    tally_objective_close(&m->f);
    meta_tasks_close(&m->tasks);
    free(m);
}

static const tally_objective_ops ops = {
    .name = "meta",
    .init = init,
    .gradient = gradient,
    .value = value,
    .cost = cost,
    .close = close_objective,
};

/* ---- opening ---- */

static tally_status open_adapter(meta_objective *m, const meta *o)
{
    static meta_method *const methods[] = {meta_maml, meta_fomaml, meta_reptile};

    if (o->method == REPTILE && o->inner == 1)
        return TALLY_FAIL(
            OPTION, "inner=1: reptile with one inner step is joint training on all "
                    "tasks, expected 2 or more");
    m->method = methods[o->method];
    m->adapter.f = &m->f;
    m->adapter.rate = o->inner_rate;
    m->adapter.steps = (size_t)o->inner;
    if (!o->inner) m->adapter.steps = o->method == REPTILE ? 5 : 1;
    m->rows = tally_arena_allocate(&m->adapter.memory, m->tasks.each, sizeof *m->rows);
    m->curve = tally_arena_allocate(&m->adapter.memory, m->adapter.steps + 1,
                                    sizeof *m->curve);
    TALLY_TRY(
        tally_arena_check(&m->adapter.memory, "tasks of %zu samples", m->tasks.each));
    return meta_adapter_open(&m->adapter);
}

static tally_status open_task(tally_objective *f, const void *values,
                              const task_terms *terms)
{
    const meta *o = values;
    meta_objective *m = calloc(1, sizeof *m);

    if (!m) return TALLY_FAIL(MEMORY, "no memory for --task meta");
    *f = (tally_objective){.ops = &ops, .inner = m};
    m->tasks = (meta_tasks){.shots = o->shots,
                            .queries = o->queries,
                            .ways = o->ways,
                            .held = o->held,
                            .count = o->tasks,
                            .test_count = o->test_tasks,
                            .seed = terms->seed};
    TALLY_TRY(meta_tasks_open(&m->tasks, terms->source));
    TALLY_TRY(tally_net_open_in(&m->f, terms->precision, terms->model, terms->loss,
                                &m->tasks.samples,
                                tally_max(m->tasks.query, m->tasks.support)));
    *f = wrapper_of(&m->f, &ops, m);
    f->source = &m->tasks.tasks;
    f->classifies = m->tasks.samples.classes > 1;
    return open_adapter(m, o);
}

/* ---- metrics: the mean query loss of the test tasks after each inner step ---- */

static void begin_test(tally_objective *f)
{
    meta_objective *m = f->inner;

    memset(m->curve, 0, (m->adapter.steps + 1) * sizeof *m->curve);
}

static tally_status log_test(tally_objective *f, tally_comm *c, metric_writer out)
{
    const meta_objective *m = f->inner;
    char name[64];

    TALLY_TRY(tally_fold_doubles(c, m->curve, m->adapter.steps + 1));
    for (size_t k = 0; k <= m->adapter.steps; k++) {
        snprintf(name, sizeof name, "adapted/loss/%zu", k);
        TALLY_TRY(
            out.write(out.context, name, m->curve[k] / (double)f->source->test_count));
    }
    return TALLY_OK;
}

const training_task_ops tally_task_meta = {
    .about =
        {.name = "meta",
                .brief =
             "meta-learning: initial weights that adapt to a new task from few samples", //
         .paper = "arXiv:1703.03400",
                .options = options,
                .options_size = sizeof(meta),
                .brings = TASK_WITH_OWN_OBJECTIVE "provides episodes\n"
                                           "rule=adam"},
    .open = open_task,
    .begin_test = begin_test,
    .log_test = log_test,
};

const tally_trainer_ops tally_trainer_meta = {
    .about = {.name = "meta",
              .brief = "the same as --trainer lockstep --task meta",
              .paper = "arXiv:1703.03400",
              .options = options,
              .options_size = sizeof(meta)},
    LOCKSTEP_WITH_DEFAULTS,
};
