/* policy.c — the trainer for reinforcement learning by policy gradients.
 *
 *     for each step
 *         roll out   each rank plays its share of the episodes      episodes.c
 *         estimate   the advantage of each action                   advantage.c
 *         update     w by a solver                                  pg.c, trpo.c, ...
 *         report     returns and divergence, the same on every rank
 *
 * Episode e of step t has the index t episodes + e on any rank, and depends only on the
 * seed, that index and the weights.  Ranks hold the same weights.  The solver sums
 * gradients, Fisher-vector products and a few scalars over them, so all take the same
 * decisions.
 *
 * The reported loss is minus the return of player 1.  The state is the weights and, with
 * Bayesian quadrature, the kernel's hyperparameters. */

#include "train/research/task/rl/policy.h"

#include "base/scalar.h"
#include "base/stop.h"
#include "comm/monitor/trace.h"
#include "comm/tags.h"
#include "train/pace.h"
#include "train/research/task/rl/environment/environment.h"
#include "train/research/task/rl/gaussian_process.h"
#include "train/synchronous/report.h"
#include "train/trainer.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const tally_option options[] = {
    TALLY_OPTION(CHOICE, policy_options, solver, "trpo",
                 "pg|npg|trpo|gtrpo|copg|trcopo",
                 "policy optimization algorithm; the last two are for games"),
    TALLY_OPTION(CHOICE, policy_options, gradient, "monte_carlo",
                 "monte_carlo|quadrature|uncertain",
                 "policy gradient estimator: the sample mean, deep Bayesian quadrature "
                 "(DBQPG), or that with uncertainty-aware steps (UAPG)"),
    TALLY_OPTION(TEXT, policy_options, hidden, NULL, NULL,
                 "widths of each player's hidden layers, such as 64x64; none: a "
                 "linear policy; not set: the environment's default"),
    TALLY_OPTION(COUNT, policy_options, episodes, "0", "[0, 1e9]",
                 "episodes per step, divided among the ranks; 0: the environment's "
                 "default"),
    TALLY_OPTION(REAL, policy_options, rate, NULL, "(0, inf)",
                 "pg, copg: learning rate; not set: the environment's default"),
    TALLY_OPTION(REAL, policy_options, delta, "0.01", "(0, inf)",
                 "other solvers: bound on the KL divergence of a step"),
    TALLY_OPTION(REAL, policy_options, discount, NULL, "[0, 1]",
                 "discount factor; not set: the environment's default"),
    TALLY_OPTION(REAL, policy_options, lambda, "0.95", "[0, 1]",
                 "GAE lambda; 1: Monte Carlo returns; 0: one-step temporal "
                 "differences"),
    TALLY_OPTION(REAL, policy_options, damping, "0.01", "[0, inf)",
                 "damping added to the Fisher information matrix"),
    TALLY_OPTION(REAL, policy_options, deviation, "1", "(0, inf)",
                 "initial standard deviation of continuous actions"),
    TALLY_OPTION(COUNT, policy_options, products, "10", "[1, 1e6]",
                 "maximum number of matrix-vector products per step"),
    TALLY_OPTION(REAL, policy_options, state_kernel, "1", "[0, 1e3]",
                 "quadrature: coefficient c1 of the state kernel"),
    TALLY_OPTION(REAL, policy_options, fisher_kernel, "1", "(0, 1e3]",
                 "quadrature: coefficient c2 of the Fisher kernel"),
    TALLY_OPTION(COUNT, policy_options, rank, "16", "[1, 64]",
                 "quadrature: rank of the Fisher kernel"),
    TALLY_OPTION(
        REAL, policy_options, kernel_rate, "0.03", "[0, 1]",
        "quadrature: learning rate of the state kernel and the noise variance"),
    TALLY_OPTION(REAL, policy_options, epsilon, "3", "[1, 1e6]",
                 "uncertain: largest factor by which a direction of a step is scaled"),
    TALLY_OPTION(REAL, policy_options, flops, "1e11", "(0, inf)",
                 "FLOP/s of a simulated rank"),
    TALLY_OPTION(COUNT, policy_options, every, "10", "[1, 1e9]",
                 "steps per epoch, which ends with metrics and a checkpoint"),
    TALLY_END,
};

static const policy_solver *const solvers[] = {
    &policy_pg, &policy_npg, &policy_trpo, &policy_gtrpo, &policy_copg, &policy_trcopo};

static policy_gradient *const gradients[] = {policy_monte_carlo, policy_quadrature,
                                             policy_uncertain};

/* ---- the objective: the layout of the players' weights ---- */

static tally_status draw(tally_objective *f, uint64_t seed, tally_real *w)
{
    const policy *p = f->inner;

    for (size_t i = 0; i < p->environment.players; i++)
        TALLY_TRY(policy_net_init(&p->net[i], seed, p->o.deviation, w));
    return TALLY_OK;
}

static tally_status refuse(void)
{
    return TALLY_FAIL(UNSUPPORTED,
                      "--trainer policy has no loss on samples: it learns from the "
                      "episodes that it plays");
}

static tally_status gradient(tally_objective *f, const tally_real *w, tally_samples s,
                             tally_real *g, tally_listener l, tally_score *score)
{
    (void)f, (void)w, (void)s, (void)g, (void)l, (void)score;
    return refuse();
}

static tally_status value(tally_objective *f, const tally_real *w, tally_samples s,
                          tally_score *score)
{
    (void)f, (void)w, (void)s, (void)score;
    return refuse();
}

static const tally_objective_ops objective_ops = {
    .name = "policy", .init = draw, .gradient = gradient, .value = value};

/* ---- open and close ---- */

static tally_status roles(tally_run *run)
{
    run->sourceless = true;
    return TALLY_OK;
}

/* "32x32" -> two sizes. */
static tally_status read_hidden(const char *text, tally_sizes *hidden)
{
    static const tally_option option = {.kind = TALLY_SIZES, .range = "[1, 65536]"};

    return tally_option_set("trainer policy", &option, "hidden", hidden, text);
}

/* "trainer.rate=0.1 trainer.episodes=20" -> options with these, the others as ever. */
static tally_status read_brought(const tally_about *environment, void **brought)
{
    const char *from = environment->brings ? environment->brings : "";
    char pairs[512], who[128], *to = pairs;

    for (; *from && to < pairs + sizeof pairs - 1; from++)
        if (strncmp(from, "trainer.", 8) == 0)
            from += 7;
        else
            *to++ = *from;
    *to = '\0';
    for (to = pairs; (to = strchr(to, ' '));)
        *to = ',';
    snprintf(who, sizeof who, "the defaults of environment %.64s", environment->name);
    return tally_options_open(who, &tally_trainer_policy.about, pairs, brought);
}

/* The environment supplies the defaults. */
static tally_status complete(policy *p, tally_sizes *hidden)
{
    policy_options *o = &p->o, *brought;
    void *opened;

    TALLY_TRY(read_brought(&p->environment.ops->about, &opened));
    brought = opened;
    if (isnan(o->rate)) o->rate = isnan(brought->rate) ? 0.1 : brought->rate;
    if (isnan(o->discount))
        o->discount = isnan(brought->discount) ? 1 : brought->discount;
    if (!o->episodes) o->episodes = brought->episodes ? brought->episodes : 100;
    const char *widths = o->hidden ? o->hidden : brought->hidden;
    tally_status status = read_hidden(widths ? widths : "32", hidden);
    tally_options_close(&tally_trainer_policy.about, opened);
    return status;
}

static tally_status objective(tally_run *run)
{
    policy *p = run->held = calloc(1, sizeof *p);
    tally_sizes hidden;

    if (!p) return TALLY_FAIL(MEMORY, "no memory for trainer policy");
    p->comm = run->comm;
    p->o = *(const policy_options *)run->trainer_options;
    p->solver = solvers[p->o.solver];
    p->gradient = gradients[p->o.gradient];
    TALLY_TRY(tally_environment_open(&p->environment, run->options->environment));
    if (p->solver->competes && p->environment.players < 2)
        return TALLY_FAIL(
            OPTION,
            "solver %s is for games, but environment %s has one player; use "
            "--trainer.solver trpo",
            p->solver->name, p->environment.ops->about.name);
    TALLY_TRY(complete(p, &hidden));
    for (size_t i = 0; i < p->environment.players; i++)
        TALLY_TRY(policy_net_open(&p->net[i], &p->environment, i + 1, &hidden,
                                  &run->net.layout));
    run->net.ops = &objective_ops;
    run->net.inner = p;
    run->steps_per_epoch = p->o.every;
    p->length = run->net.layout.length;
    return TALLY_OK;
}

static tally_status open(tally_run *run)
{
    policy *p = run->held;
    size_t most = tally_divide_up((size_t)p->o.episodes, (size_t)p->comm->size);

    p->w = run->w;
    p->room =
        tally_arena_allocate(&p->memory, POLICY_VECTORS * p->length, sizeof *p->room);
    TALLY_TRY(tally_arena_check(&p->memory, "steps of %zu weights", p->length));
    TALLY_TRY(policy_advantages_open(p));
    TALLY_TRY(policy_episodes_open(p, most));
    if (p->gradient == policy_monte_carlo) return TALLY_OK;
    return policy_processes_open(p, most * p->environment.horizon, run->options->seed,
                                 &run->trainer_state);
}

static void close(tally_run *run)
{
    policy *p = run->held;

    if (!p) return;
    tally_sum_close(&p->sum);
    learner_peers_close(&p->peers);
    policy_processes_close(p);
    for (size_t i = 0; i < TALLY_PLAYERS_MOST; i++)
        policy_net_close(&p->net[i]);
    tally_environment_close(&p->environment);
    tally_arena_free(&p->memory);
    free(p);
    run->held = NULL;
}

/* ---- a step ---- */

/* The totals of the episodes of all ranks, and whether any rank was told to stop. */
static tally_status sum_up(policy *p, bool *stop)
{
    double sums[2 + TALLY_PLAYERS_MOST] = {*stop, (double)p->rows};
    size_t players = p->environment.players;

    for (size_t i = 0; i < players; i++)
        for (size_t r = 0; r < p->rows; r++)
            sums[2 + i] += p->of[i].earned[r];
    TALLY_TRY(policy_add_up(p, sums, 2 + players));
    *stop = sums[0] > 0;
    p->all_rows = sums[1];
    p->all_episodes = (double)p->o.episodes;
    for (size_t i = 0; i < players; i++)
        p->earnings[i] = sums[2 + i] / p->all_episodes;
    return TALLY_OK;
}

/* Logs the Gaussian process of player 1.  The most certain direction comes first. */
static tally_status log_process(tally_run *run, const policy *p)
{
    const policy_process *gp = p->process;

    TALLY_TRY(run->metric(run, "policy/log_likelihood", gp->log_likelihood));
    TALLY_TRY(run->metric(run, "policy/noise", gp->noise));
    if (p->gradient != policy_uncertain) return TALLY_OK;
    return run->metric(run, "policy/step_scale", gp->fisher.rank ? gp->factor[0] : 1);
}

static tally_status tell(tally_run *run, const policy *p)
{
    char name[32];

    for (size_t i = 0; i < p->environment.players; i++) {
        snprintf(name, sizeof name, i ? "policy/return_%zu" : "policy/return", i + 1);
        TALLY_TRY(run->metric(run, name, p->earnings[i]));
    }
    if (p->process) TALLY_TRY(log_process(run, p));
    TALLY_TRY(run->metric(run, "policy/length", p->all_rows / p->all_episodes));
    return run->metric(run, "policy/kl", p->divergence);
}

static tally_status take_step(policy *p, tally_run *run, trainer_pace *pace)
{
    double begin = tally_now(run->comm), before = p->exchanging;
    bool stop = tally_stop_requested() || run->enough;
    tally_span mine = tally_shard(p->o.episodes, run->comm->rank, run->comm->size);

    tally_trace_step(run->comm->trace, run->step + 1);
    TALLY_TRY(policy_play(p, run->options->seed, run->step * p->o.episodes + mine.first,
                          mine.count));
    TALLY_TRY(sum_up(p, &stop));
    TALLY_TRY(policy_advantages(p));
    TALLY_TRY(p->solver->step(p));
    if (!tally_all_finite(p->w, p->length))
        return TRAINER_DIVERGED(
            "step %llu: weights are no longer finite: lower --trainer.rate or "
            "--trainer.delta",
            (unsigned long long)run->step + 1);
    for (size_t i = 0; i < TALLY_PLAYERS_MOST; i++) {
        tally_spend(run->comm, p->net[i].flops / p->o.flops);
        p->net[i].flops = 0;
    }
    double end = tally_now(run->comm);
    tally_trace_add(run->comm->trace, "step", begin, end);
    trainer_pace_add(pace, end - begin);
    run->spent.steps = pace->seconds;
    run->spent.exchange = run->spent.wait = p->exchanging;
    run->spent.gradient += end - begin - (p->exchanging - before);
    run->step++;
    TALLY_TRY(tell(run, p));
    tally_score score = {.loss_sum = -p->earnings[0] * p->all_episodes,
                         .count = p->o.episodes};

    return run->after_step(run, &score, (double)NAN, stop);
}

static tally_status train(tally_run *run)
{
    policy *p = run->held;
    trainer_pace pace = {0};

    learner_peers_open(&p->peers, p->comm);
    tally_status status = tally_agree(
        run->comm, tally_sum_open(&p->sum, p->comm, TALLY_EXCHANGE, POLICY_NUMBER,
                                  TALLY_SUM_AUTO, p->length));
    while (!status && run->step < run->steps)
        status = take_step(p, run, &pace);
    if (!status || status == TALLY_STOPPED) trainer_pace_tell(&pace, &run->result);
    return status;
}

static const char declaration[] = "reads environment epochs\n"
                                  "provides no_data\n"
                                  "ignores validate\n"
                                  "rejects rate_scaling\n"
                                  "if solver=pg|copg uses rate\n"
                                  "if solver=npg|trpo|gtrpo|trcopo uses delta\n"
                                  "if gradient=quadrature|uncertain uses state_kernel "
                                  "fisher_kernel rank kernel_rate\n"
                                  "if gradient=uncertain uses epsilon\n"
                                  "provides reinforcement_learning";

const tally_trainer_ops tally_trainer_policy = {
    .about =
        {.name = "policy",
                .brief =
             "reinforcement learning by policy gradients, for one or two players", //
         .paper = "Schulman et al. 2015, arXiv:1502.05477",
                .options = options,
                .options_size = sizeof(policy_options),
                .brings = declaration},
    .roles = roles,
    .no_exchange = true, /* of its own: by sums inside a solver */
    .open = open,
    .train = train,
    .close = close,
    .objective = objective,
};
