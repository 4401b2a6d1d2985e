/* wire.c — room for a server's messages, and letting go of them. */

#include "base/scalar.h"
#include "train/server/store/plugins.h"
#include "train/server/store/serve.h"

#include <string.h>

size_t tally_store_watch_most(const tally_store *s)
{
    return (size_t)s->count + 2;
}

static server_notes open_notes(tally_store *s, int number, void *received, size_t bytes)
{
    const size_t servers = (size_t)s->servers;

    return (server_notes){
        .number = number,
        .bytes = bytes,
        .received = received,
        .out = tally_arena_allocate(&s->arena, servers, sizeof(tally_request)),
        .sent = tally_arena_allocate(&s->arena, servers, bytes)};
}

tally_status tally_store_tell_servers(tally_store *s, server_notes *n, const void *note)
{
    for (int r = 1; r < s->servers; r++) {
        unsigned char *copy = n->sent + (size_t)r * n->bytes;

        TALLY_TRY(tally_wait(s->job->comm, &n->out[r], NULL));
        memcpy(copy, note, n->bytes);
        TALLY_TRY(tally_server_send(s->job, r, n->number, copy, n->bytes, &n->out[r]));
    }
    return TALLY_OK;
}

tally_status tally_store_expect_note(tally_store *s, server_notes *n)
{
    if (tally_store_coordinates(s)) return TALLY_OK;
    return tally_server_receive(s->job, 0, n->number, n->received, n->bytes, &n->in);
}

/* Room for messages, each on a cache line of its own. */
static tally_status open_coding(tally_store *s)
{
    tally_arena *arena = &s->arena;
    size_t longest = 0, bytes = 0;

    for (size_t k = 0; k < s->piece_count; k++)
        longest = tally_max(longest, s->pieces[k].count);
    TALLY_TRY(tally_coding_open(&s->coding, s->job, longest, s->slice.count));
    if (!s->coding.coded) return TALLY_OK;
    TALLY_TRY(server_plugins_load(s));
    tally_coding_prefer_nearest(&s->coding);
    s->piece_at = tally_arena_allocate(arena, s->piece_count, sizeof *s->piece_at);
    for (size_t k = 0; s->piece_at && k < s->piece_count; k++) {
        s->piece_at[k] = bytes;
        bytes +=
            tally_round_up(tally_coding_push_most(&s->coding, s->pieces[k].count), 64);
    }
    size_t reply = tally_coding_reply_most(&s->coding, s->slice.count);
    for (int m = 0; m < s->count; m++) {
        tally_client *p = &s->clients[m];

        p->coded = tally_arena_allocate(arena, bytes, 1);
        for (int k = 0; k < p->capacity; k++)
            p->assignments[k].message = tally_arena_allocate(arena, reply, 1);
        if (tally_coding_remembers(&s->coding))
            p->left = tally_arena_allocate(arena, s->slice.count, sizeof *p->left);
    }
    return tally_arena_check(arena, "the messages of %d workers", s->count);
}

tally_status tally_store_open_wire(tally_store *s)
{
    tally_arena *arena = &s->arena;
    const size_t watched = tally_store_watch_most(s);
    struct tally_wire *w = tally_arena_allocate(arena, 1, sizeof *w);

    if (w) {
        w->watched = tally_arena_allocate(arena, watched + 1, sizeof *w->watched);
        w->whose = tally_arena_allocate(arena, watched, sizeof *w->whose);
        w->slices =
            tally_arena_allocate(arena, 2 * (size_t)s->servers, sizeof *w->slices);
        w->steps = open_notes(s, TAG_STEP, &w->step, sizeof w->step);
        w->losses = open_notes(s, TAG_LOSS, &w->loss, sizeof w->loss);
    }
    TALLY_TRY(tally_arena_check(arena, "the messages of a server"));
    s->wire = w;
    return open_coding(s);
}

static void hang_up_on(tally_comm *c, tally_client *p)
{
    for (size_t k = 0; k < p->piece_count; k++)
        tally_abandon(c, &p->pieces[k]);
    tally_abandon(c, &p->note);
    tally_abandon(c, &p->buffers_in);
    tally_abandon(c, &p->left_in);
    plugin_message_close(&p->plugin, c);
    for (int k = 0; k < SENDS * p->capacity; k++)
        tally_abandon(c, &p->assignments[k / SENDS].sends[k % SENDS]);
}

void tally_store_hang_up(tally_store *s)
{
    tally_comm *c = s->job->comm;
    struct tally_wire *w = s->wire;

    if (!w) return;
    for (int m = 0; m < s->count; m++)
        hang_up_on(c, &s->clients[m]);
    for (int r = 0; r < s->servers; r++) {
        tally_abandon(c, &w->steps.out[r]);
        tally_abandon(c, &w->losses.out[r]);
    }
    for (int k = 0; k < 2 * s->servers; k++)
        tally_abandon(s->group, &w->slices[k]);
    tally_abandon(c, &w->losses.in);
    tally_abandon(c, &w->steps.in);
}
