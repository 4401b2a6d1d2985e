/* storage.h — an agent's access to the run folder. */

#ifndef TALLY_CLI_ELASTIC_AGENT_STORAGE_H
#define TALLY_CLI_ELASTIC_AGENT_STORAGE_H

#include "base/status.h"

#include <jansson.h>
#include <pthread.h>
#include <stdatomic.h>

/* Starts as {folder}, which is "" without one. */
typedef struct agent_storage {
    const char *folder;
    json_t *queued,
        *current; /* messages to store; the thread runs while there is a current one */
    pthread_t thread;
    atomic_bool is_done;
    tally_status status;
    tally_error error;
} agent_storage;

/* Creates the folder, which only this user may enter. */
tally_status storage_make_private(const agent_storage *s);

/* Adds what the folder holds to the agent's first message.  request: that of the supervisor.  Blocks. */
tally_status storage_describe(const agent_storage *s, const json_t *request,
                              json_t *hello);

/* Queues the history of a message; it replaces one that still waits. */
void storage_queue(agent_storage *s, const json_t *message);

/* Starts the next write, and returns the failure of the previous one.  Does not block. */
tally_status storage_advance(agent_storage *s);
bool storage_is_idle(const agent_storage *s);

/* Waits for all writes. */
void storage_close(agent_storage *s);

#endif
