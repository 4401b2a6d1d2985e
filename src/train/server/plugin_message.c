/* plugin_message.c — the state of a worker's plug-in on its way to server 0. */

#include "train/server/plugin_message.h"

#include "train/server/protocol.h"

#include <stdlib.h>

enum { LENGTH, STATE };

tally_status plugin_message_receive(plugin_message *m, const server_job *job, int from)
{
    if (m->next == &m->requests[STATE]) {
        m->next = NULL;
        return TALLY_OK;
    }
    if (!m->next) {
        m->next = &m->requests[LENGTH];
        return tally_server_receive(job, from, TAG_PLUGIN, &m->length, sizeof m->length,
                                    m->next);
    }
    m->next = &m->requests[STATE];
    TALLY_TRY(plugin_buffer_set(&m->state, NULL, m->length));
    return tally_server_receive(job, from, TAG_PLUGIN, m->state.at, m->length, m->next);
}

tally_status plugin_message_wait(plugin_message *m, const server_job *job, int peer)
{
    for (tally_request *r = m->requests; r <= &m->requests[STATE]; r++) {
        TALLY_TRY(tally_wait_while_alive(job->comm, r, job->patience));
        if (r->active) break;
        if (r == m->next) TALLY_TRY(plugin_message_receive(m, job, peer));
    }
    return TALLY_OK;
}

tally_status plugin_message_send(plugin_message *m, const server_job *job,
                                 const void *owner)
{
    TALLY_TRY(plugin_message_wait(m, job, 0));
    if (m->requests[STATE].active) return TALLY_OK; /* the server is lost */
    TALLY_TRY(plugin_state_export(owner, &m->state));
    m->length = m->state.bytes;
    TALLY_TRY(tally_server_send(job, 0, TAG_PLUGIN, &m->length, sizeof m->length,
                                &m->requests[LENGTH]));
    return tally_server_send(job, 0, TAG_PLUGIN, m->state.at, m->length,
                             &m->requests[STATE]);
}

void plugin_message_close(plugin_message *m, tally_comm *c)
{
    tally_abandon(c, &m->requests[LENGTH]);
    tally_abandon(c, &m->requests[STATE]);
    free(m->state.at);
    *m = (plugin_message){0};
}
