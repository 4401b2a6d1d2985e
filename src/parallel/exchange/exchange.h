/* exchange.h — the tables of the built-in exchanges. */

#ifndef TALLY_EXCHANGE_EXCHANGE_H
#define TALLY_EXCHANGE_EXCHANGE_H

#include "tally/exchange.h"

#include "comm/collective/sum.h"
#include "parallel/rows/reduce.h"

#define EXCHANGE(name) extern const tally_exchange_ops tally_exchange_##name;
#include "parallel/exchange/list.def"
#undef EXCHANGE

/* The second half of tally_exchange_open, also for a table that is no member of the family.
 * x has its comm, layout, plan and options. */
tally_status tally_exchange_open_with(tally_exchange *x, const tally_exchange_ops *ops);

/* Opens an all-reduce of `count` values on the exchange's channel, and notes in
 * x->certainty if its bytes can only be modelled.  Collective. */
tally_status tally_exchange_open_sum(tally_exchange *x, tally_sum *sum, size_t number,
                                     tally_sum_choice choice, size_t count);

/* From now on, the default all-reduce between hosts sends only the nonzero rows of the first tensor.
 * All buckets must then start before any is finished.  Other exchanges ignore it.  Local. */
tally_status tally_exchange_send_used_rows(tally_exchange *x);

/* For an exchange of the dense layers of `model`: adds the table's error feedback to its state, if
 * it has any.  Local. */
tally_status tally_exchange_keep_table_state(tally_exchange *x,
                                             const tally_layout *model);

/* How the rows of that table are compressed.  For a cost, x needs only ops, options and codec. */
row_compression tally_exchange_row_compression(const tally_exchange *x);

/* Whether the rows of a table can be sent beside the exchange of that spec. */
bool tally_exchange_suits_rows(const char *spec);

/* The voting weights of the ranks; NULL unless x is a vote. */
const tally_sizes *tally_vote_weights(const tally_exchange *x);

/* Whether x is a vote on anything but the signs of each rank's vector. */
bool tally_vote_is_adapted(const tally_exchange *x);

/* The first so many coordinates are a table on whose nonzero rows x votes; 0 for other exchanges. */
size_t tally_vote_row_values(const tally_exchange *x);

/* The bits per coordinate with these options of exchange vote, as the mean of ballot and result. */
double tally_vote_bits(const void *chosen);

void tally_entry_add(tally_entry *e, const tally_entry *more);

/* Numbers in each of the two sums of exchange powersgd with factors of `rank` columns.
 */
void tally_powersgd_lengths(const tally_layout *layout, size_t rank, size_t *p,
                            size_t *q);

/* Returns TALLY_OPTION unless the options of exchange vote suit this number of ranks. */
tally_status tally_vote_check_ranks(const void *chosen, size_t ranks);

/* Returns TALLY_OPTION when the exchange, or the aggregate that it uses, refuses this
 * number of ranks.  Local. */
tally_status tally_exchange_check_ranks(const char *spec, const char *aggregate,
                                        size_t ranks);

#endif
