/* mux.h — messages between processes that each run several ranks. */

#ifndef TALLY_COMM_TRANSPORT_VIRTUAL_MUX_H
#define TALLY_COMM_TRANSPORT_VIRTUAL_MUX_H

#include "comm/comm.h"
#include "comm/transport/mailbox.h"

#include <pthread.h>

enum {
    TALLY_MUX_EAGER_BYTES = 3072, /* bytes that travel with their address */
    TALLY_MUX_TAGS = 16384
};

/* Whom a message is for, and how long it is. */
typedef struct tally_envelope {
    int32_t to;      /* rank of the job */
    int32_t context; /* of which comm */
    int32_t from;    /* rank of that comm */
    int32_t tag;
    int32_t ticket; /* the tag of the message that has its bytes; 0: they follow here */
    uint64_t bytes;
} tally_envelope;

typedef struct tally_transfer tally_transfer;

typedef struct tally_mux {
    pthread_mutex_t
        *lock; /* borrowed: the caller holds it in all calls but open, close */
    tally_transfer *asked, *last;  /* what is to be sent or fetched, oldest first */
    tally_transfer *spare, *roomy; /* those that have room for long bytes */
    tally_transfer *lasting;       /* whose rooms ranks have asked for */
    int ticket;                    /* the last one */
    /* Processes may be lost: long messages are copied too, for nobody knows when one to or
     * from a lost process is done with its memory; and those of each epoch, which ends with
     * a loss, have tags of their own. */
    bool guarded;
    int epoch;
    tally_status (*deliver)(void *context, const tally_envelope *to, int process,
                            const void *data);
    void (*settle)(void *context, tally_letter *letter);
    void *context;

    pthread_mutex_t turn; /* whoever has it calls the comm below, and guards the rest */
    tally_comm *below; /* borrowed: one rank a process; of one rank nothing is sent */
    tally_transfer *under_way, *coming;
    tally_request **watched;
    size_t watched_room;
} tally_mux;

/* Set lock, guarded, epoch, deliver, settle and context before.  alone: nobody is there. */
tally_status tally_mux_open(tally_mux *w, tally_comm *below, bool alone);
void tally_mux_close(tally_mux *w);

/* The tags of an epoch are from here on; those from TALLY_MUX_TAGS on are not the
 * wire's. */
static inline int tally_mux_tag(int epoch, int number)
{
    return epoch * 2 * TALLY_MUX_TAGS + number;
}

/* TALLY_UNSUPPORTED if the tags of that epoch exceed max_tag.  Tags of earlier epochs
 * cannot be used again: their messages may still arrive. */
tally_status tally_mux_check_tags(int epoch, int max_tag);

/* Short messages are copied; `letter` is settled when a long one has left.  *copied: no
 * letter is needed.  It leaves with the next tally_mux_flush. */
tally_status tally_mux_send(tally_mux *w, int process, tally_envelope to,
                            const void *data, tally_letter *letter, bool *copied);

/* Fetches the bytes of a long message; `letter` is settled when they are there. */
tally_status tally_mux_fetch(tally_mux *w, int process, int ticket, void *to,
                             size_t bytes, tally_letter *letter);

/* Memory that stays as long as a message may use it, so that a guarded wire copies none from
 * it or to it; NULL: there is none.  Whoever gives it back has forgotten its letters. */
void *tally_mux_allocate(tally_mux *w, size_t bytes);
void tally_mux_free(tally_mux *w, void *room);

/* Nobody wants to know of that letter any more, and its memory may go. */
void tally_mux_cancel(tally_mux *w, const tally_letter *letter);

/* Begins what was asked for; another rank that is at it does so for us. */
tally_status tally_mux_flush(tally_mux *w);

/* The same, then delivers one message or settles one, if there is any until `deadline`. */
tally_status tally_mux_poll(tally_mux *w, double deadline);

#endif
