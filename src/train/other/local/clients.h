/* clients.h — the clients of a federated round, their steps and their ranks. */

#ifndef TALLY_TRAIN_OTHER_LOCAL_CLIENTS_H
#define TALLY_TRAIN_OTHER_LOCAL_CLIENTS_H

#include "tally/mix.h"
#include "tally/source.h"

#include "base/allocation.h"

/* Ranks are clients themselves; or they are `hosted`, and ranks work for one after the other. */
typedef struct mix_clients {
    uint64_t count, some; /* of them; that a round draws */
    uint64_t every,
        passes; /* steps of a turn; local epochs that end it earlier, or 0 */
    bool hosted;
    bool even; /* shares are as if all clients had taken as many steps */
    int rank, ranks;
    uint64_t seed;
    const tally_sampler *sampler; /* borrowed; NULL: no data */
    /* Totals over the selected clients of a round: samples, and samples times steps. */
    uint64_t round, length; /* length 0: of none yet */
    double rows, work;
    int64_t now;     /* the current client of this rank, or -1 */
    int64_t *roster; /* this rank's client in each turn, or -1 */
    double all_rows; /* of all clients */
} mix_clients;

/* All but the last five members are set.  Local, as are the others. */
tally_status mix_clients_open(mix_clients *c, tally_arena *arena);

/* Steps of a whole round: a turn for each client that a rank works for. */
uint64_t mix_clients_round(const mix_clients *c);

/* This rank's client in a step (from 1), whose samples it uses from now on; or -1. */
int64_t mix_clients_turn(mix_clients *c, uint64_t step);

/* What a client's x - w counts in a round of `length` steps, which may be the run's last. */
double mix_clients_share(mix_clients *c, uint64_t round, uint64_t length,
                         int64_t client);

/* By how much the shares of clients that have finished grow when a round is cut to `length`
 * steps, and later clients do not work. */
double mix_clients_growth(mix_clients *c, uint64_t round, uint64_t length);

/* A client's fraction of the samples of all clients, selected or not. */
double mix_clients_part(const mix_clients *c, uint64_t client);

#endif
