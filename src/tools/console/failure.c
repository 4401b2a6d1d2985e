/* failure.c — the one place where failures are printed, once each.
 *
 *     agreed on by all ranks    rank 0 prints, the others keep silent
 *     met by rank 3 alone       rank 3 prints "tally: rank 3: ...", then ends all ranks
 *     before ranks start        the process that is to be rank 0 prints; under Open MPI
 *                               another one after 2 s, if it is still there
 *
 * A stop by a signal is agreed on by its nature: every rank ends its run after the same
 * checkpoint. */

#include "tools/console/failure.h"

#include "tally/collective.h"

#include "base/status.h"
#include "base/system/memory.h"
#include "comm/transport/mpi/launcher.h"
#include "comm/transport/sim/sim.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

enum { MEET_SECONDS = 300 };

static void print(const cli_failure *f, tally_status status, const char *rank)
{
    const char *sentence = tally_error_sentence();
    char limit[] = "ulimit -v";
    const double allowed = tally_memory_process_limit(&limit[8]),
                 machine = (double)tally_memory_hard_limit();

    if (status == TALLY_MEMORY && tally_error_cause() != TALLY_CAUSE_NAMED_LIMIT)
        fprintf(
            stderr,
            "tally: %s%s; %s allows %.3g GB: raise the limit, or use a smaller model or input\n",
            rank, sentence, allowed < machine ? limit : "this machine or its cgroup",
            1e-9 * fmin(allowed, machine));
    else
        fprintf(stderr, "tally: %s%s\n", rank, sentence);
    if (f->backtrace) fputs(tally_error_trace(), stderr);
    fflush(stderr);
}

/* Rank 0 speaks for all.  Where it has not failed the one that did must: Open MPI's
 * mpirun, which ends all when one has failed, then leaves it alone for a while. */
static bool speaks(uint64_t rank)
{
    static const struct timespec pause = {.tv_sec = 2};

    if (rank == 0) return true;
    if (tally_launcher_kind(getenv) != TALLY_OPEN_MPI) return false;
    nanosleep(&pause, NULL);
    return !tally_error_agreed();
}

void cli_failure_print(cli_failure *f, tally_status status)
{
    char who[32] = "";
    uint64_t rank = 0;

    if (!f->handled && tally_launcher_rank(getenv, &rank) && rank > 0)
        snprintf(who, sizeof who, "rank %llu: ", (unsigned long long)rank);
    if (!f->handled && speaks(rank)) print(f, status, who);
    f->handled = true;
}

tally_status cli_failure_on_rank(cli_failure *f, tally_comm *c, tally_status status)
{
    char rank[32] = "";

    if (status == TALLY_OK) return status;
    if (sim_is_seeded(c)) f->is_seeded = true;
    if (tally_error_agreed() || status == TALLY_STOPPED) {
        if (c->rank == 0) print(f, status, "");
        f->handled = true;
        return status;
    }
    /* Virtual ranks are threads, of which only the first to fail reports. */
    if (status == TALLY_ABORTED ||
        __atomic_exchange_n(&f->handled, true, __ATOMIC_SEQ_CST))
        return status;
    if (c->size > 1) snprintf(rank, sizeof rank, "rank %d: ", c->rank);
    print(f, status, rank);
    if (c->size > 1) tally_abort(c, (int)status);
    return status;
}

tally_status cli_meet(tally_comm *c, tally_status asked)
{
    if (c->size == 1) return asked;
    c->limit = MEET_SECONDS;
    tally_status status = tally_agree(c, asked);
    c->limit = 0;
    return status;
}

bool cli_is_first_rank(void)
{
    uint64_t rank = 0;

    return !tally_launcher_present(getenv) || !tally_launcher_rank(getenv, &rank) ||
           rank == 0;
}
