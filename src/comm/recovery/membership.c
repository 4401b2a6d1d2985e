/* membership.c — the failure detector's protocol: which processes remain in a job.
 *
 * Each process has two sets that only grow, and every message carries both:
 *
 *     lost         confirmed dead, or excluded by a quorum; the members are the rest
 *     suspected    the lost, and those that this process has agreed to exclude
 *
 *     heartbeat    to the next unsuspected process of the ring, five times per timeout
 *     round        after half a timeout without one: ask all unsuspected processes.  Those
 *                  that do not answer within a timeout become suspected, provided that
 *                  the others are a quorum; if they are not, this process stops
 *     commit       when all unsuspected processes have answered with the same suspected
 *                  set and they are a quorum, that set is lost
 *
 * A quorum is more than half of the members, or half with the lowest member.  Any two
 * quorums share a process, whose suspected set only grows and who ignores the processes
 * in it.  So the groups that commit are nested, and two disjoint ones never continue.
 *
 * A confirmed death needs no vote and lowers the quorum.  An excluded process could
 * therefore gain one by witnessing the deaths of voters; to prevent that, a process kills
 * the suspects on its own kernel before it votes. */

#include "comm/recovery/membership.h"

#include <assert.h>
#include <math.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    SET_BYTES = TALLY_MAX_MEMBERS / 8,
    BATCH = 32,     /* questions per millisecond: the answers must fit the socket */
    MIN_PASSES = 3, /* times that a process is asked before it counts as silent */
};

typedef enum message_kind {
    HEARTBEAT,
    QUESTION,
    ANSWER,
    NO_QUORUM /* the sender stops; the receiver may be cut off too and starts a round */
} message_kind;

typedef struct process_set {
    uint8_t bits[SET_BYTES];
} process_set;

typedef struct round_state {
    bool open;
    double started, due;  /* due: of the next batch of questions */
    int next, passes;     /* position in the ring, counted from this process */
    process_set answered; /* at all */
    process_set agreed;   /* with the suspected set that this process has now */
} round_state;

struct tally_membership {
    tally_membership_config config;
    size_t set_bytes; /* of a set in a message */
    process_set lost, suspected;
    bool stopped;
    bool changed;   /* a set has grown since the last tick */
    bool announces; /* this process was the first to know of a loss */
    int predecessor;
    double heard;      /* the last message from the predecessor */
    double changed_at; /* the last time that a set grew */
    double heartbeat_due;
    round_state round;
};

/* ---- sets ---- */

static bool has(const process_set *set, int process)
{
    return set->bits[process / 8] >> process % 8 & 1;
}

static void add(process_set *set, int process)
{
    set->bits[process / 8] |= (uint8_t)(1 << process % 8);
}

static bool equal(const process_set *a, const process_set *b)
{
    return memcmp(a, b, sizeof *a) == 0;
}

static int count_outside(const tally_membership *m, const process_set *set)
{
    int count = 0;

    for (int p = 0; p < m->config.size; p++)
        count += !has(set, p);
    return count;
}

/* Whether the members outside `absent`, which includes the lost, are a quorum. */
static bool leaves_quorum(const tally_membership *m, const process_set *absent)
{
    int members = count_outside(m, &m->lost), present = count_outside(m, absent);
    int lowest = 0;

    while (has(&m->lost, lowest))
        lowest++;
    return 2 * present > members || (2 * present == members && !has(absent, lowest));
}

/* The nearest unsuspected process in direction 1 or -1; this one if it is alone. */
static int neighbour(const tally_membership *m, int direction)
{
    int p = m->config.me;

    do
        p = (p + direction + m->config.size) % m->config.size;
    while (has(&m->suspected, p));
    return p;
}

/* ---- actions ---- */

static void send_sets(const tally_membership *m, int to, message_kind kind)
{
    uint8_t message[1 + 2 * SET_BYTES] = {(uint8_t)kind};

    if (to == m->config.me) return;
    memcpy(message + 1, &m->lost, m->set_bytes);
    memcpy(message + 1 + m->set_bytes, &m->suspected, m->set_bytes);
    m->config.ops->send(m->config.context, to, message, 1 + 2 * m->set_bytes);
}

static void broadcast(const tally_membership *m, const process_set *except,
                      message_kind kind)
{
    for (int p = 0; p < m->config.size; p++)
        if (!has(except, p)) send_sets(m, p, kind);
}

/* Answers so far were to a smaller set, so an open round asks again. */
static void suspect(tally_membership *m, int process)
{
    if (has(&m->suspected, process)) return;
    add(&m->suspected, process);
    m->config.ops->kill(m->config.context, process, false);
    m->round.agreed = (process_set){{0}};
    m->changed = true;
}

static void lose(tally_membership *m, int process)
{
    if (has(&m->lost, process)) return;
    suspect(m, process);
    add(&m->lost, process);
    m->changed = true;
    m->config.ops->lost(m->config.context, process);
}

static void stop_as_excluded(tally_membership *m, int by)
{
    char message[160];

    snprintf(message, sizeof message,
             "process %d has excluded this process, which did not respond for %g s "
             "(--stall-timeout)",
             by, m->config.timeout);
    m->stopped = true;
    m->config.ops->stop(m->config.context, TALLY_ABORTED, message);
}

static void stop_without_quorum(tally_membership *m, const process_set *absent)
{
    char message[256];

    snprintf(message, sizeof message,
             "no quorum: only %d of %d processes responded within %g s "
             "(--stall-timeout); the others may be running beyond a network partition",
             count_outside(m, absent), count_outside(m, &m->lost), m->config.timeout);
    broadcast(m, absent, NO_QUORUM);
    m->stopped = true;
    m->config.ops->stop(m->config.context, TALLY_NETWORK, message);
}

/* ---- rounds ---- */

static void start_round(tally_membership *m, double now)
{
    m->round = (round_state){.open = true, .started = now, .due = now};
}

static bool is_awaited(const tally_membership *m, int process)
{
    return process != m->config.me && !has(&m->suspected, process) &&
           !has(&m->round.agreed, process);
}

static void ask_batch(tally_membership *m, double now)
{
    round_state *r = &m->round;

    for (int asked = 0; asked < BATCH && r->next < m->config.size; r->next++) {
        int p = (m->config.me + r->next) % m->config.size;

        if (!is_awaited(m, p)) continue;
        send_sets(m, p, QUESTION);
        asked++;
    }
    r->due = now + 1e-3;
    if (r->next < m->config.size) return;
    r->next = 0;
    r->passes++;
    r->due = now + m->config.timeout / 20;
}

/* Every unsuspected process has answered. */
static void commit(tally_membership *m)
{
    m->round.open = false;
    if (equal(&m->lost, &m->suspected)) return;
    if (!leaves_quorum(m, &m->suspected)) {
        stop_without_quorum(m, &m->suspected);
        return;
    }
    for (int p = 0; p < m->config.size; p++)
        if (has(&m->suspected, p)) lose(m, p);
    m->announces = true;
}

/* No partition separates the processes of a host: killing one confirms its death.  A
 * process without a quorum accuses nobody, since the fault may be its own. */
static void give_up(tally_membership *m, process_set absent)
{
    for (int p = 0; p < m->config.size; p++)
        if (has(&absent, p) && !has(&m->lost, p) &&
            m->config.ops->kill(m->config.context, p, true))
            tally_membership_confirm_death(m, p);
    if (!leaves_quorum(m, &absent)) {
        stop_without_quorum(m, &absent);
        return;
    }
    for (int p = 0; p < m->config.size; p++)
        if (has(&absent, p)) suspect(m, p);
}

/* Since when an awaited process owes its answer.  The predecessor's silence began before
 * the round, but it alone does not cut short the time that the others have. */
static double silent_since(const tally_membership *m, int process, int awaited)
{
    const round_state *r = &m->round;

    if (has(&r->answered, process)) return fmax(r->started, m->changed_at);
    return awaited == 1 && process == m->predecessor ? fmin(m->heard, r->started)
                                                     : r->started;
}

static void advance_round(tally_membership *m, double now)
{
    process_set absent = m->suspected;
    int awaited = 0;

    for (int p = 0; p < m->config.size; p++)
        awaited += is_awaited(m, p);
    for (int p = 0; p < m->config.size && m->round.passes >= MIN_PASSES; p++)
        if (is_awaited(m, p) && now - silent_since(m, p, awaited) > m->config.timeout)
            add(&absent, p);
    if (awaited == 0)
        commit(m);
    else if (!equal(&absent, &m->suspected))
        give_up(m, absent);
    else if (now >= m->round.due)
        ask_batch(m, now);
}

/* ---- events ---- */

/* The successor passes the news on, in case it has missed the announcement. */
static void spread_change(tally_membership *m, double now)
{
    int predecessor = neighbour(m, -1);

    if (m->announces) broadcast(m, &m->suspected, HEARTBEAT);
    if (predecessor != m->predecessor) m->heard = now;
    m->predecessor = predecessor;
    m->changed_at = m->heartbeat_due = m->round.due = now;
    m->changed = m->announces = false;
}

/* Because the predecessor is silent, or because the process that began a vote is. */
static bool needs_round(const tally_membership *m, double now)
{
    double limit = m->config.timeout / 2;

    return (m->predecessor != m->config.me && now - m->heard > limit) ||
           (!equal(&m->lost, &m->suspected) && now - m->changed_at > limit);
}

double tally_membership_tick(tally_membership *m, double now)
{
    if (m->stopped) return (double)INFINITY;
    if (m->changed) spread_change(m, now);
    if (now >= m->heartbeat_due) {
        send_sets(m, neighbour(m, 1), HEARTBEAT);
        m->heartbeat_due = now + m->config.timeout / 5;
    }
    if (!m->round.open && needs_round(m, now)) start_round(m, now);
    if (m->round.open) advance_round(m, now);
    if (m->changed) return now;
    return m->round.open ? fmin(m->round.due, m->heartbeat_due) : m->heartbeat_due;
}

static void merge(tally_membership *m, const process_set *lost,
                  const process_set *suspected)
{
    if (equal(lost, &m->lost) && equal(suspected, &m->suspected)) return;
    for (int p = 0; p < m->config.size; p++) {
        if (has(suspected, p)) suspect(m, p);
        if (has(lost, p)) lose(m, p);
    }
}

void tally_membership_receive(tally_membership *m, int from, const void *message,
                              size_t bytes, double now)
{
    const uint8_t *data = message;
    process_set lost = {{0}}, suspected = {{0}};

    if (m->stopped || bytes != 1 + 2 * m->set_bytes) return;
    message_kind kind = (message_kind)data[0];
    bool trusted = !has(&m->suspected, from);
    memcpy(&lost, data + 1, m->set_bytes);
    memcpy(&suspected, data + 1 + m->set_bytes, m->set_bytes);
    if (has(trusted ? &suspected : &lost, m->config.me)) {
        stop_as_excluded(m, from);
        return;
    }
    if (trusted) merge(m, &lost, &suspected);
    bool agrees = trusted && equal(&suspected, &m->suspected);
    if (from == m->predecessor) m->heard = now;
    if (kind == ANSWER) add(&m->round.answered, from);
    if (kind == ANSWER && agrees) add(&m->round.agreed, from);
    if (kind == NO_QUORUM && !m->round.open) start_round(m, now);
    if (kind == QUESTION || (kind == HEARTBEAT && !(agrees && equal(&lost, &m->lost))))
        send_sets(m, from, ANSWER);
}

void tally_membership_confirm_death(tally_membership *m, int process)
{
    if (m->stopped || has(&m->lost, process)) return;
    lose(m, process);
    m->announces = true;
}

bool tally_membership_is_lost(const tally_membership *m, int process)
{
    return has(&m->lost, process);
}

tally_status tally_membership_open(tally_membership **made,
                                   const tally_membership_config *config, double now)
{
    assert(config->size <= TALLY_MAX_MEMBERS);
    tally_membership *m = *made = calloc(1, sizeof *m);

    if (!m) return TALLY_FAIL(MEMORY, "no memory for the failure detector");
    m->config = *config;
    m->set_bytes = ((size_t)config->size + 7) / 8;
    m->predecessor = neighbour(m, -1);
    m->heard = m->heartbeat_due = now;
    return TALLY_OK;
}

void tally_membership_close(tally_membership *m)
{
    free(m);
}
