/* options.c — the options of the simulator, and their checks. */

#include "comm/transport/sim/sim.h"

#include <math.h>

const tally_option sim_options[] = {
    TALLY_OPTION(COUNT, sim, ranks, "4", "[1, 4096]", "number of simulated ranks"),
    TALLY_OPTION(
        TEXT, sim, speeds, "1", NULL,
        "factors on the ranks' speed of computation, as in 1x1x2x4; a shorter list repeats"),
    TALLY_OPTION(COUNT, sim, node, "1", "[0, 4096]",
                 "ranks per host; 0: all on one host"),
    TALLY_OPTION(REAL, sim, alpha, "50e-6", "[0, inf)",
                 "latency between hosts, in seconds per message"),
    TALLY_OPTION(REAL, sim, beta, "8e-9", "[0, inf)",
                 "inverse bandwidth between hosts, in seconds per byte"),
    TALLY_OPTION(
        REAL, sim, gap, "10e-6", "[0, inf)",
        "seconds that each message occupies a link between hosts; at most alpha"),
    TALLY_OPTION(REAL, sim, alpha_node, "0.5e-6", "[0, inf)",
                 "latency within a host, in seconds per message"),
    TALLY_OPTION(REAL, sim, beta_node, "1e-10", "[0, inf)",
                 "inverse bandwidth within a host, in seconds per byte"),
    TALLY_OPTION(
        REAL, sim, gap_node, "0.1e-6", "[0, inf)",
        "seconds that each message occupies a link within a host; at most alpha_node"),
    TALLY_OPTION(COUNT, sim, site, "0", "[0, 4096]",
                 "hosts per site; 0: all at one site"),
    TALLY_OPTION(REAL, sim, alpha_site, "20e-3", "[0, inf)",
                 "latency between sites, in seconds"),
    TALLY_OPTION(REAL, sim, beta_site, "8e-8", "[0, inf)",
                 "seconds per byte on the link that the hosts of a site share"),
    TALLY_OPTION(COUNT, sim, slow_node, "0", "[0, 4095]",
                 "the host that has a slow link"),
    TALLY_OPTION(REAL, sim, slow_factor, NULL, "[1, 1e6]",
                 "divides the bandwidth of slow_node"),
    TALLY_OPTION(FLAG, sim, rendezvous, "false", NULL,
                 "a send completes only when a receive matches it"),
    TALLY_OPTION(
        CHOICE, sim, clock, "flops", "flops|cpu",
        "what a rank is charged: the modeled time of its work (deterministic), or the CPU time that it uses"),
    TALLY_OPTION(
        REAL, sim, tcp, NULL, "[0, 1]",
        "1: the links use TCP, 0: RDMA; if not given, the modeled clock assumes RDMA below 10 us"),
    TALLY_OPTION(REAL, sim, tcp_message, "10e-6", "[0, inf)",
                 "TCP's CPU seconds per message between hosts, at each end"),
    TALLY_OPTION(REAL, sim, tcp_byte, "3e-10", "[0, inf)",
                 "TCP's CPU seconds per byte between hosts, at each end"),
    TALLY_OPTION(REAL, sim, tcp_headers, "0.065", "[0, 1]",
                 "with clock=cpu: bytes of headers and ACKs per byte between hosts"),
    TALLY_OPTION(
        REAL, sim, memory_bandwidth, NULL, "[0, inf)",
        "bytes per second that the threads of a host share; 200e9 if not given; 0: no limit"),
    TALLY_OPTION(
        REAL, sim, eval_seconds, NULL, "[0, 1e9]",
        "seconds charged for each evaluated sample, divided by the rank's speed"),
    TALLY_OPTION(REAL, sim, save_seconds, NULL, "[0, 1e9]",
                 "seconds charged for writing a checkpoint"),
    TALLY_OPTION(
        COUNT, sim, seed, "0", NULL,
        "seed of random delays of up to 33 ms, which change the order of arrival and lengthen the run; 0: no delays"),
    TALLY_OPTION(
        TEXT, sim, fault, NULL, NULL,
        "stop@K, freeze@K or kill@K: what happens to a rank before it sends its K-th message"),
    TALLY_OPTION(COUNT, sim, fault_rank, "0", "[0, 4095]",
                 "the rank that has the fault"),
    TALLY_OPTION(REAL, sim, fault_seconds, NULL, "(0, 1e9]",
                 "duration of a freeze; 30 if not given"),
    TALLY_END,
};

double sim_memory_bandwidth(const sim *options)
{
    const double node =
        isnan(options->memory_bandwidth) ? 200e9 : options->memory_bandwidth;

    if (!(node > 0)) return (double)INFINITY;
    return node / (double)(options->node ? options->node : options->ranks);
}

/* The defaults give way to a smaller latency, so that alpha=0 makes messages free. */
static tally_status check_gap(const char *suffix, double gap, double initial,
                              double alpha)
{
    if (gap <= fmax(alpha, initial)) return TALLY_OK;
    return TALLY_FAIL(OPTION,
                      "comm sim: gap%s=%g is part of a message's latency, and exceeds "
                      "alpha%s=%g; raise alpha%s",
                      suffix, gap, suffix, alpha, suffix);
}

static tally_status check_slow_node(const sim *o)
{
    const size_t nodes = o->node ? (o->ranks - 1) / o->node + 1 : 1;

    if (o->slow_node && !(o->slow_factor >= 1))
        return TALLY_FAIL(OPTION, "comm sim: slow_node needs slow_factor, such as 4");
    if (o->slow_factor > 1 && (nodes == 1 || o->slow_node >= nodes))
        return TALLY_FAIL(
            OPTION,
            "comm sim: slow_node=%zu needs at least %zu hosts, but there are %zu",
            (size_t)o->slow_node, o->slow_node ? (size_t)o->slow_node + 1 : 2, nodes);
    return TALLY_OK;
}

tally_status sim_check_options(const sim *options)
{
    TALLY_TRY(check_slow_node(options));
    TALLY_TRY(check_gap("", options->gap, 10e-6, options->alpha));
    return check_gap("_node", options->gap_node, 0.1e-6, options->alpha_node);
}
