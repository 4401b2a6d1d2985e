/* admm.c — training without a gradient of the net: layers alternate, and may be on
 * different ranks.
 *
 *     for each stage (2 layers, 5 layers, ... all)
 *         begin      new layers are the identity, the last one starts anew
 *         iterate    admm/pdadmm.c, admm/dladmm.c, admm/mdlam.c or admm/altmin.c
 *         report     Lagrangian, objective, primal residual: the same on every rank;
 *                    one iteration late, except where the run looks at the weights
 *     refit          the last layer, on the forward pass, of a model that is evaluated or saved
 *
 * One step of the run is one iteration over all training rows; an epoch, after which
 * the run evaluates and saves, is `every` of them.  The ranks form a pipeline of
 * contiguous blocks of layers.  A sequential method, or more ranks than groups, makes
 * teams: ranks that share a block and deal the rows among themselves.
 *
 * Wang et al. 2021, arXiv:2105.09837; 2019, arXiv:1905.13611; 2018, arXiv:1811.04187.
 * Each method's file has its equations, and its departures from the paper. */

#include "train/admm/admm.h"

#include "base/declaration.h"
#include "model/net.h"
#include "train/admm/driver.h"
#include "train/common/learner/learner.h"
#include "train/common/observer.h"
#include "train/trainer.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

static const tally_option options[] = {
    TALLY_OPTION(CHOICE, admm_options, method, "pdadmm", "pdadmm|dladmm|mdlam|altmin",
                 "update all layers in parallel, or sweep through them in turn"),
    TALLY_OPTION(REAL, admm_options, nu, NULL, "(0, inf)",
                 "penalty on |z - W p - b|^2 and |q - f(z)|^2; default 0.01, for "
                 "dladmm 0.001; mdlam uses rho"),
    TALLY_OPTION(REAL, admm_options, rho, NULL, "(0, inf)",
                 "constraint penalty; pdadmm is monotone above 4 nu; default 0.05, "
                 "for dladmm and mdlam 0.001"),
    TALLY_OPTION(
        REAL, admm_options, mu, NULL, "[0, inf)",
        "L2 regularization mu/2 |W|^2; default 0.1, for dladmm and altmin 0, for mdlam "
        "0.05"),
    TALLY_OPTION(SIZES, admm_options, grow, "2x5x10", "[1, 1024]",
                 "pdadmm: layers in each growth stage before the full model; none: "
                 "no stages"),
    TALLY_OPTION(SIZES, admm_options, iterations, "100x50x100", "[1, 1000000000]",
                 "iterations per stage; the last value applies to all later stages"),
    TALLY_OPTION(
        CHOICE, admm_options, quantize, "none", "none|p|pq|q|change",
        "pdadmm: which variables are sent as codes of a fixed grid; change: the changes of p and q, scaled by their own range"),
    TALLY_OPTION(COUNT, admm_options, bits, "8", "[1, 16]",
                 "bits per quantized value, for 2^bits levels; a change has 8, 4 or 2"),
    TALLY_OPTION(COUNT, admm_options, levels, "0", "[0, 65536]",
                 "number of levels, instead of bits, such as 22 from -1 to 20; 0: "
                 "use bits"),
    TALLY_OPTION(REAL, admm_options, low, "0", "(-inf, inf)", "the lowest level"),
    TALLY_OPTION(REAL, admm_options, high, "3.984375", "(-inf, inf)",
                 "the highest level"),
    TALLY_OPTION(REAL, admm_options, deviation, NULL, "[0, inf)",
                 "standard deviation of the initial W and b; 0: the model's own; "
                 "default 0.1, for dladmm and altmin 0"),
    TALLY_OPTION(REAL, admm_options, first, NULL, "[0, inf)",
                 "standard deviation of the initial W of layer 1; 0: use deviation; "
                 "default 0.01, for the other methods 0"),
    TALLY_OPTION(
        CHOICE, admm_options, init, "normal", "normal|mirrored|ridge",
        "mirrored: orthogonal blocks with both signs, so that the network starts as a linear map; deviation then scales the last layer; ridge: the first units then carry a ridge regression"),
    TALLY_OPTION(
        REAL, admm_options, input_norm, "0", "[0, inf)",
        "pdadmm: mu and first apply as if the samples were centered and scaled to this RMS norm; 0: as they are"),
    TALLY_OPTION(
        FLAG, admm_options, precondition, "false", NULL,
        "pdadmm: precondition the step of W by the inverse covariance of the layer's inputs"),
    TALLY_OPTION(
        FLAG, admm_options, refit, "false", NULL,
        "fit the last layer to the forward pass before evaluating or saving the model"),
    TALLY_OPTION(
        CHOICE, admm_options, step, "exact", "exact|double",
        "step size: from the curvature along the gradient, or by backtracking"),
    TALLY_OPTION(CHOICE, admm_options, variant, "spec", "spec|released",
                 "released: follow the authors' code for the steps, z and the growth "
                 "of rho"),
    TALLY_OPTION(
        REAL, admm_options, eps, "0.001", "(0, inf)",
        "mdlam: bound on |a - f(z)|, halved every iteration down to eps_least"),
    TALLY_OPTION(REAL, admm_options, eps_least, "0.001", "(0, inf)",
                 "mdlam: the smallest eps"),
    TALLY_OPTION(
        COUNT, admm_options, refresh, "50", "[1, 1000000000]",
        "iterations between full recomputations of W p and of the preconditioners"),
    TALLY_OPTION(COUNT, admm_options, every, "10", "[1, 1000000000]",
                 "iterations per epoch, after which come metrics, evaluation and a "
                 "checkpoint"),
    TALLY_OPTION(FLAG, admm_options, check, "false", NULL,
                 "check the papers' invariants at run time; a failure names layer "
                 "and step"),
    TALLY_OPTION(REAL, admm_options, flops, "1e11", "(0, inf)",
                 "speed of a rank in FLOP/s; used only with simulated ranks"),
    TALLY_OPTION(
        REAL, admm_options, nap_flops, NULL, "(0, inf)",
        "sleep so that a rank computes at this speed in FLOP/s, to emulate compute time"),
    TALLY_OPTION(
        COUNT, admm_options, groups, "0", "[0, 1024]",
        "pdadmm: at most so many groups of ranks divide the layers, and a group's ranks the samples; 0: no limit"),
    TALLY_END,
};

static void take_default(double *value, double initial)
{
    if (isnan(*value)) *value = initial;
}

static admm_options options_of(const tally_run *run)
{
    admm_options o = *(const admm_options *)run->trainer_options;
    const admm_defaults *d = &admm_method_of(&o)->defaults;

    take_default(&o.nu, d->nu);
    take_default(&o.rho, d->rho);
    take_default(&o.mu, d->mu);
    take_default(&o.deviation, d->deviation);
    take_default(&o.first, d->first);
    return o;
}

/* ---- ranks ---- */

/* The ranks of a group share its rows. */
static tally_status deal_ranks(admm *a, const tally_run *run, size_t layers)
{
    const int size = run->comm->size,
              position = tally_nodes_position(a->rank_order, run->comm->rank);

    a->groups = admm_count_groups(a->o, size, layers);
    tally_span team = admm_group_ranks(size, a->groups, 0);
    const size_t largest = team.count;

    while (team.first + team.count <= (size_t)position)
        team = admm_group_ranks(size, a->groups, ++a->group);
    a->team_size = (int)team.count;
    a->member = position - (int)team.first;
    if (largest > run->sampler.train_count)
        return TALLY_FAIL(OPTION,
                          "trainer admm: %zu ranks share a layer, but there are only "
                          "%llu training samples",
                          largest, (unsigned long long)run->sampler.train_count);
    return TALLY_OK;
}

/* ---- open and close ---- */

static tally_status open_solver(admm_driver *l, tally_run *run)
{
    admm_shape shapes[ADMM_LAYERS_MOST];
    size_t count;
    admm *a = &l->a;

    a->o = &l->options;
    a->method = admm_method_of(a->o);
    a->net = &run->net;
    a->w = run->w;
    a->sampler = &run->sampler;
    a->comm = run->comm;
    a->rank_order = run->learner->rank_order;
    a->between_hosts = run->comm->nodes > 1;
    a->state = &run->trainer_state;
    a->total = (size_t)run->sampler.train_count;
    TALLY_TRY(admm_read_net(a, shapes, &count));
    a->squared_error =
        tally_provides(&tally_net_loss(a->net)->ops->about, NULL, "squared_error");
    TALLY_TRY(deal_ranks(a, run, count));
    if (a->groups == 1 && a->team_size > 1 && !run->like &&
        strcmp(run->options->pipeline_shares, "none") != 0)
        run_warn(
            run,
            "the speeds have no effect: each of %d ranks has all layers; use at most %zu ranks, one per layer%s",
            a->team_size, count, a->o->groups ? ", and --trainer.groups 0" : "");
    admm_plan_growth(&l->plan, a->o, shapes, count);
    tally_span share = tally_shard(run->sampler.train_count, a->member, a->team_size);

    /* All ranks must cut for the same number of rows. */
    TALLY_TRY(
        admm_partition(a, run->options->pipeline_shares, shapes, count,
                       tally_shard(a->total, 0, run->comm->size / a->groups).count));
    int32_t *label = tally_arena_allocate(&a->arena, share.count, sizeof *label);
    if (!label) return TALLY_FAIL(MEMORY, "no memory for %zu labels", share.count);
    TALLY_TRY(admm_open(a, shapes, count, share.count, label));
    TALLY_TRY(admm_open_refit(a));
    return admm_fetch_samples(a, share, label);
}

static tally_status share_weights(tally_run *run)
{
    return admm_share_weights(&((admm_driver *)run->held)->a);
}

static tally_status refit(tally_run *run)
{
    admm_driver *l = run->held;

    return admm_refit_last_layer(&l->a, &l->model.evaluator);
}

/* The iterations fit the last layer to their own variables and not to a forward pass, so its outputs need a
 * calibration even on the training samples. */
static tally_status open_model(admm_driver *l, tally_run *run)
{
    admm *a = &l->a;
    const size_t slot = a->state->count++;

    for (size_t i = 0; i < a->count; i++)
        l->first_layer[a->layers[i].owner + 1] = i + 1;
    l->model = (stage_model){
        .evaluator = {.comm = a->comm, .net = a->net, .sampler = a->sampler, .w = a->w},
        .run = run,
        .share = share_weights,
        .refit = admm_refits(a) ? refit : NULL
    };
    l->model.evaluator.layout =
        (stage_layout){a->groups, a->comm->size / a->groups, l->first_layer,
                       a->comm->size % a->groups, a->rank_order};
    a->slots[slot] = (tally_slot){"unscaled", TALLY_SHARED, TALLY_OWN_LENGTH};
    return stage_model_open_calibration(&l->model, slot);
}

/* Weights that are drawn, or grow layer by layer, are not those of --start. */
static tally_status check_start(const admm_driver *l, const tally_run *run)
{
    const char *start = run->options->start;

    if (!start || run->resume || (l->options.deviation <= 0 && l->plan.stages == 1))
        return TALLY_OK;
    return TALLY_FAIL(
        OPTION,
        "trainer admm initializes its own weights and would ignore --init-from %s; add --trainer.deviation 0 --trainer.grow none",
        start);
}

static tally_status check_method(const admm_options *o)
{
    if (o->method == ADMM_PDADMM ||
        !(o->precondition || o->input_norm > 0 || o->quantize == ADMM_CHANGE))
        return TALLY_OK;
    return TALLY_FAIL(
        OPTION,
        "trainer admm: precondition, input_norm and quantize=change need method pdadmm, not %s",
        admm_method_of(o)->name);
}

static void set_length(tally_run *run, const admm_options *o, const admm_growth *plan)
{
    run->steps_per_epoch = o->every;
    run->sampler.batch = run->sampler.train_count; /* a step takes all rows */
    if (run->options->steps == 0) run->steps = plan->begins[plan->stages];
}

static tally_status open(tally_run *run)
{
    admm_driver *l = calloc(1, sizeof *l);

    run->held = l;
    if (!l) return TALLY_FAIL(MEMORY, "no memory for trainer admm");
    l->options = options_of(run);
    l->loss = (double)NAN;
    l->max_rows = UINT64_MAX;
    TALLY_TRY(check_method(&l->options));
    TALLY_TRY(open_solver(l, run));
    TALLY_TRY(check_start(l, run));
    TALLY_TRY(open_model(l, run));
    l->after_step = run->after_step;
    run->snapshot = admm_snapshot;
    run->score = admm_score;
    set_length(run, &l->options, &l->plan);
    return TALLY_OK;
}

tally_status admm_describe(tally_run *run)
{
    const admm_options o = options_of(run);
    admm_shape shapes[ADMM_LAYERS_MOST];
    admm_growth plan;
    size_t count;

    TALLY_TRY(check_method(&o));
    TALLY_TRY(admm_read_net(&(admm){.o = &o, .net = &run->net}, shapes, &count));
    admm_plan_growth(&plan, &o, shapes, count);
    set_length(run, &o, &plan);
    return TALLY_OK;
}

static void close(tally_run *run)
{
    admm_driver *l = run->held;

    if (!l) return;
    admm_close_reports(&l->reports);
    tally_fold_close(&l->times);
    stage_model_close(&l->model);
    admm_close_team(&l->a);
    admm_close(&l->a);
    free(l);
    run->held = NULL;
}

bool admm_is_late(const tally_run *run)
{
    const admm_driver *driver = run->trainer == &tally_trainer_admm ? run->held : NULL;

    return driver && driver->a.is_late;
}

static const char declaration[] =
    "gamlp.init=uniform\n"
    "provides calibration full_batch resharding recomputable_state\n"
    "reads loss\n"
    "defines problem seed method\n"
    "defines start refit\n"
    "if variant=released defines method rho nu\n"
    "if !squared_error !log_likelihood rejects loss: ADMM solves for cross_entropy and mse\n"
    "rejects loss.*: ADMM solves for the plain loss\n"
    "if method=pdadmm provides parallel_admm layer_stages\n"
    "if method=pdadmm reads balance pipeline_shares\n"
    "if !method=pdadmm rejects balance: the layers are updated in turn, and a sample's variables stay on its rank\n"
    "if quantize=p|pq|q provides fixed_grid\n"
    "if quantize=p|pq|q|change uses bits\n"
    "if quantize=p|pq|q uses levels low high\n"
    "if method=pdadmm|dladmm|mdlam uses rho\n"
    "if method=pdadmm uses groups\n"
    "if method=mdlam uses eps eps_least\n"
    "rejects sequences: ADMM needs samples of one size\n"
    "rejects own_objective: ADMM solves for the layers of --model\n"
    "rejects penalty: ADMM has its own, mu";

const tally_trainer_ops tally_trainer_admm = {
    .about = {.name = "admm",
              .brief =
                  "ADMM: gradient-free alternating updates, with layers in parallel", .paper = "Wang et al. 2021, arXiv:2105.09837",
              .options = options,
              .options_size = sizeof(admm_options),
              .brings = declaration},
    .no_exchange = true,
    .open = open,
    .train = admm_train,
    .close = close,
};
