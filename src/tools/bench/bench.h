/* bench.h — what the parts of `tally bench` share. */

#ifndef TALLY_CLI_BENCH_H
#define TALLY_CLI_BENCH_H

#include "tally/exchange.h"

#include "comm/tags.h"
#include "plan/request/settings.h"
#include "tools/console/arguments.h"
#include "tools/console/failure.h"
#include "tools/console/network/flags.h"
#include "tools/console/table.h"

/* The last rows of every bench's flags. */
#define BENCH_LAST_FLAGS(call)                                                         \
    {.name = "json", .set = &(call).json, .help = "print one line of JSON"},           \
        {.name = "csv", .set = &(call).csv, .help = "print comma-separated values"},   \
        CLI_LAST_FLAGS(&(call).help)

/* The flag of a bench that takes no options of a run. */
#define BENCH_TIMEOUT_FLAG(words)                                                      \
    {                                                                                  \
        .name = "timeout", .text = words, .value = "X",                                \
        .help = "abort after waiting this many seconds for a rank; 0: never (600)"     \
    }

/* `tally bench exchange` and so on; words: what follows. */
tally_status bench_exchange(cli_failure *failure, int count, char *const *words);
tally_status bench_strategies(cli_failure *failure, int count, char *const *words);
tally_status bench_collective(cli_failure *failure, int count, char *const *words);
tally_status bench_kernel(cli_failure *failure, int count, char *const *words);
tally_status bench_net(cli_failure *failure, int count, char *const *words);
tally_status bench_train(cli_failure *failure, int count, char *const *words);
tally_status bench_scaling(cli_failure *failure, int count, char *const *words);
tally_status bench_predict(cli_failure *failure, int count, char *const *words);

/* Those of a run that is not kept: all but --out, --trace and --strategy. */
bool bench_takes_run(const char *name);

/* The same for a bench that trains on some of its hosts: --strategy, but neither --ranks nor --snapshot-every. */
bool bench_takes_subset_run(const char *name);

/* What distinguishes a bench.  `job` is its own state, as given to bench_launch. */
typedef struct bench_topic {
    const char *command;             /* "tally bench exchange" */
    const char *about, *examples;    /* for help; examples may be NULL */
    bool (*takes)(const char *name); /* which options of a run; NULL: none */
    bool takes_file;                 /* a run file */
    /* Parses the flags' values; given: the options of a run among the words. */
    tally_status (*read)(void *job, const settings *given);
    tally_status (*run)(tally_comm *c, const void *job); /* on every rank */
} bench_topic;

/* How a bench was started, and the flags that benches share. */
typedef struct bench_call {
    const bench_topic *topic;
    cli_failure *failure;
    int count;
    char *const *words; /* what followed the topic */
    const char *comm;   /* at first the default, on which bad words are reported */
    const char *timeout_words; /* NULL: 600 seconds */
    const char *output;        /* the folder for the runs; NULL: none */
    const char *html, *plots;  /* as given, or NULL */
    bool help, json, csv;
    cli_network network;
    /* Set by bench_launch. */
    cli_grammar grammar;
    cli_style style;
} bench_call;

/* Reads the words, and prints the help or runs the topic on all ranks.  Returns
 * TALLY_MISMATCH, agreed by all, when ranks run other builds of Tally, or were given another
 * bench or other words.  While it runs SIGUSR2 has a table printed of what each rank does,
 * and a wait that reaches the timeout ends the bench with it.  Where ranks are simulated a
 * deadlock is told anyway. */
tally_status bench_launch(bench_call *call, const cli_flag *flags, void *job);

/* Gives the call the comm and timeout of these options, unless it has those of earlier ones. */
void bench_call_adopt(bench_call *call, const json_t *options);

/* Returns TALLY_OPTION if the run would be too short to time. */
tally_status bench_check_steps(const tally_config *options);

/* head (may be NULL for want of memory; given back) with the table's rows, as one line
 * on standard output.  Returns TALLY_MEMORY or TALLY_FILE. */
tally_status bench_print_json(json_t *head, cli_table *table);

enum { BENCH_RANKS_TEXT_MAX = 128 };

/* "4 ranks on 2 hosts, comm mpi".  Returns text. */
const char *bench_describe_ranks(const tally_comm *c, char text[BENCH_RANKS_TEXT_MAX]);

/* Prints the line "transport: NAME", unless no messages go through MPI. */
void bench_print_transport(const tally_comm *c);

/* Receives such a message, but the core is left to those who are measured. */
tally_status bench_sleep_until_told(tally_comm *c, int from, void *p, size_t n);

/* ---- rates: machine.c ---- */

typedef struct bench_times {
    double least, median, most; /* seconds */
} bench_times;

/* Sorts them; n >= 1.  Of an even number the median is the mean of the two in the
 * middle. */
bench_times bench_summary(double *seconds, size_t n);

/* What one core gets from memory, best of some passes over so many bytes, more than the
 * caches hold: bytes per second read, and moved (read and written) by a copy.  Seconds
 * are those of this thread, so that a neighbour on its core does not count.  Returns
 * TALLY_MEMORY. */
typedef struct bench_memory {
    double read, copy;
} bench_memory;

enum { BENCH_MEMORY = 128 << 20 }; /* bytes that no cache holds */

tally_status bench_memory_measure(size_t bytes, bench_memory *m);

/* *flops <- operations a second of a product of n x n matrices, at best, by a clock of
 * base/system/clock.h, with as many threads as products have.  Returns TALLY_MEMORY. */
tally_status bench_product_measure(size_t n, double (*clock)(void), double *flops);

/* Reads n values of v, reads and writes n values of w: the least that moving w by the
 * signs of v asks of memory. */
void bench_traffic(const tally_real *v, tally_real *w, size_t n);

/* ---- cells of tables: shared.c ---- */

/* Three cells: the minimum, the median and the maximum, in microseconds. */
void bench_write_times(cli_table *table, bench_times times);

/* Two cells: the 90th and the 99th percentile of sorted seconds, in microseconds. */
void bench_write_percentiles(cli_table *table, const double *sorted, size_t n);

/* ---- vectors whose sums are known: values.c ---- */

/* Values repeat after so many: a prime, so that blocks of 2^k never look alike. */
enum { BENCH_PERIOD = 1021 };

/* Odd whole numbers up to 63 either way: never 0, and every order of adding those of up
 * to 2^18 ranks is exact. */
typedef struct bench_values {
    tally_real mine[BENCH_PERIOD];
    double sum[BENCH_PERIOD];    /* over ranks */
    int64_t votes[BENCH_PERIOD]; /* the weighted sum of the signs */
} bench_values;

/* What the agreed vector must be. */
typedef enum bench_check {
    BENCH_EXACT,    /* the sum */
    BENCH_MAJORITY, /* the sign of the votes; a tie as `tie` says */
    BENCH_AGREED    /* the same on all ranks, whatever finite numbers it is */
} bench_check;

typedef enum bench_tie { BENCH_TIE_EITHER, BENCH_TIE_PLUS, BENCH_TIE_ZERO } bench_tie;

void bench_values_make(bench_values *values, const tally_comm *c, uint64_t repeat);
/* Counts the votes again, with one weight per rank. */
void bench_values_weigh(bench_values *values, const tally_sizes *weights,
                        uint64_t repeat);
void bench_values_write(const bench_values *values, tally_real *v, size_t n);

/* Whether v is what it must be, by the dullest loop there is; TALLY_MISMATCH names the
 * first value that is not. */
tally_status bench_values_check(const bench_values *values, bench_check check,
                                bench_tie tie, const tally_real *v, size_t n);

/* max |v - sum| / max |sum|: the error of an exchange that loses something.  v is
 * finite. */
double bench_values_error(const bench_values *values, const tally_real *v, size_t n);

#endif
