/* reduce.c — an all-reduce of row sets, in the two levels of comm/two_level.h.
 *
 *     host sum      row i goes to rank i mod m of its host, which adds the copies
 *     scatter       that rank sends it to its peer on host (i / m) mod k, which combines the copies
 *     gather        each such owner sends its rows to its peers
 *     host result   they send them to the other ranks of their hosts
 *
 * With H rows on a host and U on all k hosts, a link carries (H + U) (k - 1) / k rows.  Two hosts send
 * each other their H rows in one hop, and so do more if compression makes that shorter.  Renggli et al.,
 * SparCML, 2019, arXiv:1802.08021.
 *
 * If each rank compresses or votes by itself, there is no host sum, and all ranks scatter.  Every rank
 * decodes a compressed message, also its sender, so all get the same bits.
 *
 * Sums follow the tree of the butterfly all-reduce, and so equal its dense sums. */

#include "parallel/rows/reduce.h"

#include "base/allocation.h"
#include "base/declaration.h"
#include "comm/collective/in_order.h"
#include "comm/collective/relay.h"
#include "comm/comm.h"
#include "comm/nodes.h"
#include "parallel/codec/memory.h"
#include "parallel/plugin/context.h"
#include "parallel/rows/coder.h"
#include "parallel/rows/signs.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

enum { HOST_SUM, SCATTER, GATHER, HOST_RESULT, HOPS };

/* This rank receives from the first `senders` members of a group, and sends to the first `receivers`. */
typedef struct hop {
    tally_group group;
    int senders, receivers;
    row_link *links; /* one for each member */
} hop;

typedef struct row_format {
    /* Of a row with its number: in the scatter, in the gather, and uncompressed. */
    double bytes, sum_bytes, plain_bytes;
    bool has_host_sum, is_one_hop, is_flat;
} row_format;

struct row_reduce {
    tally_task task;
    row_reduce_options options;
    row_format format;
    size_t row_bytes, link_count;
    tally_arena arena;
    two_level levels;
    row_link *links; /* of all hops */
    hop hops[HOPS];
    int hop;                /* whose messages this rank awaits */
    row_message **received; /* of the latest hop */
    size_t received_count, *counts;
    int64_t *tallies; /* of a row's votes */

    row_coder coder, sum_coder;
    row_buffer *decoded; /* one for each rank */
    uint64_t step;
    double rate;
    uint64_t sent_rows[TALLY_LINKS], sent_bytes[TALLY_LINKS]; /* of their values */

    row_buffer combined;
    tally_row_set distinct; /* without values */
    uint32_t *position;     /* in `distinct`, of each row received */
    void **terms; /* distinct.count × received_count; NULL: the sender lacks that row */
    size_t position_capacity, term_capacity;
};

static size_t plain_row_bytes(const row_reduce_options *o)
{
    return o->votes ? tally_divide_up(o->width, 4) : o->width * sizeof(tally_real);
}

/* A host votes on the sum of its values. */
static bool has_signs(const row_reduce *r, int k)
{
    return r->options.votes && k != HOST_SUM;
}

static size_t row_bytes_in(const row_reduce *r, int k)
{
    return k == HOST_SUM ? r->options.width * sizeof(tally_real) : r->row_bytes;
}

/* ---- compression ---- */

/* One hop is chosen if it sends less even when all senders have the same rows.  They rarely have, so replies
 * that are longer than the messages count as uncompressed. */
static tally_status choose_format(const row_reduce_options *o, int ranks, int hosts,
                                  row_format *f)
{
    const row_compression *c = &o->compression;
    const bool is_exact =
        !o->votes && (!c->codec || tally_spec_provides(&tally_codec_family, c->codec,
                                                       "uncompressed"));
    double value, sum_value;

    TALLY_TRY(row_coder_value_bytes(c->codec, &value));
    TALLY_TRY(row_coder_value_bytes(c->sum_codec, &sum_value));
    f->plain_bytes = (double)(plain_row_bytes(o) + sizeof(uint32_t));
    f->bytes = c->codec ? value * (double)o->width + sizeof(uint32_t) : f->plain_bytes;
    f->sum_bytes =
        c->sum_codec ? sum_value * (double)o->width + sizeof(uint32_t) : f->plain_bytes;
    f->has_host_sum =
        two_level_applies(ranks, hosts) && (is_exact || o->wants_host_sums);
    const int senders = f->has_host_sum ? hosts : ranks;
    const double reply = f->sum_bytes > f->bytes ? f->plain_bytes : f->sum_bytes;

    f->is_one_hop =
        senders <= 2 || c->hops == ROW_ONE_HOP ||
        (c->hops == ROW_HOPS_AUTO && senders * f->bytes <= f->bytes + reply);
    f->is_flat =
        !two_level_applies(ranks, hosts) || (f->is_one_hop && !f->has_host_sum);
    return TALLY_OK;
}

static tally_status encode(row_reduce *r, row_coder *coder, row_buffer *b,
                           tally_real *error, double decay)
{
    if (r->step < r->options.compression.warmup) return TALLY_OK;
    return row_coder_encode(coder, b, r->step,
                            (row_feedback){error, 1, .rate = r->rate, .decay = decay});
}

static tally_status decode_received(row_reduce *r, row_coder *coder)
{
    for (size_t k = 0; k < r->received_count; k++)
        TALLY_TRY(row_coder_decode(coder, &r->received[k],
                                   r->received[k]->count * r->options.width,
                                   &r->decoded[k]));
    return TALLY_OK;
}

static void move_residual(const row_reduce *r, tally_real *residual, double decay,
                          tally_real *v)
{
    tally_memory_add(residual, (r->rate > 0 ? r->rate : 1) / decay, r->options.width,
                     v);
    memset(residual, 0, r->options.width * sizeof *residual);
}

/* After a resume on other hosts, a rank may hold the residual of a row that another rank compresses.
 * It adds that to its values v of the row, which take it there. */
static void hand_over_residuals(const row_reduce *r, size_t row, tally_real *v)
{
    const row_compression *c = &r->options.compression;
    const two_level *l = &r->levels;
    const int part = (int)(row % (size_t)(l->host.owners * l->peers.size));
    const bool is_in_slice = part % l->host.owners == l->host.me,
               is_owner = is_in_slice && part / l->host.owners == l->peers.me;

    if (c->error && r->format.has_host_sum && !is_in_slice)
        move_residual(r, c->error + row * r->options.width, c->decay, v);
    if (c->owner_error && !r->format.is_flat && (r->format.is_one_hop || !is_owner))
        move_residual(r, c->owner_error + row * r->options.width, 1, v);
}

/* ---- the owner ---- */

static int64_t weight_of(const row_reduce *r, size_t sender)
{
    const tally_sizes *votes = r->options.votes;

    return votes->count ? (int64_t)votes->at[r->hops[SCATTER].links[sender].peer] : 1;
}

/* Most rows have a single voter. */
static void count_votes(const row_reduce *r, void *const *terms, unsigned char *to)
{
    const size_t width = r->options.width;
    size_t voters = 0;

    for (size_t k = 0; k < r->received_count; k++)
        if (terms[k] && weight_of(r, k) && voters++ == 0)
            memcpy(to, terms[k], r->row_bytes);
    if (voters == 1) return;
    memset(r->tallies, 0, width * sizeof *r->tallies);
    for (size_t k = 0; k < r->received_count; k++) {
        const int64_t weight = weight_of(r, k);

        for (size_t i = 0; terms[k] && i < width; i++)
            r->tallies[i] += weight * sign_at(terms[k], i);
    }
    memset(to, 0, r->row_bytes);
    for (size_t i = 0; i < width; i++)
        to[i / 4] |= (unsigned char)(code_of((tally_real)r->tallies[i]) << 2 * (i % 4));
}

static void add_terms(const row_reduce *r, void **terms, void *to)
{
    for (size_t stride = 1; stride < r->received_count; stride *= 2)
        for (size_t k = 0; k + stride < r->received_count; k += 2 * stride)
            if (!terms[k])
                terms[k] = terms[k + stride];
            else if (terms[k + stride])
                tally_add_to(terms[k], terms[k + stride], r->options.width);
    memcpy(to, terms[0], row_bytes_in(r, r->hop));
}

static size_t count_received(const row_reduce *r)
{
    size_t count = 0;

    for (size_t k = 0; k < r->received_count; k++)
        count += r->received[k]->count;
    return count;
}

static tally_status find_terms(row_reduce *r)
{
    const size_t total = count_received(r);

    TALLY_TRY(tally_array_reserve(&r->position, &r->position_capacity, total + 1,
                                  sizeof *r->position));
    for (size_t k = 0, at = 0; k < r->received_count; at += r->received[k++]->count)
        memcpy(r->position + at, r->received[k]->row,
               r->received[k]->count * sizeof *r->position);
    TALLY_TRY(tally_row_set_collect(&r->distinct, r->position, total));
    const size_t terms = r->distinct.count * r->received_count;

    TALLY_TRY(
        tally_array_reserve(&r->terms, &r->term_capacity, terms + 1, sizeof *r->terms));
    memset(r->terms, 0, terms * sizeof *r->terms);
    for (size_t k = 0, at = 0; k < r->received_count; k++) {
        char *values = row_message_payload(r->received[k]);

        for (size_t i = 0; i < r->received[k]->count; i++)
            r->terms[r->position[at++] * r->received_count + k] =
                values + i * row_bytes_in(r, r->hop);
    }
    return TALLY_OK;
}

static tally_status combine(row_reduce *r)
{
    TALLY_TRY(decode_received(r, &r->coder));
    TALLY_TRY(find_terms(r));
    const size_t count = r->distinct.count, row_bytes = row_bytes_in(r, r->hop);

    TALLY_TRY(row_buffer_begin(&r->combined, count, count * row_bytes));
    row_message *m = r->combined.message;
    unsigned char *to = row_message_payload(m);

    memcpy(m->row, r->distinct.row, count * sizeof *m->row);
    for (size_t i = 0; i < count; i++, to += row_bytes)
        if (has_signs(r, r->hop))
            count_votes(r, r->terms + i * r->received_count, to);
        else
            add_terms(r, r->terms + i * r->received_count, to);
    return TALLY_OK;
}

/* ---- messages ---- */

/* Sends `common` to all receivers, or to each its own message if that is NULL. */
static tally_status send_hop(row_reduce *r, const hop *h, row_message *common)
{
    for (int i = 1; i <= h->receivers; i++) {
        row_link *l = &h->links[(h->group.me + i) % h->receivers];
        row_message *m = common ? common : l->out.message;

        if (l->peer != l->comm->rank) {
            const tally_link link = tally_comm_link(l->comm, l->peer);

            r->sent_rows[link] += m->count;
            r->sent_bytes[link] += m->bytes - row_message_header_bytes(m->count);
        } else if (h == &r->hops[SCATTER] && common && h->receivers > 1) {
            row_buffer *copy = &h->links[1].out; /* to which this rank will add */

            TALLY_TRY(row_buffer_begin(copy, 0, m->bytes));
            m = memcpy(copy->message, m, m->bytes);
        }
        TALLY_TRY(row_link_send(l, m));
    }
    return TALLY_OK;
}

double row_reduce_row_bytes(const row_reduce *r, int link)
{
    return r && r->sent_rows[link]
               ? (double)r->sent_bytes[link] / (double)r->sent_rows[link]
               : 0;
}

/* Divides the rows among the messages of the first `parts` links of hop k. */
static tally_status pack(row_reduce *r, int k, const tally_row_set *s, uint32_t parts)
{
    const bool is_host_sum = k == SCATTER && r->format.has_host_sum;
    const uint32_t slices = is_host_sum ? (uint32_t)r->levels.host.owners : 1;
    const size_t row_bytes = row_bytes_in(r, k);
    row_link *links = r->hops[k].links;

    assert(parts > 0);
    memset(r->counts, 0, parts * sizeof *r->counts);
    for (size_t i = 0; i < s->count; i++)
        r->counts[s->row[i] / slices % parts]++;
    for (size_t q = 0; q < parts; q++) {
        TALLY_TRY(
            row_buffer_begin(&links[q].out, r->counts[q], r->counts[q] * row_bytes));
        r->counts[q] = 0;
    }
    for (size_t i = 0; i < s->count; i++) {
        const size_t part = s->row[i] / slices % parts, at = r->counts[part]++;
        row_message *m = links[part].out.message;
        void *to = (char *)row_message_payload(m) + at * row_bytes;

        m->row[at] = s->row[i];
        if (has_signs(r, k))
            encode_signs(s->value + i * s->width, s->width, to);
        else
            memcpy(to, s->value + i * s->width, row_bytes);
        if (!is_host_sum) hand_over_residuals(r, s->row[i], to);
    }
    return TALLY_OK;
}

/* k: HOST_SUM or SCATTER.  In one hop all peers get the same message. */
static tally_status send_to_owners(row_reduce *r, int k, const tally_row_set *s)
{
    const row_compression *c = &r->options.compression;
    const hop *h = &r->hops[k];
    const bool is_common = k == SCATTER && r->format.is_one_hop;
    const uint32_t parts = is_common ? 1 : (uint32_t)h->receivers;

    TALLY_TRY(pack(r, k, s, parts));
    for (size_t q = 0; k == SCATTER && q < parts; q++)
        TALLY_TRY(encode(r, &r->coder, &h->links[q].out, c->error, c->decay));
    return send_hop(r, h, is_common ? h->links->out.message : NULL);
}

/* The messages received become one. */
static tally_status send_to_host(row_reduce *r)
{
    const hop *h = &r->hops[HOST_RESULT];
    const size_t count = count_received(r);

    if (!h->receivers || r->received_count == 1) return send_hop(r, h, r->received[0]);
    TALLY_TRY(row_buffer_begin(&h->links->out, count, count * r->row_bytes));
    row_message *all = h->links->out.message;

    for (size_t k = 0, at = 0; k < r->received_count; at += r->received[k++]->count) {
        row_message *m = r->received[k];

        memcpy(all->row + at, m->row, m->count * sizeof *m->row);
        memcpy((char *)row_message_payload(all) + at * r->row_bytes,
               row_message_payload(m), m->count * r->row_bytes);
    }
    return send_hop(r, h, all);
}

/* All messages of r->hop have arrived. */
static tally_status start_next_hop(row_reduce *r)
{
    if (r->hop == HOST_RESULT) return TALLY_OK;
    if (r->hop == GATHER) {
        TALLY_TRY(decode_received(r, &r->sum_coder));
        return send_to_host(r);
    }
    TALLY_TRY(combine(r));
    row_message *m = r->received[0] = r->combined.message;

    r->received_count = 1;
    if (r->hop == HOST_SUM)
        return send_to_owners(r, SCATTER,
                              &(tally_row_set){r->options.width, m->count, m->row,
                                               row_message_payload(m)});
    if (r->format.is_one_hop) return send_to_host(r);
    TALLY_TRY(
        encode(r, &r->sum_coder, &r->combined, r->options.compression.owner_error, 1));
    return send_hop(r, &r->hops[GATHER], r->combined.message);
}

static tally_status advance(tally_task *t)
{
    row_reduce *r = (row_reduce *)t;
    bool is_done = true;

    TALLY_TRY(row_links_test(t));
    for (; r->hop < HOPS; r->hop++) {
        const hop *h = &r->hops[r->hop];

        if (!h->senders) continue;
        r->received_count = (size_t)h->senders;
        for (int q = 0; q < h->senders; q++) {
            TALLY_TRY(row_link_peek(&h->links[q], &r->received[q]));
            if (!r->received[q]) is_done = false;
        }
        if (!is_done) return TALLY_OK;
        TALLY_TRY(start_next_hop(r));
    }
    for (size_t k = 0; is_done && k < r->link_count; k++)
        is_done = !row_link_is_sending(&r->links[k]);
    t->done = is_done;
    return TALLY_OK;
}

tally_status row_reduce_start(row_reduce *r, const tally_row_set *own, uint64_t step,
                              double rate)
{
    r->step = step;
    r->rate = r->options.compression.is_unscaled ? 1 : rate;
    r->hop = r->format.has_host_sum ? HOST_SUM : SCATTER;
    for (const hop *h = r->hops; h < r->hops + HOPS; h++)
        for (int q = 0; q < h->senders; q++)
            TALLY_TRY(row_link_listen(&h->links[q]));
    TALLY_TRY(send_to_owners(r, r->hop, own));
    return tally_task_start(&r->task);
}

static tally_status append(const row_reduce *r, row_message *m, tally_row_set *s)
{
    const unsigned char *from = row_message_payload(m);
    const size_t first = s->count;

    TALLY_TRY(tally_row_set_resize(s, first + m->count));
    memcpy(s->row + first, m->row, m->count * sizeof *s->row);
    if (!r->options.votes)
        memcpy(s->value + first * s->width, from, m->count * r->row_bytes);
    for (size_t i = 0; r->options.votes && i < m->count; i++)
        decode_signs(from + i * r->row_bytes, s->width,
                     s->value + (first + i) * s->width);
    return TALLY_OK;
}

tally_status row_reduce_finish(row_reduce *r, tally_row_set *result)
{
    TALLY_TRY(tally_task_wait(&r->task));
    result->count = 0;
    for (size_t k = 0; k < r->received_count; k++)
        TALLY_TRY(append(r, r->received[k], result));
    return TALLY_OK;
}

const two_level *row_reduce_levels(const row_reduce *r)
{
    return &r->levels;
}

/* Each rank divides so many bytes among all ranks of the network. */
static void add_hop(tally_transfer *t, const tally_network *net, double bytes)
{
    const double each = sizeof(row_message) + bytes / net->ranks;

    *t = tally_transfer_add(*t, tally_cost_all_to_all(net, each, 1));
}

tally_status row_reduce_cost(const tally_network *net, const row_reduce_options *o,
                             row_counts rows, tally_transfer *t)
{
    const int hosts = rows.has_virtual_ranks ? net->ranks : net->nodes;
    const tally_network peers = two_level_peer_network(net),
                        host = tally_network_block(net, net->nodes);
    const double values = (double)(o->width * sizeof(tally_real) + sizeof(uint32_t));
    row_format f = {0};

    TALLY_TRY(choose_format(o, net->ranks, hosts, &f));
    const tally_network *senders = f.has_host_sum ? &peers : net,
                        *owners = f.is_flat ? net : &peers;
    const double sent = f.has_host_sum ? rows.host / host.ranks : rows.own;

    *t = (tally_transfer){0};
    if (f.has_host_sum) add_hop(t, &host, rows.own * values);
    add_hop(t, senders, sent * f.bytes * (f.is_one_hop ? senders->ranks : 1));
    if (!f.is_one_hop)
        add_hop(t, owners, rows.all * f.sum_bytes * owners->ranks / net->ranks);
    if (!f.is_flat) add_hop(t, &host, rows.all * f.plain_bytes);
    return TALLY_OK;
}

/* ---- opening ---- */

/* All ranks; the owners come first, in the order of their rows. */
static tally_status list_owners_first(row_reduce *r, tally_group *group)
{
    const tally_comm *c = r->task.comm;
    const tally_nodes *t = c->topology;
    int *ranks = tally_arena_allocate(&r->arena, (size_t)c->size, sizeof *ranks);

    TALLY_TRY(tally_arena_check(&r->arena, "the order of %d ranks", c->size));
    *group = (tally_group){ranks, c->size, c->rank, t->count * t->least};
    for (int q = 0, m = t->least, other = group->owners; q < c->size; q++)
        ranks[t->place[q] < m ? t->node[q] * m + t->place[q] : other++] = q;
    return TALLY_OK;
}

static tally_status plan_hops(row_reduce *r)
{
    tally_comm *c = r->task.comm;
    const row_format *f = &r->format;
    const bool is_virtual = tally_provides(&c->ops->about, NULL, "virtual_ranks");

    TALLY_TRY(choose_format(&r->options, c->size, is_virtual ? c->size : c->nodes,
                            &r->format));
    TALLY_TRY(two_level_open(&r->levels, c, !f->is_flat));
    const tally_group host = r->levels.host, peers = r->levels.peers;
    const bool owns = two_level_owns_slice(&r->levels);
    const int members = owns ? host.size : 0, hosts = owns ? peers.size : 0;
    hop *scatter = &r->hops[SCATTER];

    *scatter = (hop){peers, hosts, hosts};
    if (!f->is_one_hop) r->hops[GATHER] = *scatter;
    if (f->is_flat) return TALLY_OK;
    r->hops[HOST_RESULT] = (hop){host, host.owners, members};
    if (f->has_host_sum) {
        r->hops[HOST_SUM] = (hop){host, members, host.owners};
        return TALLY_OK;
    }
    *scatter =
        (hop){.senders = owns ? c->size : 0, .receivers = host.owners * peers.size};
    return list_owners_first(r, &scatter->group);
}

/* Two hops that share a tag connect different pairs of ranks. */
static tally_status open_links(row_reduce *r)
{
    size_t count = 0;

    for (int k = 0; k < HOPS; k++)
        count += (size_t)r->hops[k].group.size;
    tally_request *requests =
        tally_arena_allocate(&r->arena, count * ROW_LINK_REQUESTS, sizeof *requests);

    r->links = tally_arena_allocate(&r->arena, count, sizeof *r->links);
    TALLY_TRY(tally_arena_check(&r->arena, "%zu links for rows", count));
    r->task.requests = requests;
    r->task.request_count = count * ROW_LINK_REQUESTS;
    for (int k = 0; k < HOPS; k++) {
        hop *h = &r->hops[k];

        h->links = r->links + r->link_count;
        for (int q = 0; q < h->group.size; q++, requests += ROW_LINK_REQUESTS)
            r->links[r->link_count++] =
                (row_link){r->task.comm, tally_group_rank(&h->group, q),
                           TALLY_TAG(r->options.channel, k >= GATHER), requests};
    }
    return TALLY_OK;
}

/* The streams follow those of the dense layers' compressors. */
static tally_status open_coders(row_reduce *r)
{
    const row_compression *c = &r->options.compression;
    const uint64_t ranks = (uint64_t)r->task.comm->size,
                   stream = 2 * ranks + (uint64_t)r->task.comm->rank;

    TALLY_TRY(row_coder_open(&r->coder, c->codec, r->options.width, c->seed, stream));
    TALLY_TRY(row_coder_open(&r->sum_coder, c->sum_codec, r->options.width, c->seed,
                             stream + ranks));
    const plugin_context context = {c->plugin_owner ? c->plugin_owner : r,
                                    r->task.comm};

    TALLY_TRY(plugin_attach_codec(&r->coder.codec, "rows", context));
    return plugin_attach_codec(&r->sum_coder.codec, "sums of rows", context);
}

tally_status row_reduce_open(row_reduce **opened, tally_comm *c,
                             row_reduce_options options)
{
    const size_t n = (size_t)c->size;
    row_reduce *r = *opened = calloc(1, sizeof *r);

    if (!r) return TALLY_FAIL(MEMORY, "no memory for an all-reduce of rows");
    r->received = tally_arena_allocate(&r->arena, n, sizeof(row_message *));
    r->decoded = tally_arena_allocate(&r->arena, n, sizeof *r->decoded);
    r->counts = tally_arena_allocate(&r->arena, n, sizeof *r->counts);
    r->tallies = tally_arena_allocate(&r->arena, options.width, sizeof *r->tallies);
    TALLY_TRY(tally_arena_check(&r->arena, "an all-reduce of rows on %zu ranks", n));
    r->options = options;
    r->row_bytes = plain_row_bytes(&options);
    r->task = (tally_task){c,
                           advance,
                           .what = "all-reduce of rows of",
                           .unit = "values",
                           .tag = TALLY_TAG(options.channel, 0),
                           .amount = options.width};
    TALLY_TRY(plan_hops(r));
    TALLY_TRY(open_links(r));
    TALLY_TRY(open_coders(r));
    return tally_task_open(&r->task);
}

void row_reduce_close(row_reduce *r)
{
    if (!r) return;
    tally_task_drop(&r->task);
    for (size_t k = 0; k < r->link_count; k++)
        row_link_close(&r->links[k]);
    for (int k = 0; r->task.comm && k < r->task.comm->size; k++)
        free(r->decoded[k].message);
    row_coder_close(&r->coder);
    row_coder_close(&r->sum_coder);
    two_level_close(&r->levels);
    tally_row_set_close(&r->distinct);
    tally_arena_free(&r->arena);
    free(r->combined.message);
    free(r->position);
    free(r->terms);
    free(r);
}
