/* launch.c — one launch: a set of hosts, from the preparation of their agents to its end. */

#include "base/system/running_clock.h"
#include "base/text.h"
#include "cli/elastic/admission.h"
#include "cli/elastic/policy/placement.h"
#include "cli/elastic/supervisor.h"

#include <inttypes.h>
#include <math.h>
#include <stdio.h>

static const double settle_seconds = 0.25; /* for reports about the same failure */
static const double grace_seconds = 30;    /* after SIGTERM, as in torchrun */
static const double min_start_seconds = 60, min_flush_seconds = 10;

static void enter(supervisor *s, launch_phase phase)
{
    s->launch.phase = phase;
    s->launch.since = tally_running_seconds();
}

static uint64_t count_members(const supervisor *s)
{
    uint64_t count = 0;

    EACH_HOST(h, &s->hosts) count += h->processes > 0;
    return count;
}

void launch_tell(supervisor *s, const char *type, int value)
{
    EACH_HOST(h, &s->hosts)
    {
        if (h->processes)
            channel_send(&h->agent, "{s:s, s:i}", "type", type, "value", value);
    }
}

void launch_share_history(supervisor *s)
{
    if (!s->history.changed || !s->job.folder) return;
    json_auto_t *stored = history_json(&s->history);

    EACH_HOST(h, &s->hosts)
    {
        if (h->processes)
            channel_send(&h->agent, "{s:s, s:O}", "type", "history", "history", stored);
    }
    s->history.changed = false;
}

/* ---- the start ---- */

void launch_prepare(supervisor *s)
{
    s->launch = (launch){.outcome.job = &s->job};
    s->history.launch++;
    s->hosts.has_launched = true;
    s->history.changed = s->redundant = false;
    enter(s, LAUNCH_PREPARING);
    json_auto_t *stored = history_json(&s->history);

    EACH_HOST(h, &s->hosts)
    {
        h->processes = h->planned;
        h->prepared = false;
        h->proven &= h->processes > 0;
        s->launch.outcome.processes += h->processes;
        if (h->processes)
            channel_send(&h->agent, "{s:s, s:I, s:O, s:b}", "type", "prepare", "launch",
                         (json_int_t)history_launch_id(&s->history), "history", stored,
                         "resumes", s->job.resumes);
    }
}

static tally_status take_prepared(supervisor *s, host *prepared)
{
    prepared->prepared = true;
    EACH_HOST(h, &s->hosts)
    {
        if (h->processes && !h->prepared) return TALLY_OK;
    }
    if (s->launch.lost_host) return TALLY_OK;
    enter(s, LAUNCH_JOINING);
    return mpirun_start(&s->mpirun, &s->hosts);
}

static void begin_training(supervisor *s, int64_t step)
{
    const uint64_t hosts = count_members(s);
    const double seconds = tally_running_seconds() - s->interrupted;
    char ranks[48] = "", from[48] = "";

    if (s->job.trains)
        snprintf(ranks, sizeof ranks, " with %" PRIu64 " ranks",
                 s->job.has_real_ranks ? s->launch.outcome.processes : s->job.ranks);
    if (s->job.trains && (step || s->history.launch > 1))
        snprintf(from, sizeof from, " from step %" PRId64, step);
    s->history.saved = step;
    s->has_trained = true;
    s->hosts.goes_back = false;
    history_add(&s->history, !s->job.quiet,
                "launch %" PRId64 " runs on %" PRIu64 " host%s%s%s, after %.1f s",
                s->history.launch, hosts, tally_text_plural(hosts), ranks, from,
                seconds);
    EACH_HOST(h, &s->hosts) h->proven = h->processes > 0;
    s->redundant = !s->launch.lost_host;
    enter(s, LAUNCH_TRAINING);
}

/* The variables of torchrun that are the same for all ranks of a host. */
static json_t *torchrun_variables(const supervisor *s, const host *h, json_int_t group)
{
    const json_int_t world = (json_int_t)s->launch.outcome.processes;
    const json_int_t groups = (json_int_t)count_members(s);

    return json_pack("{s:I, s:I, s:I, s:I, s:I, s:s, s:s, s:I, s:I, s:I, s:s, s:s}",
                     "WORLD_SIZE", world, "ROLE_WORLD_SIZE", world, "LOCAL_WORLD_SIZE",
                     (json_int_t)h->processes, "GROUP_RANK", group, "GROUP_WORLD_SIZE",
                     groups, "ROLE_NAME", "default", "MASTER_ADDR",
                     groups > 1 ? s->launch.address : "127.0.0.1", "MASTER_PORT",
                     (json_int_t)s->launch.port, "TORCHELASTIC_RESTART_COUNT",
                     (json_int_t)s->restarts, "TORCHELASTIC_MAX_RESTARTS",
                     (json_int_t)s->job.max_restarts, "TORCHELASTIC_RUN_ID",
                     s->history.id, "TORCHELASTIC_USE_AGENT_STORE", "False");
}

static json_int_t group_of(const supervisor *s, const host *member)
{
    json_int_t before = 0;

    EACH_HOST(h, &s->hosts) before += h->processes && h->some_rank < member->some_rank;
    return before;
}

static void take_joined(supervisor *s, host *joined, const json_t *message)
{
    joined->some_rank = message_number(message, "rank");
    if (joined->some_rank == 0) {
        s->launch.first_host = (size_t)(joined - s->hosts.at);
        snprintf(s->launch.address, sizeof s->launch.address, "%s",
                 tally_json_text_at(message, "address"));
        s->launch.port = message_number(message, "port");
    }
    if (++s->launch.joined < s->launch.outcome.processes) return;
    TALLY_SCOPED_STRBUF placement = {0};
    json_auto_t *environment =
        s->job.trains ? elastic_environment(&s->job.run_file,
                                            placement_options(&s->hosts, &placement))
                      : NULL;

    const tally_config *o = s->job.settings.resolved;
    const double stall_timeout = s->job.trains && o->guard ? o->patience : 0;

    /* Real ranks promise no equal bits, and so do not wait for private files. */
    s->launch.awaits_host =
        admission_lacks_host(&s->hosts) && !s->has_waited && !s->job.has_real_ranks;
    if (environment && s->launch.awaits_host)
        json_object_set_new(environment, TALLY_AWAITS_HOST, json_string("1"));
    if (environment && s->has_trained)
        json_object_set_new(environment, TALLY_HAS_TRAINED, json_string("1"));
    EACH_HOST(h, &s->hosts)
    {
        if (!h->processes) continue;
        channel_send(&h->agent, "{s:s, s:f, s:I, s:I, s:I, s:s, s:O*, s:o*}", "type",
                     "start", "stall_timeout", stall_timeout, "saved",
                     (json_int_t)s->history.saved, "seconds",
                     (json_int_t)(tally_running_seconds() - s->begun), "failures",
                     (json_int_t)s->restarts, "estimates", s->estimates, "environment",
                     environment, "variables",
                     s->job.trains ? NULL : torchrun_variables(s, h, group_of(s, h)));
    }
    enter(s, LAUNCH_OPENING);
    if (!s->job.trains) begin_training(s, 0);
}

/* ---- while it runs ---- */

/* The hosts learn of the first checkpoint at once: from then on, none may start from step 0. */
static void take_saved(supervisor *s, int64_t step)
{
    s->history.changed |= s->history.saved == 0;
    s->history.saved = step;
    s->launch.progressed |= step > s->max_saved;
    if (step > s->max_saved) s->max_saved = step;
}

tally_status launch_take(supervisor *s, host *h, const json_t *message)
{
    const launch_phase phase = s->launch.phase;

    if (phase == LAUNCH_NONE || !h->processes ||
        message_number(message, "launch") != history_launch_id(&s->history))
        return TALLY_OK;
    if (message_is(message, "prepared")) return take_prepared(s, h);
    if (message_is(message, "joined")) take_joined(s, h, message);
    if (message_is(message, "training") && phase == LAUNCH_OPENING)
        begin_training(s, message_number(message, "value"));
    if (message_is(message, "saved")) take_saved(s, message_number(message, "value"));
    if (message_is(message, "estimates"))
        snprintf(s->estimates, sizeof s->estimates, "%s",
                 tally_json_text_at(message, "text"));
    outcome_take(&s->launch.outcome, h->entry.name, message);
    return TALLY_OK;
}

void launch_request_stop(supervisor *s, supervision_request request)
{
    if (!s->launch.request) {
        launch_tell(s, "stop", (int)request);
        s->launch.request_time = tally_running_seconds();
    }
    s->launch.request = request;
    s->launch.outcome.stopping = true;
}

/* ---- the end ---- */

/* The reports of the ranks take another way than mpirun's exit, and may arrive later. */
static void watch_mpirun(supervisor *s, double now)
{
    launch *l = &s->launch;
    const double limit = fmax(12 * s->job.timeout, s->job.plan->request->start_timeout);

    if (l->phase <= LAUNCH_JOINING && now - l->since > limit)
        outcome_fail(&l->outcome, TALLY_NETWORK,
                     l->phase == LAUNCH_JOINING
                         ? "mpirun has not started all processes"
                         : "ranks of the last launch do not end");
    if (l->phase == LAUNCH_PREPARING || !mpirun_has_ended(&s->mpirun)) return;
    const int code = s->mpirun.current.code;

    if (l->mpirun_end <= 0) l->mpirun_end = now;
    if (now - l->mpirun_end > (code ? settle_seconds : s->job.timeout))
        outcome_take_mpirun(&l->outcome, code);
}

bool launch_is_over(supervisor *s)
{
    const double now = tally_running_seconds();
    launch *l = &s->launch;
    const outcome *o = &l->outcome;

    watch_mpirun(s, now);
    if (l->request && !s->job.trains && now - l->request_time > grace_seconds)
        l->outcome.kind = OUTCOME_STOPPED;
    if (l->lost_host && o->kind != OUTCOME_FINISHED) return true;
    if (o->kind == OUTCOME_OPEN) return false;
    if (o->kind == OUTCOME_STOPPED && l->request != SUPERVISION_STOP) return true;
    if (o->kind == OUTCOME_FAILED) return now - o->since > settle_seconds;
    /* The result is still on its way through mpirun, which would wait for a lost host. */
    const bool has_result = o->kind == OUTCOME_FINISHED && !l->lost_host;
    const double patience = has_result ? min_start_seconds : min_flush_seconds;

    return l->mpirun_end > 0 || now - o->since > fmax(s->job.timeout, patience);
}

void launch_end(supervisor *s)
{
    if (s->launch.phase == LAUNCH_TRAINING) s->interrupted = tally_running_seconds();
    mpirun_abandon(&s->mpirun);
    launch_tell(s, "kill", 0);
    enter(s, LAUNCH_NONE);
}
