/* exchange.c — `tally bench exchange`: how long ranks take to agree, by size.
 *
 *     algorithm bandwidth   bytes of the vector / seconds
 *     bus bandwidth         that times 2 (n-1)/n: what each link would have to carry if
 *                           numbers were summed, whatever the exchange really sends;
 *                           it compares across rank counts (NVIDIA, nccl-tests,
 *                           doc/PERFORMANCE.md)
 *
 * With --update the clock runs on until the weights have moved: by signsgd where bits
 * were agreed on, by sgd else.  A row "traffic" then stands for what memory alone asks
 * of a vote: the gradient read once, the weights read and written once, by all ranks at
 * the same time, without exchange.
 *
 * At each size the exchanges take turns (contender.c), so that all see the same
 * machine. */

#include "parallel/exchange/exchange.h"

#include "base/allocation.h"
#include "base/declaration.h"
#include "base/scalar.h"
#include "base/system/memory.h"
#include "base/text.h"
#include "comm/collective/blocking.h"
#include "comm/subset.h"
#include "comm/transport/mpi/transport.h"
#include "kernels/gemm/blas_buffers.h"
#include "run/setup/stages.h"
#include "tools/bench/contender.h"
#include "tools/bench/entries.h"
#include "tools/bench/runner/subset.h"
#include "tools/console/json.h"
#include "tools/console/plugin/flag.h"
#include "tools/console/sizes.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

enum { COLUMNS = 12, PERCENTILE_COLUMNS = 2 };

typedef struct job {
    bool update, percentiles;
    const char *model, *data, *rank_words, *bucket_words;
    const char *given[BENCH_ENTRIES_MOST + 1];  /* --exchange; ends with NULL */
    const char *codecs[BENCH_ENTRIES_MOST + 1]; /* --codec; likewise */
    cli_sizes ranks;                            /* no ranks: all */
    uint64_t bucket;                            /* KiB, 0: whole vectors */
    bench_sweep sweep;
    bench_call call;
} job;

/* One rank's part of the bench. */
typedef struct bench {
    const job *job;
    tally_comm *comm; /* all ranks; arena.comm: those that exchange */
    bool simulated;
    cli_sizes ranks; /* of --ranks or --hosts */
    bench_entries entries;
    bench_contender contenders[BENCH_ENTRIES_MOST];
    bench_arena arena;  /* of the present size */
    tally_layout model; /* with --model or --data */
    cli_column columns[COLUMNS + PERCENTILE_COLUMNS + 1];
    cli_table table;
} bench;

/* ---- one size ---- */

static const cli_column columns[COLUMNS + PERCENTILE_COLUMNS] = {
    {"ranks",              "ranks",      5,   0            },
    {"bytes",              "bytes",      10,  0            },
    {"exchange",           "exchange",   -27, 0            },
    {"least_us",           "min us",     10,  1            },
    {"median_us",          "median us",  10,  1            },
    {"most_us",            "max us",     10,  1            },
    {"algorithm_gb_per_s", "alg bw",     9,   CLI_BYTE_RATE},
    {"bus_gb_per_s",       "bus bw",     9,   CLI_BYTE_RATE},
    {"bytes_sent",         "bytes/rank", 11,  0            },
    {"bytes_sent_are",     "bytes are",  -9,  0            },
    {"error",              "error",      7,   -1           },
    {"checked",            "checked",    -8,  0            },
    {"p90_us",             "p90 us",     10,  1            },
    {"p99_us",             "p99 us",     10,  1            },
};

/* The cells of a row up to its algorithm bandwidth, which is returned. */
static double write_times(bench *b, const char *name, double *times, uint64_t repeats)
{
    double bytes = (double)(b->arena.layout.length * sizeof(tally_real));
    bench_times t = bench_summary(times + b->job->sweep.warmups, repeats);
    double rate = bytes / t.median / 1e9;

    cli_table_number(&b->table, b->arena.comm->size);
    cli_table_number(&b->table, bytes);
    cli_table_text(&b->table, name);
    bench_write_times(&b->table, t);
    cli_table_number(&b->table, rate);
    return rate;
}

/* After write_times, which sorts. */
static void write_percentiles(bench *b, const double *times, uint64_t repeats)
{
    if (b->job->percentiles)
        bench_write_percentiles(&b->table, times + b->job->sweep.warmups, repeats);
}

static void report_traffic(bench *b, uint64_t repeats)
{
    write_times(b, "traffic", b->arena.traffic, repeats);
    cli_table_number(&b->table, (double)NAN);
    cli_table_number(&b->table, 0);
    cli_table_text(&b->table, "exact");
    cli_table_number(&b->table, (double)NAN);
    cli_table_text(&b->table, "");
    write_percentiles(b, b->arena.traffic, repeats);
}

static void report(bench *b, uint64_t repeats)
{
    static const char *const words[] = {"exact", "majority", "agreed"};
    int ranks = b->arena.comm->size;
    double share = 2.0 * (ranks - 1) / ranks;

    for (size_t k = 0; k < b->entries.count; k++) {
        const bench_contender *o = &b->contenders[k];
        double rate = write_times(b, o->name, o->times, repeats);

        cli_table_number(&b->table, rate * share);
        cli_table_number(&b->table, o->sent);
        cli_table_text(&b->table, tally_certainty_name(o->x.certainty));
        cli_table_number(&b->table,
                         o->check == BENCH_MAJORITY ? (double)NAN : o->error);
        cli_table_text(&b->table, words[o->check]);
        write_percentiles(b, o->times, repeats);
    }
}

/* The same on every rank: times are of the slowest. */
static uint64_t choose_repeats(const bench *b)
{
    double sum = 0;

    for (size_t k = 0; k < b->entries.count; k++)
        sum += b->contenders[k].times[b->job->sweep.warmups];
    return bench_sweep_repeats(&b->job->sweep, sum, b->simulated);
}

/* By the ranks of the arena. */
static tally_status measure(bench *b, size_t bytes)
{
    tally_comm *c = b->arena.comm;
    const uint64_t warmups = b->job->sweep.warmups;
    uint64_t repeats = 1;

    TALLY_TRY(tally_agree(c, bench_arena_open(&b->arena, bytes)));
    for (size_t k = 0; k < b->entries.count; k++)
        TALLY_TRY(tally_agree(
            c, bench_contender_open(&b->contenders[k], b->entries.at[k].spec,
                                    b->entries.at[k].codec, &b->arena)));
    /* MPI's own collectives copy the vector, and PowerSGD multiplies matrices. */
    const bool fits =
        b->simulated || tally_memory_allows(b->arena.layout.length *
                                            sizeof(tally_real) * (size_t)c->node_size);

    TALLY_TRY(tally_agree(c, fits ? blas_buffers_reserve(1)
                                  : TALLY_FAIL(MEMORY, "no memory for MPI's buffers")));
    for (uint64_t i = 0; i < warmups + repeats; i++) {
        for (size_t k = 0; k < b->entries.count; k++)
            TALLY_TRY(bench_contender_take(&b->contenders[k], &b->arena, i));
        if (b->job->update) TALLY_TRY(bench_arena_traffic(&b->arena, i));
        if (i == warmups) repeats = choose_repeats(b);
    }
    if (c->rank == 0) report(b, repeats);
    if (c->rank == 0 && b->job->update) report_traffic(b, repeats);
    return TALLY_OK;
}

static void close_size(bench *b)
{
    for (size_t k = 0; k < b->entries.count; k++)
        bench_contender_close(&b->contenders[k]);
    bench_arena_close(&b->arena);
}

static bool exchanges(const bench *b, int ranks, int rank)
{
    return b->job->call.network.hosts ? subset_contains(b->comm, ranks, rank)
                                      : rank < ranks;
}

/* By the first so many ranks, while the others sleep.  Collective over all. */
static tally_status measure_among(bench *b, size_t bytes, int ranks)
{
    tally_comm *all = b->comm, *crew = all;
    bool some = ranks < all->size, works = exchanges(b, ranks, all->rank);
    tally_status status = TALLY_OK;
    char word = 0;

    if (some) TALLY_TRY(tally_comm_split(all, works ? 0 : 1, all->rank, &crew));
    if (works) {
        b->arena.comm = crew;
        status = measure(b, bytes);
        close_size(b);
    }
    if (!some) return status;
    for (int r = 1; all->rank == 0 && r < all->size; r++)
        if (!exchanges(b, ranks, r))
            TALLY_TRY(tally_send(all, r, BENCH_TAG, &word, sizeof word));
    if (!works) status = bench_sleep_until_told(all, 0, &word, sizeof word);
    tally_comm_close(crew);
    return tally_agree(all, status);
}

/* ---- the whole ---- */

typedef struct machine {
    bench_memory memory; /* of the rank that gets least; simulated ranks: nothing */
    size_t bytes;        /* of each array on which that was measured */
} machine;

/* All ranks at once, as they will exchange, and on about as many bytes. */
static tally_status measure_machine(const bench *b, machine *m)
{
    TALLY_SCOPED machine *all = NULL;
    const cli_sizes *sizes = &b->job->sweep.sizes;
    size_t bytes = tally_max(b->model.length * sizeof(tally_real), 1 << 20);

    for (size_t i = 0; !b->arena.model && i < sizes->count; i++)
        bytes = tally_max(bytes, sizes->at[i]);
    m->bytes = tally_min(bytes, BENCH_MEMORY);
    m->memory.read = m->memory.copy = (double)NAN;
    if (!b->simulated && b->job->call.style != CLI_CSV) /* which does not show it */
        TALLY_TRY(tally_agree(b->comm, bench_memory_measure(m->bytes, &m->memory)));
    TALLY_TRY(tally_gather_new(b->comm, m, sizeof *m, &all));
    for (int r = 0; r < b->comm->size; r++) {
        m->memory.read = fmin(m->memory.read, all[r].memory.read);
        m->memory.copy = fmin(m->memory.copy, all[r].memory.copy);
    }
    return TALLY_OK;
}

static void print_head(const bench *b, const machine *m)
{
    printf("%s, %s values",
           bench_describe_ranks(b->comm, (char[BENCH_RANKS_TEXT_MAX]){0}),
           TALLY_REAL_DTYPE);
    if (b->arena.model) printf(" of %zu tensors", b->model.count);
    if (b->arena.bucket) printf(" in buckets of about %zu KiB", b->arena.bucket / 1024);
    putchar('\n');
    bench_print_transport(b->comm);
    if (b->simulated)
        puts("simulated: times are from a virtual clock\n");
    else
        printf(
            "memory bandwidth per rank on %zu MiB, with all ranks active: read %.1f GB/s, copy %.1f GB/s\n\n",
            m->bytes >> 20, m->memory.read / 1e9, m->memory.copy / 1e9);
}

static tally_status print_json(bench *b, const machine *m)
{
    return bench_print_json(
        json_pack("{s:s s:i s:i s:s s:b s:s s:i s:o s:o s:s}", "bench", "exchange",
                  "ranks", b->comm->size, "hosts", b->comm->nodes, "comm",
                  b->comm->ops->about.name, "simulated", (int)b->simulated, "precision",
                  TALLY_REAL_DTYPE, "bucket_kib", (int)(b->arena.bucket / 1024),
                  "memory_read_gb_per_s", cli_json_number(m->memory.read / 1e9),
                  "memory_copy_gb_per_s", cli_json_number(m->memory.copy / 1e9),
                  "transport", tally_transport_of(b->comm).name),
        &b->table);
}

static tally_status choose_ranks(bench *b)
{
    cli_sizes *ranks = &b->ranks;

    TALLY_TRY(cli_network_hosts(&b->job->call.network, ranks));
    TALLY_TRY(bench_subset_check(b->comm, ranks));
    if (ranks->count) TALLY_TRY(tally_comm_explore(b->comm));
    for (size_t i = 0; i < ranks->count; i++)
        ranks->at[i] = (size_t)subset_count_ranks(b->comm, (int)ranks->at[i]);
    if (!ranks->count) *ranks = b->job->ranks;
    if (!ranks->count) ranks->at[ranks->count++] = (size_t)b->comm->size;
    for (size_t i = 0; i < ranks->count; i++)
        if (ranks->at[i] > (size_t)b->comm->size)
            return TALLY_FAIL(OPTION, "ranks=%zu, but there are %d; launch more ranks",
                              ranks->at[i], b->comm->size);
    return TALLY_OK;
}

/* Takes the tensors and the bucket size of a run with that model and data. */
static tally_status read_model(bench *b)
{
    const job *j = b->job;
    __attribute__((cleanup(tally_run_close))) tally_run run = {0};
    tally_status status = j->data ? tally_run_set(&run, "data", j->data) : TALLY_OK;

    if (!status && j->model) status = tally_run_set(&run, "model", j->model);
    TALLY_TRY(tally_agree(b->comm, status));
    TALLY_TRY(tally_run_open(&run, b->comm));
    b->arena.model = &b->model;
    if (!j->bucket_words) b->arena.bucket = (size_t)run.options->bucket * 1024;
    return tally_agree(b->comm, bench_layout_copy(run_model_layout(&run), &b->model));
}

static tally_status run(bench *b)
{
    const job *j = b->job;
    cli_style style = j->call.style;
    TALLY_SCOPED_ARENA memory = {0};
    machine m;

    b->arena.records =
        tally_arena_allocate(&memory, (size_t)b->comm->size, sizeof *b->arena.records);
    TALLY_TRY(
        tally_agree(b->comm, tally_arena_check(&memory, "%d records", b->comm->size)));
    TALLY_TRY(tally_agree(b->comm, choose_ranks(b)));
    TALLY_TRY(tally_agree(
        b->comm, bench_entries_choose(&b->entries, b->comm, j->given, j->codecs)));
    if (j->model || j->data) TALLY_TRY(read_model(b));
    TALLY_TRY(measure_machine(b, &m));
    if (b->comm->rank == 0) {
        if (style == CLI_TEXT) print_head(b, &m);
        memcpy(b->columns, columns,
               j->percentiles ? sizeof columns : COLUMNS * sizeof *columns);
        cli_table_open(&b->table, style, b->columns);
    }
    for (size_t i = 0; i < j->sweep.sizes.count; i++)
        for (size_t k = 0; k < b->ranks.count; k++)
            TALLY_TRY(measure_among(b, j->sweep.sizes.at[i], (int)b->ranks.at[k]));
    if (style != CLI_JSON || b->comm->rank != 0) return TALLY_OK;
    return print_json(b, &m);
}

static tally_status on_rank(tally_comm *c, const void *context)
{
    const job *j = context;
    bench b = {
        .job = j,
        .comm = c,
        .simulated = c->ops->spend != NULL,
        .arena = {.bucket = (size_t)j->bucket * 1024, .update = j->update}
    };
    tally_status status = run(&b);

    tally_layout_close(&b.model);
    cli_table_close(&b.table);
    return status;
}

static tally_status read_values(void *context, const settings *given)
{
    job *j = context;

    (void)given;
    if (j->rank_words && j->call.network.hosts)
        return TALLY_FAIL(OPTION, "give either --hosts or --ranks");
    if ((j->model || j->data) && (j->sweep.size_text || j->sweep.factor_text))
        return TALLY_FAIL(OPTION,
                          "the model decides the size; remove --sizes and --factor");
    if (!j->sweep.size_text) j->sweep.size_text = "4KiB..256MiB";
    TALLY_TRY(bench_sweep_read(&j->sweep));
    if (j->model || j->data) j->sweep.sizes.count = 1;
    j->percentiles |= j->call.json;
    TALLY_TRY(cli_sizes_count("bucket", j->bucket_words, 0, 1 << 30, &j->bucket));
    TALLY_TRY(cli_sizes_counts("ranks", j->rank_words, 1, 1 << 20, &j->ranks));
    return bench_entries_check(j->given, j->codecs);
}

static const bench_topic topic = {
    .command = "tally bench exchange",
    .about =
        "Measures gradient synchronization for each exchange and vector size: the minimum,\n"
        "median and maximum time of the slowest rank, the bandwidth, and the bytes that the\n"
        "busiest rank sends. Every result is verified.\n\n"
        "With --parameters 25M in place of --sizes, it measures the rows of tally bench predict:\n"
        "allreduce, vote, async and pdadmm. See tally bench exchange --parameters 25M --help.\n",
    .examples =
        "  tally launch -n 2 bench exchange --sizes 1MiB..64MiB\n"
        "  tally launch -n 4 bench exchange --exchange allreduce --exchange vote\n"
        "  tally launch -n 8 bench exchange --exchange gather --compression all --ranks 2,4,8\n"
        "  tally bench exchange --hosts 16 --link 1gbit,50us --sizes 4KiB..4MiB\n",
    .read = read_values,
    .run = on_rank,
};

static bool has_flag(int count, char *const *words, const char *names)
{
    const tally_clause list = {
        .words = {names, strlen(names)}
    };

    for (int i = 0; i < count; i++)
        if (tally_clause_has(&list,
                             (tally_substring){words[i], strcspn(words[i], "=")}))
            return true;
    return false;
}

/* The flags that make tally bench predict show the four strategies do so here too. */
static bool compares_strategies(int count, char *const *words)
{
    return has_flag(count, words, "--parameters --strategy --html --plots") ||
           (has_flag(count, words, "--hosts --link") &&
            !has_flag(
                count, words,
                "--sizes --exchange --ranks --factor --update --percentiles --compare"));
}

tally_status bench_exchange(cli_failure *failure, int count, char *const *words)
{
    if (compares_strategies(count, words))
        return bench_strategies(failure, count, words);
    job j = {
        .call = {&topic, failure, count, words, "auto", .network.takes_counts = true}
    };
    const cli_flag flags[] = {
        {"exchange",                                               j.given,       NULL,                                         "NAME",
         "exchange to measure; repeatable (all, with each algorithm)", BENCH_ENTRIES_MOST},
        {"codec",                                      j.codecs,                                                   NULL,                                                                                         "NAME",
         "compressor for exchange gather, or all; repeatable (fp32 and plugins)", BENCH_ENTRIES_MOST},
        {"ranks",                                                  &j.rank_words, NULL,                           "N,...",
         "measure on the first N ranks only (all)", 0},
        {"sizes",&j.sweep.size_text,   NULL,              "SIZES",
         "vector sizes: 100MB, a range, or a list (4KiB..256MiB)", 0},
        {"comm",                                                        &j.call.comm,                                                               NULL,                                                                                                "NAME",                                                                                                                                                                                "communication backend (auto)", 0},
        {"bucket", &j.bucket_words,             NULL,                                                         "N",
         "bucket size in KiB, as in training; 0: whole vectors (0)", 0},
        {"update",                                                    NULL,&j.update,NULL,
         "include the weight update, and compare with the memory traffic alone", 0},
        {"model",                                                 &j.model,                                               NULL,                                                                           "SPEC",
         "exchange the tensors and buckets of this model, in place of --sizes", 0},
        {"data",                                                       &j.data,                                                                    NULL,                                                                                                         "SPEC",
         "data set that gives the model its inputs and outputs", 0},
        {"percentiles",                                                    NULL,  &j.percentiles,                                             NULL,
         "add the 90th and 99th percentile, which JSON always has", 0},
        {.name = "hosts",
         .text = &j.call.network.hosts,
         .value = "COUNTS",
         .help = "numbers of hosts, as in 2..16; simulated without a launcher"                                                                                                                                        },
        CLI_LINK_FLAGS(j.call.network),
        BENCH_SWEEP_FLAGS(j.sweep),
        BENCH_TIMEOUT_FLAG(&j.call.timeout_words),
        CLI_PLUGIN_FLAG,
        BENCH_LAST_FLAGS(j.call),
    };

    return bench_launch(&j.call, flags, &j);
}
