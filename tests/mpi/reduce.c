/* reduce.c — the blocking collectives and a process group of real ranks on one node. */

#include "tally/collective.h"

#include "comm/checked_calls.h"
#include "comm/process_group/world.h"
#include "comm/transport/mpi/library.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { MAX_VALUES = 300001, MAX_RANKS = 3 };

static float floats[MAX_VALUES];
static int64_t integers[MAX_VALUES];
static const tally_comm_ops *transport;
static int windows;
static size_t bytes_sent;

static tally_status expect(bool holds, const char *what)
{
    return holds ? TALLY_OK : TALLY_FAIL(MISMATCH, "%s is wrong", what);
}

static float input(int rank, size_t i)
{
    return 1 / (float)(i % 101 + 7 * (size_t)rank + 1);
}

static tally_status reduce_integers(tally_comm *c, size_t n)
{
    for (size_t i = 0; i < n; i++)
        integers[i] = (int64_t)i + ((int64_t)i + c->rank) % c->size;
    TALLY_TRY(tally_all_reduce(c, integers, n, TALLY_INT64, TALLY_LEAST));
    for (size_t i = 0; i < n; i++)
        TALLY_TRY(expect(integers[i] == (int64_t)i, "a minimum"));
    return TALLY_OK;
}

static tally_status reduce(tally_comm *c, size_t n)
{
    for (size_t i = 0; i < n; i++)
        floats[i] = input(c->rank, i);
    TALLY_TRY(tally_all_reduce(c, floats, n, TALLY_FLOAT32, TALLY_ADD));
    for (size_t i = 0; i < n; i++) {
        float sum = 0;

        for (int r = 0; r < c->size; r++)
            sum += input(r, i);
        TALLY_TRY(expect(floats[i] == sum, "a sum in rank order"));
    }
    return reduce_integers(c, n);
}

static tally_status count_window(tally_comm *c, size_t bytes, tally_window **w)
{
    windows++;
    return transport->share(c, bytes, w);
}

static tally_status refuse_window(tally_comm *c, size_t bytes, tally_window **w)
{
    (void)w;
    c->cramped = true;
    return TALLY_FAIL(MEMORY, "no space for %zu bytes", bytes);
}

static tally_status one_window_serves_all_lengths(tally_comm *c)
{
    TALLY_TRY(reduce(c, 5));
    TALLY_TRY(expect(windows == 0, "a window for two short vectors"));
    for (size_t n = 1; n <= 20; n++)
        TALLY_TRY(reduce(c, n));
    TALLY_TRY(expect(windows == 1, "the number of windows for many short vectors"));
    for (size_t n = MAX_VALUES; n > 0; n /= 3)
        TALLY_TRY(reduce(c, n));
    return expect(windows == 1, "the number of windows");
}

static tally_status different_calls_fail_on_all_ranks(tally_comm *c)
{
    TALLY_TRY(check_different_calls(c, 1));
    return reduce(c, MAX_VALUES);
}

/* Rank 1 cannot enter the all-reduce before rank 0, which is in it, has taken its message. */
static tally_status messages_advance_meanwhile(tally_comm *c)
{
    const int tag = TALLY_TAG(TALLY_USER, 0);
    tally_request r = {0};

    if (c->rank == 0) TALLY_TRY(tally_irecv(c, 1, tag, floats, sizeof floats, &r));
    TALLY_TRY(reduce_integers(c, 1));
    if (c->rank == 1) {
        TALLY_TRY(tally_isend(c, 0, tag, floats, sizeof floats, &r));
        TALLY_TRY(tally_wait(c, &r, NULL));
    }
    TALLY_TRY(reduce_integers(c, 1));
    return tally_wait(c, &r, NULL);
}

static tally_status large_records_are_gathered(tally_comm *c)
{
    const size_t n = MAX_VALUES / MAX_RANKS;

    for (size_t i = 0; i < n; i++)
        floats[i] = input(c->rank, i);
    TALLY_TRY(tally_gather_all(c, floats, n * sizeof *floats, floats));
    for (size_t i = 0; i < n * (size_t)c->size; i++)
        TALLY_TRY(expect(floats[i] == input((int)(i / n), i % n), "a gathered value"));
    return TALLY_OK;
}

static tally_status an_absent_rank_times_out(tally_comm *c)
{
    if (c->rank > 0) return TALLY_OK;
    c->limit = 0.01;
    return expect(reduce(c, 1) == TALLY_NETWORK &&
                      strstr(tally_error_sentence(), "rank 1"),
                  "the error for an absent rank");
}

/* The ranks also close them in different orders. */
static tally_status many_communicators_have_few_windows(tally_comm *job,
                                                        const tally_comm_ops *ops)
{
    enum { COUNT = 18 };

    tally_comm *all[COUNT];

    for (int i = 0; i < COUNT; i++) {
        TALLY_TRY(tally_comm_split(job, 0, job->rank, &all[i]));
        all[i]->ops = ops;
        TALLY_TRY(reduce(all[i], 20001));
    }
    for (int i = 0; i < COUNT; i++)
        tally_comm_close(all[job->rank ? i : COUNT - 1 - i]);
    return expect(windows > 0 && windows <= 16,
                  "the number of windows of many communicators");
}

static tally_status scarce_memory_is_left_to_mpi(tally_comm *job,
                                                 const tally_comm_ops *ops)
{
    static const char variable[] = "OMPI_MCA_osc_sm_backing_directory";
    tally_comm *c;

    if (tally_library_kind() != TALLY_OPEN_MPI) return TALLY_OK;
    TALLY_TRY(tally_comm_split(job, 0, job->rank, &c));
    c->ops = ops;
    setenv(variable, "/proc", 1); /* it has no free blocks */
    TALLY_TRY(reduce(c, 20001));
    unsetenv(variable);
    tally_comm_close(c);
    return expect(windows == 0, "a request for a window without space");
}

static tally_status count_bytes(tally_comm *c, int to, int tag, const void *p, size_t n,
                                tally_request *r)
{
    bytes_sent += n;
    return transport->isend(c, to, tag, p, n, r);
}

static tally_status start(tally_pg *g, tally_pg_dtype dtype, tally_pg_reduction how,
                          tally_pg_buffer v, tally_pg_work **work)
{
    const tally_pg_call call = {TALLY_PG_ALL_REDUCE, dtype, how, .output_count = 1};

    return tally_pg_start(g, &call, NULL, &v, work);
}

/* Two calls are under way at once.  The last differs between the ranks. */
static tally_status reduce_in_group(tally_pg *g)
{
    tally_pg_work *work; /* the world frees them */
    bool done;

    for (size_t i = 0; i < MAX_VALUES; i++) {
        floats[i] = input(g->rank, i);
        integers[i] = (int64_t)i + 2 * g->rank;
    }
    TALLY_TRY(start(g, TALLY_PG_FLOAT32, TALLY_PG_SUM,
                    (tally_pg_buffer){floats, sizeof floats}, &work));
    TALLY_TRY(start(g, TALLY_PG_INT64, TALLY_PG_AVG,
                    (tally_pg_buffer){integers, sizeof integers}, &work));
    TALLY_TRY(tally_pg_wait(work, (double)INFINITY, &done));
    for (size_t i = 0; i < MAX_VALUES; i++) {
        float sum = 0;

        for (int r = 0; r < g->size; r++)
            sum += input(r, i);
        TALLY_TRY(expect(floats[i] == sum, "a group's sum in rank order"));
        TALLY_TRY(expect(integers[i] == (int64_t)i + g->size - 1, "a group's average"));
    }
    TALLY_TRY(
        expect(bytes_sent > 0 && bytes_sent < 1000, "the size of a group's messages"));
    TALLY_TRY(start(g, TALLY_PG_FLOAT32, TALLY_PG_SUM,
                    (tally_pg_buffer){floats, g->rank ? 4 : sizeof floats}, &work));
    return expect(tally_pg_wait(work, (double)INFINITY, &done) == TALLY_MISMATCH,
                  "a group's status for different lengths");
}

static tally_status a_process_group_reduces_in_shared_memory(tally_comm *job)
{
    static const int ranks[MAX_RANKS] = {0, 1, 2};
    static tally_comm_ops ops;
    tally_pg_world *world;
    tally_pg *g;

    TALLY_TRY(tally_pg_world_open(&world, job, 0, NULL, NULL));
    ops = *transport;
    ops.isend = count_bytes;
    world->comm->ops = &ops;
    TALLY_TRY(tally_pg_open(world, ranks, job->size, &g));
    TALLY_TRY(reduce_in_group(g));
    return tally_pg_world_close(world);
}

static tally_status run(tally_comm *job, void *context)
{
    static tally_comm_ops ops;
    tally_comm *c;

    (void)context;
    transport = job->ops;
    ops = *transport;
    ops.share = count_window;
    TALLY_TRY(a_process_group_reduces_in_shared_memory(job));
    TALLY_TRY(scarce_memory_is_left_to_mpi(job, &ops));
    TALLY_TRY(many_communicators_have_few_windows(job, &ops));
    windows = 0;
    TALLY_TRY(tally_comm_split(job, 0, job->rank, &c));
    c->ops = &ops;
    TALLY_TRY(check_different_calls(c, 1)); /* the first calls go by messages */
    TALLY_TRY(one_window_serves_all_lengths(c));
    TALLY_TRY(different_calls_fail_on_all_ranks(c));
    TALLY_TRY(messages_advance_meanwhile(c));
    TALLY_TRY(large_records_are_gathered(c));
    TALLY_TRY(an_absent_rank_times_out(c));
    tally_comm_close(c);

    ops.share = refuse_window;
    TALLY_TRY(tally_comm_split(job, 0, job->rank, &c));
    c->ops = &ops;
    TALLY_TRY(reduce_integers(c, MAX_VALUES));
    tally_comm_close(c);
    return reduce(job, MAX_VALUES);
}

int main(void)
{
    const tally_status status = tally_launch("mpi", run, NULL);

    if (status)
        fprintf(stderr, "FAIL %s\n%s", tally_error_sentence(), tally_error_trace());
    return (int)status;
}
