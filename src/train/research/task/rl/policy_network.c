/* policy_network.c — a player's policy network: the library's MLP with tanh
 * activations.
 *
 *     z = mlp(observation)
 *     z = b                     for a player without observations
 *
 * For continuous actions, z continues with their log standard deviations, which do not
 * depend on the observation. */

#include "train/research/task/rl/policy_network.h"

#include "base/text.h"
#include "model/layer/init.h"
#include "train/research/task/games/game.h"

#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <string.h>

/* The inputs of a pass. */
enum {
    OBSERVATION = NET_SAMPLES,
    WEIGHTS = NET_WEIGHTS,
    DIRECTION = NET_DIRECTION,
    SEED
};

enum { TENSORS_MOST = 2 * TALLY_SIZES_MOST + 3 };

/* ---- tensors ---- */

static tally_status add_mlp(policy_net *n, const tally_sizes *hidden)
{
    const tally_source sizes = {.features = n->sees, .classes = n->actions};
    char spec[64 + 24 * TALLY_SIZES_MOST] = "mlp:activation=tanh,init=glorot,hidden=";
    size_t used = strlen(spec);

    for (size_t i = 0; i < hidden->count; i++)
        tally_text_append(spec, sizeof spec, &used, "%s%" PRIu64, i ? "x" : "",
                          hidden->at[i]);
    if (!hidden->count) tally_text_append(spec, sizeof spec, &used, "none");
    return tally_net_build(&n->mlp, spec, &sizes);
}

/* A policy with observations starts nearly uniform.  One without them starts at
 * random, because uniform is the equilibrium of many games. */
tally_status policy_net_init(const policy_net *n, uint64_t seed, double deviation,
                             tally_real *w)
{
    const tally_tensor *t = n->layout->tensors + n->first;
    bool continuous = n->action == &policy_continuous;

    if (n->sees) {
        const tally_span last = t[n->tensors - continuous - 2].span;

        TALLY_TRY(tally_game_init_net(&n->mlp, seed, w));
        for (size_t k = 0; k < last.count; k++)
            w[last.first + k] *= (tally_real)0.01;
    } else {
        tally_init_normal(seed, n->first, 1, n->actions, w + t[0].span.first);
    }
    for (size_t i = 0; continuous && i < n->actions; i++)
        w[t[n->tensors - 1].span.first + i] = (tally_real)log(deviation);
    return TALLY_OK;
}

/* ---- the graph ---- */

/* w <- the nodes of the player's tensors. */
static tally_node *define(const policy_net *n, tally_graph *g, tally_node **w)
{
    const tally_tensor *t = n->layout->tensors + n->first;
    const tally_shape row = tally_rows_of(1, &n->actions);
    net_weights weights = {0};
    tally_node *x = n->sees ? tally_net_nodes(&n->mlp, g, true, &weights) : NULL;

    for (size_t i = 0; i < n->tensors; i++)
        w[i] =
            i < weights.count ? weights.node[i] : tally_game_tensor(g, WEIGHTS, &t[i]);
    tally_net_weights_close(&weights);
    if (!n->sees) x = tally_spread(g, w[0], row);
    if (n->action != &policy_continuous) return x;
    tally_node *deviation = tally_spread(g, w[n->tensors - 1], row);

    return tally_add(g, tally_pad(g, x, 1, 0, n->outputs),
                     tally_pad(g, deviation, 1, n->actions, n->outputs));
}

static tally_status plan(policy_net *n, policy_pass what)
{
    const tally_tensor *t = n->layout->tensors + n->first;
    tally_node *w[TENSORS_MOST] = {0}, *v[TENSORS_MOST] = {0}, *dw[TENSORS_MOST] = {0};
    tally_graph *g = n->graph[what] = tally_graph_open(TALLY_EVALUATES);

    if (!g) return TALLY_FAIL(MEMORY, "no memory for the graph of a policy");
    tally_node *z = define(n, g, w);
    for (size_t i = 0; what == POLICY_JVP && i < n->tensors; i++)
        v[i] = tally_game_tensor(g, DIRECTION, &t[i]);
    if (what == POLICY_JVP) tally_tangent(g, 1, &z, n->tensors, w, v, &z);
    if (what == POLICY_VJP) {
        tally_node *seed = tally_input(g, SEED, 0, tally_rows_of(1, &n->outputs));

        tally_gradient(g, z, seed, n->tensors, w, dw);
        for (size_t i = n->tensors; i-- > 0;)
            tally_output(g, dw[i], 0, t[i].span.first);
    } else {
        tally_output(g, z, 0, 0);
    }
    return tally_graph_plan_open(&n->plan[what], g, POLICY_ROWS);
}

tally_status policy_net_open(policy_net *n, const tally_environment *e, size_t number,
                             const tally_sizes *hidden, tally_layout *layout)
{
    bool discrete = e->choices > 0;
    char player[32];

    n->action = discrete ? &policy_discrete : &policy_continuous;
    n->actions = discrete ? e->choices : e->numbers;
    n->sees = e->sees;
    n->outputs = n->action->outputs(n->actions);
    n->layout = layout;
    n->first = layout->count;
    n->mlp = (tally_net){.layout = layout, .kept = &n->no_buffers};
    TALLY_TRY(
        n->sees ? add_mlp(n, hidden)
                : tally_layout_add(layout, "dense1.bias", TALLY_BIAS, 1, &n->actions));
    if (!discrete)
        TALLY_TRY(
            tally_layout_add(layout, "log_deviation", TALLY_BIAS, 1, &n->actions));
    n->tensors = layout->count - n->first;
    snprintf(player, sizeof player, "player%zu", number);
    tally_game_prefix_tensors(layout, n->first, player);
    for (policy_pass what = POLICY_VALUES; what < POLICY_PASSES; what++)
        TALLY_TRY(plan(n, what));
    return TALLY_OK;
}

void policy_net_close(policy_net *n)
{
    for (size_t i = 0; i < POLICY_PASSES; i++) {
        tally_graph_plan_close(n->plan[i]);
        tally_graph_close(n->graph[i]);
    }
    tally_net_close(&n->mlp);
    *n = (policy_net){0};
}

/* ---- passes ---- */

/* to: rows × outputs, or (pull) a flat vector that is added to. */
static tally_status run(policy_net *n, policy_pass what, const tally_real *const in[4],
                        size_t rows, tally_real *to)
{
    bool pulls = what == POLICY_VJP;

    for (size_t i = 0; i < n->tensors; i++)
        n->flops += (what == POLICY_VALUES ? 2 : 6) * (double)rows *
                    (double)n->layout->tensors[n->first + i].span.count;
    for (size_t first = 0; first < rows; first += POLICY_ROWS) {
        size_t count = rows - first < POLICY_ROWS ? rows - first : POLICY_ROWS;
        const tally_graph_pass pass = {
            .count = {count                                                     },
            .input = {in[OBSERVATION] ? in[OBSERVATION] + first * n->sees : NULL,
                      in[WEIGHTS], in[DIRECTION],
                      in[SEED] ? in[SEED] + first * n->outputs : NULL},
            .output = {pulls ? to : to + first * n->outputs                                            },
            .adds = pulls,
            .weight = 1
        };

        TALLY_TRY(tally_graph_plan_run(n->plan[what], &pass));
    }
    return TALLY_OK;
}

tally_status policy_net_values(policy_net *n, const tally_real *w,
                               const tally_real *observation, size_t rows,
                               tally_real *z)
{
    return run(n, POLICY_VALUES, (const tally_real *[]){observation, w, NULL, NULL},
               rows, z);
}

tally_status policy_net_jvp(policy_net *n, const tally_real *w,
                            const tally_real *observation, size_t rows,
                            const tally_real *v, tally_real *dz)
{
    return run(n, POLICY_JVP, (const tally_real *[]){observation, w, v, NULL}, rows,
               dz);
}

tally_status policy_net_vjp(policy_net *n, const tally_real *w,
                            const tally_real *observation, size_t rows,
                            const tally_real *dz, tally_real *g)
{
    return run(n, POLICY_VJP, (const tally_real *[]){observation, w, NULL, dz}, rows,
               g);
}
