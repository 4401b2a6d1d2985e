/* messenger.h — messages that are matched by group and call instead of by MPI tag. */

#ifndef TALLY_COMM_PROCESS_GROUP_MESSENGER_H
#define TALLY_COMM_PROCESS_GROUP_MESSENGER_H

#include "comm/process_group/signature.h"

enum { TALLY_MESSENGER_INLINE = 512 }; /* payload bytes that travel with the header */

/* The messages of one operation. */
typedef struct tally_transfers {
    tally_pg_signature signature;
    size_t pending; /* sends and receives that have not finished */
    int source;     /* of the last finished receive */
    int awaited;    /* the rank that it waits for in shared memory, or TALLY_ANY */
} tally_transfers;

typedef struct tally_message_list {
    struct tally_pg_message *first, **end;
} tally_message_list;

/* A messenger is not thread-safe.  All ranks are ranks of the comm. */
typedef struct tally_messenger {
    tally_comm *comm;
    tally_message_list sends, receives, arrivals; /* oldest first */
    struct tally_pg_message *incoming;            /* receives the next header */
    tally_request **requests;                     /* owned: the ones being polled */
    size_t request_capacity;
    bool *has_left;        /* owned: one per rank */
    int left_count;        /* other ranks that have left */
    bool leaving;          /* this rank has left: it discards what arrives */
    bool broken;           /* the transport failed, or memory ran out */
    bool failed_elsewhere; /* another rank found the failure */
    tally_status failure;
    char failure_text[TALLY_MESSENGER_INLINE];
} tally_messenger;

tally_status tally_messenger_open(tally_messenger *m, tally_comm *c);
void tally_messenger_close(tally_messenger *m);

/* These record a failure in m instead of returning it. */
void tally_messenger_send(tally_messenger *m, tally_transfers *t, int to,
                          tally_pg_buffer buffer);
void tally_messenger_receive(tally_messenger *m, tally_transfers *t, int from,
                             tally_pg_buffer buffer);

/* Handles all finished requests; waits for the first one until `deadline`. */
void tally_messenger_poll(tally_messenger *m, double deadline);

/* Records the first failure, and sends it to all ranks. */
void tally_messenger_fail(tally_messenger *m, tally_status status, const char *format,
                          ...) TALLY_PRINTF(3, 4);

/* Tells all ranks that no message follows, and drops the unmatched receives. */
void tally_messenger_leave(tally_messenger *m);

/* Whether all ranks have left and no message is in flight. */
bool tally_messenger_is_idle(const tally_messenger *m);

/* The bytes of the long payloads that are being sent or received. */
uint64_t tally_messenger_bytes_in_flight(const tally_messenger *m);

/* Fails with TALLY_MISMATCH if a message arrived that this rank never received.  *is_send: it
 * is not part of a collective. */
tally_status tally_messenger_check_received(const tally_messenger *m, bool *is_send);

/* A rank that t waits for, or TALLY_ANY.  *never: it has left without sending. */
int tally_messenger_awaited(const tally_messenger *m, const tally_transfers *t,
                            bool *never);

#endif
