/* usage.c — the bytes by purpose and link, against arithmetic. */

#include "comm/usage.h"

#include "comm/comm.h"
#include "support/expect.h"

enum { RANKS = 4 };

typedef struct sending {
    tally_channel channel;
    comm_purpose activity, purpose;
} sending;

/* Each rank sends 10^r bytes to rank r, itself included. */
static tally_status send_to_all(tally_comm *c, tally_channel channel)
{
    static const char sent[1000];
    char received[RANKS][sizeof sent];
    tally_request requests[2 * RANKS] = {0};
    const int tag = TALLY_TAG(channel, 0);
    size_t bytes = 1;

    for (int r = 0; r < RANKS; r++, bytes *= 10) {
        TALLY_TRY(tally_irecv(c, r, tag, received[r], sizeof sent, &requests[r]));
        TALLY_TRY(tally_isend(c, r, tag, sent, bytes, &requests[RANKS + r]));
    }
    for (int i = 0; i < 2 * RANKS; i++)
        TALLY_TRY(tally_wait(c, &requests[i], NULL));
    return TALLY_OK;
}

static tally_status count_bytes(tally_comm *c, void *context)
{
    static const uint64_t to_others[] = {1110, 1101, 1011, 111},
                          to_other_host[] = {1100, 1100, 11, 11};
    const sending *s = context;

    TALLY_TRY(comm_usage_open(c));
    comm_usage_switch(c, s->activity);
    TALLY_TRY(send_to_all(c, s->channel));
    const comm_bytes bytes = comm_usage_read(c).bytes;

    comm_usage_close(c);
    for (comm_purpose p = 0; p < COMM_PURPOSES; p++) {
        cr_expect(eq(u64, bytes.sent[p], p == s->purpose ? to_others[c->rank] : 0));
        cr_expect(eq(u64, bytes.away[p], p == s->purpose ? to_other_host[c->rank] : 0));
    }
    cr_expect(eq(u64, bytes.modeled, 0));
    return TALLY_OK;
}

Test(usage, bytes_count_by_purpose_and_host_and_not_within_a_rank)
{
    sending cases[] = {
        {TALLY_EXCHANGE, COMM_GRADIENTS,   COMM_GRADIENTS  },
        {TALLY_EXCHANGE, COMM_EVALUATION,  COMM_GRADIENTS  },
        {TALLY_MIX,      COMM_CHECKPOINTS, COMM_GRADIENTS  },
        {TALLY_CONTROL,  COMM_GRADIENTS,   COMM_CONTROL    },
        {TALLY_CONTROL,  COMM_EVALUATION,  COMM_EVALUATION },
        {TALLY_STATE,    COMM_GRADIENTS,   COMM_SETUP      },
        {TALLY_STATE,    COMM_CHECKPOINTS, COMM_CHECKPOINTS},
    };

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        expect_ok(tally_launch("sim:ranks=4,node=2", count_bytes, &cases[i]));
}
