/* server.c — asynchronous training through a parameter server.
 *
 *     servers=S     ranks 0 .. S-1 serve a slice of the weights each, the others work
 *     computes      a single server works too
 *     servers=all   every rank serves a slice and works
 *
 * Workers compute gradients of batches that server 0 deals; servers move the weights as
 * --consistency says.  A straggler slows down only itself.  Li et al., Scaling
 * Distributed Machine Learning with the Parameter Server, OSDI 2014; Dean et al., Large
 * Scale Distributed Deep Networks, NIPS 2012.  The parts: server/server.h.  Unlike in Li et
 * al., slices are contiguous and have no replicas, and every push goes to all.
 *
 * Sent: d values to and fro per gradient; a lone server moves 2 M d for M workers, with
 * servers=all each rank as much as in a ring.  Reproducible on simulated ranks; with
 * mpi the order in which gradients arrive decides, except with bsp, whose weights are
 * those of lockstep with exchange ordered. */

#include "base/declaration.h"
#include "comm/job_ranks.h"
#include "parallel/plugin/context.h"
#include "train/common/observer.h"
#include "train/server/store/plugins.h"
#include "train/server/worker/worker.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { NEAR_SHARED, NEAR_MESSAGES };

static const tally_option options[] = {
    TALLY_OPTION(
        TEXT, tally_server, servers, "1", NULL,
        "number of dedicated server ranks, from rank 0; all: every rank serves and "
        "works"),
    TALLY_OPTION(
        REAL, tally_server, spread, NULL, "[0, 1]",
        "1: the hosts take the dedicated servers in turn, and the ranks are renumbered, except virtual or elastic ones, or under a program's own objective; default: 1 in a new run"),
    TALLY_OPTION(
        CHOICE, tally_server, computes, "auto", "auto|true|false",
        "whether a single server also computes gradients; auto: with the consistency models lookahead and local_sgd"),
    TALLY_OPTION(
        REAL, tally_server, max_lead, NULL, "[0, 1000]",
        "if a single asynchronous server computes: the maximum work of a worker on its host, relative to the mean of the others; 0: no limit, also for fast workers on --shards; default: 2"),
    TALLY_OPTION(REAL, tally_server, flops, "1e11", "(0, inf)",
                 "speed of a rank in FLOP/s; used only with simulated ranks"),
    TALLY_OPTION(REAL, tally_server, nap, "0", "[0, 3600]",
                 "seconds to sleep before each gradient, to emulate computation"),
    TALLY_OPTION(
        COUNT, tally_server, in_flight, "0", "[0, 8]",
        "batches that a worker holds; above 1 it computes while its pushes and pulls travel; 0: with async and ssp, 2 if it waits for other hosts"),
    TALLY_OPTION(CHOICE, tally_server, near, "shared", "shared|messages",
                 "transport for gradients and weights within a host"),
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

bool tally_server_computes(const tally_server *o, const tally_consistency_ops *c)
{
    if (strcmp(o->servers, "1") != 0) return strcmp(o->servers, "all") == 0;
    return o->computes == COMPUTES_AUTO ? c->server_computes
                                        : o->computes == COMPUTES_YES;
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
    if (servers == 1 && size == 1) return TALLY_OK; /* it serves and works */
    if (servers >= size)
        return TALLY_FAIL(
            OPTION,
            "trainer server: servers=%ld of %d rank%s leaves no workers; start more "
            "ranks, or use --trainer.servers all",
            servers, size, size == 1 ? "" : "s");
    run->holders = (int)servers;
    if (!tally_server_computes(o, tally_consistency_of(run)))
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

static tally_status call_breathe(void *context)
{
    tally_run *run = context;

    return run->breathe(run);
}

/* A prediction is less exact than such messages. */
static bool saves_codec_state(const tally_run *run)
{
    const bool predicts = tally_provides(run->consistency, run->consistency_options,
                                         "predicted_rounds") ||
                          (run->workers > 1 &&
                           tally_provides(run->consistency, NULL, "predicted_weights"));

    return !predicts || !tally_spec_provides(&tally_codec_family, run->options->codec,
                                             "low_distortion");
}

static server_job job_of(tally_run *run)
{
    const tally_config *o = run->options;
    const uint64_t every =
        o->checkpoint_every ? o->checkpoint_every : run->steps_per_epoch;
    const tally_server *own = run->trainer_options;
    const tally_consistency_ops *consistency = tally_consistency_of(run);
    const bool on_demand = own->in_flight == 0 && !own->replay &&
                           consistency->overlaps_by_default && run->comm->nodes > 1;
    /* A run of the library's own model may get a folder later.  Its workers' state is then not saved. */
    const bool is_saved = o->out || run->resume,
               may_be_saved = is_saved || !run->objective;
    const bool saves_plugin = is_saved && every && saves_codec_state(run) &&
                              plugin_may_have_state(&tally_codec_family, o->codec);

    return (server_job){.options = own,
                        .consistency = consistency,
                        .in_flight = own->in_flight ? (int)own->in_flight
                                     : on_demand    ? 2
                                                    : 1,
                        .overlaps_on_demand = on_demand,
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
                        .first_step = run->step,
                        .saves_codec_state = is_saved && saves_codec_state(run),
                        .plugin_owner = saves_plugin ? &run->exchange : NULL,
                        .is_resumed = run->resume != NULL,
                        .after_push = run->breathe && !run->crew ? call_breathe : NULL,
                        .context = run,
                        .checkpoint_every = may_be_saved ? every : 0,
                        .folder = &run->folder,
                        .patience = o->patience};
}

/* The default survives the loss of a worker, but all traffic crosses one host's link. */
static void suggest_more_servers(const tally_run *run)
{
    if (run->holders > 1 || run->workers < 2 || run->comm->nodes < 2 ||
        tally_consistency_of(run)->local)
        return;
    run_say(
        run,
        "the traffic of %d workers crosses the link of one server; on a slow network "
        "--trainer.servers all is faster, but then a lost worker ends the run, and "
        "--resume continues from the last checkpoint",
        run->workers);
}

/* job->in_flight <- that of the recording, if there is one. */
static tally_status check_replay(server_job *job)
{
    const tally_server *o = job->options;
    tally_arrivals arrivals;

    if (!o->replay) return TALLY_OK;
    tally_status status = tally_arrivals_open(&arrivals, NULL, o->replay, job->workers);
    int allowed =
        arrivals.in_flight < IN_FLIGHT_MAX ? arrivals.in_flight : IN_FLIGHT_MAX;

    if (o->in_flight) allowed = (int)o->in_flight;
    if (!tally_provides(&job->consistency->about, NULL, "overlapped_pushes"))
        allowed = 1;
    job->in_flight = arrivals.in_flight;
    tally_arrivals_close(&arrivals);
    if (status || job->in_flight == allowed) return status;
    return TALLY_FAIL(MISMATCH, "%s was recorded with in_flight=%d, this run has %d",
                      o->replay, job->in_flight, allowed);
}

/* Only rank 0 needs to have the file. */
static tally_status follow_recording(server_job *job)
{
    if (!job->options->replay) return TALLY_OK;
    TALLY_TRY(
        tally_agree(job->comm, job->comm->rank == 0 ? check_replay(job) : TALLY_OK));
    return comm_broadcast(job->comm, 0, &job->in_flight, sizeof job->in_flight);
}

static tally_status open(tally_run *run)
{
    server_job job = job_of(run);

    if (run->attack.lies && !run->attack.ops->delay &&
        run->comm->rank < run->comm->size - run->workers)
        return TALLY_FAIL(
            OPTION, "attack %s: rank %d is a server; the workers are ranks %d to %d%s",
            run->attack.ops->about.name, run->comm->rank, run->holders,
            run->comm->size - 1,
            job.options->spread >= 1 ? " if you add --trainer.spread 0" : "");
    if (run->comm->rank == 0) TALLY_TRY(check_replay(&job));
    TALLY_TRY(server_plugins_open(&job));
    return tally_store_open_state(&job, &run->trainer_state);
}

static void close_trainer(tally_run *run)
{
    plugin_records_close(&run->exchange);
}

static tally_status snapshot(tally_run *run)
{
    return tally_store_snapshot(run->held);
}

/* Between pieces of an evaluation. */
static tally_status serve_meanwhile(tally_run *run)
{
    tally_store *s = run->held;
    const tally_status status =
        s->failure ? tally_store_failure(s) : tally_store_poll(s);

    s->reporter.is_broken |= status != TALLY_OK;
    return status;
}

static tally_status take_part(tally_store *s, bool serves, bool works)
{
    if (serves) TALLY_TRY(tally_store_start(s));
    if (works) TALLY_TRY(tally_work(s->job, s->near, serves ? s : NULL));
    if (!serves) return step_reporter_close(&s->reporter);
    TALLY_TRY(tally_store_serve(s));
    return tally_store_finish(s);
}

/* What goes through a codec has to be sent, and local steps move the weights that the
 * server goes by.  A window holds one batch of each worker; beside a single server, none
 * takes more on demand. */
static bool may_share(const server_job *job)
{
    const bool holds_one =
        job->in_flight == 1 || (job->overlaps_on_demand && job->servers == 1);

    return job->options->near == NEAR_SHARED && holds_one && !job->consistency->local &&
           !tally_coding_wanted(job->codec);
}

static tally_status train(tally_run *run)
{
    int rank = run->comm->rank;
    bool serves = rank < run->holders, works = rank >= run->comm->size - run->workers;
    bool resets_plugin = false;
    tally_near near;
    server_job job = job_of(run);

    TALLY_TRY(follow_recording(&job));
    tally_store s = {.job = &job,
                     .near = &near,
                     .group = run->crew,
                     .state = &run->trainer_state,
                     .result = &run->result,
                     .reporter = step_reporter_open(run)};
    tally_status status = tally_near_open(&near, &job, may_share(&job));

    if (!status && serves) status = tally_store_open(&s);
    status = tally_agree(run->comm, status);
    if (!status) status = tally_store_share_positions(&s, &job);
    if (!status)
        status = server_plugins_restore(&s, &job.worker_plugin_state, &resets_plugin);
    if (resets_plugin)
        run_warn(
            run,
            "if the plug-in has state, some is reset: the checkpoint lacks the latest state of a worker");
    tally_watch_limit_silence(run->comm,
                              (double)INFINITY); /* the server says who is lost */
    if (serves) {
        run->held = &s;
        run->snapshot = snapshot;
        run->breathe = serve_meanwhile;
        run->learner->control.serving = tally_store_serving(&s);
    }
    if (!status) suggest_more_servers(run);
    if (!status) status = take_part(&s, serves, works);
    run->snapshot = run->breathe = NULL;
    run->learner->control.serving = (trainer_serving){0};
    if (serves && s.tale && s.tale->lost) run->comm->ragged = true;
    tally_store_close(&s);
    tally_near_close(&near);
    free(job.worker_plugin_state.at);
    return status;
}

static const char declaration[] =
    "reads prox shards balance\n"
    "provides batches_on_demand byzantine_workers server_ranks coupled_state\n"
    "if !in_flight=0|1 needs overlapped_pushes: its workers need the reply to a push before their next gradient; use --trainer.in_flight 1\n"
    "if aggregate implies consistency=buffered\n"
    "if damp=polynomial|hinge uses power\n"
    "if damp=hinge uses after\n"
    "if servers=1 uses computes\n"
    "if !servers=1 !max_lead=0 rejects .max_lead: it limits a single server that also computes; use --trainer.servers 1\n"
    "if spread=1 rejects private_files: its ranks must keep their hosts' files; use --trainer.spread 0\n"
    "if spread=1 provides spread_servers\n"
    "if !servers=1|all uses spread\n"
    "if compensate=constant|adaptive uses lambda\n"
    "if compensate=adaptive uses keep\n"
    "if !shared_weights rejects shared_proposal: the optimizer needs its state on "
    "every worker; use --trainer lockstep\n"
    "if several_ranks !servers=1 rejects whole_vector_update: the optimizer needs all "
    "weights on one server; use --trainer.servers 1\n"
    "if several_ranks !servers=1 rejects per_tensor_messages: it needs whole tensors; use --trainer.servers 1\n"
    "if several_ranks !servers=1 rejects whole_vector_aggregate group_prox: it needs norms over all of a vector or group; use --trainer.servers 1\n"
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
    .close = close_trainer,
};
