/* serve.h — what the files of a server's messages share.
 *
 *     serve.c      the loop: waits for what comes first
 *     replies.c    what workers are sent, and when
 *     fair_share.c limits the share of fast workers
 *     receive.c    the messages of a push
 *     push.c       a complete push, from validation to the reply
 *     wire.c       room for messages, and letting go of them
 *     steps.c      reports the steps that are done, and ends the run
 *     reporting.c  serves during such a report
 *     ending.c     ends the workers
 *     failure_detection.c   who is silent, and who speaks again
 *     faults.c     which pushes are refused
 *     replay.c     a recording of arrivals in place of the clock
 *     resume.c     which batches a checkpoint has yet to train on
 *     snapshot.c   the weights as they are, for evaluation and checkpoints */

#ifndef TALLY_TRAINER_SERVER_SERVE_H
#define TALLY_TRAINER_SERVER_SERVE_H

#include "train/server/store/service.h"

/* Notes of one kind, from server 0 to the other servers. */
typedef struct server_notes {
    int number; /* of the tag */
    size_t bytes;
    tally_request in, *out; /* out: owned, one per server */
    unsigned char *sent;    /* owned: a copy for each server */
    void *received;
} server_notes;

struct tally_wire {
    tally_request **watched; /* owned: room for tally_store_watch_most, and one more */
    size_t *whose;           /* owned: beside it; a worker, STEP or LOSS */
    tally_request *slices;   /* owned: two for each server, of snapshot.c */
    server_notes steps, losses;
    step_note step; /* as received */
    loss_note loss;
    bool step_due;
};

/* ---- serve.c ---- */

/* Takes what comes first before the deadline or the next check; *any: something did. */
tally_status tally_store_wait(tally_store *s, double deadline, bool *any);

/* ---- replies.c ---- */

/* After a change of state: whoever waits and may start does, in the order of the workers. */
tally_status tally_store_answer(tally_store *s);

/* ---- fair_share.c ---- */

/* The fewest batches that a worker which is not lost has been assigned. */
uint64_t fair_share_fewest_batches(const tally_store *s);

/* Whether p has to wait until the others have started more batches of their shards. */
bool fair_share_is_ahead(const tally_store *s, const tally_client *p);

/* Accounts for p's push, before its statistics are updated. */
void fair_share_count(tally_store *s, tally_client *p, bool is_valid);

/* Whether p has to wait for the pushes of others. */
bool fair_share_is_exceeded(const tally_client *p);

/* Lets all workers start if no such push is expected.  Returns whether one had to wait. */
bool fair_share_release(tally_store *s);

/* ---- What follows changes the state, and says so in s->changed ---- */

/* ---- parts.c: on server 0, if tally_server_deals_parts ---- */

/* Each part continues after the `batches` of its worker. */
tally_status tally_store_open_parts(tally_store *s);
bool tally_store_deal_part(tally_store *s, tally_client *p);

/* Keeps the batches of tickets that were given back, for the worker that gets them. */
void tally_store_return_batches(tally_store *s, const tally_reply *assigned);

/* steps[m] <- the batches of part m that are done, for the first `count` parts. */
void tally_store_list_part_steps(const tally_store *s, uint64_t *steps, size_t count);

/* Sets each worker's `batches` to the mean of those of `count` parts that its own overlaps. */
void tally_store_divide_part_steps(tally_store *s, const uint64_t *steps, size_t count);

/* ---- receive.c ---- */

/* Posts the receives for the push that answers p's oldest assignment. */
tally_status tally_store_expect_push(tally_store *s, tally_client *p);

/* The receive for the next message of p's push. */
tally_request *tally_client_next_receive(tally_client *p);

/* That message has arrived.  The last one sets p->ready. */
tally_status tally_store_receive(tally_store *s, tally_client *p, size_t bytes);

/* p->inbox <- p's whole push, if it is compressed. */
tally_status tally_store_decode_push(tally_store *s, tally_client *p);

/* ---- push.c ---- */

/* p's whole push is there: takes it in or refuses it.  in_flight: if above 1, p may hold so
 * many batches from here on. */
tally_status tally_store_take_push(tally_store *s, tally_client *p, uint32_t in_flight);

/* ---- wire.c ---- */

tally_status tally_store_open_wire(tally_store *s);
void tally_store_hang_up(tally_store *s); /* abandons all messages */

/* Server 0 sends the note to each other server, once the last one has left; those post a receive. */
tally_status tally_store_tell_servers(tally_store *s, server_notes *n,
                                      const void *note);
tally_status tally_store_expect_note(tally_store *s, server_notes *n);

/* ---- ending.c ---- */

/* Leaves RUNNING although tickets are left. */
void tally_store_interrupt(tally_store *s);

/* Leaves RUNNING if all tickets are settled, and on server 0 DRAINING if no worker works. */
tally_status tally_store_end_workers(tally_store *s);

/* Returns any status but TALLY_DIVERGED, for which it asks to stop the run. */
tally_status tally_store_note_divergence(tally_store *s, tally_status status);

/* ---- steps.c ---- */

/* Server 0 reports the steps that are done, and ends the run; the others follow its notes. */
tally_status tally_store_report(tally_store *s);

/* ---- failure_detection.c ---- */

/* Takes the first that was silent for longer than --patience for lost. */
tally_status tally_store_look_for_silence(tally_store *s);

/* p has spoken: it is there, perhaps again. */
tally_status tally_store_heard(tally_store *s, tally_client *p);

/* The other servers act on the loss_note that has arrived. */
tally_status tally_store_follow_loss(tally_store *s);

/* p is lost, or there again: counts, tells the other servers, and a person. */
tally_status tally_store_give_up(tally_store *s, tally_client *p);
tally_status tally_store_take_back(tally_store *s, tally_client *p);

/* ---- faults.c ---- */

/* What is wrong with p's push; NULL: nothing. */
const char *tally_store_find_fault(const tally_store *s, const tally_client *p);

/* The weights stay as they are; the rows count as done, for another try at them would
 * go as this one did.  Gathered gradients count it as zero. */
tally_status tally_store_refuse(tally_store *s, tally_client *p, const char *fault);

/* Before the last checkpoint, which a resume would take for a finished or healthy run. */
tally_status tally_store_check_divergence(const tally_store *s, uint64_t done);

/* ---- replay.c ---- */

/* All of a recording that may happen now: a push must have come in first. */
tally_status tally_store_replay(tally_store *s);

/* ---- resume.c ---- */

/* To and from the trainer's state.  The first is collective over the servers. */
tally_status tally_store_save_progress(tally_store *s);
tally_status tally_store_restore_progress(tally_store *s);

/* ---- recall.c: the memories of codecs, in checkpoints ---- */

/* Whether this rank keeps any; sizes their slots, which are the first of the state. */
bool tally_recall_is_wanted(const server_job *job);
tally_status tally_recall_open(const server_job *job, tally_state *state);

/* Writes them to the trainer's state. */
void tally_recall_keep(tally_store *s);

/* Whether the checkpoint that this run goes on from knows p: then `sent` and p->left
 * are as they were.  *answered: `sent` is newer than p's last push. */
bool tally_recall_load(tally_store *s, tally_client *p, bool *answered);

/* Whether p is to say with the push of this ticket what its pushes left out; posts the
 * receive; has `bytes` of it. */
bool tally_recall_is_due(const tally_store *s, tally_turn turn);
tally_status tally_recall_expect(tally_store *s, tally_client *p);
void tally_recall_take(tally_store *s, tally_client *p, size_t bytes);

/* Whether workers are to send it with the end of a stopped run; and waits for it from those
 * that are alive, if s->awaits_state. */
bool tally_recall_asks_at_the_end(const tally_store *s);
tally_status tally_recall_collect(tally_store *s);

/* ---- buffers.c ---- */

tally_status tally_store_open_buffers(tally_store *s);

/* Takes in those of a push that counts: alone; or as a part of a step, whose parts are
 * averaged when it is done. */
void tally_store_move_buffers(tally_store *s, tally_client *p);
void tally_store_gather_buffers(tally_store *s, const tally_client *p, size_t part);
void tally_store_average_buffers(tally_store *s);

/* Sends p the buffers with a reply; posts the receive for those of its next push; has
 * `bytes` of them. */
tally_status tally_store_send_buffers(tally_store *s, const tally_client *p,
                                      tally_assignment *a);
tally_status tally_store_expect_buffers(tally_store *s, tally_client *p);
void tally_store_take_buffers(tally_store *s, tally_client *p, size_t bytes);
bool tally_store_buffers_are_finite(const tally_store *s, const tally_client *p);

/* The objective's buffers <- those of server 0.  Collective over the holders. */
tally_status tally_store_publish_buffers(tally_store *s);

#endif
