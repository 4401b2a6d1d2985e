/* job.c — initialises and finalises MPI.
 *
 *     tally_launch       MPI_Init  MPI_Comm_dup  body  MPI_Comm_free  MPI_Finalize
 *     tally_comm_open    MPI_Init  MPI_Comm_dup        until the program closes it;
 *                        MPI_Finalize at exit
 *
 * If the host program initialised MPI, it also finalises it, and may close its communicators
 * later or never.  Each of these calls waits for all processes, so each runs under a timeout.
 * A job that has lost a rank ends at exit. */

#include "base/allocation.h"
#include "base/system/rank_report.h"
#include "comm/collective/records/fold.h"
#include "comm/monitor/alarm.h"
#include "comm/polling.h"
#include "comm/progress.h"
#include "comm/transport/file_limit.h"
#include "comm/transport/mpi/fabric.h"
#include "comm/transport/mpi/launcher.h"
#include "comm/transport/mpi/library.h"
#include "comm/transport/mpi/mpi.h"
#include "comm/transport/mpi/network.h"
#include "comm/transport/mpi/rank_child.h"
#include "comm/transport/mpi/settings.h"
#include "comm/transport/mpi/slice.h"
#include "comm/transport/mpi/smpi.h"
#include "kernels/machine/topology.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

/* Between hosts, MPI makes progress only inside its calls.  A host program that
 * initialised MPI may call it at any time, and only it knows whether a progress thread
 * is safe. */
static bool wants_thread(const tally_comm *c, bool owns_mpi)
{
    const mpi_options *o = c->options;

    if (SIMULATED || c->size == 1 || o->progress == PROGRESS_POLL) return false;
    return o->progress == PROGRESS_THREAD || (owns_mpi && c->node_size < c->size);
}

/* MPICH reports failures of requests to MPI_COMM_WORLD, whatever their own comm. */
static int return_errors(void)
{
    int code = MPI_Comm_set_errhandler(MPI_COMM_WORLD, MPI_ERRORS_RETURN);

    return code == MPI_SUCCESS
               ? MPI_Comm_set_errhandler(MPI_COMM_SELF, MPI_ERRORS_RETURN)
               : code;
}

/* Whether Open MPI's parameters ask for UCX or libfabric, other than by naming the pml. */
static bool is_fabric_requested(void)
{
    static const char *const names[] = {"mtl", "mtl_ofi_provider_include",
                                        "pml_ucx_tls", "opal_common_ucx_tls"};
    char value[256];

    for (size_t k = 0; k < sizeof names / sizeof *names; k++)
        if (tally_setting_read(names[k], value, sizeof value) && value[0] != '^')
            return true;
    tally_setting_read("pml", value, sizeof value);
    return value[0] == '^' && strstr(value, "ob1");
}

/* Open MPI's fabric components (psm, libfabric, UCX) probe for devices for 0.2 s, most
 * of its start-up time, even if there is none.  A job on one host without a device uses
 * shared memory in any case.  Between hosts, UCX and libfabric may know devices that Tally does
 * not, but PSM has only those of Omni-Path and TrueScale. */
static void skip_absent_fabrics(void)
{
    if (tally_fabric_is_present() || is_fabric_requested()) return;
    if (!tally_launcher_is_one_host(getenv)) {
        tally_setting_exclude("mtl", "psm,psm2");
        return;
    }
    tally_setting_exclude("pml", "ucx,cm");
    tally_setting_exclude("osc", "ucx"); /* version 5 prints an error for each window */
    tally_setting_exclude("btl", "ofi"); /* it sleeps for a second when it is closed */
}

/* Over TCP, Open MPI uses a rendezvous above the eager limit (64 KiB by default).  The
 * receiver's acknowledgement queues behind its own data while the sender's link is
 * idle: 29 % of the time in a ring of 118 KB blocks at 100 Mbit/s.  Tally posts its
 * receives early, so eager sends are safe.  A user's setting is kept. */
static void raise_eager_limit(void)
{
    tally_setting_default("btl_tcp_eager_limit", "1048576");
}

/* Sets the timeout of a call that waits for all processes.  Rank 0 reports first. */
static void set_alarm(tally_alarm **a, double seconds, const char *call)
{
    char message[512], host[64] = "";
    unsigned long long count = tally_launcher_count(getenv);
    uint64_t rank = 0;

    *a = NULL;
    if (SIMULATED) return;
    tally_launcher_rank(getenv, &rank);
    gethostname(host, sizeof host - 1);
    snprintf(message, sizeof message,
             "rank %llu on %s: %s has not returned after %.0f s: some of the %llu "
             "launched processes have not called it; they run another program, are "
             "stopped, or are unreachable (--comm mpi:start=%.0f)",
             (unsigned long long)rank, host, call, seconds, count, seconds);
    if (rank > 0 && seconds > 0) seconds += 1;
    tally_alarm_open(a, seconds, TALLY_NETWORK, message);
}

/* Initialises MPI unless the host program has.  *owns_mpi: Tally must finalise it.
 * *level: the thread level that MPI provides. */
static tally_status initialise(double seconds, bool *owns_mpi, int *level)
{
    int started, finished;
    int code = MPI_SUCCESS;
    tally_alarm *a;

    *owns_mpi = false;
    MPI_Finalized(&finished);
    if (finished)
        return TALLY_FAIL(UNSUPPORTED,
                          "MPI was already finalized in this process and cannot be "
                          "initialized again");
    MPI_Initialized(&started);
    TALLY_TRY(tally_network_configure(started));
    if (started) {
        code = MPI_Query_thread(level);
    } else {
        skip_absent_fabrics();
        raise_eager_limit();
        set_alarm(&a, seconds, "MPI_Init");
        code = MPI_Init_thread(NULL, NULL, MPI_THREAD_SERIALIZED, level);
        tally_alarm_close(a);
        *owns_mpi = code == MPI_SUCCESS;
        if (*owns_mpi) code = return_errors();
        if (*owns_mpi) tally_slice_shorten();
    }
    rank_child_mark_taken();
    return code == MPI_SUCCESS ? TALLY_OK : mpi_failed(code, "initializing MPI");
}

static tally_status check_level(int level)
{
    if (level >= MPI_THREAD_SERIALIZED || SIMULATED) return TALLY_OK;
    return TALLY_FAIL(UNSUPPORTED,
                      "MPI was initialized with thread level %d, but comm mpi needs "
                      "MPI_THREAD_SERIALIZED (%d)",
                      level, (int)MPI_THREAD_SERIALIZED);
}

/* Whether the launcher lets the job survive a rank's death.  A rank may then die even
 * after its last message, and MPI_Finalize would wait for it.  Open MPI 5 does not set
 * the variable; under mpirun --with-ft ulfm its MPI_Finalize ignores dead ranks. */
static bool may_lose_ranks(void)
{
    const char *recovers = getenv("OMPI_MCA_orte_enable_recovery");

    return recovers && strcmp(recovers, "1") == 0;
}

/* Ranks may share their CPUs: under taskset, when bound to a socket, or in containers on
 * one machine.  Only the bindings of all ranks tell how many threads each may start. */
static tally_status share_cpus(mpi_state *s)
{
    tally_comm *c = &s->outer;
    tally_cpu_place mine;

    if (SIMULATED || c->size == 1) return TALLY_OK;
    TALLY_SCOPED tally_cpu_place *all = tally_allocate((size_t)c->size, sizeof *all);
    if (!all) return TALLY_FAIL(MEMORY, "no memory for %d CPU bindings", c->size);
    tally_topology_place(&mine);
    if (c->size > TALLY_MAX_ALL_GATHER_RANKS) { /* it sends only the differences */
        TALLY_TRY(comm_gather_all(c, &mine, sizeof mine, all));
        c->traffic[TALLY_CONTROL] = (tally_traffic){0};
    } else {
        const int code = MPI_Allgather(&mine, (int)sizeof mine, MPI_BYTE, all,
                                       (int)sizeof mine, MPI_BYTE, s->comm);

        if (code != MPI_SUCCESS)
            return mpi_failed(code, "querying the ranks' CPU bindings");
    }
    tally_topology_share_with(all, c->size, c->node_size);
    tally_polling_set_cpus(tally_polling_cpus(&mine, all, c->size, c->node_size));
    return TALLY_OK;
}

/* MPI opens a connection at its first message, so the handshakes of a collective's rounds
 * would follow each other.  A small job opens all at once.  Only the lower rank of a pair
 * sends, because two attempts to connect would collide. */
static int preconnect(void)
{
    enum { MAX_RANKS = 16 };

    MPI_Request requests[MAX_RANKS];
    int rank = 0, size = 0, count = 0, code = MPI_Comm_rank(MPI_COMM_WORLD, &rank);

    if (code == MPI_SUCCESS) code = MPI_Comm_size(MPI_COMM_WORLD, &size);
    if (SIMULATED || size > MAX_RANKS) return code;
    for (int peer = 0; code == MPI_SUCCESS && peer < size; peer++) {
        if (peer == rank) continue;
        code = peer > rank ? MPI_Isend(NULL, 0, MPI_BYTE, peer, 0, MPI_COMM_WORLD,
                                       &requests[count])
                           : MPI_Irecv(NULL, 0, MPI_BYTE, peer, 0, MPI_COMM_WORLD,
                                       &requests[count]);
        count++;
    }
    /* NOLINTBEGIN(clang-analyzer-optin.mpi.MPI-Checker): it does not know MPI_Waitany */
    for (int k = 0, index; code == MPI_SUCCESS && k < count; k++)
        code = MPI_Waitany(count, requests, &index, MPI_STATUS_IGNORE);
    return code;
    /* NOLINTEND(clang-analyzer-optin.mpi.MPI-Checker) */
}

static tally_status connection_failed(int code)
{
    char what[384], host[64] = "";

    gethostname(host, sizeof host - 1);
    snprintf(what, sizeof what,
             "connecting %s to the other ranks with MPI's transport (%s)", host,
             tally_library_transport().name);
    return mpi_failed(code, what);
}

/* Duplicates `from`, or MPI_COMM_WORLD.  That is the first step that has to reach every
 * rank: MPI_Init opens no connections.  There is no timeout if the host program
 * initialised MPI, since only it knows how late its ranks may be. */
static tally_status connect_ranks(mpi_state *s, const void *from, bool owns_mpi)
{
    tally_comm *c = &s->outer;
    const mpi_options *o = c->options;
    MPI_Comm parent = MPI_COMM_WORLD;
    tally_alarm *a;

    if (from) memcpy(&parent, from, sizeof parent);
    set_alarm(&a, owns_mpi ? o->start : 0, "MPI_Comm_dup");
    int code = owns_mpi && getenv(TALLY_PRECONNECT) ? preconnect() : MPI_SUCCESS;

    if (code == MPI_SUCCESS) code = MPI_Comm_dup(parent, &s->comm);
    tally_status status =
        code == MPI_SUCCESS ? mpi_state_open(s) : connection_failed(code);
    if (!status) tally_file_limit_raise((rlim_t)c->size);
    if (!status) status = share_cpus(s);
    tally_alarm_close(a);
    c->ragged =
        status != TALLY_OK; /* MPI_Finalize would wait for the unreachable ranks */
    TALLY_TRY(status);
    if (!from) TALLY_TRY(tally_launcher_check(getenv, "mpi", (uint64_t)c->size));
    return wants_thread(c, owns_mpi)
               ? tally_progress_open(c, o->nap, tally_task_advance)
               : TALLY_OK;
}

/* Between hosts, MPICH 4.0 over UCX can deadlock here.  The run folder is complete by then. */
static void finalize(double timeout)
{
    tally_alarm *a;

    set_alarm(&a, timeout, "MPI_Finalize");
    MPI_Finalize();
    tally_alarm_close(a);
}

/* ---- after a rank was lost ---- */

enum { GRACE_SECONDS = 10 }; /* for a lost rank to return */

static double finalize_timeout;

static bool barrier_within(double seconds)
{
    static const struct timespec pause = {.tv_nsec = 10000000};
    const double begin = MPI_Wtime();
    MPI_Request request;
    int done = 0, code = MPI_Ibarrier(MPI_COMM_WORLD, &request);

    while (code == MPI_SUCCESS && !done &&
           (seconds <= 0 || MPI_Wtime() - begin < seconds)) {
        nanosleep(&pause, NULL);
        code = MPI_Test(&request, &done, MPI_STATUS_IGNORE);
    }
    return done;
}

/* The launcher ends all processes at an exit code other than 0, and returns that.  But it takes 0
 * without MPI_Finalize for a failure, and MPI_Finalize waits for every rank. */
static void end_with_lost_ranks(int exit_code, void *unused)
{
    int finished, rank = 0;

    (void)unused;
    MPI_Finalized(&finished);
    if (exit_code || finished) return;
    fflush(NULL);
    MPI_Comm_rank(MPI_COMM_WORLD, &rank);
    if (barrier_within(rank == 0 ? GRACE_SECONDS : finalize_timeout)) {
        finalize(finalize_timeout);
    } else if (rank == 0) {
        fputs("tally: the run is complete, but a lost rank has not returned: ending it "
              "with MPI_Abort and exit code 0\n",
              stderr);
        MPI_Abort(MPI_COMM_WORLD, 0);
    }
}

/* A launcher that survives ranks needs no MPI_Finalize, but waits for one that is only stalled. */
static void prepare_exit(const tally_comm *c, tally_status status)
{
    static bool is_prepared;

    if (SIMULATED || is_prepared || status == TALLY_NETWORK || status == TALLY_ABORTED)
        return;
    is_prepared = true;
    if (!tally_launcher_survives(getenv))
        on_exit(end_with_lost_ranks, NULL);
    else if (c->rank == 0)
        tally_rank_report(status ? RANK_ABORTED : RANK_RECOVERED, (int)status);
}

/* After a lost rank, or a failure that not all ranks know of, a communicator cannot be freed: that
 * is collective, and MPI may still write to its windows.  This owns it until the process exits. */
static __attribute__((used, unused)) mpi_state abandoned;

tally_status mpi_launch(const tally_comm_ops *ops, const void *options, tally_body body,
                        void *context)
{
    const mpi_options *o = options;
    mpi_state s;
    tally_comm *c = &s.outer;
    bool owns_mpi;
    int level = 0;
    tally_alarm *a;
    tally_status status = initialise(o->start, &owns_mpi, &level);

    mpi_state_init(&s, ops, options, owns_mpi);
    if (!status) status = check_level(level);
    if (!status) {
        status = connect_ranks(&s, NULL, owns_mpi);
        if (!status) status = body(c, context);
        tally_progress_close(c);
        const bool has_failed_alone = status && c->size > 1 && !tally_error_agreed();

        finalize_timeout = o->start;
        if (c->ragged && owns_mpi && !has_failed_alone) prepare_exit(c, status);
        if (c->ragged || may_lose_ranks() || has_failed_alone) {
            abandoned = s;
            return status;
        }
        set_alarm(&a, owns_mpi ? o->start : 0, "MPI_Comm_free");
        mpi_state_close(&s);
        tally_alarm_close(a);
    }
    if (owns_mpi) finalize(o->start);
    return status;
}

/* ---- comms that a program opens and closes ---- */

/* The state that all communicators of a process share. */
static int open_comms;
static bool finalizes_at_exit;
static mpi_state *opened;

/* Returns when no progress thread is inside MPI any more. */
static int note_end(MPI_Comm comm, int key, void *value, void *context)
{
    (void)comm, (void)key, (void)value, (void)context;
    mpi_set_ended();
    for (const mpi_state *s = opened; s; s = s->next_opened) {
        tally_progress_enter(&s->outer);
        tally_progress_leave(&s->outer);
    }
    return MPI_SUCCESS;
}

/* MPI_Finalize begins by deleting the attributes of MPI_COMM_SELF. */
static tally_status watch_for_end(void)
{
    static int key = MPI_KEYVAL_INVALID;

    if (SIMULATED || key != MPI_KEYVAL_INVALID) return TALLY_OK;
    int code = MPI_Comm_create_keyval(MPI_COMM_NULL_COPY_FN, note_end, &key, NULL);

    if (code == MPI_SUCCESS) code = MPI_Comm_set_attr(MPI_COMM_SELF, key, NULL);
    return code == MPI_SUCCESS ? TALLY_OK : mpi_failed(code, "setting an attribute");
}

/* A process that exits with an open communicator has failed.  The others may never
 * reach MPI_Finalize, so it is skipped and the launcher ends them. */
static void finalize_at_exit(void)
{
    int finished;

    MPI_Finalized(&finished);
    if (!finished && open_comms == 0) finalize(finalize_timeout);
}

static tally_status initialise_for_open(const mpi_options *o, const void *from,
                                        bool *owns_mpi)
{
    int started, level = 0;

    MPI_Initialized(&started);
    if (from && !started)
        return TALLY_FAIL(UNSUPPORTED,
                          "a communicator was given, but MPI is not initialized: "
                          "call MPI_Init_thread first");
    if (from && *(const MPI_Comm *)from == MPI_COMM_NULL)
        return TALLY_FAIL(OPTION,
                          "the communicator is MPI_COMM_NULL: a rank that is not a "
                          "member of a communicator must not pass it to Tally");
    TALLY_TRY(initialise(o->start, owns_mpi, &level));
    if (*owns_mpi) {
        finalize_timeout = o->start;
        finalizes_at_exit = true;
        if (atexit(finalize_at_exit))
            return TALLY_FAIL(MEMORY, "no memory to register MPI_Finalize");
    }
    TALLY_TRY(watch_for_end());
    return o->progress == PROGRESS_THREAD ? check_level(level) : TALLY_OK;
}

tally_status mpi_open(const tally_comm_ops *ops, const void *options, const void *from,
                      tally_comm **c)
{
    mpi_state *s = malloc(sizeof *s);
    bool owns_mpi = false;

    if (!s) return TALLY_FAIL(MEMORY, "no memory for a comm");
    mpi_state_init(s, ops, options, false);
    s->may_outlive_mpi = true;
    tally_status status = initialise_for_open(options, from, &owns_mpi);
    if (!status) status = connect_ranks(s, from, owns_mpi);
    if (!status || owns_mpi) open_comms++; /* a failure skips MPI_Finalize at exit */
    if (status) {
        free(s);
        return status;
    }
    s->next_opened = opened;
    opened = s;
    *c = &s->outer;
    return TALLY_OK;
}

tally_status tally_comm_open_fortran(tally_comm **c, int mpi_comm)
{
    TALLY_TRY(mpi_check_running());
    MPI_Comm parent = MPI_Comm_f2c((MPI_Fint)mpi_comm);

    return tally_comm_open_mpi(c, &parent);
}

void mpi_close(tally_comm *c)
{
    mpi_state *s = c->inner;

    if (c->opened) {
        mpi_state **at = &opened;

        while (*at != s)
            at = &(*at)->next_opened;
        *at = s->next_opened;
        tally_progress_close(c);
    }
    if (c->ragged && !mpi_has_ended()) {
        if (c->opened && finalizes_at_exit) prepare_exit(c, TALLY_OK);
        abandoned = *s;
    } else {
        if (c->opened) open_comms--;
        mpi_state_close(s);
    }
    free(s);
}
