/* The failure detector's protocol on a simulated network with a virtual clock.  The
 * timeout is one second. */

#include "comm/recovery/membership.h"

#include "support/expect.h"

#include <math.h>
#include <stdint.h>
#include <stdlib.h>

enum { MAX_SIZE = 64, QUEUE = 1 << 16 };

static const double tick = 0.01;

typedef struct node {
    tally_membership *m;
    int id, host;
    bool dead, paused;
    tally_status stopped;
    uint64_t view; /* a bit for each process that it has not lost */
    double due;
} node;

typedef struct packet {
    int from, to;
    size_t bytes;
    double arrives;
    uint8_t data[1 + 2 * MAX_SIZE / 8];
} packet;

static struct {
    node nodes[MAX_SIZE];
    int size, queued, sent;
    bool cut[MAX_SIZE][MAX_SIZE]; /* from host, to host */
    int loss_percent, max_delay;  /* in ticks */
    packet queue[QUEUE];
    double now;
    unsigned seed;
} net;

static int draw(int below)
{
    return rand_r(&net.seed) % below;
}

static void send_packet(void *context, int to, const void *message, size_t bytes)
{
    const node *n = context;
    packet *p = &net.queue[net.queued];

    net.sent++;
    if (net.cut[n->host][net.nodes[to].host] || draw(100) < net.loss_percent) return;
    if (net.queued++ == QUEUE) abort();
    *p = (packet){n->id, to, bytes, net.now + tick * draw(net.max_delay + 1)};
    memcpy(p->data, message, bytes);
}

static bool kill_node(void *context, int process, bool same_host_only)
{
    const node *n = context;

    (void)same_host_only;
    if (net.nodes[process].host != n->host) return false;
    net.nodes[process].dead = true;
    return true;
}

static void lose_node(void *context, int process)
{
    node *n = context;

    n->view &= ~((uint64_t)1 << process);
}

static void stop_node(void *context, tally_status status, const char *message)
{
    node *n = context;

    (void)message;
    n->stopped = status;
    n->dead = true;
}

static uint64_t bits(int first, int end)
{
    return (UINT64_MAX >> (64 - (end - first))) << first;
}

static void close_net(void)
{
    for (int p = 0; p < net.size; p++)
        tally_membership_close(net.nodes[p].m);
    net.size = 0;
}

static void open_net(int size, int per_host)
{
    static const tally_membership_ops ops = {send_packet, kill_node, lose_node,
                                             stop_node};

    close_net();
    memset(net.cut, 0, sizeof net.cut);
    net.size = size;
    net.now = net.queued = net.sent = net.loss_percent = net.max_delay = 0;
    for (int p = 0; p < size; p++) {
        node *n = &net.nodes[p];

        *n = (node){.id = p, .host = p / per_host, .view = bits(0, size)};
        expect_ok(tally_membership_open(
            &n->m, &(tally_membership_config){p, size, 1, &ops, n}, 0));
    }
}

static bool is_running(const node *n)
{
    return !n->dead && !n->paused;
}

static void deliver_packets(void)
{
    int count = net.queued, kept = 0;

    for (int k = 0; k < net.queued; k++) {
        packet p = net.queue[k];
        node *to = &net.nodes[p.to];

        if (to->dead) continue;
        if (k >= count || p.arrives > net.now || to->paused) {
            net.queue[kept++] = p;
            continue;
        }
        tally_membership_receive(to->m, p.from, p.data, p.bytes, net.now);
        to->due = 0;
    }
    net.queued = kept;
}

static void advance(node *n)
{
    for (int p = 0; p < net.size; p++)
        if (net.nodes[p].dead && net.nodes[p].host == n->host && n->view >> p & 1) {
            tally_membership_confirm_death(n->m, p);
            n->due = 0;
        }
    if (n->due <= net.now) n->due = tally_membership_tick(n->m, net.now);
}

/* The live processes that all agree to be the job, and so can train; 0 if there are
 * none.  Fails the test if there are two such groups. */
static uint64_t find_group(void)
{
    uint64_t group = 0;

    for (int p = 0; p < net.size; p++) {
        uint64_t view = net.nodes[p].view;
        bool agreed = view != group;

        for (int q = 0; q < net.size && agreed; q++)
            agreed =
                !(view >> q & 1) || (!net.nodes[q].dead && net.nodes[q].view == view);
        if (agreed && group) cr_fatal("groups %lx and %lx both continue", group, view);
        if (agreed) group = view;
    }
    return group;
}

static uint64_t run_for(double seconds)
{
    for (long k = lround(seconds / tick); k > 0; k--) {
        net.now += tick;
        deliver_packets();
        for (int p = 0; p < net.size; p++)
            if (is_running(&net.nodes[p])) advance(&net.nodes[p]);
        find_group();
    }
    return find_group();
}

static uint64_t find_living(void)
{
    uint64_t living = 0;

    for (int p = 0; p < net.size; p++)
        living |= (uint64_t)!net.nodes[p].dead << p;
    return living;
}

/* Cuts the hosts below `host` off from the rest. */
static void partition(int host)
{
    for (int a = 0; a < host; a++)
        for (int b = host; b < MAX_SIZE; b++)
            net.cut[a][b] = net.cut[b][a] = true;
}

TestSuite(membership, .fini = close_net);

Test(membership, a_healthy_job_sends_only_heartbeats)
{
    open_net(8, 1);
    cr_assert(eq(u64, run_for(10), bits(0, 8)));
    cr_assert(le(int, net.sent, 8 * (5 * 10 + 1)));
}

Test(membership, lost_datagrams_and_short_pauses_cost_no_process)
{
    open_net(8, 2);
    net.loss_percent = 20;
    cr_assert(eq(u64, run_for(60), bits(0, 8)));
    net.loss_percent = 0;
    run_for(1);
    net.nodes[3].paused = true;
    run_for(0.7);
    net.nodes[3].paused = false;
    cr_assert(eq(u64, run_for(3), bits(0, 8)));
}

/* The time does not grow with the number of processes that are cut off. */
Test(membership, the_larger_side_continues_and_a_tie_goes_to_the_lowest_process)
{
    for (int per_host = 1; per_host <= 8; per_host *= 8)
        for (int host = 1; host < 8; host++) {
            int size = 8 * per_host, first = host * per_host;
            uint64_t winner = host >= 4 ? bits(0, first) : bits(first, size);

            open_net(size, per_host);
            run_for(1);
            partition(host);
            cr_assert(eq(u64, run_for(2), winner), "%d of %d", first, size);
            run_for(2);
            cr_assert(eq(u64, find_living(), winner), "%d of %d", first, size);
        }
}

Test(membership, without_a_quorum_all_stop)
{
    open_net(3, 1);
    partition(1);
    partition(2);
    run_for(2);
    for (int p = 0; p < 3; p++)
        cr_assert(eq(int, net.nodes[p].stopped, TALLY_NETWORK));
}

Test(membership, a_process_that_cannot_receive_takes_no_other_with_it)
{
    open_net(5, 1);
    for (int from = 1; from < 5; from++)
        net.cut[from][0] = true;
    cr_assert(eq(u64, run_for(4), bits(1, 5)));
}

Test(membership, confirmed_deaths_need_no_quorum)
{
    open_net(6, 5);
    for (int p = 0; p < 4; p++)
        net.nodes[p].dead = true;
    cr_assert(eq(u64, run_for(0.05), bits(4, 6)));
}

Test(membership, a_stopped_process_is_killed_by_its_host_or_stops_when_it_wakes_up)
{
    open_net(2, 2);
    net.nodes[0].paused = true;
    cr_assert(eq(u64, run_for(1.5), bits(1, 2)));
    cr_assert(net.nodes[0].dead);

    open_net(3, 1);
    net.nodes[0].paused = true;
    cr_assert(eq(u64, run_for(1.5), bits(1, 3)));
    net.nodes[0].paused = false;
    run_for(0.05);
    cr_assert(eq(int, net.nodes[0].stopped, TALLY_ABORTED));
}

static void disturb(void)
{
    int hosts = net.nodes[net.size - 1].host + 1, a = draw(hosts), b = draw(hosts);
    int kind = draw(10);
    node *n = &net.nodes[draw(net.size)];

    if (kind < 2) partition(a);
    if (kind >= 2 && kind < 7 && a != b) net.cut[a][b] = true;
    if (kind >= 2 && kind < 4 && a != b) net.cut[b][a] = true;
    if (kind == 7) memset(net.cut, 0, sizeof net.cut);
    if (kind == 8) n->paused = !n->paused;
    if (kind == 9) n->dead = true;
}

/* run_for checks at each tick that no two groups continue. */
Test(membership, random_faults_leave_one_group_or_no_process)
{
    int continued = 0;

    for (unsigned seed = 1; seed <= 1000; seed++) {
        net.seed = seed;
        open_net(2 + draw(8), 1 + (int)(seed % 3));
        net.loss_percent = draw(30);
        net.max_delay = draw(15);
        for (int k = draw(10); k >= 0; k--) {
            disturb();
            run_for(tick * draw(150));
        }
        run_for(3);
        memset(net.cut, 0, sizeof net.cut);
        net.loss_percent = 0;
        for (int p = 0; p < net.size; p++)
            net.nodes[p].paused = false;
        uint64_t group = run_for(6);
        cr_assert(eq(u64, group, find_living()), "seed %u", seed);
        continued += group != 0;
    }
    cr_assert(lt(int, 800, continued));
}
