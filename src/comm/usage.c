/* usage.c — the bytes that a rank sends and the time that it takes, by purpose. */

#include "comm/usage.h"

#include "comm/progress.h"
#include "comm/tags.h"

#include <stdlib.h>

const char *comm_purpose_name(comm_purpose purpose)
{
    static const char *const names[COMM_PURPOSES] = {
        "gradients", "statistics", "control", "evaluation", "checkpoints", "setup"};

    return names[purpose];
}

void comm_bytes_add(comm_bytes *sum, const comm_bytes *x, int factor)
{
    for (int p = 0; p < COMM_PURPOSES; p++) {
        sum->sent[p] += (uint64_t)factor * x->sent[p];
        sum->away[p] += (uint64_t)factor * x->away[p];
    }
    sum->step_messages += (uint64_t)factor * x->step_messages;
    sum->modeled += (uint64_t)factor * x->modeled;
}

comm_bytes comm_bytes_of_setup(const tally_comm *c)
{
    comm_bytes sum = {0};

    for (int k = 0; k < TALLY_CHANNELS; k++) {
        sum.sent[COMM_SETUP] += c->traffic[k].bytes_sent;
        sum.away[COMM_SETUP] += c->traffic[k].sent_away;
    }
    return sum;
}

/* ---- ownership ---- */

static void replace(tally_comm *c, comm_usage *usage)
{
    TALLY_SCOPED_PROGRESS(c);
    if (usage) usage->references++;
    if (c->usage && --c->usage->references == 0) free(c->usage);
    c->usage = usage;
}

tally_status comm_usage_open(tally_comm *c)
{
    if (!c->usage || c->usage->owner != c) {
        comm_usage *usage = malloc(sizeof *usage);

        if (!usage) return TALLY_FAIL(MEMORY, "no memory for the traffic counters");
        *usage =
            (comm_usage){.activity = COMM_SETUP, .since = c->ops->now(c), .owner = c};
        replace(c, usage);
    }
    c->usage->opened++;
    return TALLY_OK;
}

void comm_usage_close(tally_comm *c)
{
    if (--c->usage->opened == 0) replace(c, NULL);
}

void comm_usage_inherit(tally_comm *sub, const tally_comm *c)
{
    replace(sub, c->usage);
}

void comm_usage_release(tally_comm *c)
{
    replace(c, NULL);
}

/* ---- time ---- */

comm_purpose comm_usage_switch(tally_comm *c, comm_purpose activity)
{
    comm_usage *u = c->usage;

    if (!u) return activity;
    const comm_purpose before = u->activity;

    if (activity == COMM_STATISTICS && before != COMM_GRADIENTS) return before;
    const double now = c->ops->now(c);

    u->seconds[u->others_train ? COMM_GRADIENTS : before] += now - u->since;
    u->since = now;
    u->activity = activity;
    return before;
}

comm_usage comm_usage_read(tally_comm *c)
{
    if (!c->usage) return (comm_usage){0};
    comm_usage_switch(c, c->usage->activity);
    TALLY_SCOPED_PROGRESS(c);
    return *c->usage;
}

/* ---- bytes ---- */

static comm_purpose purpose_of(tally_channel channel, comm_purpose activity)
{
    if (channel == TALLY_EXCHANGE || channel == TALLY_MIX) return COMM_GRADIENTS;
    if (activity != COMM_GRADIENTS) return activity;
    return channel == TALLY_STATE ? COMM_SETUP : COMM_CONTROL;
}

static void add_message(comm_bytes *sum, comm_purpose activity, comm_message m)
{
    const comm_purpose purpose = purpose_of(tag_channel(m.tag), activity);

    sum->sent[purpose] += m.bytes;
    if (m.link == TALLY_AWAY) sum->away[purpose] += m.bytes;
    if (m.link == TALLY_AWAY && purpose <= COMM_CONTROL) sum->step_messages++;
    if (m.is_modeled) sum->modeled += m.bytes;
}

void comm_usage_count(tally_comm *c, comm_message m)
{
    if (c->usage && m.peer != c->rank)
        add_message(&c->usage->bytes, c->usage->activity, m);
}

void comm_usage_count_received(tally_comm *c, comm_message m)
{
    comm_usage *u = c->usage;

    if (u && u->owner == c && u->first_proxied > 0 && m.peer >= u->first_proxied)
        add_message(&u->proxied, u->activity, m);
}
