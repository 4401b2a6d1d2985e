/* collective.c — `tally bench collective`: Tally's collectives beside those of MPI, by size.
 *
 * A repetition lasts from a barrier until the slowest rank has its result, which is then
 * verified.  The two libraries take turns, so that both see the same machine.
 *
 * Tally's all-to-all does not copy a rank's own block, while MPI's does. */

#include "base/text.h"
#include "comm/collective/reduce.h"
#include "comm/measurement.h"
#include "comm/transport/mpi/transport.h"
#include "tools/bench/bench.h"
#include "tools/bench/collective/operations.h"
#include "tools/bench/sweep.h"

#include <stdio.h>
#include <string.h>

enum { OWN, NATIVE, LIBRARIES };

static const char *const library_names[LIBRARIES] = {"tally", "mpi"};

typedef struct job {
    const char *names; /* of --op; NULL: all */
    bool selected[BENCH_OPERATIONS];
    bench_sweep sweep;
    bench_call call;
} job;

typedef struct bench {
    const job *job;
    tally_comm *comm;
    const bench_operation *op;
    bench_operands operands;
    double *seconds[LIBRARIES]; /* of each timed repetition */
    cli_table table;
} bench;

static const cli_column columns[] = {
    {"op",                 "operation", -14, 0            },
    {"library",            "library",   -7,  0            },
    {"bytes",              "bytes",     10,  0            },
    {"repeats",            "repeats",   7,   0            },
    {"least_us",           "min us",    9,   1            },
    {"median_us",          "median us", 9,   1            },
    {"most_us",            "max us",    9,   1            },
    {"p90_us",             "p90 us",    9,   1            },
    {"p99_us",             "p99 us",    9,   1            },
    {"algorithm_gb_per_s", "alg bw",    9,   CLI_BYTE_RATE},
    {"bus_gb_per_s",       "bus bw",    9,   CLI_BYTE_RATE},
    {NULL,                 NULL,        0,   0            },
};

/* ---- one operation at one size ---- */

static tally_status verify(const bench *b, int library)
{
    for (size_t i = 0; i < b->operands.n; i++)
        if (!b->op->is_right(&b->operands, i, library == NATIVE))
            return TALLY_FAIL(MISMATCH, "%s of %s: value %zu of %zu is wrong",
                              b->op->name, library_names[library], i, b->operands.n);
    return TALLY_OK;
}

/* No rank verifies while another is still timed. */
static tally_status time_once(bench *b, int library, double *seconds)
{
    bench_operands *o = &b->operands;
    tally_comm *c = b->comm;

    bench_operands_renew(o);
    TALLY_TRY(comm_barrier(c));
    const double start = tally_now(c);

    TALLY_TRY(library == OWN
                  ? b->op->run(o)
                  : tally_native_run(c, b->op->native, o->v, o->out, (int)o->n));
    *seconds = tally_now(c) - start;
    TALLY_TRY(tally_all_reduce_once(c, seconds, 1, TALLY_FLOAT64, TALLY_LARGEST));
    return tally_agree(c, verify(b, library));
}

static void write_row(bench *b, int library, size_t repeats)
{
    const double bytes = (double)(b->operands.n * sizeof(tally_real));
    const bench_times times = bench_summary(b->seconds[library], repeats);
    const double rate = bytes / times.median / 1e9;
    cli_table *t = &b->table;

    cli_table_text(t, b->op->name);
    cli_table_text(t, library_names[library]);
    cli_table_number(t, bytes);
    cli_table_number(t, (double)repeats);
    bench_write_times(t, times);
    bench_write_percentiles(t, b->seconds[library], repeats);
    cli_table_number(t, rate);
    cli_table_number(t, rate * b->op->bus_factor(b->comm->size));
}

static tally_status measure(bench *b, size_t bytes)
{
    const bench_sweep *sweep = &b->job->sweep;
    tally_comm *c = b->comm;
    const int libraries = b->op->native && tally_native_is_available(c) ? LIBRARIES : 1;
    uint64_t repeats = 1;

    TALLY_TRY(bench_operands_open(&b->operands, b->op, c, bytes));
    for (uint64_t i = 0; i < sweep->warmups; i++)
        for (int k = 0; k < libraries; k++)
            TALLY_TRY(time_once(b, k, b->seconds[k]));
    for (uint64_t i = 0; i < repeats; i++) {
        for (int k = 0; k < libraries; k++)
            TALLY_TRY(time_once(b, k, &b->seconds[k][i]));
        repeats = bench_sweep_repeats(sweep, libraries * b->seconds[OWN][0],
                                      c->ops->spend != NULL);
    }
    for (int k = 0; k < libraries && c->rank == 0; k++)
        write_row(b, k, repeats);
    return TALLY_OK;
}

/* ---- all of them ---- */

static void open_table(bench *b)
{
    const tally_comm *c = b->comm;

    if (b->job->call.style == CLI_TEXT) {
        printf("%s, %s values%s\n",
               bench_describe_ranks(c, (char[BENCH_RANKS_TEXT_MAX]){0}),
               TALLY_REAL_DTYPE,
               c->ops->spend ? "; simulated: times are from a virtual clock" : "");
        bench_print_transport(c);
        putchar('\n');
    }
    cli_table_open(&b->table, b->job->call.style, columns);
}

static tally_status run(bench *b)
{
    const job *j = b->job;
    tally_comm *c = b->comm;

    TALLY_TRY(tally_network_measure(c));
    if (c->rank == 0) open_table(b);
    for (int k = 0; k < BENCH_OPERATIONS; k++)
        for (size_t i = 0; j->selected[k] && i < j->sweep.sizes.count; i++) {
            b->op = &bench_operations[k];
            const tally_status status = measure(b, j->sweep.sizes.at[i]);

            bench_operands_close(&b->operands);
            TALLY_TRY(status);
        }
    if (c->rank != 0 || !j->call.json) return TALLY_OK;
    return bench_print_json(
        json_pack("{s:s s:i s:i s:s s:b s:s s:s}", "bench", "collective", "ranks",
                  c->size, "hosts", c->nodes, "comm", c->ops->about.name, "simulated",
                  c->ops->spend != NULL, "precision", TALLY_REAL_DTYPE, "transport",
                  tally_transport_of(c).name),
        &b->table);
}

static tally_status on_rank(tally_comm *c, const void *context)
{
    bench b = {.job = context, .comm = c};
    const size_t max_repeats = bench_sweep_repeats(&b.job->sweep, 0, false);
    TALLY_SCOPED_ARENA memory = {0};

    if (c->size < 2)
        return TALLY_FAIL(
            OPTION,
            "a collective needs several ranks; start more, as in tally launch -n 2 bench collective");
    for (int k = 0; k < LIBRARIES; k++)
        b.seconds[k] = tally_arena_allocate(&memory, max_repeats, sizeof(double));
    TALLY_TRY(tally_agree(c, tally_arena_check(&memory, "%zu times", max_repeats)));
    const tally_status status = run(&b);

    cli_table_close(&b.table);
    return status;
}

/* ---- options ---- */

static tally_status select_operation(job *j, const char *name, size_t length)
{
    char known[128];
    size_t used = 0;

    for (int k = 0; k < BENCH_OPERATIONS; k++) {
        const char *own = bench_operations[k].name;

        tally_text_append(known, sizeof known, &used, "%s%s", k ? "|" : "", own);
        if (strlen(own) != length || strncmp(own, name, length) != 0) continue;
        j->selected[k] = true;
        return TALLY_OK;
    }
    return TALLY_FAIL(OPTION, "op=%.*s is not one of %s", (int)length, name, known);
}

static tally_status read_values(void *context, const settings *given)
{
    job *j = context;

    (void)given;
    for (int k = 0; k < BENCH_OPERATIONS; k++)
        j->selected[k] = !j->names;
    for (const char *at = j->names; at;) {
        const size_t length = strcspn(at, ",");

        TALLY_TRY(select_operation(j, at, length));
        at = at[length] ? at + length + 1 : NULL;
    }
    TALLY_TRY(bench_sweep_read(&j->sweep));
    for (size_t i = 0; i < j->sweep.sizes.count; i++) /* MPI counts values in an int */
        if (j->sweep.sizes.at[i] > UINT64_C(4) << 30)
            return TALLY_FAIL(OPTION, "sizes=%s: the limit is 4GiB",
                              j->sweep.size_text);
    return TALLY_OK;
}

static const bench_topic topic = {
    .command = "tally bench collective",
    .about =
        "Measures allreduce, allgather, reduce_scatter, broadcast and alltoall beside MPI's own,\n"
        "and the message patterns of a parameter server (push_pull) and of layer-parallel ADMM\n"
        "(neighbors). As in nccl-tests, a size is that of the whole vector, and a time is that\n"
        "of the slowest rank. Every result is verified.\n",
    .examples =
        "  tally launch -n 4 bench collective\n"
        "  tally launch -n 4 bench collective --op allgather,alltoall --sizes 1K..1M --factor 2\n",
    .read = read_values,
    .run = on_rank,
};

tally_status bench_collective(cli_failure *failure, int count, char *const *words)
{
    job j = {
        .sweep.size_text = "1KiB..4MiB",
        .call = {&topic, failure, count, words, "auto"}
    };
    const cli_flag flags[] = {
        {"op",    &j.names,           NULL, "NAMES", "operations to measure (all)" },
        {"comm",  &j.call.comm,       NULL, "NAME",  "communication backend (auto)"},
        {"sizes", &j.sweep.size_text, NULL, "SIZES",
         "vector sizes: 32MiB, a range, or a list (1KiB..4MiB)"                    },
        BENCH_SWEEP_FLAGS(j.sweep),
        BENCH_TIMEOUT_FLAG(&j.call.timeout_words),
        CLI_NETWORK_FLAGS(j.call.network),
        BENCH_LAST_FLAGS(j.call),
    };

    return bench_launch(&j.call, flags, &j);
}
