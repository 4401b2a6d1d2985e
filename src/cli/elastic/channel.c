/* channel.c — JSON objects, one a line, over a pair of pipes or a socket.
 *
 * A heartbeat is an empty line. */

#include "cli/elastic/channel.h"

#include "base/system/clock.h"
#include "base/system/running_clock.h"

#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

void channel_open(channel *c, int in, int out)
{
    *c = (channel){in, out, .open = true, .heard = tally_running_seconds()};
    fcntl(in, F_SETFL, fcntl(in, F_GETFL) | O_NONBLOCK);
    fcntl(out, F_SETFL, fcntl(out, F_GETFL) | O_NONBLOCK);
}

void channel_close(channel *c)
{
    if (c->open) close(c->in);
    if (c->open && c->out != c->in) close(c->out);
    tally_strbuf_close(&c->received);
    tally_strbuf_close(&c->unsent);
    *c = (channel){0};
}

static void consume(tally_strbuf *b, size_t n)
{
    memmove(b->at, (char *)b->at + n, b->n - n + 1);
    b->n -= n;
}

/* A failure to write shows as the end of the input. */
static void flush(channel *c)
{
    ssize_t n;

    while (c->unsent.n && (n = write(c->out, c->unsent.at, c->unsent.n)) > 0)
        consume(&c->unsent, (size_t)n);
}

static int append(const char *bytes, size_t n, void *buffer)
{
    tally_strbuf_add(buffer, bytes, n);
    return 0;
}

static void end_line(channel *c)
{
    tally_strbuf_add(&c->unsent, "\n", 1);
    c->spoke = tally_monotonic_seconds();
    flush(c);
}

void channel_send(channel *c, const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    json_auto_t *message = json_vpack_ex(NULL, 0, format, arguments);
    va_end(arguments);
    if (!c->open) return; /* only now, since packing takes over references */
    if (message) json_dump_callback(message, append, &c->unsent, JSON_COMPACT);
    end_line(c);
}

static bool fill(channel *c)
{
    char bytes[1 << 14];
    ssize_t n = read(c->in, bytes, sizeof bytes);

    if (n == 0 || (n < 0 && errno != EAGAIN && errno != EINTR)) c->ended = true;
    if (n <= 0) return false;
    tally_strbuf_add(&c->received, bytes, (size_t)n);
    c->heard = tally_running_seconds();
    return true;
}

/* A login may have printed something before the message, without a newline. */
static json_t *parse_line(const char *line, const char *end)
{
    json_t *message = NULL;

    for (; !message && (line = memchr(line, '{', (size_t)(end - line))); line++)
        message = json_loadb(line, (size_t)(end - line), 0, NULL);
    return message;
}

json_t *channel_receive(channel *c)
{
    while (c->open) {
        const char *line = c->received.at;
        const char *end = line ? memchr(line, '\n', c->received.n) : NULL;

        if (!end && !fill(c)) return NULL;
        if (!end) continue;
        const int length = (int)strcspn(line, "\r\n");
        json_t *message = parse_line(line, end);

        if (!message && length)
            snprintf(c->other, sizeof c->other, "%.*s", length, line);
        consume(&c->received, (size_t)(end - line) + 1);
        if (message) return message;
    }
    return NULL;
}

/* Heartbeats are due by the wall clock, since the other side may have run during a pause of this
 * one.  Its silence counts only if nothing is waiting to be read. */
bool channel_tend(channel *c, double timeout)
{
    const double now = tally_running_seconds();

    if (!c->open || c->ended || c->received.failed || c->unsent.failed) return false;
    if (tally_monotonic_seconds() - c->spoke >= timeout / HEARTBEATS_PER_TIMEOUT)
        end_line(c);
    flush(c);
    return now - c->heard < timeout || fill(c);
}

int64_t message_number(const json_t *message, const char *key)
{
    return json_integer_value(json_object_get(message, key));
}

bool message_is(const json_t *message, const char *type)
{
    return strcmp(tally_json_text_at(message, "type"), type) == 0;
}
