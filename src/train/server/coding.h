/* coding.h — pushes and replies through --codec. */

#ifndef TALLY_TRAINER_SERVER_CODING_H
#define TALLY_TRAINER_SERVER_CODING_H

#include "train/server/consistency/consistency.h"
#include "train/server/job.h"

/* One rank's end of it.  Zeroed: nothing is coded. */
typedef struct tally_coding {
    bool coded;           /* false: --codec fp32, numbers travel as they are */
    tally_codec up, down; /* of pushes, of replies */
    bool undamped;        /* a = 1, whatever the bound on the distortion */
    tally_real *room;     /* owned: a slice; NULL: replies are coded in blocks */
} tally_coding;

/* Whether --codec is more than numbers as they are. */
bool tally_coding_wanted(const char *codec);

/* The compressor of the replies to pushes with this one. */
const char *tally_coding_reply_codec(const char *codec);

/* longest, slice: values of the longest piece of a push, and of a reply.  Local. */
tally_status tally_coding_open(tally_coding *c, const server_job *job, size_t longest,
                               size_t slice);
void tally_coding_close(tally_coding *c);

/* Of a server: undamped replies need no stochastic rounding, since the next one corrects their
 * error. */
void tally_coding_prefer_nearest(tally_coding *c);

/* Whether a worker keeps what its pushes leave out. */
bool tally_coding_remembers(const tally_coding *c);

/* Bytes that a piece of a push, or a reply, takes at most; the first reply of a session
 * is numbers as they are, and then what the worker is to remember. */
size_t tally_coding_push_most(const tally_coding *c, size_t count);
size_t tally_coding_reply_most(const tally_coding *c, size_t count);

/* Of a worker: v -> message, v <- v + memory / rate on the way, memory <- what is left
 * out.  memory: NULL, or of the piece, as v is. */
tally_status tally_coding_push(tally_coding *c, tally_piece piece, double rate,
                               tally_real *v, tally_real *memory, void *message,
                               size_t *bytes);

/* to <- the first `count` predicted weights.  `to` may be target.w. */
void tally_prediction_write(tally_prediction target, size_t count, tally_real *to);

/* Of a server: a message that takes `known`, the weights as the worker knows them,
 * nearer to `target`, and does so here. */
tally_status tally_coding_reply(tally_coding *c, tally_piece piece,
                                tally_prediction target, tally_real *known,
                                void *message, size_t *bytes);

/* known <- known moved by the message of a reply: the same bits on both sides.  The codec alone
 * cannot decode that message, which may consist of blocks. */
tally_status tally_coding_follow(tally_coding *c, tally_piece piece,
                                 const void *message, size_t bytes, tally_real *known);

/* The values of such a block; 0: a reply is one message. */
size_t tally_coding_reply_block(const tally_coding *c);

/* The fraction of a decoded reply of `count` values by which `known` moves. */
tally_real tally_coding_reply_share(const tally_coding *c, size_t count);

#endif
