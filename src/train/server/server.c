/* server.c — asynchronous training through a parameter server.
 *
 *     servers=S     ranks 0 .. S-1 serve a slice of the weights each, the others work
 *     servers=all   every rank serves a slice and works
 *
 * Workers compute gradients of batches that server 0 deals; servers move the weights as
 * --consistency says.  A straggler slows down only itself.  Li et al., Scaling
 * Distributed Machine Learning with the Parameter Server, OSDI 2014; Dean et al., Large
 * Scale Distributed Deep Networks, NIPS 2012.  The parts: server/server.h.
 *
 * Sent: d values to and fro per gradient; a lone server moves 2 M d for M workers, with
 * servers=all each rank as much as in a ring.  Reproducible on simulated ranks; with
 * mpi the order in which gradients arrive decides, except with bsp, whose weights are
 * those of lockstep with exchange ordered. */

#include "train/observer.h"
#include "train/server/worker/local.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { NEAR_SHARED, NEAR_MESSAGES };

static const tally_option options[] = {
    TALLY_OPTION(
        TEXT, tally_server, servers, "1", NULL,
        "number of dedicated server ranks, from rank 0; all: every rank serves and "
        "works"),
    TALLY_OPTION(REAL, tally_server, flops, "1e11", "(0, inf)",
                 "speed of a rank in FLOP/s; used only with simulated ranks"),
    TALLY_OPTION(REAL, tally_server, nap, "0", "[0, 3600]",
                 "seconds to sleep before each gradient, to emulate computation"),
    TALLY_OPTION(CHOICE, tally_server, near, "shared", "shared|messages",
                 "transport for gradients and weights within a node"),
    TALLY_OPTION(CHOICE, tally_server, damp, "none", "none|inverse|polynomial|hinge",
                 "how the learning rate is reduced for stale gradients"),
    TALLY_OPTION(REAL, tally_server, power, "0.5", "(0, inf)",
                 "damp=polynomial: the exponent; damp=hinge: the slope"),
    TALLY_OPTION(COUNT, tally_server, after, "4", NULL,
                 "damp=hinge: the staleness up to which there is no damping"),
    TALLY_OPTION(CHOICE, tally_server, compensate, "none", "none|constant|adaptive",
                 "DC-ASGD: delay compensation of stale gradients"),
    TALLY_OPTION(REAL, tally_server, lambda, "0.04", "[0, inf)",
                 "compensation strength; the paper uses 0.04 (constant) and 2 "
                 "(adaptive)"),
    TALLY_OPTION(REAL, tally_server, keep, "0.95", "[0, 1)",
                 "compensate=adaptive: decay of the running mean square"),
    TALLY_OPTION(TEXT, tally_server, record, NULL, NULL,
                 "file in which to record the order of arrival; needs servers=1"),
    TALLY_OPTION(TEXT, tally_server, replay, NULL, NULL,
                 "file with a recorded order of arrival to replay; needs servers=1"),
    TALLY_END,
};

/* What has no servers is another trainer: it takes over, with the options that both
 * have.  The others are for servers. */
static tally_status hand_over(tally_run *run, const tally_trainer_ops *to)
{
    const tally_server *o = run->trainer_options;
    const tally_about *about;
    char spec[128];
    void *opened;

    snprintf(spec, sizeof spec, "%s:flops=%.17g,nap=%.17g", to->about.name, o->flops,
             o->nap);
    TALLY_TRY(tally_family_open(&tally_trainer_family, spec, &about, &opened));
    tally_options_close(&run->trainer->about, run->trainer_options);
    run->trainer = to;
    run->trainer_options = opened;
    return to->roles(run);
}

const tally_consistency_ops *tally_consistency_of(const tally_run *run)
{
    /* The head of a consistency's table is its first field. */
    const tally_consistency_ops *c =
        (const tally_consistency_ops *)(const void *)run->consistency;

    return c->becomes ? c->becomes(run->consistency_options) : c;
}

static tally_status count_servers(tally_run *run)
{
    const tally_server *o = run->trainer_options;
    int size = run->comm->size;
    char *end;

    if (strcmp(o->servers, "all") == 0) return TALLY_OK;
    long servers = strtol(o->servers, &end, 10);
    if (*end || end == o->servers || servers < 1)
        return TALLY_FAIL(OPTION,
                          "trainer server: servers=%s is neither a number of ranks nor "
                          "all",
                          o->servers);
    if (servers >= size)
        return TALLY_FAIL(
            OPTION,
            "trainer server: servers=%ld of %d rank%s leaves no workers; start more "
            "ranks, or use --trainer.servers all",
            servers, size, size == 1 ? "" : "s");
    run->holders = (int)servers;
    run->workers = size - (int)servers;
    return TALLY_OK;
}

static tally_status roles(tally_run *run)
{
    const tally_consistency_ops *c = tally_consistency_of(run);

    if (c->trainer) return hand_over(run, c->trainer);
    TALLY_TRY(count_servers(run));
    return c->check ? c->check(run->consistency_options, run->workers,
                               run->options->aggregate)
                    : TALLY_OK;
}

static server_job job_of(tally_run *run)
{
    const tally_config *o = run->options;
    const uint64_t every =
        o->checkpoint_every ? o->checkpoint_every : run->steps_per_epoch;

    return (server_job){.options = run->trainer_options,
                        .consistency = tally_consistency_of(run),
                        .consistency_options = run->consistency_options,
                        .comm = run->comm,
                        .servers = run->holders,
                        .workers = run->workers,
                        .f = run->f,
                        .learner = run->learner,
                        .sampler = run->f->source ? &run->sampler : NULL,
                        .schedule = &run->schedule,
                        .observer = &run->observer,
                        .plan = run->plan,
                        .plan_count = run->plan_count,
                        .codec = o->codec,
                        .aggregate = o->aggregate,
                        .seed = o->seed,
                        .steps = run->steps,
                        .checkpoint_every = o->out || run->resume ? every : 0,
                        .patience = o->patience};
}

/* The default survives the loss of a worker, but all traffic crosses one host's link. */
static void suggest_more_servers(const tally_run *run)
{
    if (run->holders > 1 || run->workers < 2 || run->comm->nodes < 2) return;
    run_say(
        run,
        "the traffic of %d workers crosses the link of one server; on a slow network "
        "--trainer.servers all is faster, but then a lost worker ends the run, and "
        "--resume continues from the last checkpoint",
        run->workers);
}

static tally_status check_replay(const server_job *job)
{
    tally_arrivals arrivals;
    tally_status status =
        tally_arrivals_open(&arrivals, NULL, job->options->replay, job->workers);

    tally_arrivals_close(&arrivals);
    return status;
}

static tally_status open(tally_run *run)
{
    const server_job job = job_of(run);

    if (run->attack.lies && !run->attack.ops->delay &&
        run->comm->rank < run->comm->size - run->workers)
        return TALLY_FAIL(
            OPTION, "attack %s: rank %d is a server; the workers are ranks %d to %d",
            run->attack.ops->about.name, run->comm->rank, run->holders,
            run->comm->size - 1);
    if (run->comm->rank == 0) TALLY_TRY(check_replay(&job));
    return tally_recall_open(&job, &run->trainer_state);
}

static tally_status snapshot(tally_run *run)
{
    return tally_store_snapshot(run->held);
}

/* Between pieces of an evaluation. */
static tally_status serve_meanwhile(tally_run *run)
{
    return tally_store_poll(run->held);
}

static tally_status take_part(tally_store *s, bool serves, bool works)
{
    if (serves) TALLY_TRY(tally_store_start(s));
    if (works) TALLY_TRY(tally_work(s->job, s->near, serves ? s : NULL));
    if (serves) TALLY_TRY(tally_store_serve(s));
    if (serves) TALLY_TRY(tally_store_finish(s));
    return TALLY_OK;
}

/* What goes through a codec has to be sent, and local steps move the weights that the
 * server goes by. */
static bool may_share(const server_job *job)
{
    return job->options->near == NEAR_SHARED && !job->consistency->local &&
           !tally_coding_wanted(job->codec);
}

static tally_status train(tally_run *run)
{
    int rank = run->comm->rank;
    bool serves = rank < run->holders, works = rank >= run->comm->size - run->workers;
    tally_near near;
    const server_job job = job_of(run);
    tally_store s = {.job = &job,
                     .near = &near,
                     .group = run->crew,
                     .state = &run->trainer_state,
                     .result = &run->result,
                     .reporter = step_reporter_open(run)};
    tally_status status = tally_near_open(&near, &job, may_share(&job));

    if (!status && serves) status = tally_store_open(&s);
    status = tally_agree(run->comm, status);
    run->comm->limit = 0; /* from here on the server says who is lost */
    if (serves) {
        run->held = &s;
        run->snapshot = snapshot;
        run->breathe = serve_meanwhile;
    }
    if (!status) suggest_more_servers(run);
    if (!status) status = take_part(&s, serves, works);
    run->snapshot = run->breathe = NULL;
    tally_store_hang_up(&s);
    tally_store_close(&s);
    tally_near_close(&near);
    return status;
}

static const char declaration[] =
    "reads prox\n"
    "provides byzantine_workers\n"
    "if aggregate implies consistency=buffered\n"
    "if damp=polynomial|hinge uses power\n"
    "if damp=hinge uses after\n"
    "if compensate=constant|adaptive uses lambda\n"
    "if compensate=adaptive uses keep\n"
    "if !shared_weights rejects shared_proposal: the optimizer needs its state on "
    "every worker; use --trainer lockstep\n"
    "if several_ranks !servers=1 rejects whole_vector_update: the optimizer needs all "
    "weights on one server; use --trainer.servers 1\n"
    "if several_ranks !servers=1 rejects whole_vector_aggregate group_prox: it needs norms over all of a vector or group; use --trainer.servers 1\n"
    "if several_ranks !servers=1 rejects global_clipping: the whole gradient must "
    "reach one server; use --trainer.servers 1\n"
    "if several_ranks !servers=1 rejects .record .replay: each server has its own "
    "order of arrival; use --trainer.servers 1";

const tally_trainer_ops tally_trainer_server = {
    .about = {.name = "server",
              .brief = "parameter server: workers push gradients, servers update "
                       "the weights", .paper = "Li et al. 2014, Scaling Distributed Machine Learning (OSDI)",
              .options = options,
              .options_size = sizeof(tally_server),
              .brings = declaration},
    .traits = TALLY_STEPS_BY_RULE | TALLY_LOSES_RANKS | TALLY_HAS_CONSISTENCY,
    .roles = roles,
    .open = open,
    .train = train,
};
