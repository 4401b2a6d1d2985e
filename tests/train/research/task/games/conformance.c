/* conformance.c — what every game of the library keeps to. */

#include "tally/tally.h"

#include "base/family.h"
#include "support/arrays.h"
#include "support/expect.h"
#include "support/manual.h"
#include "train/research/task/games/game.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

/* Rows for those that read any; nets without relu, whose gradients jump. */
static void open_game(tally_objective *f, tally_source *s, const char *name)
{
    const tally_game_ops *ops;

    if (strcmp(name, "gan") == 0)
        name = "gan:discriminator=mlp:hidden=none,generator=mlp:hidden=none";

    expect_ok(tally_game_find(name, &ops));
    if (ops->reads) expect_ok(tally_source_open(s, "synthetic:features=4,train=20"));
    expect_ok(tally_game_open(f, name, ops->reads ? s : NULL, 8));
}

/* More than fit at a time. */
static tally_samples some(const tally_objective *f)
{
    static const uint64_t rows[] = {3, 1, 4, 15, 9, 2, 6, 5, 8, 7, 19};
    const size_t count = f->source ? sizeof rows / sizeof *rows : 1;

    return (tally_samples){.rows = f->source ? rows : NULL,
                           .count = count,
                           .weight = 1 / (double)count,
                           .step = 7};
}

/* How gradients differ a little further along v and a little before, where all but one player
 * moves: exact to the square of the way. */
static void differ(tally_objective *f, const tally_real *w, const tally_real *v,
                   tally_span own, tally_real *g)
{
    const double way = sizeof(tally_real) == sizeof(double) ? 1e-5 : 1e-2;
    const size_t n = f->layout.length;
    tally_real *at = tally_allocate(2 * n, sizeof *at), *back = at + n;
    tally_score score = {0};

    for (int side = 1; side >= -1; side -= 2) {
        for (size_t k = 0; k < n; k++) {
            bool moves = k < own.first || k >= own.first + own.count;

            at[k] = w[k] + (tally_real)(moves ? side * way : 0) * v[k];
        }
        expect_ok(f->ops->gradient(f, at, some(f), side > 0 ? g : back,
                                   (tally_listener){0}, &score));
    }
    for (size_t k = 0; k < n; k++)
        g[k] = (tally_real)(((double)g[k] - (double)back[k]) / (2 * way));
    free(at);
}

static void expect_products(const char *name)
{
    tally_objective f;
    tally_source s = {0};

    open_game(&f, &s, name);
    const tally_game *game = tally_game_of(&f);
    const size_t n = f.layout.length;
    tally_real *w = tally_allocate(3 * n, sizeof *w), *to = w + n, *g = to + n,
               *v = random_reals(3, n);
    const double near = sizeof(tally_real) == sizeof(double) ? 1e-7 : 5e-2;

    expect_ok(f.ops->init(&f, 5, w));
    for (size_t i = 0; i < game->count; i++) {
        const tally_span own = game->player[i].span;
        double wrong = 0, all = 0;

        expect_ok(tally_game_mixed(&f, i, w, some(&f), v, to));
        differ(&f, w, v, own, g);
        for (size_t k = own.first; k < own.first + own.count; k++) {
            wrong += pow((double)to[k] - (double)g[k], 2);
            all += pow((double)g[k], 2);
        }
        cr_assert(sqrt(wrong) <= near * (1 + sqrt(all)), "%s, player %s: %g of %g",
                  name, game->player[i].name, sqrt(wrong), sqrt(all));
    }
    free(w);
    free(v);
    tally_objective_close(&f);
    if (s.ops) tally_source_close(&s);
}

Test(games, products_are_how_gradients_move_with_the_others)
{
    const tally_about *about;

    for (size_t i = 0; (about = tally_family_at(&tally_game_family, i)); i++)
        expect_products(about->name);
}

/* ---- at their defaults ---- */

typedef struct match {
    const char *game;
    double before, after;
} match;

static double distance(const tally_run *run)
{
    const tally_game *game = tally_game_of(&run->net);

    return game->ops->distance(game, run->w);
}

static tally_status play(tally_comm *c, void *context)
{
    match *m = context;
    tally_run run = {0};
    tally_status status = tally_run_set(&run, "trainer", "game");

    if (!status) status = tally_run_set(&run, "game", m->game);
    if (!status) status = open_manual(&run, c);
    if (!status && c->rank == 0) m->before = distance(&run);
    if (!status) status = tally_run_train(&run);
    if (!status && c->rank == 0) m->after = distance(&run);
    tally_run_close(&run);
    return status;
}

Test(games, players_find_the_equilibrium_where_it_is_known)
{
    const tally_about *about;

    for (size_t i = 0; (about = tally_family_at(&tally_game_family, i)); i++) {
        match m = {.game = about->name};

        if (!((const tally_game_ops *)(const void *)about)->distance) continue;
        expect_ok(tally_launch("sim:ranks=2", play, &m));
        cr_assert(m.after < 0.05 * m.before, "%s: %g to %g", m.game, m.before, m.after);
    }
}

/* ---- a game of one's own ---- */

static tally_status bring(tally_game *game)
{
    game->noise = 3;
    TALLY_TRY(tally_game_add(game, "reader", 2, (size_t[]){1, game->source->features}));
    return tally_game_add(game, "gambler", 2, (size_t[]){1, game->noise});
}

static void lean(const tally_game *game, tally_graph *g, tally_node *const *w,
                 tally_node **loss)
{
    tally_node *read = tally_matmul_nt(g, tally_game_samples(game, g), w[0]),
               *drawn = tally_matmul_nt(g, tally_game_noise(game, g), w[1]);

    loss[0] = tally_sum_over(g, read, TALLY_ALL);
    loss[1] = tally_sum_over(g, drawn, TALLY_ALL);
}

/* Each gradient is the mean of what its player reads: the same rows, and noise that is another
 * in each step. */
Test(games, samples_stay_and_noise_is_new_in_each_step)
{
    static const tally_game_ops leaning = {
        .about = {.name = "leaning", .brief = "", .paper = ""},
        .reads = true,
        .open = bring,
        .define = lean
    };
    tally_objective f;
    tally_source s = {0};
    tally_real w[7] = {0}, g[2][7];
    tally_score score = {0};

    expect_ok(tally_register_game(&leaning));
    expect_ok(tally_source_open(&s, "synthetic:features=4,train=20"));
    expect_ok(tally_game_open(&f, "leaning", &s, 8));
    for (uint64_t step = 0; step < 2; step++) {
        tally_samples rows = some(&f);

        rows.step = step;
        expect_ok(f.ops->gradient(&f, w, rows, g[step], (tally_listener){0}, &score));
    }
    for (int k = 0; k < 7; k++) {
        cr_assert(fabs((double)g[0][k]) > 0);
        bool moved = fabs((double)(g[0][k] - g[1][k])) > 0;

        cr_assert(moved == (k >= 4), "value %d", k);
    }
    tally_objective_close(&f);
    tally_source_close(&s);
}
