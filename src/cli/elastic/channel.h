/* channel.h — JSON objects, one a line, over a pair of pipes or a socket.  Nothing blocks. */

#ifndef TALLY_CLI_ELASTIC_CHANNEL_H
#define TALLY_CLI_ELASTIC_CHANNEL_H

#include "base/strbuf.h"
#include "data/json.h"

#include <jansson.h>

enum { HEARTBEATS_PER_TIMEOUT = 5 };

typedef struct channel {
    int in, out; /* owned; may be the same */
    bool open;
    bool ended; /* the other side has closed it */
    tally_strbuf received, unsent;
    double heard,
        spoke;       /* tally_monotonic_seconds of the last bytes in each direction */
    char other[200]; /* the last line that was no message, such as an error of ssh */
} channel;

void channel_open(channel *c, int in, int out);
void channel_close(channel *c);

/* Sends the object that json_pack makes of the arguments. */
void channel_send(channel *c, const char *format, ...);

/* The next message, owned by the caller; NULL if none has arrived. */
json_t *channel_receive(channel *c);

/* Sends what is queued, and a heartbeat if one is due.  Returns whether the other side is
 * alive: not closed, and heard from within `timeout` seconds. */
bool channel_tend(channel *c, double timeout);

/* A field of a message; 0 if it is missing. */
int64_t message_number(const json_t *message, const char *key);
bool message_is(const json_t *message, const char *type);

#endif
