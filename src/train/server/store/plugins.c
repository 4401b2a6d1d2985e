/* plugins.c — the state of a plug-in compressor in the servers' checkpoints.
 *
 * Workers send theirs to server 0 when they would send their error feedback (recall.c).  A state
 * that is older than its worker's last push is reset.  If decoders track their senders, all state is
 * reset then, since both sides must have seen the same messages. */

#include "train/server/store/plugins.h"

#include "base/declaration.h"
#include "comm/collective/blocking.h"

#include <stdio.h>
#include <string.h>

enum { SUMMARY = -2, SERVER = -1 }; /* records besides those of the workers */

typedef struct summary {
    uint64_t servers, workers, stale_workers;
    /* pushes_hash: that of the number that this server has decoded of each worker. */
    uint64_t pushes_hash;
} summary;

static tally_status find_record(const server_job *job, int m, plugin_result **record)
{
    char role[24];

    snprintf(role, sizeof role, "worker %d", m);
    return plugin_record(job->plugin_owner,
                         m == SUMMARY  ? "summary"
                         : m == SERVER ? "server"
                                       : role,
                         record);
}

static int count_worker_records(const server_job *job)
{
    return job->comm->rank == 0 ? job->workers : 0;
}

tally_status server_plugins_open(const server_job *job)
{
    plugin_result *record;

    if (!job->plugin_owner || job->comm->rank >= job->servers) return TALLY_OK;
    for (int m = SUMMARY; m < count_worker_records(job); m++)
        TALLY_TRY(find_record(job, m, &record));
    return TALLY_OK;
}

tally_status server_plugins_save(tally_store *s)
{
    const server_job *job = s->job;
    summary own = {(uint64_t)job->servers, (uint64_t)job->workers};
    plugin_result *record;

    if (!job->plugin_owner) return TALLY_OK;
    for (int m = 0; m < s->count; m++)
        own.pushes_hash = own.pushes_hash * 1000003 + s->clients[m].received;
    for (int m = 0; m < count_worker_records(job); m++) {
        const tally_client *p = &s->clients[m];
        const bool is_current = p->plugin_pushes == p->received;

        own.stale_workers += !is_current;
        TALLY_TRY(find_record(job, m, &record));
        TALLY_TRY(plugin_buffer_set(record, p->plugin.state.at,
                                    is_current ? p->plugin.state.bytes : 0));
    }
    TALLY_TRY(find_record(job, SERVER, &record));
    TALLY_TRY(plugin_state_export(&s->coding, record));
    TALLY_TRY(find_record(job, SUMMARY, &record));
    return plugin_buffer_set(record, &own, sizeof own);
}

static tally_status check_summaries(const server_job *job, bool *is_usable,
                                    bool *is_reset)
{
    const bool is_coupled =
        tally_spec_provides(&tally_codec_family, job->codec, "per_sender_messages");
    TALLY_SCOPED summary *all = NULL;
    plugin_result *record = NULL;
    summary own = {0};

    if (job->comm->rank < job->servers) TALLY_TRY(find_record(job, SUMMARY, &record));
    if (record && record->bytes == sizeof own) memcpy(&own, record->at, sizeof own);
    TALLY_TRY(tally_gather_new(job->comm, &own, sizeof own, &all));
    *is_usable = true;
    for (const summary *x = all; x < all + job->servers; x++)
        if (x->servers != (uint64_t)job->servers ||
            x->workers != (uint64_t)job->workers ||
            (is_coupled && (x->stale_workers || x->pushes_hash != all->pushes_hash)))
            *is_usable = false;
    *is_reset = !*is_usable || all->stale_workers;
    return TALLY_OK;
}

static tally_status scatter(tally_store *s, plugin_result *own)
{
    const server_job *job = s->job;
    tally_comm *c = job->comm;
    plugin_result *record;
    size_t bytes;

    for (int m = 0; m < count_worker_records(job); m++) {
        tally_client *p = &s->clients[m];

        TALLY_TRY(find_record(job, m, &record));
        TALLY_TRY(plugin_buffer_set(&p->plugin.state, record->at, record->bytes));
        if (p->rank == 0) {
            TALLY_TRY(plugin_buffer_set(own, record->at, record->bytes));
            continue;
        }
        TALLY_TRY(
            tally_send(c, p->rank, PLUGIN_RESTORE_TAG, &record->bytes, sizeof bytes));
        TALLY_TRY(tally_send(c, p->rank, PLUGIN_RESTORE_TAG, p->plugin.state.at,
                             record->bytes));
    }
    if (c->rank == 0 || c->rank < c->size - job->workers) return TALLY_OK;
    TALLY_TRY(tally_receive(c, 0, PLUGIN_RESTORE_TAG, &bytes, sizeof bytes));
    TALLY_TRY(plugin_buffer_set(own, NULL, bytes));
    return tally_receive(c, 0, PLUGIN_RESTORE_TAG, own->at, bytes);
}

tally_status server_plugins_restore(tally_store *s, plugin_result *worker_state,
                                    bool *is_reset)
{
    const server_job *job = s->job;
    plugin_result *record;
    bool is_usable = false;

    if (!job->plugin_owner || !job->is_resumed) return TALLY_OK;
    TALLY_TRY(check_summaries(job, &is_usable, is_reset));
    if (is_usable) return scatter(s, worker_state);
    if (job->comm->rank >= job->servers) return TALLY_OK;
    TALLY_TRY(find_record(job, SERVER, &record));
    return plugin_buffer_set(record, NULL, 0);
}

tally_status server_plugins_load(tally_store *s)
{
    plugin_result *record;

    if (!s->job->plugin_owner || !s->job->is_resumed) return TALLY_OK;
    TALLY_TRY(find_record(s->job, SERVER, &record));
    return plugin_state_import(&s->coding, record);
}
