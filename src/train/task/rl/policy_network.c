/* policy_network.c — a player's policy network: the library's MLP with tanh
 * activations.
 *
 *     z = mlp(observation)
 *     z = b                     for a player without observations
 *
 * For continuous actions, z continues with their log standard deviations, which do not
 * depend on the observation. */

#include "train/task/rl/policy_network.h"

#include "model/layer/init.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

enum { SIGHT, WEIGHTS, DIRECTION, SEED }; /* inputs of a pass */

enum { TENSORS_MOST = 2 * TALLY_SIZES_MOST + 3 };

/* ---- tensors ---- */

static tally_status add(policy_net *n, tally_layout *layout, size_t number,
                        const char *what, size_t dimensions, const size_t *shape)
{
    char name[TALLY_NAME_MOST];

    snprintf(name, sizeof name, "player%zu.%s", number, what);
    n->tensors++;
    return tally_layout_add(layout, name, dimensions == 2 ? TALLY_WEIGHT : TALLY_BIAS,
                            dimensions, shape);
}

static tally_status add_layer(policy_net *n, tally_layout *layout, size_t number,
                              size_t layer, size_t out, size_t in)
{
    char name[48];

    snprintf(name, sizeof name, "dense%zu.weight", layer);
    if (in) TALLY_TRY(add(n, layout, number, name, 2, (size_t[]){out, in}));
    snprintf(name, sizeof name, "dense%zu.bias", layer);
    return add(n, layout, number, name, 1, &out);
}

tally_status policy_net_open(policy_net *n, const tally_environment *e, size_t number,
                             const tally_sizes *hidden, tally_layout *layout)
{
    size_t in = e->sees, layers = in ? hidden->count : 0;
    bool chooses = e->choices > 0;

    n->action = chooses ? &policy_words : &policy_numbers;
    n->actions = chooses ? e->choices : e->numbers;
    n->sees = in;
    n->outputs = n->action->outputs(n->actions);
    n->layout = layout;
    n->first = layout->count;
    for (size_t i = 0; i < layers; i++) {
        size_t out = (size_t)hidden->at[i];

        TALLY_TRY(add_layer(n, layout, number, i + 1, out, in));
        in = out;
    }
    TALLY_TRY(add_layer(n, layout, number, layers + 1, n->actions, in));
    return chooses ? TALLY_OK : add(n, layout, number, "log_deviation", 1, &n->actions);
}

/* A policy with observations starts nearly uniform.  One without them starts at
 * random, because uniform is the equilibrium of many games. */
void policy_net_draw(const policy_net *n, uint64_t seed, double deviation,
                     tally_real *w)
{
    const tally_tensor *t = n->layout->tensors + n->first;
    size_t last = n->tensors - (n->action == &policy_numbers) - 2;

    for (size_t i = 0; i < n->tensors; i++) {
        tally_real *at = w + t[i].span.first;

        memset(at, 0, t[i].span.count * sizeof *at);
        if (!n->sees && i == 0)
            tally_init_normal(seed, n->first, 1, t[i].span.count, at);
        if (t[i].dimensions < 2) continue;
        tally_init_weights(TALLY_INIT_GLOROT, seed, n->first + i,
                           (tally_fans){t[i].shape[1], t[i].shape[0]}, t[i].span.count,
                           at);
        for (size_t k = 0; i == last && k < t[i].span.count; k++)
            at[k] *= (tally_real)0.01;
    }
    for (size_t i = 0; i < n->actions && n->action == &policy_numbers; i++)
        w[t[n->tensors - 1].span.first + i] = (tally_real)log(deviation);
}

/* ---- the graph ---- */

static tally_node *define(const policy_net *n, tally_graph *g, tally_node *const *w)
{
    const tally_shape row = tally_rows_of(1, &n->actions);
    bool numbers = n->action == &policy_numbers;
    size_t layers = n->sees ? (n->tensors - numbers) / 2 : 0;
    tally_node *x = n->sees ? tally_input(g, SIGHT, 0, tally_rows_of(1, &n->sees))
                            : tally_spread(g, w[0], row);

    for (size_t i = 0; i < layers; i++) {
        x = tally_add(g, tally_matmul_nt(g, x, w[2 * i]), w[2 * i + 1]);
        if (i + 1 < layers) x = tally_tanh(g, x);
    }
    if (!numbers) return x;
    tally_node *deviation = tally_spread(g, w[n->tensors - 1], row);

    return tally_add(g, tally_pad(g, x, 1, 0, n->outputs),
                     tally_pad(g, deviation, 1, n->actions, n->outputs));
}

static tally_status plan(policy_net *n, policy_ask what)
{
    const tally_tensor *t = n->layout->tensors + n->first;
    tally_node *w[TENSORS_MOST] = {0}, *v[TENSORS_MOST] = {0}, *dw[TENSORS_MOST] = {0};
    tally_graph *g = n->graph[what] = tally_graph_open(TALLY_EVALUATES);

    if (!g) return TALLY_FAIL(MEMORY, "no memory for the graph of a policy");
    for (size_t i = 0; i < n->tensors; i++) {
        const tally_shape shape = tally_shape_of(t[i].dimensions, t[i].shape);

        w[i] = tally_input(g, WEIGHTS, t[i].span.first, shape);
        if (what == POLICY_PUSH)
            v[i] = tally_input(g, DIRECTION, t[i].span.first, shape);
    }
    tally_node *z = define(n, g, w);
    if (what == POLICY_PUSH) tally_tangent(g, 1, &z, n->tensors, w, v, &z);
    if (what == POLICY_PULL) {
        tally_node *seed = tally_input(g, SEED, 0, tally_rows_of(1, &n->outputs));

        tally_gradient(g, z, seed, n->tensors, w, dw);
        for (size_t i = n->tensors; i-- > 0;)
            tally_output(g, dw[i], 0, t[i].span.first);
    } else {
        tally_output(g, z, 0, 0);
    }
    return tally_graph_plan_open(&n->plan[what], g, POLICY_ROWS);
}

tally_status policy_net_prepare(policy_net *n)
{
    for (policy_ask what = POLICY_VALUES; what < POLICY_ASKS; what++)
        TALLY_TRY(plan(n, what));
    return TALLY_OK;
}

void policy_net_close(policy_net *n)
{
    for (size_t i = 0; i < POLICY_ASKS; i++) {
        tally_graph_plan_close(n->plan[i]);
        tally_graph_close(n->graph[i]);
    }
    *n = (policy_net){0};
}

/* ---- passes ---- */

/* to: rows × outputs, or (pull) a flat vector that is added to. */
static tally_status run(policy_net *n, policy_ask what, const tally_real *const in[4],
                        size_t rows, tally_real *to)
{
    bool pulls = what == POLICY_PULL;

    for (size_t first = 0; first < rows; first += POLICY_ROWS) {
        size_t count = rows - first < POLICY_ROWS ? rows - first : POLICY_ROWS;
        const tally_graph_pass pass = {
            .count = {count                                         },
            .input = {in[SIGHT] ? in[SIGHT] + first * n->sees : NULL, in[WEIGHTS],
                      in[DIRECTION], in[SEED] ? in[SEED] + first * n->outputs : NULL},
            .output = {pulls ? to : to + first * n->outputs                                 },
            .adds = pulls,
            .weight = 1
        };

        TALLY_TRY(tally_graph_plan_run(n->plan[what], &pass));
    }
    return TALLY_OK;
}

tally_status policy_net_values(policy_net *n, const tally_real *w,
                               const tally_real *sight, size_t rows, tally_real *z)
{
    return run(n, POLICY_VALUES, (const tally_real *[]){sight, w, NULL, NULL}, rows, z);
}

tally_status policy_net_push(policy_net *n, const tally_real *w,
                             const tally_real *sight, size_t rows, const tally_real *v,
                             tally_real *dz)
{
    return run(n, POLICY_PUSH, (const tally_real *[]){sight, w, v, NULL}, rows, dz);
}

tally_status policy_net_pull(policy_net *n, const tally_real *w,
                             const tally_real *sight, size_t rows, const tally_real *dz,
                             tally_real *g)
{
    return run(n, POLICY_PULL, (const tally_real *[]){sight, w, NULL, dz}, rows, g);
}
