/* market.c — an electricity market: power stations choose their output for each hour.
 *
 *     price_h = demand_h - slope sum over firms j of q_jh
 *     loss_i  = sum over h of q_ih (cost_i + bend q_ih / 2 - price_h)
 *
 * Cournot competition in each hour.  The interaction grows with the number of firms:
 * simultaneous gradient descent needs a learning rate below 2 / ((firms + 1) slope +
 * bend).  The equilibrium is q_ih = (price_h - cost_i) / (slope + bend), and costs and
 * demands are chosen so that every firm produces. */

#include "kernels/random/random.h"
#include "train/research/task/games/game.h"

#include <math.h>
#include <stdio.h>

typedef struct market {
    uint64_t firms, hours, seed;
    double slope, bend;
} market;

static const tally_option options[] = {
    TALLY_OPTION(COUNT, market, firms, "6", "[2, 16]", "number of competing firms"),
    TALLY_OPTION(COUNT, market, hours, "24", "[1, 10000]",
                 "number of markets, each with its own demand"),
    TALLY_OPTION(REAL, market, slope, "1", "(0, 1e6]",
                 "price decrease per unit supplied"),
    TALLY_OPTION(REAL, market, bend, "0.5", "[0, 1e6]",
                 "increase of a firm's marginal cost per unit"),
    TALLY_OPTION(COUNT, market, seed, "1", NULL,
                 "random seed of the demands and costs"),
    TALLY_END,
};

static tally_status open(tally_game *game)
{
    const market *o = game->options;
    const size_t firms = (size_t)o->firms, hours = (size_t)o->hours;
    /* Demands, then costs. */
    tally_real *given = tally_game_allocate_given(game, hours + firms);

    if (!given) return TALLY_FAIL(MEMORY, "no memory for game market");
    for (size_t i = 0; i < hours + firms; i++) {
        double u = tally_random_uniform(o->seed, TALLY_FOR_GAMES, (uint64_t)2 << 32, i);

        given[i] = (tally_real)(i < hours ? 8 + 4 * u : 1 + 0.5 * u);
    }
    for (size_t i = 0; i < firms; i++) {
        char name[32];

        snprintf(name, sizeof name, "firm%zu", i + 1);
        TALLY_TRY(tally_game_add(game, name, 1, &hours));
    }
    return TALLY_OK;
}

static void define(const tally_game *game, tally_graph *g, tally_node *const *q,
                   tally_node **loss)
{
    const market *o = game->options;
    tally_node *sum = q[0], *price;

    for (size_t i = 1; i < o->firms; i++)
        sum = tally_add(g, sum, q[i]);
    price = tally_sub(g, tally_game_given(g, 0, q[0]->shape),
                      tally_times(g, sum, o->slope));
    for (size_t i = 0; i < o->firms; i++) {
        tally_node *cost = tally_game_given(g, (size_t)o->hours + i, (tally_shape){0});
        tally_node *each = tally_add(g, tally_times(g, q[i], o->bend / 2), cost);

        each = tally_mul(g, q[i], tally_sub(g, each, price));
        loss[i] = tally_sum_over(g, each, TALLY_ALL);
    }
}

/* Where price_h - slope q_ih = cost_i + bend q_ih for each firm. */
static double distance(const tally_game *game, const tally_real *q)
{
    const market *o = game->options;
    const size_t firms = (size_t)o->firms, hours = (size_t)o->hours;
    const tally_real *cost = game->given + hours;
    double costs = 0, sum = 0, each = o->slope + o->bend;

    for (size_t i = 0; i < firms; i++)
        costs += (double)cost[i];
    for (size_t h = 0; h < hours; h++) {
        double price = (double)game->given[h] + o->slope * costs / each;

        price /= 1 + (double)firms * o->slope / each;
        for (size_t i = 0; i < firms; i++)
            sum += pow((double)q[i * hours + h] - (price - (double)cost[i]) / each, 2);
    }
    return sqrt(sum);
}

const tally_game_ops tally_game_market = {
    .about = {.name = "market",
              .brief = "Cournot electricity market: power stations choose their output",
              .paper = "",
              .options = options,
              .options_size = sizeof(market),
              .brings = "rate=0.4"},
    .open = open,
    .define = define,
    .distance = distance,
};
