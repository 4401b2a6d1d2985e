/* multitask.c — multi-task learning: one output head per task on a shared trunk.
 *
 *     z = heads(trunk(x)),   L[i] = loss(z[i], target i)       one head for each task
 *     the trunk's gradient is d = sum of a[i] dL[i]            a: by `combine`
 *
 * The last layer holds the heads, and all layers before it are the trunk.  Where a
 * depends on the angles between the tasks' gradients, synchronous ranks first sum
 * these, so that all find the same a.  Other ranks combine their own gradients.
 *
 * Work: one forward pass, and one backward pass per task.  Memory: one gradient per
 * task, and one more for its sum.  pcgrad and mgda send one more gradient per task,
 * gradnorm that of one layer. */

#include "base/allocation.h"
#include "base/text.h"
#include "optim/wrapper.h"
#include "train/research/task/multitask/objective.h"
#include "train/research/task/task.h"
#include "train/synchronous/lockstep.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

typedef struct multitask {
    int combine, tasks;
    tally_sizes weights;
    double alpha, rate;
} multitask;

static const tally_option options[] = {
    TALLY_OPTION(CHOICE, multitask, combine, "pcgrad",
                 "weighted|uncertainty|pcgrad|mgda|gradnorm",
                 "how the gradients of the tasks are combined"),
    TALLY_OPTION(CHOICE, multitask, tasks, "bits", "bits|each",
                 "tasks derived from a class label: the bits of its index, or each "
                 "class against the rest"),
    TALLY_OPTION(SIZES, multitask, weights, "none", "[0, 1e6]",
                 "weighted: the weight of each task, such as 1x1x3; none: equal "
                 "weights"),
    TALLY_OPTION(REAL, multitask, alpha, "1.5", "[0, 100]",
                 "gradnorm: how strongly tasks that learn slowly are favored"),
    TALLY_OPTION(REAL, multitask, rate, "0.025", "(0, 1]",
                 "gradnorm: learning rate of the task weights"),
    TALLY_END,
};

enum { WEIGHTED, UNCERTAINTY, PCGRAD, MGDA, GRADNORM };

/* ---- the graph ---- */

enum { GRADIENTS, SCORED, LOSSES }; /* outputs */

/* The loss of each task, samples × tasks, which is also added to the score. */
static tally_node *task_losses(multitask_objective *m, tally_graph *g, tally_node *z)
{
    size_t classes = m->targets.samples.classes;
    tally_shape per_task = tally_rows_of(1, &classes);
    tally_node *target = tally_one_hot(g, tally_classes_each(g, m->count), classes);

    per_task.size[0] = m->count;
    z = tally_reshape(g, z, per_task);
    tally_node *each = tally_loss_rows(g, &m->net.loss, z, target);
    tally_output(g, tally_loss_record(g, each, z, target), SCORED, 0);
    return tally_reshape(g, each, tally_rows_of(1, &m->count));
}

static void write_values(void *context, tally_graph *g, tally_node *z,
                         const net_weights *w)
{
    (void)w;
    task_losses(context, g, z);
}

static void write_gradients(void *context, tally_graph *g, tally_node *z,
                            const net_weights *w)
{
    multitask_objective *m = context;
    tally_node *each = task_losses(m, g, z);
    TALLY_SCOPED tally_node **dw = tally_allocate(w->count + 1, sizeof(tally_node *));

    if (!dw) {
        tally_graph_refuse(g, TALLY_MEMORY, "no memory for %zu tensors", w->count);
        return;
    }
    for (size_t i = 0; i < m->count; i++) {
        tally_node *sum = tally_sum_over(g, tally_slice(g, each, 1, i, 1), TALLY_ALL);
        tally_node *loss = tally_mul(g, tally_weight(g), sum);

        tally_output(g, loss, LOSSES, i);
        tally_gradient(g, loss, NULL, w->count, w->node, dw);
        for (size_t k = w->count; k-- > 0;)
            tally_output(g, dw[k], GRADIENTS, i * m->length + w->offset[k]);
    }
}

/* ---- the objective ---- */

static tally_status init(tally_objective *f, uint64_t seed, tally_real *w)
{
    multitask_objective *m = f->inner;

    if (m->combine == multitask_gradnorm)
        memset(f->buffers, 0, multitask_gradnorm_state(m->count) * sizeof *f->buffers);
    return custom_net_init(&m->net, f, seed, w);
}

/* The heads of pcgrad and mgda each follow their own loss. */
static void add_up(const multitask_objective *m, const double *factor, tally_real *g)
{
    bool own = m->combine == multitask_pcgrad || m->combine == multitask_mgda;

    for (size_t i = 0; i < m->count; i++) {
        const tally_real *of = m->each + i * m->length;
        tally_real trunk = (tally_real)factor[i],
                   head = own ? (tally_real)(1 / (double)m->count) : trunk;

        for (size_t k = 0; k < m->trunk.count; k++)
            g[k] += trunk * of[k];
        for (size_t k = m->trunk.count; k < m->length; k++)
            g[k] += head * of[k];
    }
}

/* By log variances; share: of the samples of the step. */
static void learn_weights(const multitask_objective *m, const double *factor,
                          const tally_real *loss, double share, tally_real *g)
{
    for (size_t i = 0; m->learned && i < m->count; i++)
        g[m->learned->span.first + i] =
            (tally_real)(0.5 * share / (double)m->count - factor[i] * (double)loss[i]);
}

/* Proportional to s.weight, as loss scaling requires. */
static tally_status combined_gradient(tally_objective *f, const tally_real *w,
                                      tally_samples s, tally_real *g, tally_listener l,
                                      tally_score *score)
{
    multitask_objective *m = f->inner;
    bool logs = m->is_logged(m->context, s.step),
         needs_products =
             m->combine == multitask_pcgrad || m->combine == multitask_mgda;
    tally_real scored, loss[MULTITASK_MOST] = {0};
    double factor[MULTITASK_MOST], learned[MULTITASK_MOST] = {0},
                                   mean_loss[MULTITASK_MOST + 1];
    multitask_step step = {.count = m->count,
                           .given = m->given,
                           .learned = learned,
                           .product = m->product,
                           .seed = m->net.seed,
                           .number = s.step,
                           .alpha = m->options->alpha,
                           .rate = m->options->rate,
                           .state = f->buffers};
    const custom_pass pass = {
        .input = {[NET_WEIGHTS] = w},
        .output = { m->each, &scored, loss},
        .score = score
    };

    (void)l;
    memset(g, 0, f->layout.length * sizeof *g);
    memset(m->each, 0, m->count * m->length * sizeof *m->each);
    TALLY_TRY(custom_plan_run(&m->gradients, &m->net, f, s, &pass));
    if (needs_products || logs) TALLY_TRY(multitask_compare(m, s, m->trunk));
    if (logs)
        TALLY_TRY(multitask_record(m, s, loss, custom_net_loss_scale(&m->net, f)));
    if (m->combine == multitask_gradnorm)
        TALLY_TRY(multitask_measure(m, s, loss, mean_loss, &step));
    for (size_t i = 0; m->learned && i < m->count; i++)
        learned[i] = (double)w[m->learned->span.first + i];
    m->combine(&step, factor);
    add_up(m, factor, g);
    learn_weights(m, factor, loss, (double)s.count * s.weight, g);
    return TALLY_OK;
}

static tally_status gradient(tally_objective *f, const tally_real *w, tally_samples s,
                             tally_real *g, tally_listener l, tally_score *score)
{
    multitask_objective *m = f->inner;

    TALLY_TRY(custom_net_gradient(&m->net, combined_gradient, f, w, s, g, score));
    return objective_notify(f, l);
}

static tally_status value(tally_objective *f, const tally_real *w, tally_samples s,
                          tally_score *score)
{
    multitask_objective *m = f->inner;
    tally_real scored;
    const custom_pass pass = {
        .input = {[NET_WEIGHTS] = w}, .output = {[SCORED] = &scored}, .score = score};

    return custom_plan_run(&m->values, &m->net, f, s, &pass);
}

static tally_cost cost(const tally_objective *f, tally_samples s)
{
    const multitask_objective *m = f->inner;
    tally_cost one = tally_net_cost(&m->net.net, tally_request_size(&m->net.loader, s));
    double passes = (1 + 2 * (double)m->count) / 3; /* one forward, the others back */

    return (tally_cost){passes * one.flops, passes * one.bytes};
}

static void close_objective(tally_objective *f)
{
    multitask_objective *m = f->inner;

    custom_plan_close(&m->gradients);
    custom_plan_close(&m->values);
    custom_net_close(&m->net);
    free(m->each);
    free(m->all);
    free(m);
}

static const tally_objective_ops ops = {
    .name = "multitask",
    .init = init,
    .gradient = gradient,
    .value = value,
    .cost = cost,
    .close = close_objective,
};

/* ---- opening ---- */

static tally_status read_weights(multitask_objective *m, const multitask *o)
{
    double sum = 0;

    if (o->weights.count && o->combine != WEIGHTED)
        return TALLY_FAIL(OPTION, "weights are for combine=weighted; remove them");
    if (o->weights.count && o->weights.count != m->count)
        return TALLY_FAIL(OPTION,
                          "weights has %zu number%s, expected one for each of %zu "
                          "tasks",
                          o->weights.count, tally_text_plural(o->weights.count),
                          m->count);
    for (size_t i = 0; i < m->count; i++) {
        m->given[i] = o->weights.count ? (double)o->weights.at[i] : 1;
        sum += m->given[i];
    }
    if (!(sum > 0))
        return TALLY_FAIL(OPTION,
                          "weights are all 0, expected at least one positive weight");
    for (size_t i = 0; i < m->count; i++)
        m->given[i] *= (double)m->count / sum;
    return TALLY_OK;
}

/* The last layer with weights is the heads.  If it is the only one, the trunk is empty and
 * the tasks learn independently. */
static void find_trunk(multitask_objective *m)
{
    const tally_net *net = &m->net.net;
    size_t last = net->count;

    while (last > 0 && net->layers[last - 1].span.count == 0)
        last--;
    m->trunk.count = last ? net->layers[last - 1].span.first : 0;
    for (size_t i = 0; i + 1 < last; i++)
        if (net->layers[i].span.count) m->last_shared = net->layers[i].span;
}

static tally_status allocate(multitask_objective *m, int workers)
{
    size_t n = m->count;
    bool sums = workers > 1 && m->trunk.count > 0;

    m->each = tally_allocate(m->length, n * sizeof *m->each);
    if (sums) m->all = tally_allocate(n * m->trunk.count, sizeof *m->all);
    if (m->each && (m->all || !sums)) return TALLY_OK;
    return TALLY_FAIL(MEMORY, "no memory for %zu gradients of %zu weights", n,
                      m->length);
}

static tally_status open_task(tally_objective *f, const void *values,
                              const task_terms *terms)
{
    static multitask_combine *const all[] = {multitask_weighted, multitask_uncertainty,
                                             multitask_pcgrad, multitask_mgda,
                                             multitask_gradnorm};
    const multitask *o = values;
    multitask_objective *m = calloc(1, sizeof *m);

    if (!m) return TALLY_FAIL(MEMORY, "no memory for --task multitask");
    *f = (tally_objective){
        .ops = &ops, .inner = m, .source = &m->targets.samples, .classifies = true};
    m->is_logged = terms->is_logged;
    m->context = terms->context;
    m->options = o;
    m->combine = all[o->combine];
    TALLY_TRY(multitask_targets_open(&m->targets, terms->source,
                                     (multitask_encoding)o->tasks));
    m->count = m->targets.samples.labels;
    TALLY_TRY(read_weights(m, o));
    if (o->combine == GRADNORM) /* its state is the first buffer */
        TALLY_TRY(tally_layout_add(&f->kept, "trainer.gradnorm", TALLY_BIAS, 1,
                                   (size_t[]){multitask_gradnorm_state(m->count)}));
    TALLY_TRY(custom_net_open(
        &m->net, f, (custom_specs){terms->model, terms->loss, terms->precision},
        &m->targets.samples, m->count * m->targets.samples.classes, terms->batch));
    m->length = f->layout.length;
    find_trunk(m);
    if (o->combine == GRADNORM && m->last_shared.count == 0)
        return TALLY_FAIL(OPTION,
                          "combine=gradnorm needs a layer that the tasks share, but "
                          "the model has only their heads; use --model mlp");
    TALLY_TRY(allocate(m, terms->workers));
    TALLY_TRY(custom_plan_open(&m->gradients, &m->net, TALLY_TRAINS, false,
                               write_gradients, m));
    TALLY_TRY(
        custom_plan_open(&m->values, &m->net, TALLY_EVALUATES, false, write_values, m));
    if (o->combine != UNCERTAINTY) return TALLY_OK;
    TALLY_TRY(
        tally_layout_add(&f->layout, "trainer.log_variance", TALLY_BIAS, 1, &m->count));
    m->learned = &f->layout.tensors[f->layout.count - 1];
    return TALLY_OK;
}

/* ---- metrics ---- */

/* A rank that computes no gradients, such as a parameter server, has nothing to log. */
static tally_status log_step(tally_objective *f, const tally_real *w, metric_writer out)
{
    multitask_objective *m = f->inner;
    char name[64];

    (void)w;
    if (!m->measured) return TALLY_OK;
    m->measured = false;
    for (size_t i = 0; i < m->count; i++) {
        snprintf(name, sizeof name, "task%zu/loss", i);
        TALLY_TRY(out.write(out.context, name, m->loss[i]));
        snprintf(name, sizeof name, "task%zu/weight", i);
        if (m->combine == multitask_gradnorm)
            TALLY_TRY(out.write(out.context, name, (double)f->buffers[i]));
    }
    return out.write(out.context, "tasks/cosine", m->conflict);
}

const training_task_ops tally_task_multitask = {
    .about = {.name = "multitask",
              .brief =
                  "multi-task learning: one output head per task on a shared trunk", //
              .paper = "arXiv:2001.06782",
              .options = options,
              .options_size = sizeof(multitask),
              .brings = TASK_WITH_OWN_OBJECTIVE "if combine=gradnorm uses alpha rate\n"
                                                "provides task_heads"},
    .open = open_task,
    .log_step = log_step,
};

const tally_trainer_ops tally_trainer_multitask = {
    .about = {.name = "multitask",
              .brief = "the same as --trainer lockstep --task multitask",
              .paper = "arXiv:2001.06782",
              .options = options,
              .options_size = sizeof(multitask)},
    LOCKSTEP_WITH_DEFAULTS,
};
