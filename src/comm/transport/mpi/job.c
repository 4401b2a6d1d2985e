/* job.c — how a process comes into an MPI job, and how it leaves.
 *
 *     tally_launch       MPI_Init  MPI_Comm_dup  body  MPI_Comm_free  MPI_Finalize
 *     tally_comm_open    MPI_Init  MPI_Comm_dup        until the program closes it; then
 *                        MPI_Finalize when it exits
 *
 * MPI that a host program has started is not ours to end.  Each of these calls waits for
 * all processes, so an alarm is set around it. */

#include "comm/monitor/alarm.h"
#include "comm/progress.h"
#include "comm/transport/mpi/launcher.h"
#include "comm/transport/mpi/mpi.h"
#include "comm/transport/mpi/settings.h"
#include "comm/transport/mpi/slice.h"
#include "comm/transport/mpi/smpi.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* Between hosts MPI moves nothing unless it is called.  A host program that has started
 * MPI may call it at any time, and only it knows whether a thread of ours may too. */
static bool wants_thread(const tally_comm *c, bool ours)
{
    const mpi_options *o = c->options;

    if (SIMULATED || c->size == 1 || o->progress == PROGRESS_POLL) return false;
    return o->progress == PROGRESS_THREAD || (ours && c->node_size < c->size);
}

/* MPICH reports failures of requests to MPI_COMM_WORLD, whatever their own comm. */
static int return_errors(void)
{
    int code = MPI_Comm_set_errhandler(MPI_COMM_WORLD, MPI_ERRORS_RETURN);

    return code == MPI_SUCCESS
               ? MPI_Comm_set_errhandler(MPI_COMM_SELF, MPI_ERRORS_RETURN)
               : code;
}

/* Open MPI's ways to fabrics (psm, libfabric, UCX) look for their devices for
 * 0.2 s, most of its start, also where there is none.  What the user chose stays. */
static void skip_absent_fabrics(void)
{
    static const char *const devices[] = {
        "/sys/class/infiniband", "/sys/class/cxi",
        "/sys/class/hfi1_user",  "/dev/ipath",
        "/dev/hfi1_0",           "/sys/class/usnic_verbs"};

    for (size_t k = 0; k < sizeof devices / sizeof *devices; k++)
        if (access(devices[k], F_OK) == 0) return;
    tally_setting_exclude("pml", "ucx,cm");
}

/* Over TCP, Open MPI sends what is longer than this when its receiver has said that it
 * is ready (64 KiB if nobody asks).  That word waits behind the bytes which the
 * receiver itself sends, and the link of the sender lies idle meanwhile: for 29 % of a
 * ring of 118 KB blocks at 100 mbit.  Receives of ours are posted by then.  What the
 * user chose stays. */
static void send_without_asking(void)
{
    tally_setting_default("btl_tcp_eager_limit", "1048576");
}

/* Of a call that waits for all processes: rank 0 says it for all. */
static void set_alarm(tally_alarm **a, double seconds, const char *call)
{
    char sentence[512], host[64] = "";
    unsigned long long count = tally_launcher_count(getenv);
    uint64_t rank = 0;

    *a = NULL;
    if (SIMULATED) return;
    tally_launcher_rank(getenv, &rank);
    gethostname(host, sizeof host - 1);
    snprintf(sentence, sizeof sentence,
             "rank %llu on %s: %s has not come back for %.0f s: of the %llu processes "
             "that the launcher started some have not called it; they run something "
             "else, are stopped, or cannot be reached (--comm mpi:start=%.0f)",
             (unsigned long long)rank, host, call, seconds, count, seconds);
    if (rank > 0 && seconds > 0) seconds += 1;
    tally_alarm_open(a, seconds, TALLY_NETWORK, sentence);
}

/* Starts MPI unless the host program has; *ours: it is ours to finish.  *level: of threads
 * that MPI allows. */
static tally_status initialise(double seconds, bool *ours, int *level)
{
    int started, finished;
    int code = MPI_SUCCESS;
    tally_alarm *a;

    *ours = false;
    MPI_Finalized(&finished);
    if (finished)
        return TALLY_FAIL(UNSUPPORTED, "MPI was finalized in this process already and "
                                       "cannot start again");
    MPI_Initialized(&started);
    if (started) {
        code = MPI_Query_thread(level);
    } else {
        skip_absent_fabrics();
        send_without_asking();
        set_alarm(&a, seconds, "MPI_Init");
        code = MPI_Init_thread(NULL, NULL, MPI_THREAD_SERIALIZED, level);
        tally_alarm_close(a);
        *ours = code == MPI_SUCCESS;
        if (*ours) code = return_errors();
        if (*ours) tally_slice_shorten();
    }
    return code == MPI_SUCCESS ? TALLY_OK : mpi_failed(code, "starting MPI");
}

static tally_status check_level(int level)
{
    if (level >= MPI_THREAD_SERIALIZED || SIMULATED) return TALLY_OK;
    return TALLY_FAIL(UNSUPPORTED,
                      "this MPI was started with thread level %d, but comm mpi "
                      "needs MPI_THREAD_SERIALIZED (%d)",
                      level, (int)MPI_THREAD_SERIALIZED);
}

/* Started so that a rank's death does not end the others: one may die at any time, also
 * after its last word, and MPI_Finalize would wait for it.  Open MPI 5 does not set the
 * variable; under mpirun --with-ft ulfm its MPI_Finalize does not wait for the dead. */
static bool may_lose_ranks(void)
{
    const char *recovers = getenv("OMPI_MCA_orte_enable_recovery");

    return recovers && strcmp(recovers, "1") == 0;
}

/* The first that needs every rank, and a way to it: MPI_Init connects nobody. */
static tally_status meet(tally_comm *c, MPI_Comm all, mpi_state *s)
{
    int code = MPI_Comm_dup(all, &s->comm);

    return code == MPI_SUCCESS ? mpi_describe(c, s)
                               : mpi_failed(code, "copying a communicator");
}

/* *alone: the others cannot be met any more.  Of a host program's MPI only that program
 * knows how long its ranks may take to come. */
static tally_status enter(const mpi_options *options, bool ours, tally_body body,
                          void *context, bool *alone)
{
    mpi_state s = {
        .comm = MPI_COMM_NULL, .node = MPI_COMM_NULL, .hides_failures = ours};
    tally_comm c = {.ops = &tally_comm_mpi, .options = options};
    double most = ours ? options->start : 0;
    tally_alarm *a;

    set_alarm(&a, most, "MPI_Comm_dup");
    tally_status status = meet(&c, MPI_COMM_WORLD, &s);
    tally_alarm_close(a);
    if (!status) status = tally_launcher_check(getenv, "mpi", (uint64_t)c.size);
    if (!status && wants_thread(&c, ours))
        status = tally_progress_open(&c, options->nap, tally_task_advance);
    if (!status) status = body(&c, context);
    tally_progress_close(&c);
    *alone =
        c.ragged || may_lose_ranks() || (status && c.size > 1 && !tally_error_agreed());
    if (*alone) return status;
    set_alarm(&a, most, "MPI_Comm_free");
    mpi_leave(&s);
    tally_alarm_close(a);
    return status;
}

/* Without an agreement, or with a rank gone, the others may never come to MPI_Finalize,
 * which waits for them: then it is left out, and the launcher ends them when this
 * process exits. */
tally_status mpi_launch(const void *options, tally_body body, void *context)
{
    const mpi_options *o = options;
    bool ours, alone = false;
    int level = 0;
    tally_status status = initialise(o->start, &ours, &level);
    tally_alarm *a;

    if (!status) status = check_level(level);
    if (!status) status = enter(options, ours, body, context, &alone);
    if (!ours || alone) return status;
    set_alarm(&a, o->start, "MPI_Finalize");
    MPI_Finalize();
    tally_alarm_close(a);
    return status;
}

/* ---- comms that a program opens and closes ---- */

/* Of this process: how many are open, and whether MPI was started for them. */
static int open_comms;
static double end_seconds;

/* When the process exits.  Who leaves with a comm open has failed: then the others may
 * never come to MPI_Finalize, and the launcher ends them. */
static void end_job(void)
{
    int finished;
    tally_alarm *a;

    MPI_Finalized(&finished);
    if (finished || open_comms > 0) return;
    set_alarm(&a, end_seconds, "MPI_Finalize");
    MPI_Finalize();
    tally_alarm_close(a);
}

static tally_status start_for_program(const mpi_options *o, const void *from,
                                      bool *ours)
{
    int started, level = 0;

    MPI_Initialized(&started);
    if (from && !started)
        return TALLY_FAIL(UNSUPPORTED, "a communicator was given, but MPI has not "
                                       "started: call MPI_Init_thread first");
    TALLY_TRY(initialise(o->start, ours, &level));
    if (*ours) {
        end_seconds = o->start;
        if (atexit(end_job)) return TALLY_FAIL(MEMORY, "no memory to end MPI later");
    }
    return o->progress == PROGRESS_THREAD ? check_level(level) : TALLY_OK;
}

static tally_status take_seat(tally_comm *c, mpi_state *s, const void *from, bool ours)
{
    const mpi_options *o = c->options;
    MPI_Comm all = MPI_COMM_WORLD;
    tally_alarm *a;

    if (from) memcpy(&all, from, sizeof all);
    set_alarm(&a, ours ? o->start : 0, "MPI_Comm_dup");
    tally_status status = meet(c, all, s);
    tally_alarm_close(a);
    if (!status && !from)
        status = tally_launcher_check(getenv, "mpi", (uint64_t)c->size);
    if (!status && wants_thread(c, ours))
        status = tally_progress_open(c, o->nap, tally_task_advance);
    return status;
}

tally_status mpi_open(const void *options, const void *from, tally_comm **c)
{
    tally_comm *made = calloc(1, sizeof *made);
    mpi_state *s = calloc(1, sizeof *s);
    tally_status status;
    bool ours = false;

    if (!made || !s) {
        free(made);
        free(s);
        return TALLY_FAIL(MEMORY, "no memory for a comm");
    }
    *s = (mpi_state){.comm = MPI_COMM_NULL, .node = MPI_COMM_NULL};
    *made = (tally_comm){.ops = &tally_comm_mpi, .options = options, .inner = s};
    status = start_for_program(options, from, &ours);
    if (!status) status = take_seat(made, s, from, ours);
    if (status) {
        if (ours) open_comms++; /* it leaves without MPI_Finalize */
        free(s);
        free(made);
        return status;
    }
    open_comms++;
    *c = made;
    return TALLY_OK;
}

tally_status tally_comm_open_fortran(tally_comm **c, int mpi_comm)
{
    MPI_Comm all = MPI_Comm_f2c((MPI_Fint)mpi_comm);

    return tally_comm_open_mpi(c, &all);
}

void mpi_close_root(tally_comm *c)
{
    tally_progress_close(c);
    open_comms--;
}
