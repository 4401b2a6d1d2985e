/* rates.h — the modeled time of a rank's work, for the simulator's default clock and for predictions.
 * Local. */

#ifndef TALLY_PLAN_COST_RATES_H
#define TALLY_PLAN_COST_RATES_H

#include "tally/run.h"

#include "train/common/cost.h"

/* Zero: times are measured instead. */
typedef struct rank_rates {
    double products; /* FLOP/s of large matrix products */
    double memory;   /* bytes per second */
} rank_rates;

/* Those of so many typical cores, which share a memory of that bandwidth. */
rank_rates rates_of_threads(size_t threads, double max_memory);

/* Whether these options select the simulator and its modeled clock. */
bool rates_are_modeled(const tally_config *o);

/* Reading and writing so many weights, and an update of AdamW. */
double rates_pass_seconds(const rank_rates *r, size_t weights);
double rates_update_seconds(const rank_rates *r, size_t weights);

/* The costs of a GPU that takes these seconds for a pass over the weights, and to copy them to the host. */
cost_gpu rates_of_gpu(double pass, double copy);

/* Encoding and decoding them in an exchange; without one, at either end of a push and its reply. */
double rates_coding_seconds(const rank_rates *r, const char *exchange,
                            const char *codec, size_t weights);

#endif
