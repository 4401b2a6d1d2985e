/* Messages, heartbeats and the timeout.  Time passes by moving the channel's timestamps back. */

#include "cli/elastic/channel.h"

#include "support/expect.h"

#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

enum { TIMEOUT = 10000 };

static channel a, b;

static void open_pair(void)
{
    int ends[2];

    cr_assert(socketpair(AF_UNIX, SOCK_STREAM, 0, ends) == 0);
    channel_open(&a, ends[0], ends[0]);
    channel_open(&b, ends[1], ends[1]);
}

static void close_pair(void)
{
    channel_close(&a);
    channel_close(&b);
}

TestSuite(channel, .init = open_pair, .fini = close_pair);

Test(channel, joins_partial_lines_and_keeps_other_text_apart)
{
    dprintf(a.out, "a warning\r\n\n{\"value\":");
    cr_assert(channel_receive(&b) == NULL);
    dprintf(a.out, "7}\n");
    json_auto_t *message = channel_receive(&b);

    cr_assert(message_number(message, "value") == 7);
    cr_assert(strcmp(b.other, "a warning") == 0);
}

Test(channel, delivers_a_message_larger_than_the_socket_buffer)
{
    static char text[1 << 20];
    json_auto_t *message = NULL;

    memset(text, 'x', sizeof text - 1);
    channel_send(&a, "{ss}", "text", text);
    for (int i = 0; i < 1000 && !message; i++) {
        cr_assert(channel_tend(&a, TIMEOUT));
        message = channel_receive(&b);
    }
    cr_assert(strcmp(tally_json_text_at(message, "text"), text) == 0);
}

Test(channel, times_out_unless_a_heartbeat_has_arrived)
{
    b.heard -= 0.9 * TIMEOUT;
    cr_assert(channel_tend(&b, TIMEOUT));
    b.heard -= 0.2 * TIMEOUT;
    cr_assert(not(channel_tend(&b, TIMEOUT)));
    a.spoke -= (double)TIMEOUT / HEARTBEATS_PER_TIMEOUT;
    cr_assert(channel_tend(&a, TIMEOUT));
    cr_assert(channel_tend(&b, TIMEOUT));
}

Test(channel, ends_when_the_peer_closes)
{
    channel_close(&a);
    cr_assert(channel_receive(&b) == NULL);
    cr_assert(not(channel_tend(&b, TIMEOUT)));
}

Test(channel, finds_a_message_behind_the_output_of_a_login)
{
    dprintf(a.out, "\033]0;{title}\007{\"value\":7,\"inner\":{}}\n");
    json_auto_t *message = channel_receive(&b);

    cr_assert(message_number(message, "value") == 7);
}
