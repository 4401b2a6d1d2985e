/* play.c — a game as an objective: its graph, and what is derived from it.
 *
 *     gradient of player i     xi_i = d f_i / d w_i
 *     mixed product            sum over j != i of d2 f_i / d w_i d w_j v_j
 *
 * A player's gradient is differentiated again along the other players' weights: exact,
 * at about the cost of two gradients.  Each graph is planned on first use.  More
 * samples than `batch` are split into micro-batches, whose results add up.  A sample's
 * noise depends only on the seed, the step and its index. */

#include "base/allocation.h"
#include "data/loader.h"
#include "kernels/random/random.h"
#include "optim/wrapper.h"
#include "train/research/task/games/game.h"

#include <stdlib.h>
#include <string.h>

/* What is asked of the graph: GAME_MIXED + i is the mixed product of player i. */
enum { GRADIENT, VALUE, DRAW, MIXED, ASKS = MIXED + TALLY_GAME_MOST };

/* The step whose noise samples are drawn from: no run gets there. */
static const uint64_t DRAWN = (uint64_t)1 << 62;

typedef struct play {
    tally_game game; /* must be first */
    size_t batch;    /* samples in one pass */
    uint64_t seed;
    tally_graph *graph[ASKS]; /* owned, as is all below */
    tally_graph_plan *plan[ASKS];
    tally_loader loader; /* if the game has a data source */
    tally_real *noise, *given;
} play;

/* ---- graphs ---- */

/* loss[i] <- this rank's part of player i's mean loss. */
static void define(const tally_game *game, tally_graph *g, tally_node *const *w,
                   tally_node **loss)
{
    game->ops->define(game, g, w, loss);
    if (game->ops->opposed) loss[1] = tally_times(g, loss[0], -1);
    for (size_t i = 0; i < game->count; i++)
        loss[i] = tally_mul(g, tally_weight(g), loss[i]);
}

/* Output 0: how the gradient of player i moves with the others. */
static void add_mixed(const tally_game *game, tally_graph *g, size_t i,
                      tally_node *const *w, tally_node *loss, tally_node **room)
{
    const tally_player *p = &game->player[i];
    size_t end = p->first_tensor + p->tensors, others = 0;
    tally_node **slope = room, **at = slope + p->tensors,
               **v = at + game->layout->count, **moved = v + game->layout->count;

    tally_gradient(g, loss, NULL, p->tensors, w + p->first_tensor, slope);
    for (size_t t = 0; t < game->layout->count; t++) {
        if (t >= p->first_tensor && t < end) continue;
        at[others] = w[t];
        v[others++] = tally_game_tensor(g, GAME_DIRECTION, &game->layout->tensors[t]);
    }
    tally_tangent(g, p->tensors, slope, others, at, v, moved);
    for (size_t t = 0; t < p->tensors; t++)
        tally_output(g, moved[t], 0,
                     game->layout->tensors[p->first_tensor + t].span.first);
}

static void add_gradients(const tally_game *game, tally_graph *g, tally_node *const *w,
                          tally_node *const *loss, tally_node **slope)
{
    for (size_t i = 0; i < game->count; i++) {
        const tally_player *p = &game->player[i];

        tally_gradient(g, loss[i], NULL, p->tensors, w + p->first_tensor, slope);
        for (size_t t = 0; t < p->tensors; t++)
            tally_output(g, slope[t], 0,
                         game->layout->tensors[p->first_tensor + t].span.first);
    }
}

static tally_status plan(play *p, size_t ask)
{
    const tally_game *game = &p->game;
    const tally_layout *layout = game->layout;
    tally_node *loss[TALLY_GAME_MOST] = {NULL};

    if (p->plan[ask]) return TALLY_OK;
    TALLY_SCOPED tally_node **w =
        tally_allocate(5 * layout->count + 1, sizeof(tally_node *));
    tally_graph *g = p->graph[ask] = tally_graph_open(ask == GRADIENT ? TALLY_TRAINS
                                                      : ask == VALUE  ? TALLY_EVALUATES
                                                                      : TALLY_PROBES);

    if (!w || !g)
        return TALLY_FAIL(MEMORY, "no memory for the graph of game %s",
                          game->ops->about.name);
    for (size_t t = 0; t < layout->count; t++)
        w[t] = tally_game_tensor(g, GAME_WEIGHTS, &layout->tensors[t]);
    if (ask == DRAW)
        tally_output(g, game->ops->draw(game, g, w), 0, 0);
    else
        define(game, g, w, loss);
    if (ask == GRADIENT) add_gradients(game, g, w, loss, w + layout->count);
    if (ask >= MIXED)
        add_mixed(game, g, ask - MIXED, w, loss[ask - MIXED], w + layout->count);
    if (ask < DRAW) tally_output(g, loss[0], 1, 0);
    return tally_graph_plan_open(&p->plan[ask], g, p->batch);
}

/* ---- running ---- */

static void draw_noise(play *p, const uint64_t *rows, size_t count, tally_samples s)
{
    size_t each = p->game.noise;
    uint64_t step = 2 * s.step + (s.split != TALLY_TRAIN);

    for (size_t i = 0; i < count * each; i += each)
        for (size_t k = 0; k < each; k += 2) {
            double pair[2];

            tally_random_normal(p->seed, TALLY_FOR_LATENT, step,
                                rows[i / each] * (each + 1) / 2 + k / 2, pair);
            p->noise[i + k] = (tally_real)pair[0];
            if (k + 1 < each) p->noise[i + k + 1] = (tally_real)pair[1];
        }
}

static tally_status run(play *p, size_t ask, const tally_real *w, const tally_real *v,
                        tally_samples s, tally_real *to, tally_real *loss)
{
    TALLY_TRY(plan(p, ask));
    for (size_t part = 0, first = 0; part == 0 || first < s.count;
         part++, first += p->batch) {
        size_t left = s.count - first, count = left < p->batch ? left : p->batch;
        tally_graph_pass pass = {
            .count = {count                       },
            .input = { [GAME_SAMPLES] = p->loader.x,
                      [GAME_WEIGHTS] = w,
                      [GAME_DIRECTION] = v,
                      [GAME_NOISE] = p->noise,
                      [GAME_GIVEN] = p->game.given},
            .output = {           to, loss},
            .adds = first > 0,
            .weight = s.weight,
            .rows = s.rows ? s.rows + first : NULL,
            .seed = p->seed,
            .step = s.step
        };

        if (p->game.source) {
            tally_batch batch;

            TALLY_TRY(tally_loader_load(&p->loader, s, part, ask != VALUE, &batch));
            if (p->noise) draw_noise(p, s.rows + first, count, s);
        }
        TALLY_TRY(tally_graph_plan_run(p->plan[ask], &pass));
    }
    return TALLY_OK;
}

static tally_status run_scored(play *p, size_t ask, const tally_real *w,
                               tally_samples s, tally_real *to, tally_score *score)
{
    tally_real loss = 0;

    if (s.count == 0) return TALLY_OK;
    TALLY_TRY(run(p, ask, w, NULL, s, to, &loss));
    score->loss_sum += (double)loss / s.weight;
    score->count += s.count;
    return TALLY_OK;
}

/* ---- the objective ---- */

static tally_status init(tally_objective *f, uint64_t seed, tally_real *w)
{
    play *p = f->inner;

    p->seed = seed;
    if (p->game.ops->init) return p->game.ops->init(&p->game, seed, w);
    for (size_t i = 0; i < f->layout.length; i++) {
        double pair[2];

        tally_random_normal(seed, TALLY_FOR_WEIGHTS, 0, i, pair);
        w[i] = (tally_real)pair[0];
    }
    return TALLY_OK;
}

static tally_status gradient(tally_objective *f, const tally_real *w, tally_samples s,
                             tally_real *g, tally_listener l, tally_score *score)
{
    memset(g, 0, f->layout.length * sizeof *g);
    TALLY_TRY(run_scored(f->inner, GRADIENT, w, s, g, score));
    return objective_notify(f, l);
}

static tally_status value(tally_objective *f, const tally_real *w, tally_samples s,
                          tally_score *score)
{
    return run_scored(f->inner, VALUE, w, s, NULL, score);
}

static void close(tally_objective *f)
{
    play *p = f->inner;

    if (!p) return;
    for (size_t i = 0; i < ASKS; i++) {
        tally_graph_plan_close(p->plan[i]);
        tally_graph_close(p->graph[i]);
    }
    if (p->game.ops && p->game.ops->close) p->game.ops->close(&p->game);
    if (p->game.ops) tally_options_close(&p->game.ops->about, p->game.options);
    tally_loader_close(&p->loader);
    free(p->noise);
    free(p->given);
    free(p);
}

static const tally_objective_ops ops = {
    .name = "game",
    .init = init,
    .gradient = gradient,
    .value = value,
    .close = close,
};

const tally_game *tally_game_of(const tally_objective *f)
{
    return f->ops == &ops ? &((const play *)f->inner)->game : NULL;
}

tally_status tally_game_mixed(tally_objective *f, size_t i, const tally_real *w,
                              tally_samples s, const tally_real *v, tally_real *to)
{
    play *p = f->inner;
    tally_span span = p->game.player[i].span;

    memset(to + span.first, 0, span.count * sizeof *to);
    return s.count > 0 ? run(p, MIXED + i, w, v, s, to, NULL) : TALLY_OK;
}

bool tally_game_draws(const tally_game *game)
{
    return game->ops->draw && game->source && game->noise > 0;
}

tally_status tally_game_draw(tally_objective *f, const tally_real *w, uint64_t first,
                             size_t count, tally_real *x)
{
    play *p = f->inner;
    uint64_t row;

    TALLY_TRY(plan(p, DRAW));
    for (size_t i = 0; i < count; i++) {
        tally_graph_pass pass = {
            .count = {1                 },
            .input = {[GAME_WEIGHTS] = w, [GAME_NOISE] = p->noise},
            .output = {x + i * f->source->features                 },
            .weight = 1,
            .seed = p->seed
        };

        row = first + i;
        draw_noise(p, &row, 1, (tally_samples){.split = TALLY_TEST, .step = DRAWN});
        TALLY_TRY(tally_graph_plan_run(p->plan[DRAW], &pass));
    }
    return TALLY_OK;
}

/* ---- opening ---- */

tally_real *tally_game_allocate_given(tally_game *game, size_t count)
{
    play *p = (play *)game;

    game->given = p->given = tally_allocate(count, sizeof *p->given);
    return p->given;
}

static tally_status open_play(tally_objective *f, const char *spec, size_t batch)
{
    play *p = f->inner = calloc(1, sizeof *p);
    const tally_about *about;

    if (!p) return TALLY_FAIL(MEMORY, "no memory for game %s", spec);
    TALLY_TRY(tally_family_open(&tally_game_family, spec, &about, &p->game.options));
    p->game.ops = (const tally_game_ops *)(const void *)about;
    p->game.layout = &f->layout;
    p->game.source = f->source;
    p->batch = batch;
    TALLY_TRY(p->game.ops->open(&p->game));
    if (p->game.count < 2 || (p->game.ops->opposed && p->game.count != 2))
        return TALLY_FAIL(OPTION, "game %s has %zu players, expected %s", about->name,
                          p->game.count, p->game.ops->opposed ? "2" : "2 or more");
    if (f->source) TALLY_TRY(tally_loader_open(&p->loader, f->source, batch));
    if (f->source && p->game.noise) {
        p->noise = tally_allocate(batch * p->game.noise, sizeof *p->noise);
        if (!p->noise)
            return TALLY_FAIL(MEMORY, "no memory for %zu noise vectors", batch);
    }
    f->buffers = tally_allocate(1, sizeof *f->buffers);
    if (!f->buffers) return TALLY_FAIL(MEMORY, "no memory for game %s", about->name);
    return plan(p, GRADIENT);
}

tally_status tally_game_open(tally_objective *f, const char *spec,
                             const tally_source *s, size_t batch)
{
    *f = (tally_objective){.ops = &ops, .source = s};
    tally_status status = open_play(f, spec, batch);

    if (status != TALLY_OK) tally_objective_close(f);
    return status;
}
