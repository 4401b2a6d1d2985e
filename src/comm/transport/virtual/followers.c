/* followers.c — lets the first rank of a process, the leader, sum for all its ranks. */

#include "comm/transport/virtual/followers.h"

#include "comm/transport/virtual/hosted.h"

static tally_host_process *process_of(const tally_sum *s)
{
    return tally_hosted_rank(s->task.comm)->process;
}

/* An empty message within a process completes when it is sent. */
static tally_status notify(tally_sum *s, int to)
{
    tally_request r;

    return tally_raw_isend(s->task.comm, to, s->tag + 1, NULL, 0, &r);
}

tally_status tally_follower_advance(tally_sum *s)
{
    const int leader = process_of(s)->first_rank;
    bool done;

    if (s->phase < 0) {
        s->phase = 0;
        TALLY_TRY(tally_irecv(s->task.comm, leader, s->tag + 1, s->v,
                              s->n * sizeof *s->v, s->requests));
        TALLY_TRY(notify(s, leader));
    }
    TALLY_TRY(tally_test(s->task.comm, s->requests, &done, NULL));
    s->task.done = done;
    return TALLY_OK;
}

tally_status tally_followers_await(tally_sum *s, int *joined, tally_request *r)
{
    const int count = process_of(s)->rank_count;
    tally_comm *c = s->task.comm;

    while (*joined < count) {
        bool done;

        TALLY_TRY(tally_test(c, r, &done, NULL));
        if (!done || ++*joined == count) break;
        TALLY_TRY(tally_irecv(c, c->rank + *joined, s->tag + 1, NULL, 0, r));
    }
    return TALLY_OK;
}

static tally_status find_vectors(tally_sum *s, tally_real **vectors)
{
    const tally_host_process *proc = process_of(s);

    vectors[0] = s->v;
    for (int i = 1; i < proc->rank_count; i++) {
        const tally_letter *receive = tally_mailbox_posted(
            &proc->ranks[i].mailbox, 0, proc->first_rank, s->tag + 1);

        if (!receive)
            return TALLY_FAIL(ABORTED, "rank %d has abandoned an all-reduce",
                              proc->first_rank + i);
        if (receive->bytes != s->n * sizeof *s->v)
            return TALLY_FAIL(MISMATCH, "rank %d sums %zu values, rank %d sums %zu",
                              proc->first_rank, s->n, proc->first_rank + i,
                              receive->bytes / sizeof *s->v);
        vectors[i] = receive->room;
    }
    return TALLY_OK;
}

tally_status tally_followers_lock(tally_sum *s, tally_real **vectors)
{
    pthread_mutex_lock(&process_of(s)->lock);
    const tally_status status = find_vectors(s, vectors);

    if (status) tally_followers_unlock(s);
    return status;
}

void tally_followers_unlock(const tally_sum *s)
{
    pthread_mutex_unlock(&process_of(s)->lock);
}

tally_status tally_followers_release(tally_sum *s)
{
    for (int i = 1; i < process_of(s)->rank_count; i++)
        TALLY_TRY(notify(s, s->task.comm->rank + i));
    return TALLY_OK;
}
