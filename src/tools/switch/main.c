/* main.c — tally-switch DEVICE TABLE: delays and drops frames for `tally cluster` on a
 * kernel without netem.
 *
 * launch/cluster-links.sh redirects the frames of impaired paths to DEVICE, and this
 * program sends them back when they are due.  The last byte of a MAC address is the
 * host's number.  TABLE (paths.h) is read at the start and on SIGHUP; each time, one
 * line on stdout acknowledges it.
 *
 * A delay counts from the kernel's receive timestamp, so frames can wait in the socket
 * and be read in batches.  A frame is never early, and late by at most one tick. */

#include "tools/switch/paths.h"
#include "tools/switch/queue.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <linux/virtio_net.h>
#include <net/if.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <time.h>

enum {
    BATCH = 64,
    HEADER = sizeof(struct virtio_net_hdr), /* keeps checksums and segments offloaded */
    MAX_FRAME = HEADER + ETH_HLEN + 65536,
    SOCKET_BYTES = 64 << 20,
    MIN_TICK = 20000, /* nanoseconds */
    MAX_TICK = 500000,
    SECOND = 1000000000
};

static switch_paths paths;
static switch_queue queue;
static volatile sig_atomic_t table_changed = 1;

[[noreturn]] static void fail(const char *what, const char *object)
{
    fprintf(stderr, "tally-switch: cannot %s %s: %s\n", what, object, strerror(errno));
    exit(1);
}

static int64_t nanoseconds(struct timespec time)
{
    return (int64_t)time.tv_sec * SECOND + time.tv_nsec;
}

static int64_t read_clock(clockid_t clock)
{
    struct timespec time;

    clock_gettime(clock, &time);
    return nanoseconds(time);
}

static int64_t clamp(int64_t value, int64_t low, int64_t high)
{
    return value < low ? low : value > high ? high : value;
}

static bool set_option(int wire, int level, int name, int value)
{
    return setsockopt(wire, level, name, &value, sizeof value) == 0;
}

static int open_wire(const char *device)
{
    struct sockaddr_ll address = {.sll_family = AF_PACKET,
                                  .sll_protocol = htons(ETH_P_ALL),
                                  .sll_ifindex = (int)if_nametoindex(device)};
    int wire = address.sll_ifindex ? socket(AF_PACKET, SOCK_RAW, 0) : -1;

    if (wire < 0 || !set_option(wire, SOL_PACKET, PACKET_VNET_HDR, 1) ||
        !set_option(wire, SOL_SOCKET, SO_TIMESTAMPNS, 1) ||
        bind(wire, (struct sockaddr *)&address, sizeof address) != 0)
        fail("open a packet socket on", device);
    /* The root of a user namespace gets at most net.core.rmem_max and wmem_max. */
    if (!set_option(wire, SOL_SOCKET, SO_RCVBUFFORCE, SOCKET_BYTES))
        set_option(wire, SOL_SOCKET, SO_RCVBUF, SOCKET_BYTES);
    if (!set_option(wire, SOL_SOCKET, SO_SNDBUFFORCE, SOCKET_BYTES))
        set_option(wire, SOL_SOCKET, SO_SNDBUF, SOCKET_BYTES);
    return wire;
}

/* Ranks spin while they wait, and would otherwise delay each frame by a time slice. */
static void raise_priority(void)
{
    struct sched_param lowest = {.sched_priority = 1};

    if (sched_setscheduler(0, SCHED_FIFO, &lowest) == 0) return;
    prctl(PR_SET_TIMERSLACK, 1UL);
    setpriority(PRIO_PROCESS, 0, -20);
    fputs("tally-switch: WARNING: real-time priority is not permitted here, so "
          "latencies grow when all cores are busy\n",
          stderr);
}

static void read_table(const char *name)
{
    FILE *table = fopen(name, "r");

    if (!table) fail("open", name);
    errno = EINVAL;
    if (!switch_paths_read(&paths, table)) fail("read", name);
    fclose(table);
    puts("ready");
    fflush(stdout);
}

/* How long the frame has waited in the socket.  The wall clock may have been set. */
static int64_t age_of(struct msghdr *message, int64_t wall_time)
{
    struct cmsghdr *control = CMSG_FIRSTHDR(message);
    struct timespec stamp;

    if (!control || control->cmsg_type != SCM_TIMESTAMPNS) return 0;
    memcpy(&stamp, CMSG_DATA(control), sizeof stamp);
    return clamp(wall_time - nanoseconds(stamp), 0, SECOND);
}

/* Queues one batch.  True if more frames may be waiting. */
static bool receive_frames(int wire)
{
    static unsigned char bytes[BATCH][MAX_FRAME];
    static alignas(
        struct cmsghdr) char stamps[BATCH][CMSG_SPACE(sizeof(struct timespec))];
    struct iovec parts[BATCH];
    struct mmsghdr messages[BATCH];

    for (int i = 0; i < BATCH; i++) {
        parts[i] = (struct iovec){bytes[i], MAX_FRAME};
        messages[i].msg_hdr = (struct msghdr){.msg_iov = &parts[i],
                                              .msg_iovlen = 1,
                                              .msg_control = stamps[i],
                                              .msg_controllen = sizeof stamps[i]};
    }
    int count = recvmmsg(wire, messages, BATCH, MSG_DONTWAIT, NULL);
    int64_t wall_time = read_clock(CLOCK_REALTIME), now = read_clock(CLOCK_MONOTONIC);

    for (int i = 0; i < count; i++) {
        const unsigned char *to = bytes[i] + HEADER, *from = to + ETH_ALEN;
        size_t size = messages[i].msg_len;

        if (size < HEADER + ETH_HLEN || to[0] & 1) continue; /* flooded by the bridge */
        int64_t arrival = switch_paths_arrival(
            &paths, from[ETH_ALEN - 1], to[ETH_ALEN - 1], size - HEADER,
            now - age_of(&messages[i].msg_hdr, wall_time));
        if (arrival >= 0) switch_queue_push(&queue, arrival, bytes[i], size);
    }
    return count == BATCH;
}

/* A frame that the kernel refuses is lost, as in a full queue. */
static void send_due_frames(int wire, int64_t now)
{
    while (queue.count > 0 && queue.frames[0].arrival <= now) {
        switch_frame frame = switch_queue_pop(&queue);

        send(wire, frame.bytes, frame.size, MSG_DONTWAIT);
        free(frame.bytes);
    }
}

/* An idle switch waits for a frame.  A busy one sleeps until the next frame is due, or
 * one that enters meanwhile could be, and wakes at most once a tick: 1/40 of the delay. */
static void wait_for_work(int wire, int64_t woke, const sigset_t *signals)
{
    struct pollfd input = {wire, POLLIN, 0};

    if (queue.count == 0) {
        ppoll(&input, 1, NULL, signals);
        return;
    }
    int64_t tick = clamp(paths.min_delay / 40, MIN_TICK, MAX_TICK);
    int64_t max_sleep = clamp(paths.min_delay, MIN_TICK, 4 * (int64_t)MAX_TICK);
    int64_t wake = woke + clamp(queue.frames[0].arrival - woke, tick, SECOND);
    /* With no delay to spare, an entering frame wakes the switch instead. */
    bool listens = paths.min_delay < MAX_TICK;

    if (!listens && wake > woke + max_sleep) wake = woke + max_sleep;
    struct timespec pause = {0,
                             clamp(wake - read_clock(CLOCK_MONOTONIC), 0, SECOND - 1)};
    ppoll(&input, listens, &pause, signals);
}

static void note_change(int number)
{
    (void)number;
    table_changed = 1;
}

int main(int argc, char **argv)
{
    sigset_t hangup, none;

    if (argc != 3) {
        fputs("usage: tally-switch DEVICE TABLE\nIt is started by tally cluster.\n",
              stderr);
        return 2;
    }
    int wire = open_wire(argv[1]);
    sigemptyset(&none);
    sigemptyset(&hangup);
    sigaddset(&hangup, SIGHUP);
    sigprocmask(SIG_BLOCK, &hangup, NULL);
    sigaction(SIGHUP, &(struct sigaction){.sa_handler = note_change}, NULL);
    raise_priority();
    for (;;) {
        if (table_changed) {
            table_changed = 0;
            read_table(argv[2]);
        }
        int64_t woke = read_clock(CLOCK_MONOTONIC);
        bool more = receive_frames(wire);

        send_due_frames(wire, read_clock(CLOCK_MONOTONIC));
        if (!more) wait_for_work(wire, woke, &none);
    }
}
