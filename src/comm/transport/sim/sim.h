/* sim.h — the options of the simulated network. */

#ifndef TALLY_COMM_TRANSPORT_SIM_SIM_H
#define TALLY_COMM_TRANSPORT_SIM_SIM_H

#include "comm/comm.h"

enum { SIM_CLOCK_FLOPS, SIM_CLOCK_CPU };

typedef struct sim {
    uint64_t ranks, node, site;
    double alpha, beta, gap, alpha_node, beta_node, gap_node, alpha_site, beta_site;
    bool rendezvous;
    char *speeds;
    int clock;
    double tcp, tcp_message, tcp_byte, tcp_headers, memory_bandwidth;
    double eval_seconds, save_seconds;
    uint64_t seed, fault_rank;
    char *fault;
    double fault_seconds;
    uint64_t slow_node;
    double slow_factor;
} sim;

extern const tally_option sim_options[];

/* Returns TALLY_OPTION if the options contradict each other. */
tally_status sim_check_options(const sim *options);

/* A rank's share of the memory bandwidth of its node, in bytes per second; may be INFINITY. */
double sim_memory_bandwidth(const sim *options);

/* speeds[r] <- the factor on the speed of rank r, for all ranks.  Returns TALLY_OPTION. */
tally_status sim_parse_speeds(const sim *options, double *speeds);

/* That factor for this rank; 1 unless it is simulated.  tally_spend divides by it. */
double sim_speed_of(const tally_comm *c);

/* Whether ranks are charged the CPU time that they use.  tally_spend then does nothing. */
bool sim_uses_cpu_clock(const tally_comm *c);

/* Whether ranks are simulated, and charged only what they declare with tally_spend. */
bool sim_counts_flops(const tally_comm *c);

/* For tally bench exchange --bare: from now on, the runs of all ranks get no sim_charges. */
void sim_omit_charges(tally_comm *c);
bool sim_omits_charges(const tally_comm *c);

/* What that clock charges a rank while it trains a run, besides its gradients.  Seconds at speed 1. */
typedef struct sim_charges {
    bool messages;  /* TCP, and the copies within a node */
    double update;  /* of its own weights, in each step */
    double coding;  /* of a step, or of a worker's push and its reply */
    double service; /* of a server, for each push */
} sim_charges;

/* Other ranks ignore the call, and have none. */
void sim_set_charges(tally_comm *c, sim_charges charges);
sim_charges sim_charges_of(const tally_comm *c);

/* Whether a seed or a fault disturbs the ranks, in the same way in every run. */
bool sim_is_seeded(const tally_comm *c);

/* Charges a simulated rank eval_seconds for each sample. */
void sim_charge_evaluation(tally_comm *c, uint64_t samples);

/* The option save_seconds; 0 for other ranks. */
double sim_save_seconds(const tally_comm *c);

/* The model of heartbeats: a simulated rank is alive whatever it computes, except for so many
 * seconds after this call, and after its end.  Other ranks ignore the call. */
void sim_pause_heartbeats(tally_comm *c, double seconds);

/* Seconds for which that simulated rank has sent none. */
double sim_silence(tally_comm *c, int rank);

/* tally_wait_some for a loop that checks heartbeats, and gives up on a rank after at most 16 checks:
 * it also returns after `interval` seconds.  A simulated rank sleeps through the checks that can
 * find nothing, until the first one after a rank has fallen silent. */
tally_status sim_wait_or_check(tally_comm *c, tally_request *const *r, size_t n,
                               double interval, double deadline, int *which,
                               tally_note *note);

/* In place of a sleep: charges a simulated rank under either clock, divided by its speed. */
void sim_delay(tally_comm *c, double seconds);

#endif
