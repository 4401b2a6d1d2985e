/* game.c — the trainer for differentiable games: each player minimizes its own loss.
 *
 *     for step = 1, 2, ...
 *         d <- the solver's direction, which it builds from
 *                  xi   each player's gradient, synchronized by the exchange
 *                  H v  its derivative along the others' weights, summed over ranks
 *         w <- optimizer(w, d)
 *
 * The weights of all players are one flat vector, so checkpoints and reports work as
 * for any run.  Every iteration of a solver uses the products of all ranks' samples;
 * averaging the ranks' separate solutions would be another algorithm.
 *
 * The ranks agree on the status of a step before they apply it. */

#include "train/research/task/games/solver/game.h"

#include "base/text.h"
#include "comm/collective/cost.h"
#include "comm/collective/in_order.h"
#include "comm/tags.h"
#include "train/common/observer.h"
#include "train/trainer.h"

#include <math.h>
#include <string.h>

enum { EPOCH = 100 }; /* steps, where a game reads no data */

static const tally_option options[] = {
    TALLY_OPTION(CHOICE, game_options, solver, "auto",
                 "auto|gda|extragradient|optimistic|cgd|acgd|pcgd",
                 "algorithm for the players' updates; auto: one that suits the game"),
    TALLY_OPTION(REAL, game_options, tolerance, "1e-6", "[0, 1)",
                 "cgd, acgd, pcgd: relative residual tolerance of the linear solver"),
    TALLY_OPTION(COUNT, game_options, products, "100", "[1, 1e6]",
                 "maximum number of matrix-vector products of the linear solver"),
    TALLY_OPTION(COUNT, game_options, basis, "20", "[1, 64]",
                 "Krylov basis size of the linear solver, for games that are not "
                 "zero-sum"),
    TALLY_OPTION(REAL, game_options, memory, "0.99", "[0, 1)",
                 "acgd: decay rate of the second-moment estimate"),
    TALLY_OPTION(REAL, game_options, epsilon, "1e-5", "(0, 1]",
                 "acgd: term added to the root of the second moment"),
    TALLY_OPTION(TEXT, game_options, player, NULL, NULL,
                 "train only this player, by gda; none: train all players"),
    TALLY_OPTION(COUNT, game_options, samples, "256", "[0, 1e6]",
                 "generated samples written to RUN/samples.csv after each epoch"),
    TALLY_OPTION(REAL, game_options, flops, "1e11", "(0, inf)",
                 "speed of a rank in FLOP/s; used only with --comm sim"),
    TALLY_END,
};

static const game_solver *const solvers[] = {&game_gda,        &game_extragradient,
                                             &game_optimistic, &game_cgd,
                                             &game_acgd,       &game_pcgd};

/* ---- one step ---- */

static double distance(const game_loop *l)
{
    const tally_game_ops *ops = l->game->ops;

    return ops->distance ? ops->distance(l->game, l->run->w) : (double)NAN;
}

static tally_status log_metrics(game_loop *l)
{
    tally_run *run = l->run;
    double away = distance(l);

    if (!tally_trainer_shows(run, run->step)) return TALLY_OK;
    if (!isnan(away)) TALLY_TRY(run->metric(run, "game/distance", away));
    if (isnan(l->residual)) return TALLY_OK;
    TALLY_TRY(run->metric(run, "game/products", (double)l->products));
    return run->metric(run, "game/residual", l->residual);
}

/* Zeroes the direction of the players that are not trained. */
static void hold_others(const game_loop *l)
{
    const tally_player *p = l->alone;

    if (!p) return;
    for (size_t i = 0; i < l->game->layout->length; i++)
        if (i < p->span.first || i >= p->span.first + p->span.count) l->d[i] = 0;
}

static tally_status take_step(train_loop *loop)
{
    game_loop *l = (game_loop *)loop;
    const tally_run *run = l->run;
    const tally_span all = {0, l->game->layout->length};

    train_loop_begin_step(loop, true);
    l->evaluations = l->products = 0;
    l->residual = (double)NAN;
    l->s = train_loop_batch(loop, loop->step, false);
    TALLY_TRY(train_loop_begin_gradient(loop, l->s, false, &l->at));
    TALLY_TRY(l->solver->direct(l));
    hold_others(l);
    train_loop_end_gradient(loop);
    TALLY_TRY(train_loop_agree(loop, l->d));
    TALLY_TRY(tally_learner_apply(loop->learner, &loop->t, all,
                                  (tally_view){.values = l->d}));
    train_loop_end_step(loop);
    TALLY_TRY(log_metrics(l));
    if (run->step % run->steps_per_epoch != 0 && run->step != run->steps)
        return TALLY_OK;
    return tally_agree(
        loop->comm,
        game_write_samples(l, run->resume ? run->resume : run->options->out));
}

/* ---- the loop ---- */

static const game_options *options_of(const tally_run *run)
{
    return run->trainer_options;
}

/* NULL: the game asks for one that does not exist. */
static const game_solver *solver_of(const tally_game_ops *game)
{
    if (!game->solver) return game->opposed ? &game_cgd : &game_pcgd;
    for (size_t i = 0; i < sizeof solvers / sizeof *solvers; i++)
        if (strcmp(solvers[i]->name, game->solver) == 0) return solvers[i];
    return NULL;
}

bool tally_game_solver_is_whole(const tally_game_ops *game)
{
    const game_solver *solver = solver_of(game);

    return solver && solver->is_whole;
}

static const game_solver *choose(const tally_run *run, const tally_game *game)
{
    const game_options *o = options_of(run);

    if (o->solver > 0) return solvers[o->solver - 1];
    return o->player ? &game_gda : solver_of(game->ops);
}

/* NULL: there is no player of that name. */
static const tally_player *find_player(const tally_game *game, const char *name)
{
    for (size_t i = 0; name && i < game->count; i++)
        if (strcmp(game->player[i].name, name) == 0) return &game->player[i];
    return NULL;
}

static tally_status open_loop(train_loop *loop)
{
    game_loop *l = (game_loop *)loop;
    size_t length = l->game->layout->length,
           room = l->solver->room ? l->solver->room(l) : 0;

    loop->syncs_per_step = l->solver->gradients;
    loop->learner->comm = loop->comm;
    loop->sync.buffer =
        tally_arena_allocate(&loop->memory, length, sizeof *loop->sync.buffer);
    l->d = tally_arena_allocate(&loop->memory, length, sizeof *l->d);
    l->room = tally_arena_allocate(&loop->memory, room * length + 1, sizeof *l->room);
    TALLY_TRY(tally_arena_check(&loop->memory, "%zu vectors of %zu weights", room + 2,
                                length));
    if (!l->solver->is_whole) return TALLY_OK;
    return tally_sharded_open_among(
        &l->sum, loop->comm,
        tally_group_for(loop->comm, length * sizeof(tally_real), 1), TALLY_MIX,
        MIX_NUMBER, sizeof(tally_real), sizeof(tally_real), length, tally_add_in_order,
        loop->comm);
}

static void close_loop(train_loop *loop)
{
    tally_sharded_close(&((game_loop *)loop)->sum);
}

static tally_status train(tally_run *run)
{
    static const train_loop_ops ops = {open_loop, close_loop, take_step};
    const tally_game *game = tally_game_of(&run->net);
    game_loop l = {.run = run,
                   .net = &run->net,
                   .state = &run->trainer_state,
                   .o = options_of(run),
                   .solver = choose(run, game),
                   .game = game,
                   .alone = find_player(game, options_of(run)->player)};
    double before = distance(&l);

    TALLY_TRY(train_loop_run(&l.loop, &ops, run, (train_speed){.flops = l.o->flops}));
    double after = distance(&l);
    if (!isnan(after))
        run_say(run, "distance to the equilibrium: %.3g before, %.3g after %llu step%s",
                before, after, (unsigned long long)run->step,
                tally_text_plural(run->step));
    return TALLY_OK;
}

/* ---- opening ---- */

static tally_status roles(tally_run *run)
{
    const tally_game_ops *game;

    TALLY_TRY(tally_game_find(run->options->game, &game));
    run->sourceless = !game->reads;
    if (run->sourceless) run->steps_per_epoch = EPOCH;
    return TALLY_OK;
}

static tally_status objective(tally_run *run)
{
    return tally_game_open(&run->net, run->options->game,
                           run->sourceless ? NULL : &run->source, run->options->batch);
}

static tally_status check(const tally_run *run, const game_solver *solver,
                          const tally_game *game)
{
    if (!solver)
        return TALLY_FAIL(OPTION, "game %s asks for the unknown solver %s",
                          game->ops->about.name, game->ops->solver);
    if ((solver == &game_cgd || solver == &game_acgd) && game->count != 2)
        return TALLY_FAIL(
            OPTION,
            "solver %s is for two players, but game %s has %zu; use --trainer "
            "game:solver=pcgd",
            solver->name, game->ops->about.name, game->count);
    const char *player = options_of(run)->player;

    if (player && !find_player(game, player))
        return TALLY_FAIL(OPTION, "game %s has no player %s; the first is %s",
                          game->ops->about.name, player, game->player[0].name);
    if (player && solver != &game_gda)
        return TALLY_FAIL(OPTION,
                          "only player %s is trained, which needs solver gda; remove "
                          "solver=%s",
                          player, solver->name);
    return TALLY_OK;
}

static tally_status open(tally_run *run)
{
    const tally_game *game = tally_game_of(&run->net);
    const game_solver *solver = choose(run, game);

    TALLY_TRY(check(run, solver, game));
    if (!solver->slots) return TALLY_OK;
    return tally_state_open(&run->trainer_state, solver->slots, &run->f->layout);
}

static const char declaration[] =
    "rule=sgd\n"
    "reads game probe\n"
    "rejects own_objective: a game defines the losses of its players; register a game "
    "(tally/game.h)\n"
    "rejects loss compute estimator adversary: a game defines the losses and "
    "gradients of its players\n"
    "if !encoded_messages ignores codec\n"
    "if !encoded_messages !signs_only ignores aggregate\n"
    "if solver=auto|cgd|acgd|pcgd uses tolerance products basis\n"
    "if solver=auto|acgd uses memory epsilon\n"
    "provides players\n"
    "if solver=cgd|acgd|pcgd needs exact_mean plain_sgd: the solver needs exact "
    "gradients and computes the update itself; use --trainer game:solver=gda\n"
    "if solver=auto !.player competitive_solver needs exact_mean plain_sgd: the "
    "solver needs exact gradients and computes the update itself; use --trainer "
    "game:solver=gda";

const tally_trainer_ops tally_trainer_game = {
    .about = {.name = "game",
              .brief =
                  "differentiable games such as GANs: each player minimizes its own "
                  "loss", //
              .paper = "Schaefer, Anandkumar 2019, arXiv:1905.12103",
              .options = options,
              .options_size = sizeof(game_options),
              .brings = declaration},
    .traits = TALLY_EXCHANGES | TALLY_STEPS_BY_RULE,
    .roles = roles,
    .open = open,
    .train = train,
    .objective = objective,
};
