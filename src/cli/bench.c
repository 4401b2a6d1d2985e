/* bench.c — `tally bench`: how fast the parts are, on this machine and this network.
 *
 *     tally bench exchange    how long ranks take to agree, by size: exchange.c
 *     tally bench collective  collectives beside those of MPI: collective.c
 *     tally bench kernel      what one core computes: kernel.c
 *     tally bench net         what a message costs, by where its ends are: net/
 *     tally bench train       where the time of a step goes, by strategy: train.c
 *     tally bench scaling     how much sooner more hosts finish: scaling.c
 *     tally bench predict     steps on more ranks and other networks: predict.c */

#include "tools/bench/bench.h"

#include "base/text.h"
#include "tools/console/command.h"

#include <stdio.h>
#include <string.h>

static const struct {
    const char *name, *brief;
    tally_status (*run)(cli_failure *failure, int count, char *const *words);
} topics[] = {
    {"exchange",   "gradient synchronization time by vector size",               bench_exchange},
    {"collective", "all-gather, broadcast and other collectives beside MPI's",
     bench_collective                                                                          },
    {"kernel",     "matmul, optimizer, vote, activation and compressor kernels",
     bench_kernel                                                                              },
    {"net",        "link latency and bandwidth, and rank placement",             bench_net     },
    {"train",      "throughput and time breakdown of training strategies",       bench_train   },
    {"scaling",    "how much sooner more hosts deliver the same model",          bench_scaling },
    {"predict",    "predicted step time on more ranks or another network",       bench_predict },
};

enum { TOPICS = sizeof topics / sizeof *topics };

static void print_help(void)
{
    for (int i = 0; i < TOPICS; i++)
        printf("tally bench %-10s %s\n", topics[i].name, topics[i].brief);
    puts("\nEach has its own help, as in tally bench exchange --help.");
}

static tally_status run_bench(cli_failure *failure, int count, char *const *words)
{
    const char *nearest = NULL;

    if (count == 0)
        return TALLY_FAIL(
            OPTION,
            "tally bench needs a benchmark: exchange, collective, kernel, net, train, scaling or predict");
    if (strcmp(words[0], "--help") == 0 || strcmp(words[0], "-h") == 0) {
        print_help();
        return TALLY_OK;
    }
    for (int i = 0; i < TOPICS; i++) {
        if (strcmp(topics[i].name, words[0]) == 0) {
            tally_report_on_signal();
            return topics[i].run(failure, count - 1, words + 1);
        }
        tally_text_nearer(words[0], topics[i].name, &nearest);
    }
    if (nearest)
        return TALLY_FAIL(OPTION, "there is no benchmark %s; did you mean %s?",
                          words[0], nearest);
    return TALLY_FAIL(
        OPTION,
        "there is no benchmark %s; choose exchange, collective, kernel, net, train, scaling or predict",
        words[0]);
}

const cli_command cli_bench = {
    "bench", "benchmark exchanges, kernels, the network and training", run_bench};
