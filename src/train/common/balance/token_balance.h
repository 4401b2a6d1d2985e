/* token_balance.h — divides the texts of a global batch so that ranks get similar numbers of tokens. */

#ifndef TALLY_TRAIN_COMMON_BALANCE_TOKEN_BALANCE_H
#define TALLY_TRAIN_COMMON_BALANCE_TOKEN_BALANCE_H

#include "base/allocation.h"
#include "train/common/balance/batch_shares.h"

typedef struct token_balance {
    /* Set before open; borrowed. */
    const tally_source *source;
    const tally_sampler *sampler; /* without a partition */
    const batch_shares *shares;   /* NULL: equal ones */
    int replica;

    tally_span group;         /* the replicas among which texts move */
    uint64_t *rows;           /* of the group in a step */
    struct sized_text *texts; /* likewise */
    uint32_t *lengths;        /* of each labeled text; 0: not read yet */
    tally_real *padded;       /* workspace for one such text */
} token_balance;

/* Whether the samples of a source differ in their number of tokens. */
bool token_balance_suits(const tally_source *source);

/* max_share: the most samples that a replica has in a step; with shares, that all have.
 * Local, as is all here. */
tally_status token_balance_open(token_balance *b, uint64_t max_share,
                                tally_arena *memory);

/* rows <- this replica's texts in a step: as many as it has without balancing. */
void token_balance_rows(token_balance *b, uint64_t step, uint64_t *rows);

#endif
