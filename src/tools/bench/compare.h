/* compare.h — what `tally bench train --compare` names: strategies with options.
 *
 *     allreduce,vote:rate=1e-3,rule.beta=0.95,allreduce:exchange=gather,codec=bf16
 *     three: a key=value goes on with the strategy before it */

#ifndef TALLY_CLI_BENCH_COMPARE_H
#define TALLY_CLI_BENCH_COMPARE_H

#include "tally/run.h"

#include "plan/request/settings.h"

enum { BENCH_ENTRY_MOST = 256 };

/* entry <- the first of *list, which moves on; *entry is 0 when there is none left.
 * Returns TALLY_OPTION when it is too long. */
tally_status bench_compare_next(const char **list, char entry[BENCH_ENTRY_MOST]);

/* The value of the entry's key `name`, or else the entry itself. */
const char *bench_compare_name(const char *entry, char name[BENCH_ENTRY_MOST]);

/* The strategy, compressor or aggregation rule of an entry, then its options, as on the command line.  Returns
 * TALLY_OPTION. */
tally_status bench_compare_set(settings *request, const char *entry);

/* Returns TALLY_OPTION unless the value of --baseline is one entry. */
tally_status bench_compare_check_baseline(const char *text);

#endif
