/* game.c — solvers of games against the paths of the references, and what theory says of
 * them. */

#include "tally/tally.h"

#include "run/example.h"
#include "support/arrays.h"
#include "support/expect.h"
#include "support/golden.h"
#include "support/manual.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

enum { SIZE_MOST = 8, STEPS_MOST = 64 };

static const double near = sizeof(tally_real) == sizeof(double) ? 1e-10 : 2e-3;

/* ---- a game of one's own: loss_i = w_i' (J_ii w_i / 2 + sum J_ij w_j + b_i) ---- */

/* What the test that runs wants to be played. */
static struct {
    size_t players, size[3];
    tally_real given[SIZE_MOST * SIZE_MOST + SIZE_MOST]; /* J block by block, then b */
    tally_real start[SIZE_MOST];
} board;

static size_t first_of(size_t player)
{
    return player ? first_of(player - 1) + board.size[player - 1] : 0;
}

static size_t place(size_t i, size_t j)
{
    return first_of(i) * first_of(board.players) + board.size[i] * first_of(j);
}

/* J, n × n and row-major, becomes blocks. */
static void set_board(const double *all, const double *b)
{
    size_t n = first_of(board.players);

    for (size_t i = 0; i < board.players; i++)
        for (size_t j = 0; j < board.players; j++)
            for (size_t r = 0; r < board.size[i]; r++)
                for (size_t c = 0; c < board.size[j]; c++)
                    board.given[place(i, j) + r * board.size[j] + c] =
                        (tally_real)all[(first_of(i) + r) * n + first_of(j) + c];
    for (size_t i = 0; i < n; i++)
        board.given[n * n + i] = (tally_real)(b ? b[i] : 0);
}

static tally_status open_board(tally_game *game)
{
    static const char *const names[] = {"x", "y", "z"};

    game->given = board.given;
    for (size_t i = 0; i < board.players && i < 3; i++)
        TALLY_TRY(tally_game_add(game, names[i], 2, (size_t[]){board.size[i], 1}));
    return TALLY_OK;
}

static tally_node *block(tally_graph *g, size_t i, size_t j)
{
    return tally_game_given(
        g, place(i, j), tally_shape_of(2, (size_t[]){board.size[i], board.size[j]}));
}

static tally_node *product(tally_graph *g, tally_node *a, tally_node *b)
{
    return tally_sum_over(g, tally_mul(g, a, b), TALLY_ALL);
}

static void define_board(const tally_game *game, tally_graph *g, tally_node *const *w,
                         tally_node **loss)
{
    size_t n = game->layout->length;

    for (size_t i = 0; i < board.players; i++) {
        tally_node *pull = tally_times(g, tally_matmul(g, block(g, i, i), w[i]), 0.5);

        for (size_t j = 0; j < board.players; j++)
            if (j != i)
                pull = tally_add(g, pull, tally_matmul(g, block(g, i, j), w[j]));
        pull =
            tally_add(g, pull, tally_game_given(g, n * n + first_of(i), w[i]->shape));
        loss[i] = product(g, w[i], pull);
    }
}

/* The same of two players, whose losses add up to nothing. */
static void define_opposed(const tally_game *game, tally_graph *g, tally_node *const *w,
                           tally_node **loss)
{
    tally_node *x = tally_matmul(g, block(g, 0, 0), w[0]),
               *y = tally_matmul(g, block(g, 1, 1), w[1]);
    tally_node *own = tally_sub(g, product(g, w[0], x), product(g, w[1], y));

    (void)game;
    loss[0] = tally_add(g, tally_times(g, own, 0.5),
                        product(g, w[0], tally_matmul(g, block(g, 0, 1), w[1])));
}

static tally_status start_board(const tally_game *game, uint64_t seed, tally_real *w)
{
    (void)seed;
    memcpy(w, board.start, game->layout->length * sizeof *w);
    return TALLY_OK;
}

static const tally_game_ops general = {
    .about = {.name = "general", .brief = "for tests", .paper = ""},
    .open = open_board,
    .define = define_board,
    .init = start_board,
};

static const tally_game_ops opposed = {
    .about = {.name = "opposed", .brief = "for tests", .paper = ""},
    .opposed = true,
    .open = open_board,
    .define = define_opposed,
    .init = start_board,
};

/* ---- a run, and where it went ---- */

typedef struct path {
    const char *solver, *game;
    double rate;
    uint64_t steps;
    tally_real w[STEPS_MOST + 1][SIZE_MOST]; /* of rank 0 */
} path;

static void note(void *context, const tally_run *r, uint64_t step, double loss,
                 double rate)
{
    path *p = context;

    (void)loss;
    (void)rate;
    memcpy(p->w[step], r->w, r->net.layout.length * sizeof *r->w);
}

static tally_status walk(tally_comm *c, void *context)
{
    path *p = context;
    tally_run r = {0};
    char rate[32], steps[32], trainer[128];

    snprintf(rate, sizeof rate, "%.17g", p->rate);
    snprintf(steps, sizeof steps, "%d", (int)p->steps);
    snprintf(trainer, sizeof trainer, "game:solver=%s,tolerance=1e-14", p->solver);
    tally_status status = tally_run_set(&r, "trainer", trainer);
    if (!status) status = tally_run_set(&r, "game", p->game);
    if (!status) status = tally_run_set(&r, "rate", rate);
    if (!status) status = tally_run_set(&r, "steps", steps);
    r.observer = (tally_observer){.stepped = note, .context = p};
    if (!status) status = open_manual(&r, c);
    if (!status && c->rank == 0) note(p, &r, 0, 0, 0);
    if (!status) status = tally_run_train(&r);
    tally_run_close(&r);
    return status;
}

static void follow(path *p, const char *comm)
{
    static bool there;

    if (!there) {
        expect_ok(tally_register_game(&general));
        expect_ok(tally_register_game(&opposed));
        there = true;
    }
    expect_ok(tally_launch(comm, walk, p));
}

static void expect_path(const char *what, const path *p, size_t player,
                        const json_t *should)
{
    size_t count, size = board.size[player], first = first_of(player);
    double *v = golden_numbers(should, &count);

    cr_assert(eq(sz, count, (p->steps + 1) * size));
    for (size_t i = 0; i < count; i++) {
        double got = (double)p->w[i / size][first + i % size];

        if (!(fabs(got - v[i]) <= near * fmax(1, fabs(v[i]))))
            cr_fatal("%s, %s: step %zu [%zu] is %.17g, expected %.17g", what, p->solver,
                     i / size, i % size, got, v[i]);
    }
    free(v);
}

/* ---- golden paths ---- */

/* x'Px/2 + x'Ay - y'Qy/2, of which any part may be missing; sign: of A. */
static void set_pair(const json_t *json, const json_t *x, const json_t *y, double sign)
{
    size_t nx, ny, n;
    double *x0 = golden_numbers(json_array_get(x, 0), &nx),
           *y0 = golden_numbers(json_array_get(y, 0), &ny), all[SIZE_MOST * SIZE_MOST],
           *p = NULL, *a = NULL, *q = NULL;

    if (golden_at(json, "P")) p = golden_numbers(golden_at(json, "P"), &n);
    if (golden_at(json, "A")) a = golden_numbers(golden_at(json, "A"), &n);
    if (golden_at(json, "Q")) q = golden_numbers(golden_at(json, "Q"), &n);
    n = nx + ny;
    for (size_t i = 0; i < n; i++)
        for (size_t j = 0; j < n; j++) {
            double alpha = golden_number(json, "hyper.alpha", 1), *to = &all[i * n + j];

            if (i < nx && j < nx)
                *to = p ? p[i * nx + j] : 0;
            else if (i >= nx && j >= nx)
                *to = q ? q[(i - nx) * ny + j - nx] : 0;
            else if (i < nx)
                *to = sign * (a ? a[i * ny + j - nx] : alpha);
            else
                *to = -sign * (a ? a[j * ny + i - nx] : alpha);
        }
    board.players = 2;
    board.size[0] = nx;
    board.size[1] = ny;
    set_board(all, NULL);
    for (size_t i = 0; i < n; i++)
        board.start[i] = (tally_real)(i < nx ? x0[i] : y0[i - nx]);
    free(x0);
    free(y0);
    free(p);
    free(a);
    free(q);
}

Test(game, solvers_of_two_players_follow_the_references)
{
    static const char *const files[] = {"cgd_bilinear_1d.a",  "cgd_bilinear_1d.b",
                                        "cgd_bilinear_3x2.a", "cgd_bilinear_3x2.b",
                                        "cgd_quadratic.a",    "cgd_quadratic.b"};
    static const char *const solvers[][2] = {
        {"gda",           "gda"          },
        {"cgd",           "cgd"          },
        {"ogda",          "optimistic"   },
        {"extragradient", "extragradient"},
        {"cgd",           "pcgd"         }
    };

    for (size_t k = 0; k < 6; k++)
        for (size_t s = 0; s < 5; s++) {
            json_t *json = golden_open(files[k]);
            char at[64];

            snprintf(at, sizeof at, "runs.%s", solvers[s][0]);
            const json_t *x = json_object_get(golden_at(json, at), "x"),
                         *y = json_object_get(golden_at(json, at), "y");
            path p = {.solver = solvers[s][1],
                      .game = s % 2 ? "general" : "opposed",
                      .rate = golden_number(json, "hyper.eta", 0),
                      .steps = json_array_size(x) - 1};

            set_pair(json, x, y, 1);
            follow(&p, "self");
            expect_path(files[k], &p, 0, x);
            expect_path(files[k], &p, 1, y);
            if (s == 1) { /* by conjugate gradients, too */
                p.game = "opposed";
                follow(&p, "self");
                expect_path(files[k], &p, 0, x);
                expect_path(files[k], &p, 1, y);
            }
            json_decref(json);
        }
}

/* Its x wants - x'Px/2 + x'Ay + y'Qy/2 large: that is the pair above with - A. */
Test(game, acgd_follows_the_reference)
{
    for (size_t k = 0; k < 2; k++) {
        json_t *json = golden_open(k ? "acgd_quadratic.b" : "acgd_quadratic.a");
        const json_t *x = golden_at(json, "run.x"), *y = golden_at(json, "run.y");
        path p = {.solver = "acgd",
                  .game = "opposed",
                  .rate = golden_number(json, "run.hyper.lr", 0),
                  .steps = json_array_size(x) - 1};

        set_pair(json, x, y, -1);
        follow(&p, "self");
        expect_path("acgd", &p, 0, x);
        expect_path("acgd", &p, 1, y);
        json_decref(json);
    }
}

static void set_three(const json_t *json, const json_t *theta)
{
    size_t n;
    double *m = golden_numbers(golden_at(json, "M"), &n),
           *b = golden_numbers(golden_at(json, "b"), &n),
           *size = golden_numbers(golden_at(json, "hyper.dims"), &board.players),
           *start = golden_numbers(json_array_get(theta, 0), &n);

    for (size_t i = 0; i < board.players; i++)
        board.size[i] = (size_t)size[i];
    set_board(m, b);
    for (size_t i = 0; i < n; i++)
        board.start[i] = (tally_real)start[i];
    free(m);
    free(b);
    free(size);
    free(start);
}

/* And the same on any number of ranks, whose products are sums of their parts. */
Test(game, pcgd_of_three_players_follows_the_reference_on_any_ranks)
{
    static const char *const comms[] = {"self", "sim:ranks=2", "sim:ranks=4"};

    for (size_t k = 0; k < 4; k++) {
        json_t *json = golden_open(k % 2 ? "pcgd_3player.b" : "pcgd_3player.a");
        const json_t *theta =
            golden_at(json, k / 2 ? "runs.pcgd.theta" : "runs.simgd.theta");
        path p = {.solver = k / 2 ? "pcgd" : "gda",
                  .game = "general",
                  .rate = golden_number(json, "hyper.eta", 0),
                  .steps = json_array_size(theta) - 1};

        set_three(json, theta);
        for (size_t c = 0; c < 3; c++) {
            follow(&p, comms[c]);
            size_t count;
            double *v = golden_numbers(theta, &count);
            size_t n = count / (p.steps + 1);

            for (size_t i = 0; i < count; i++)
                cr_assert(fabs((double)p.w[i / n][i % n] - v[i]) <=
                              near * fmax(1, fabs(v[i])),
                          "%s on %s: step %zu", p.solver, comms[c], i / n);
            free(v);
        }
        json_decref(json);
    }
}

/* ---- what theory says ---- */

static double length(const tally_real *w)
{
    return hypot((double)w[0], (double)w[1]);
}

/* a x y at rate r: competitive steps shrink the distance by 1 / sqrt(1 + r^2 a^2), plain
 * ones stretch it by sqrt(1 + r^2 a^2), and optimistic ones hold for small r a alone. */
Test(game, only_competitive_steps_hold_where_players_interact_much)
{
    static const double strengths[] = {1, 3, 6};
    const double close = sizeof(tally_real) == sizeof(double) ? 1e-12 : 1e-5;

    for (size_t k = 0; k < 3; k++) {
        char game[64];
        double a = strengths[k], factor = sqrt(1 + 0.04 * a * a);

        snprintf(game, sizeof game, "bilinear:strength=%g", a);
        path p = {.solver = "cgd", .game = game, .rate = 0.2, .steps = 20};
        follow(&p, "self");
        for (size_t t = 0; t < p.steps; t++)
            cr_assert(fabs(length(p.w[t + 1]) / length(p.w[t]) * factor - 1) <= close);
        p.solver = "gda";
        follow(&p, "self");
        cr_assert(length(p.w[20]) > length(p.w[0]));
        p.solver = "optimistic";
        p.steps = 40;
        follow(&p, "self");
        bool leaves = length(p.w[40]) > length(p.w[0]);
        cr_assert(leaves == (a > 2), "a = %g", a);
    }
}

/* ---- who reads samples ---- */

static tally_status judge(tally_comm *c, void *context)
{
    static const char *const settings[][2] = {
        {"trainer", "game:tolerance=1e-12,samples=0"                       },
        {"game",    "gan:discriminator=mlp:hidden=8,generator=mlp:hidden=8"},
        {"data",    "ring:train=50"                                        },
        {"steps",   "4"                                                    }
    };
    tally_real **w = context;
    tally_run r = {0};
    tally_status status = TALLY_OK;
    char batch[8];

    snprintf(batch, sizeof batch, "%d", 16 / c->size);
    for (size_t i = 0; i < 4 && !status; i++)
        status = tally_run_set(&r, settings[i][0], settings[i][1]);
    if (!status) status = tally_run_set(&r, "batch", batch);
    if (!status) status = open_manual(&r, c);
    if (!status) status = tally_run_train(&r);
    if (!status && c->rank == 0) {
        *w = tally_allocate(r.net.layout.length + 1, sizeof **w);
        memcpy(*w, r.w, r.net.layout.length * sizeof **w);
    }
    tally_run_close(&r);
    return status;
}

/* 16 rows a step, the last of an epoch with 2: some ranks have none. */
Test(game, ranks_agree_on_the_products_of_all_samples)
{
    static const char *const comms[] = {"self", "sim:ranks=2", "sim:ranks=4"};
    const size_t length = 2 * 8 + 8 + 8 + 1 + 16 * 8 + 8 + 8 * 2 + 2;
    tally_real *w[3] = {NULL};

    for (size_t c = 0; c < 3; c++) {
        expect_ok(tally_launch(comms[c], judge, &w[c]));
        for (size_t i = 0; i < length; i++)
            cr_assert(fabs((double)w[c][i] - (double)w[0][i]) <= near, "%s: [%zu]",
                      comms[c], i);
    }
    for (size_t c = 0; c < 3; c++)
        free(w[c]);
}

/* ---- a run that goes on ---- */

typedef struct leg {
    const char *trainer, *steps, *out;
    bool resumes;
    tally_real w[SIZE_MOST];
} leg;

static tally_status run_leg(tally_comm *c, void *context)
{
    leg *l = context;
    tally_run r = {.resume = l->resumes ? l->out : NULL};
    tally_status status = tally_run_set(&r, "trainer", l->trainer);

    if (!status) status = tally_run_set(&r, "game", "quadratic:players=2,strength=1");
    if (!status) status = tally_run_set(&r, "steps", l->steps);
    if (!status && !l->resumes) status = tally_run_set(&r, "out", l->out);
    if (!status) status = open_manual(&r, c);
    if (!status) status = tally_run_train(&r);
    if (!status && c->rank == 0) memcpy(l->w, r.w, sizeof l->w);
    tally_run_close(&r);
    return status;
}

Test(game, a_run_that_goes_on_ends_with_the_same_weights)
{
    static const char *const trainers[] = {"game:solver=optimistic", "game:solver=acgd",
                                           "game:solver=pcgd"};
    const char *folder = example_directory();

    for (size_t i = 0; i < 3; i++) {
        leg whole = {trainers[i], "9", below(folder, trainers[i]), false, {0}};
        leg parted = {trainers[i], "5", below(folder, trainers[i] + 1), false, {0}};

        expect_ok(tally_launch("sim:ranks=2", run_leg, &whole));
        expect_ok(tally_launch("sim:ranks=2", run_leg, &parted));
        parted.resumes = true;
        parted.steps = "9";
        expect_ok(tally_launch("sim:ranks=2", run_leg, &parted));
        expect_same_bits(trainers[i], parted.w, whole.w, SIZE_MOST);
    }
    example_remove(folder);
}

/* ---- what does not go together ---- */

static tally_status try(tally_comm *c, void *context)
{
    const char *const *words = context;
    tally_run r = {0};
    tally_status status = tally_run_set(&r, "trainer", words[0]);

    for (size_t i = 1; words[i] && !status; i += 2)
        status = tally_run_set(&r, words[i], words[i + 1]);
    if (!status) status = open_manual(&r, c);
    tally_run_close(&r);
    return status;
}

Test(game, choices_that_nobody_would_read_are_refused)
{
    static const char *const cases[][6] = {
        {"game:solver=cgd", "game",      "quadratic", NULL, "", "is for two players"   },
        {"game",            "rule",      "adam",      NULL, "", "with --rule adam: the"},
        {"game",            "exchange",  "vote",      NULL, "", "needs exact gradients"},
        {"game",            "model",     "softmax",   NULL, "", "trains no model"      },
        {"game",            "estimator", "zeroth",    NULL, "", "estimator zeroth"     },
        {"lockstep",        "game",      "quadratic", NULL, "", "use --trainer game"   },
    };

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        expect_fail(tally_launch("self", try, (void *)cases[i]), OPTION, cases[i][5]);
}
