/* message.c — a message between two stages, which travels while both compute. */

#include "train/pipeline/message.h"

#include "comm/comm.h"

static tally_status advance(tally_task *t)
{
    return tally_test(t->comm, t->requests, &t->done, NULL);
}

static tally_status start(pipeline_message *m, tally_comm *c, const char *what)
{
    m->task = (tally_task){.comm = c,
                           .advance = advance,
                           .requests = &m->request,
                           .request_count = 1,
                           .what = what,
                           .unit = "bytes",
                           .tag = m->request.tag,
                           .amount = m->request.bytes,
                           .of_some = true};
    return tally_task_start(&m->task);
}

tally_status pipeline_message_send(pipeline_message *m, tally_comm *c, int to, int tag,
                                   const void *p, size_t bytes)
{
    TALLY_TRY(tally_isend(c, to, tag, p, bytes, &m->request));
    return start(m, c, "send of");
}

/* A receive is posted long before it is needed, so the watchdog is not told of it. */
tally_status pipeline_message_receive(pipeline_message *m, tally_comm *c, int from,
                                      int tag, void *p, size_t most)
{
    TALLY_TRY(tally_irecv(c, from, tag, p, most, &m->request));
    return start(m, c, NULL);
}

tally_status pipeline_message_wait(pipeline_message *m)
{
    return m->task.comm ? tally_task_wait(&m->task) : TALLY_OK;
}

void pipeline_message_close(pipeline_message *m)
{
    tally_task_drop(&m->task);
    *m = (pipeline_message){0};
}
