/* critical_path.c — a profile of the time that --comm sim:clock=cpu charges, by operation.
 *
 * Linked into `tally` with --wrap for each function below.  Each step of each rank, and each push
 * that a server takes, adds lines to the file $TALLY_PROFILE_FILE.  Times are seconds:
 *
 *     step  number  duration (0 for a push)
 *     -  path  serial  work  regions  bytes  operation
 *
 * TALLY_PROFILE_GRADIENT    seconds that a gradient is charged in place of its CPU time
 * TALLY_PROFILE_UNLIMITED   the first step whose memory bandwidth has no limit */

#include "tally/rule.h"

#include "comm/transport/sim/cpu_clock.h"
#include "data/loader.h"
#include "graph/op/frozen.h"
#include "graph/plan.h"
#include "kernels/machine/simulated_team.h"
#include "parallel/buckets/gradient_sync.h"
#include "run/auto/forecast.h"
#include "train/common/batch.h"
#include "train/common/loop/loop.h"
#include "train/pace.h"
#include "train/server/consistency/consistency.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* From train/server/store/serve.h, whose type tally_turn conflicts with that of gemm.h. */
tally_status tally_store_take_push(tally_store *s, tally_client *p, uint32_t in_flight);

/* NOLINTBEGIN(*reserved-identifier): the linker's names */
#define WRAPS(name) typeof(name) __wrap_##name, __real_##name

WRAPS(sim_cpu_lap);
WRAPS(sim_cpu_message_cost);
WRAPS(simulated_team_share);
WRAPS(trainer_batch_seconds);
WRAPS(tally_spend);
WRAPS(forecast_begin);
WRAPS(train_loop_begin_step);
WRAPS(train_loop_end_step);
WRAPS(trainer_pace_begin);
WRAPS(trainer_pace_end);
WRAPS(tally_store_take_push);
WRAPS(tally_graph_plan_run);
WRAPS(tally_loader_load);
WRAPS(tally_rule_propose);
WRAPS(tally_rule_apply);
WRAPS(gradient_sync_ready);
WRAPS(gradient_sync_finish);

enum { MAX_OPERATIONS = 256 };

typedef struct entry {
    const char *operation;
    double path, serial, work;
    size_t regions, bytes;
} entry;

static const char uncharged[] = "gradient";
static FILE *output;
static double gradient_seconds, first_unlimited, read_cost;

static thread_local struct {
    entry entries[MAX_OPERATIONS];
    const char *operation;
    simulated_team_totals totals; /* at the last reading */
    double pending;               /* seconds that the simulator has yet to charge */
    double began;
    int step, depth; /* the depth is that of parallel regions */
} rank = {.operation = "other"};

static double read_setting(const char *name, double otherwise)
{
    const char *text = getenv(name);

    return text ? strtod(text, NULL) : otherwise;
}

__attribute__((constructor)) static void read_settings(void)
{
    const char *path = getenv("TALLY_PROFILE_FILE");

    output = path ? fopen(path, "we") : stderr;
    if (!output) abort();
    gradient_seconds = read_setting("TALLY_PROFILE_GRADIENT", 0);
    first_unlimited = read_setting("TALLY_PROFILE_UNLIMITED", (double)INFINITY);
    read_cost = sim_cpu_read_cost();
}

/* ---- the profile ---- */

static entry *entry_of(const char *operation)
{
    entry *e = rank.entries;

    while (e->operation && e->operation != operation)
        if (++e == rank.entries + MAX_OPERATIONS) abort();
    e->operation = operation;
    return e;
}

/* Attributes the time since the last reading to the current operation. */
static void read_clock(void)
{
    const double lap = __real_sim_cpu_lap(read_cost);
    const simulated_team_totals before = rank.totals,
                                now = simulated_team_read_totals();
    const double serial = fmax(lap - (now.path - before.path), 0);
    const double path =
        lap - (rank.step >= first_unlimited ? now.stall - before.stall : 0);

    rank.totals = now;
    if (rank.operation == uncharged) return;
    entry *e = entry_of(rank.operation);

    rank.pending += path;
    e->path += path;
    e->serial += serial;
    e->work += serial + now.work - before.work;
    e->regions += now.regions - before.regions;
}

/* Returns the operation to go back to. */
static const char *enter(const char *name, size_t bytes)
{
    const char *outer = rank.operation;

    if (rank.depth > 0) return outer;
    read_clock();
    rank.operation = name;
    entry_of(name)->bytes += bytes;
    return outer;
}

static tally_status leave(const char *outer, tally_status status)
{
    enter(outer, 0);
    return status;
}

static void begin_step(double now)
{
    read_clock();
    rank.began = now;
    rank.step++;
    memset(rank.entries, 0, sizeof rank.entries);
}

static void end_step(double now)
{
    read_clock();
    fprintf(output, "step %d %.9f\n", rank.step, now - rank.began);
    for (const entry *e = rank.entries;
         e < rank.entries + MAX_OPERATIONS && e->operation; e++)
        fprintf(output, "- %.9f %.9f %.9f %zu %zu %s\n", e->path, e->serial, e->work,
                e->regions, e->bytes, e->operation);
    __real_sim_cpu_lap(0);
}

/* ---- the operations of a graph ---- */

typedef struct timed_operation {
    tally_operation timed; /* first: a step points to it */
    const tally_operation *real;
} timed_operation;

static size_t count_bytes(const tally_call *c, const tally_operation *op)
{
    size_t values = 0, frozen = 0;

    for (const tally_values *const *v = c->x;
         v < c->y + (op->results ? op->results : 1); v++)
        values += (*v)->at ? (*v)->count : 0;
    if (strcmp(op->about.name, "frozen_matmul") == 0) {
        const tally_frozen *w = &((const tally_frozen_matmul_options *)c->options)->w;

        frozen = tally_stored_bytes((tally_stored_type)w->type,
                                    tally_shape_values(&w->shape));
    }
    return values * sizeof(tally_real) + frozen;
}

static tally_status run_timed(const tally_call *c)
{
    const plan_step *step = (const void *)((const char *)c - offsetof(plan_step, call));
    const tally_operation *op = ((const timed_operation *)step->op)->real;
    const char *outer =
        enter(gradient_seconds > 0 ? uncharged : op->about.name, count_bytes(c, op));

    return leave(outer, op->run(c));
}

static const tally_operation *timed_twin(const tally_operation *op)
{
    static timed_operation all[MAX_OPERATIONS];
    timed_operation *t = all;

    while (t->real && t->real != op)
        if (++t == all + MAX_OPERATIONS) abort();
    *t = (timed_operation){*op, op};
    t->timed.run = run_timed;
    return &t->timed;
}

/* ---- the simulator ---- */

/* The simulator passes 0 to skip its own time. */
double __wrap_sim_cpu_lap(double cost)
{
    if (!(cost > 0)) return __real_sim_cpu_lap(0);
    read_clock();
    const double seconds = rank.pending;

    rank.pending = 0;
    return seconds;
}

sim_message_cost __wrap_sim_cpu_message_cost(const sim *options, bool uses_tcp,
                                             int from, int to, size_t bytes)
{
    const sim_message_cost cost =
        __real_sim_cpu_message_cost(options, uses_tcp, from, to, bytes);
    entry *e = entry_of("TCP");

    e->work = e->serial = e->path += cost.fixed + cost.copy;
    e->regions++;
    e->bytes += bytes;
    return cost;
}

void __wrap_simulated_team_share(size_t parts, void (*work)(void *context, size_t part),
                                 void *context)
{
    rank.depth++;
    __real_simulated_team_share(parts, work, context);
    rank.depth--;
}

double __wrap_trainer_batch_seconds(const tally_objective *f, const tally_comm *c,
                                    tally_samples s, double flops)
{
    return gradient_seconds + __real_trainer_batch_seconds(f, c, s, flops);
}

void __wrap_tally_spend(tally_comm *c, double seconds)
{
    if (gradient_seconds > 0) sim_delay(c, seconds);
}

/* ---- steps and their phases ---- */

/* Rank 0 would compute the run's forecast after its second step, and delay the third. */
void __wrap_forecast_begin(run_forecast *f, tally_run *run)
{
    (void)f;
    (void)run;
}

void __wrap_train_loop_begin_step(train_loop *l, bool agrees)
{
    begin_step(tally_now(l->comm));
    __real_train_loop_begin_step(l, agrees);
}

void __wrap_train_loop_end_step(train_loop *l)
{
    __real_train_loop_end_step(l);
    end_step(tally_now(l->comm));
}

double __wrap_trainer_pace_begin(tally_comm *c, uint64_t step)
{
    begin_step(tally_now(c));
    return __real_trainer_pace_begin(c, step);
}

void __wrap_trainer_pace_end(trainer_pace *p, tally_comm *c, double begin)
{
    __real_trainer_pace_end(p, c, begin);
    end_step(tally_now(c));
}

tally_status __wrap_tally_store_take_push(tally_store *s, tally_client *p,
                                          uint32_t in_flight)
{
    begin_step(0);
    const tally_status status = __real_tally_store_take_push(s, p, in_flight);

    end_step(0);
    return status;
}

tally_status __wrap_tally_graph_plan_run(tally_graph_plan *plan,
                                         const tally_graph_pass *pass)
{
    for (plan_step *step = plan->steps; step < plan->steps + plan->step_count; step++)
        if (step->op && step->op->run != run_timed) step->op = timed_twin(step->op);
    const char *outer =
        enter(gradient_seconds > 0 ? uncharged : "between operations", 0);

    return leave(outer, __real_tally_graph_plan_run(plan, pass));
}

tally_status __wrap_tally_loader_load(tally_loader *l, tally_samples s, size_t index,
                                      bool training, tally_batch *batch)
{
    const char *outer =
        enter("data loading", s.count * l->source->features * sizeof *l->x);

    return leave(outer, __real_tally_loader_load(l, s, index, training, batch));
}

/* The gradient is read, and each vector of state is read and written. */
static size_t optimizer_bytes(const tally_rule *r, tally_span s)
{
    return s.count * sizeof(tally_real) * (1 + 2 * r->state.count);
}

tally_status __wrap_tally_rule_propose(tally_rule *r, const tally_step *t, tally_span s,
                                       tally_real *g, tally_view *v)
{
    const char *outer = enter("optimizer", r->ops->propose ? optimizer_bytes(r, s) : 0);

    return leave(outer, __real_tally_rule_propose(r, t, s, g, v));
}

tally_status __wrap_tally_rule_apply(tally_rule *r, const tally_step *t, tally_span s,
                                     tally_real *w, tally_view agreed, tally_real *room)
{
    const char *outer =
        enter("optimizer",
              2 * s.count * sizeof *w + (r->ops->propose ? 0 : optimizer_bytes(r, s)));

    return leave(outer, __real_tally_rule_apply(r, t, s, w, agreed, room));
}

tally_status __wrap_gradient_sync_ready(gradient_sync *s, size_t first)
{
    const char *outer = enter("exchange", 0);

    return leave(outer, __real_gradient_sync_ready(s, first));
}

tally_status __wrap_gradient_sync_finish(gradient_sync *s,
                                         gradient_sync_consumer *consume, void *context)
{
    const char *outer = enter("exchange", s->exchange->layout->length * sizeof *s->g);

    return leave(outer, __real_gradient_sync_finish(s, consume, context));
}

/* NOLINTEND(*reserved-identifier) */
