/* exchange.h — the tables of the built-in exchanges. */

#ifndef TALLY_EXCHANGE_EXCHANGE_H
#define TALLY_EXCHANGE_EXCHANGE_H

#include "tally/exchange.h"

#include "base/family.h"
#include "comm/collective/sum.h"
#include "kernels/device/kernels.h"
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

/* Whether x gives a result other than zero to coordinates that are zero on all ranks, without being told to. */
bool exchange_fills_zeros(const tally_exchange *x);

/* Whether x is a vote whose options give zeros no fixed sign. */
bool vote_leaves_zeros_open(const tally_exchange *x);

/* The voting weights of the ranks; NULL unless x is a vote. */
const tally_sizes *tally_vote_weights(const tally_exchange *x);

/* Whether x is a vote on anything but the signs of each rank's vector. */
bool tally_vote_is_adapted(const tally_exchange *x);

/* Whether x is a vote in which each rank casts its own ballot on all coordinates.  A caller may then pack
 * it into memory of its own, with the state and the constants that tally_vote_feedback returns. */
bool tally_vote_takes_ballots(const tally_exchange *x);
sign_feedback_arguments tally_vote_feedback(const tally_exchange *x, uint64_t step);

/* What a verdict stands for over time, in mean magnitudes of a rank's values; 1 without error feedback. */
double tally_vote_gain(const tally_exchange *x);

/* The first so many coordinates are a table on whose nonzero rows x votes; 0 for other exchanges. */
size_t tally_vote_row_values(const tally_exchange *x);

/* The bits per coordinate with these options of exchange vote, as the mean of ballot and result. */
double tally_vote_bits(const void *chosen, int voters);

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

/* spec: "vote:tie=coin".  x: zeroed, but for codec, aggregate, the two flags and tamper. The
 * plan must tile [0, layout->length); every span but the last ends on a multiple of 64.
 * Collective. */
tally_status tally_exchange_open(tally_exchange *x, const char *spec, tally_comm *comm,
                                 const tally_layout *layout, const tally_span *plan,
                                 size_t plan_count, uint64_t seed);
void tally_exchange_close(tally_exchange *x);

/* Whether it wants the whole vector as one span: by itself, or for its aggregate. */
tally_status tally_exchange_is_whole(const char *spec, const char *aggregate,
                                     bool *whole);

/* ops->room, or NULL where there is none.  Collective. */
tally_status tally_exchange_room(tally_exchange *x, tally_real **v);

/* ops->part, or all that is left where there is none; agreed: in, what finish gave. */
tally_span tally_exchange_part(const tally_exchange *x, size_t k, tally_span left,
                               tally_view *agreed);

/* Bytes this rank sends at a step for the whole plan, as wire says. */
uint64_t tally_exchange_wire(const tally_exchange *x, uint64_t step);

/* This rank's ledger, when all that was exchanged since open were steps [from, to), of
 * which from < settled stands for all below it.  *ledger is closed by the caller, also
 * after TALLY_MEMORY.  Local. */
tally_status tally_exchange_ledger(const tally_exchange *x, uint64_t from, uint64_t to,
                                   tally_ledger *ledger);

/* "exact", "modelled", "at most". */
const char *tally_certainty_name(tally_certainty certainty);

/* Rank 0's becomes the sum over ranks.  Collective. */
tally_status tally_ledger_gather(tally_ledger *ledger, tally_comm *c);

#endif
