/* binding.c — whether ranks starve on few processors while others are idle.
 *
 *     a rank       bound to fewer processors than it has threads
 *     a machine    its ranks, bound to fewer processors together than they have threads
 *
 * Neither is worth a word when the machine, or the container, has no more to give: that
 * is oversubscription, which the user asked for.  mpirun of Open MPI 4 binds one or two
 * ranks to a core each, whatever --threads says; a taskset around mpirun, or a batch
 * system that gives each rank the same processors, does the rest of the harm. */

#include "run/health/binding.h"

#include "base/allocation.h"
#include "base/declaration.h"
#include "base/scalar.h"
#include "comm/collective/records/fold.h"
#include "comm/comm.h"
#include "comm/job_ranks.h"
#include "comm/transport/sim/sim.h"
#include "kernels/gemm/blas_buffers.h"
#include "kernels/machine/quota.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static void unite(tally_units *to, const tally_units *with)
{
    for (int i = 0; i < TALLY_UNITS_WORDS; i++)
        to->words[i] |= with->words[i];
}

/* Ranks that share memory share a container, and so its quota. */
static double add_quotas(const tally_binding *all, int ranks, uint64_t machine,
                         int there)
{
    double sum = 0;

    for (int r = 0; r < ranks; r++)
        if (all[r].place.machine == machine)
            sum += all[r].place.quota / (all[r].near > 0 ? all[r].near : there);
    return sum;
}

tally_crowd tally_binding_crowd(const tally_binding *all, int ranks, uint64_t machine)
{
    tally_crowd c = {.ranks = 0};
    tally_units bound = {{0}}, allowed = {{0}};
    int near = 0;

    for (int r = 0; r < ranks; r++) {
        if (all[r].place.machine != machine) continue;
        c.ranks++;
        c.threads += all[r].threads;
        if (all[r].near > 0 && (near == 0 || all[r].near < near)) near = all[r].near;
        if (all[r].threads > c.most_threads) c.most_threads = all[r].threads;
        unite(&bound, &all[r].place.bound);
        unite(&allowed, &all[r].place.allowed);
    }
    c.apart = near > 0 && near < c.ranks;
    c.bound = tally_units_count(&bound);
    c.allowed = tally_units_count(&allowed);
    double quota = add_quotas(all, ranks, machine, c.ranks);
    if (quota < (double)c.allowed) {
        c.quota = quota;
        c.allowed = tally_quota_units(quota, c.allowed);
    }
    return c;
}

/* A place of no processors is one that could not be told. */
static bool is_starved(const tally_crowd *c, size_t bound, uint64_t threads)
{
    return bound > 0 && bound < threads && bound < c->allowed;
}

/* The flag that gives each rank its own processors, or all of them when they are few.
 */
static void name_flag(const tally_crowd *c, tally_launcher launcher, char *text,
                      size_t most)
{
    unsigned long long each = c->most_threads;
    bool fits = each * (unsigned long long)c->ranks <= c->allowed && !c->apart;

    switch (launcher) {
    case TALLY_OPEN_MPI:
        if (fits)
            snprintf(text, most,
                     "start with mpirun --bind-to core --map-by slot:PE=%llu", each);
        else
            snprintf(text, most, "start with mpirun --bind-to none%s",
                     (size_t)c->ranks > c->allowed ? " --oversubscribe" : "");
        return;
    case TALLY_HYDRA:
        if (fits)
            snprintf(text, most, "start with mpiexec -bind-to core:%llu", each);
        else
            snprintf(text, most, "start with mpiexec -bind-to none");
        return;
    case TALLY_SRUN:
        snprintf(text, most, "start with srun --cpus-per-task=%llu%s", each,
                 fits ? "" : " --cpu-bind=none");
        return;
    case TALLY_NO_LAUNCHER:
    case TALLY_OTHER_LAUNCHER:
        break;
    }
    snprintf(text, most, "allow it more CPUs (taskset -c), or use --threads 1");
}

/* *c <- the crowd of rank r, given that of the rank before it. */
static void move_to_rank(tally_crowd *c, const tally_binding *all, int ranks, int r)
{
    if (r == 0 || all[r].place.machine != all[r - 1].place.machine)
        *c = tally_binding_crowd(all, ranks, all[r].place.machine);
}

bool tally_binding_starves(const tally_binding *all, int ranks, tally_launcher launcher,
                           tally_advice *advice)
{
    tally_crowd c = {0};

    for (int r = 0; r < ranks; r++) {
        move_to_rank(&c, all, ranks, r);
        size_t own = tally_units_count(&all[r].place.bound);

        if (!is_starved(&c, own, all[r].threads)) continue;
        advice->rank = r;
        name_flag(&c, launcher, advice->fix, sizeof advice->fix);
        snprintf(advice->said, sizeof advice->said,
                 "rank %d is bound to %zu of %zu CPUs and has %llu threads",
                 r + all[r].rank_offset, own, c.allowed,
                 (unsigned long long)all[r].threads);
        return true;
    }
    for (int r = 0; r < ranks; r++) {
        move_to_rank(&c, all, ranks, r);

        if (!is_starved(&c, c.bound, c.threads)) continue;
        advice->rank = r;
        name_flag(&c, launcher, advice->fix, sizeof advice->fix);
        snprintf(advice->said, sizeof advice->said,
                 "%d ranks are bound to %zu of %zu CPUs, the others are idle", c.ranks,
                 c.bound, c.allowed);
        return true;
    }
    return false;
}

static bool same_units(const tally_binding *a, const tally_binding *b)
{
    return a->place.machine == b->place.machine &&
           memcmp(&a->place.bound, &b->place.bound, sizeof a->place.bound) == 0;
}

bool tally_binding_collides(const tally_binding *all, int ranks,
                            tally_launcher launcher, tally_advice *advice)
{
    tally_crowd c = {0};

    for (int r = 0; r < ranks; r++) {
        move_to_rank(&c, all, ranks, r);
        size_t own = tally_units_count(&all[r].place.bound);
        char units[64];

        if (own == 0 || own == c.allowed || c.threads > c.allowed) continue;
        for (int q = 0; q < r; q++) {
            if (!same_units(&all[q], &all[r]) || own >= all[q].threads + all[r].threads)
                continue;
            advice->rank = q;
            name_flag(&c, launcher, advice->fix, sizeof advice->fix);
            tally_units_print(&all[r].place.bound, units, sizeof units);
            snprintf(advice->said, sizeof advice->said,
                     "ranks %d and %d are bound to the same CPU%s %s", q, r,
                     own > 1 ? "s" : "", units);
            return true;
        }
    }
    return false;
}

bool tally_binding_idles(const tally_binding *all, int ranks, tally_launcher launcher,
                         tally_advice *advice)
{
    tally_crowd c = {0};

    for (int r = 0; r < ranks; r++) {
        move_to_rank(&c, all, ranks, r);

        if (c.bound == 0 || 2 * c.bound > c.allowed || c.threads > c.bound) continue;
        c.most_threads = c.allowed / c.bound; /* for each core that it has now */
        advice->rank = r;
        name_flag(&c, launcher, advice->fix, sizeof advice->fix);
        snprintf(advice->said, sizeof advice->said,
                 "%d rank%s bound to %zu of %zu CPUs and start%s as many threads: the "
                 "other CPUs are idle",
                 c.ranks, c.ranks > 1 ? "s are" : " is", c.bound, c.allowed,
                 c.ranks > 1 ? "" : "s");
        return true;
    }
    return false;
}

bool tally_binding_sets_threads(void)
{
    return getenv("OPENBLAS_NUM_THREADS") || getenv("OMP_NUM_THREADS");
}

bool tally_binding_wanders(const tally_binding *all, int ranks, tally_launcher launcher,
                           tally_advice *advice)
{
    tally_crowd c = {0};

    for (int r = 0; r < ranks; r++) {
        move_to_rank(&c, all, ranks, r);
        size_t own = tally_units_count(&all[r].place.bound);

        if (c.ranks < 2 || c.apart || own != c.allowed || c.threads > c.allowed)
            continue;
        advice->rank = r;
        name_flag(&c, launcher, advice->fix, sizeof advice->fix);
        snprintf(advice->said, sizeof advice->said,
                 "%d ranks are not bound and may migrate among all %zu CPUs", c.ranks,
                 c.allowed);
        return true;
    }
    return false;
}

/* One rank of one thread, which no launcher has bound, has nothing to gain; simulated ranks take
 * turns, and those of one process share its cores. */
static bool is_beyond_doubt(const tally_comm *c, uint64_t threads,
                            tally_launcher launcher)
{
    return (c->size == 1 && threads <= 1 && launcher == TALLY_NO_LAUNCHER) ||
           tally_provides(&c->ops->about, NULL, "simulated_ranks") ||
           tally_provides(&c->ops->about, NULL, "virtual_ranks");
}

/* Ranks that may come to live in one process use its cores side by side, and the bits of
 * products must not change with it. */
size_t tally_run_threads(const tally_run *run)
{
    uint64_t asked = run->options->threads;

    if (!asked && tally_provides(&run->comm->ops->about, NULL, "virtual_ranks"))
        return 1;
    if (!asked && sim_uses_cpu_clock(run->comm)) return 1;
    return asked ? (size_t)asked
                 : tally_min(tally_topology_threads(run->comm->node_size),
                             blas_buffers_max_threads());
}

/* Virtual ranks default to one thread, however many CPUs their process has. */
static void warn_idle_cpus(const tally_run *run)
{
    const tally_comm *c = run->comm;
    uint64_t launched = tally_launcher_count(getenv);
    size_t processes = launched > 0 ? (size_t)launched : 1;
    size_t hosted = ((size_t)c->size + processes - 1) / processes;
    char message[192];

    if (run->options->threads || run->resume || c->rank != 0 || !run->observer.warned ||
        !tally_provides(&c->ops->about, NULL, "virtual_ranks"))
        return;
    size_t each = tally_topology_threads(1) / hosted;
    if (each < 2) return;
    snprintf(message, sizeof message,
             "with --ranks or --snapshot-every a rank has one thread by default, which "
             "leaves CPUs idle: add --threads %zu",
             each);
    run->observer.warned(run->observer.context, message);
}

tally_status tally_binding_check(const tally_run *run)
{
    tally_comm *c = run->comm;
    tally_binding mine = {.threads = tally_run_threads(run),
                          .near = c->node_size,
                          .rank_offset = tally_job_rank(c, c->rank) - c->rank};
    TALLY_SCOPED tally_binding *all = NULL;
    const tally_launcher launcher = tally_launcher_kind(getenv);
    /* The CPUs that a part of a job leaves, such as one trial of a search, belong to the rest. */
    const bool may_idle = launcher != TALLY_NO_LAUNCHER && !run->options->threads &&
                          !tally_binding_sets_threads() &&
                          (uint64_t)c->size >= tally_launcher_count(getenv);
    tally_advice advice;
    char sentence[sizeof advice.said + sizeof advice.fix + 4];

    warn_idle_cpus(run);
    if (is_beyond_doubt(c, mine.threads, launcher)) return TALLY_OK;
    if (!tally_topology_place(&mine.place)) mine.place.bound = (tally_units){{0}};
    mine.place.quota = tally_topology_allocated(mine.place.quota);
    TALLY_TRY(tally_gather_to_root(c, &mine, sizeof mine, &all));
    if (!all || !run->observer.warned) return TALLY_OK;
    if (tally_binding_starves(all, c->size, launcher, &advice) ||
        (may_idle && tally_binding_idles(all, c->size, launcher, &advice))) {
        snprintf(sentence, sizeof sentence, "%s: %s", advice.said, advice.fix);
        run->observer.warned(run->observer.context, sentence);
    }
    return TALLY_OK;
}
