/* gather_setup.c — the sizes of exchange gather's messages, and what follows from them:
 * the form that sends least, and the buffers. */

#include "base/declaration.h"
#include "base/scalar.h"
#include "comm/collective/relay.h"
#include "comm/progress.h"
#include "parallel/buckets/owner_exchange.h"
#include "parallel/codec/memory.h"
#include "parallel/exchange/cost.h"
#include "parallel/exchange/gather.h"
#include "parallel/exchange/levels.h"
#include "parallel/plugin/context.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

/* ---- bytes ---- */

static size_t summed_values(const tally_exchange *x, size_t count)
{
    const gather_state *o = x->inner;

    return tally_codec_bound(&o->codec, count) / sizeof(tally_real);
}

/* Counts the bytes of a message that is summed: the values stand for the span in equal
 * shares. */
static void bill_sum(void *context, int to, tally_span values, uint64_t bytes)
{
    const tally_billed *of = context;
    const tally_exchange *x = of->owner;
    size_t all = summed_values(x, of->span.count), count = of->span.count;
    size_t first = values.first * count / all;
    size_t end = (values.first + values.count) * count / all;

    tally_bill_add(of->bill, to, (tally_span){of->span.first + first, end - first},
                   (tally_bytes){(end - first) * sizeof(tally_real), bytes, bytes});
}

/* A record of partial sums, about all coordinates and about no value. */
static void bill_partial(void *context, int to, tally_span records, uint64_t bytes)
{
    const tally_billed *of = context;

    (void)records;
    tally_bill_add(of->bill, to, of->span, (tally_bytes){.sent = bytes});
}

/* A message of codec k to q about a part of the span. */
static void bill_message(const tally_billed *of, const tally_codec *k, int q,
                         tally_span part)
{
    uint64_t bytes = tally_codec_bound(k, part.count);

    part.first += of->span.first;
    tally_bill_add(of->bill, tally_group_rank(peers_of(of->owner), q), part,
                   (tally_bytes){part.count * sizeof(tally_real), bytes, bytes});
}

/* The messages that are the same for all receivers: a rank's own, and those that it relays. */
static void bill_shared(const tally_billed *of, const tally_codec *k, int form,
                        int rank, const tally_alltoall *route)
{
    const tally_exchange *x = of->owner;
    const size_t count = of->span.count;
    const bool forwards = route && tally_alltoall_forwards(route);

    for (int origin = 0; origin < peers_of(x)->size; origin++)
        for (int q = 0; (forwards || origin == rank) && q < peers_of(x)->size; q++)
            if (forwards ? tally_alltoall_sends(route, origin, q) : q != rank)
                bill_message(of, k, q,
                             form == ALL ? (tally_span){0, count}
                                         : shard(x, origin, count));
}

static void bill_messages(const tally_exchange *x, int form, int rank, bool warm,
                          const tally_alltoall *route, tally_billed *of)
{
    const gather_state *o = x->inner;
    const tally_codec *up = warm ? &o->plain : &o->codec;
    const tally_codec *back = warm ? &o->plain : &o->back;
    size_t count = of->span.count;

    for (int q = 0; form == SHARDED && q < peers_of(x)->size; q++)
        if (q != rank) bill_message(of, up, q, shard(x, q, count));
    bill_shared(of, form == ALL ? up : back, form, rank, route);
}

static tally_sums partial_sums_of(const tally_exchange *x)
{
    const tally_aggregate *a = &x->aggregator;

    return a->ops->sums ? a->ops->sums(a) : (tally_sums){0};
}

void gather_wire(const tally_exchange *x, size_t k, uint64_t step, tally_bill *bill)
{
    const gather_state *o = x->inner;
    const gather_bucket *p = &o->buckets[k];
    tally_billed of = {bill, p->s, x}, host = {bill, p->whole, x};
    size_t values = summed_values(x, of.span.count);

    if (o->form != SUM)
        bill_messages(x, o->form, peers_of(x)->me, step < x->settled,
                      o->form == ALL ? &p->up : &p->back, &of);
    else
        tally_sum_tell_open(&p->sum, values, bill_sum, &of);
    for (size_t i = 0; i < partial_sums_of(x).rounds; i++)
        tally_merge_tell(&o->partial, bill_partial, &of);
    reduce_scatter_tell(&p->host_sum, tally_bill_values, &host);
    all_gather_tell(&p->residual, tally_bill_values, &host);
    all_gather_tell(&p->host_result, tally_bill_values, &host);
}

/* What rank 0 sends in a form, after the warm-up. */
static uint64_t bytes_in(const tally_exchange *x, int form)
{
    const gather_state *o = x->inner;
    tally_bill bill = {.comm = x->comm, .layout = x->layout, .times = 1};

    for (size_t k = 0; k < x->plan_count; k++) {
        const tally_span slice =
            tally_sharded_shard(0, o->levels.host.owners, x->plan[k].count);

        bill_messages(x, form, 0, false, NULL, &(tally_billed){&bill, slice, x});
    }
    /* The form must not depend on the links, so the sums count as by recursive doubling. */
    const tally_sums sums = form == SHARDED ? partial_sums_of(x) : (tally_sums){0};

    return bill.sum[TALLY_NEAR].sent + bill.sum[TALLY_AWAY].sent +
           sums.rounds * sums.length * sizeof(double) *
               (size_t)ceil(log2(x->comm->size));
}

static bool takes_mean(const tally_exchange *x)
{
    return tally_provides(&x->aggregator.ops->about, NULL, "plain_mean");
}

/* An aggregate that measures whole vectors, but not by partial sums. */
static bool needs_all_values(const char *aggregate)
{
    return tally_spec_provides(&tally_aggregate_family, aggregate, "unsharded_rows");
}

static bool needs_whole_tensors(const char *codec)
{
    return tally_spec_provides(&tally_codec_family, codec, "per_tensor_messages");
}

/* all, sharded: what rank 0 would send in these forms, so that every rank chooses alike.  The
 * forms compress different pieces, and so give different results: the links must not decide. */
static int choose_form(const gather *g, int peers, bool needs_all, bool can_sum,
                       uint64_t all, uint64_t sharded)
{
    if (g->form != AUTO_FORM) return g->form == OWNER ? SHARDED : g->form;
    if (g->back == CODED) return SHARDED;
    if (can_sum && g->warmup == 0) return SUM;
    if (g->back != FULL && peers <= 2) return ALL; /* a reply would save nothing */
    return all < sharded || needs_all ? ALL : SHARDED;
}

static bool wants_host_sums(const gather *g, const char *codec)
{
    const tally_codec_ops *ops =
        (const void *)tally_spec_member(&tally_codec_family, codec);

    return g->levels > 1 && choose_form(g, 0, false, ops && ops->summable, 0, 0) != SUM;
}

bool exchange_compresses_host_sums(const tally_exchange *x)
{
    return x->ops->open == gather_open &&
           !two_level_is_flat(&((const gather_state *)x->inner)->levels);
}

void exchange_note_restore(tally_exchange *x)
{
    for (size_t k = 0; x->ops->open == gather_open && k < x->plan_count; k++)
        ((gather_state *)x->inner)->buckets[k].v = NULL;
}

tally_status exchange_share_residuals(tally_exchange *x)
{
    return exchange_compresses_host_sums(x) ? gather_open_shared_residuals(x)
                                            : TALLY_OK;
}

const char *gather_reply_codec(const tally_exchange *x)
{
    if (owner_exchange_update_codec(x)) return owner_exchange_update_codec(x);
    if (x->ops->open != gather_open) return "fp32";
    const gather_state *o = x->inner;

    if (o->form == ALL) return NULL;
    return (o->form == SUM ? o->codec : o->back).ops->about.name;
}

bool gather_is_plain(const tally_exchange *x)
{
    if (x->ops->open != gather_open) return false;
    const gather_state *o = x->inner;
    const gather *g = x->options;

    return gather_takes_plain_mean(x) && two_level_is_flat(&o->levels) &&
           o->form != SUM && !o->velocity && g->warmup == 0 && !x->tamper;
}

/* ---- cost, after the warm-up ---- */

/* An aggregate that measures whole vectors sums its distances over the shards. */
static tally_status add_partial_sums(const gather *g, const exchange_job *job,
                                     tally_transfer *transfer)
{
    const tally_aggregate_ops *ops =
        (const void *)tally_spec_member(&tally_aggregate_family, job->aggregate);
    tally_layout layout = {0};
    tally_aggregate a = {0};

    if (!ops || !ops->sums) return TALLY_OK;
    tally_status status = tally_layout_add(&layout, "w", TALLY_WEIGHT, 1, &(size_t){1});

    if (!status)
        status =
            tally_aggregate_open(&a, job->aggregate, &layout,
                                 (size_t)job->network->ranks, (size_t)g->bucket, 0);
    if (!status) {
        const tally_sums sums = ops->sums(&a);
        const tally_transfer one =
            tally_merge_cost(job->network, sums.length * sizeof(double));

        *transfer = tally_transfer_add(*transfer,
                                       tally_transfer_scale(one, (double)sums.rounds));
    }
    tally_aggregate_close(&a);
    tally_layout_close(&layout);
    return status;
}

static tally_status cost_among_peers(const void *chosen, const exchange_job *job,
                                     exchange_cost *cost)
{
    const gather *g = chosen;
    const tally_network *net = job->network;
    const tally_codec_ops *codec =
        (const void *)tally_spec_member(&tally_codec_family, job->codec);
    const size_t part = tally_sharded_shard(0, net->ranks, job->values).count;
    char text[REPLY_SPEC_MAX];
    const char *reply = g->form == OWNER && g->back == CODED
                            ? OWNER_UPDATE_CODEC
                            : gather_reply_spec(g, job->codec, job->aggregate, text);
    double all, up, down;

    TALLY_TRY(exchange_message_bytes(job->codec, job->values, &all));
    TALLY_TRY(exchange_message_bytes(job->codec, part, &up));
    TALLY_TRY(exchange_message_bytes(reply, part, &down));
    const bool can_sum =
        codec->summable &&
        tally_spec_provides(&tally_aggregate_family, job->aggregate, "plain_mean");
    const bool needs_all =
        needs_all_values(job->aggregate) || needs_whole_tensors(job->codec);

    switch (choose_form(g, net->ranks, needs_all, can_sum, (uint64_t)all,
                        (uint64_t)(up + down))) {
    case SUM:
        cost->transfer = tally_cost_all_reduce(net, (size_t)all, job->buckets);
        return TALLY_OK;
    case ALL:
        cost->transfer = tally_cost_all_gather(net, all, job->buckets);
        cost->passes = 2.0 * (net->ranks - 1); /* to decode and add each message */
        return TALLY_OK;
    default:
        cost->transfer = tally_cost_sharded(net, up, down, job->buckets);
        return add_partial_sums(g, job, &cost->transfer);
    }
}

tally_status exchange_cost_gather(const void *chosen, const exchange_job *job,
                                  exchange_cost *cost)
{
    return wants_host_sums(chosen, job->codec)
               ? exchange_cost_in_two_levels(cost_among_peers, chosen, job, cost)
               : cost_among_peers(chosen, job, cost);
}

/* ---- open and close ---- */

static tally_status check_options(const tally_exchange *x)
{
    const gather *g = x->options;
    const gather_state *o = x->inner;

    if (g->levels > 1 && g->levels < 2)
        return TALLY_FAIL(OPTION, "exchange gather: levels=%g, expected 1 or 2",
                          g->levels);
    if (g->levels > 1 &&
        (!takes_mean(x) || g->bucket > 1 || needs_whole_tensors(x->codec) ||
         tally_provides(&o->codec.ops->about, NULL, "per_sender_messages")))
        return TALLY_FAIL(
            OPTION,
            "exchange gather: levels=2 needs the plain mean, and a compressor that needs neither whole tensors nor the sender");
    if (g->form == SUM && !o->codec.ops->summable)
        return TALLY_FAIL(
            OPTION,
            "exchange gather: form=sum adds compressed messages, which compressor "
            "%s does not support; use randk or randblock",
            o->codec.ops->about.name);
    if (g->form == SUM && !takes_mean(x))
        return TALLY_FAIL(OPTION,
                          "exchange gather: form=sum computes a mean, not aggregate %s",
                          x->aggregator.ops->about.name);
    if (g->back == CODED && o->form != SHARDED)
        return TALLY_FAIL(OPTION, "exchange gather: back=coded needs form=sharded");
    if (o->form == SHARDED && needs_all_values(x->aggregate))
        return TALLY_FAIL(
            OPTION,
            "exchange gather: aggregate %s is not coordinatewise, so it needs form=all and back=full",
            x->aggregator.ops->about.name);
    if ((o->form == SHARDED || x->plan_count > 1) && needs_whole_tensors(x->codec))
        return TALLY_FAIL(
            OPTION,
            "exchange gather: compressor %s encodes whole tensors, so it needs form=all, back=full and one bucket",
            o->codec.ops->about.name);
    if (g->warmup && o->form == SUM)
        return TALLY_FAIL(OPTION,
                          "exchange gather: warmup=%llu cannot be used with form=sum",
                          (unsigned long long)g->warmup);
    if (x->aggregator.ops->sums && x->plan_count > 1)
        return TALLY_FAIL(
            OPTION,
            "exchange gather: aggregate %s needs the vector as one bucket, "
            "not %zu",
            x->aggregator.ops->about.name, x->plan_count);
    return TALLY_OK;
}

/* Keeps of the slots those that these options use. */
tally_status gather_open_state(tally_exchange *x, const tally_layout *layout)
{
    gather_state *o = x->inner;
    const gather *g = x->options;
    bool coded = o->form == SHARDED && g->back == CODED && o->back.biased;
    const bool used[] = {o->memory != NONE, o->memory == DGC,
                         coded && o->memory != NONE};
    tally_real **to[] = {&o->error, &o->velocity, &o->owner};
    size_t n = 0;

    for (size_t i = 0; i < 3; i++)
        if (used[i]) o->slots[n++] = x->ops->about.slots[i];
    tally_state_close(&x->state);
    TALLY_TRY(tally_state_open(&x->state, o->slots, layout));
    o->table_length = layout->length - x->layout->length;
    n = 0;
    for (size_t i = 0; i < 3; i++)
        if (used[i]) *to[i] = (tally_real *)x->state.at[n++] + o->table_length;
    if (g->back == AUTO_BACK && o->back.biased) o->owner = o->error;
    return TALLY_OK;
}

/* Bytes of the longest message of `count` values, in the warm-up or after it. */
static size_t most_bytes(const tally_exchange *x, const tally_codec *k, size_t count)
{
    const gather_state *o = x->inner;
    size_t coded = tally_codec_bound(k, count);
    size_t plain = tally_codec_bound(&o->plain, count);
    bool warms = ((const gather *)x->options)->warmup > 0;

    return warms && plain > coded ? plain : coded;
}

/* Bytes for the messages of the parts of a span, each on a cache line of its own. */
static size_t out_bytes(const tally_exchange *x, size_t count)
{
    const gather_state *o = x->inner;
    size_t bytes = 0;

    if (o->form != SHARDED) return tally_round_up(most_bytes(x, &o->codec, count), 64);
    for (int q = 0; q < peers_of(x)->size; q++)
        bytes += tally_round_up(most_bytes(x, &o->codec, shard(x, q, count).count), 64);
    return bytes;
}

static tally_status open_transport(tally_exchange *x, size_t k)
{
    gather_state *o = x->inner;
    gather_bucket *p = &o->buckets[k];
    size_t count = p->s.count, longest = shard(x, 0, count).count;
    int number = (int)k, back = (int)(x->plan_count + k);

    if (o->form == SUM)
        return tally_exchange_open_sum(
            x, &p->sum, k, (tally_sum_choice){TALLY_SUM_AUTO}, summed_values(x, count));
    const size_t shared = o->form == ALL ? tally_codec_bound(&o->codec, count)
                                         : tally_codec_bound(&o->back, longest);
    const tally_nodes *relays = two_level_is_flat(&o->levels)
                                    ? tally_relay_groups(x->comm, shared, x->plan_count)
                                    : NULL;

    TALLY_TRY(tally_alltoall_open_among(&p->up, x->comm, *peers_of(x),
                                        TALLY_TAG(x->channel, 2 * number),
                                        most_bytes(x, &o->codec, mine(x, count).count),
                                        o->form == ALL ? relays : NULL));
    p->up.context = p;
    tally_alltoall_plan(&p->up,
                        o->form == ALL ? shared : tally_codec_bound(&o->codec, longest),
                        o->form == ALL);
    if (o->form == ALL) return TALLY_OK;
    TALLY_TRY(tally_alltoall_open_among(&p->back, x->comm, *peers_of(x),
                                        TALLY_TAG(x->channel, 2 * back),
                                        most_bytes(x, &o->back, longest), relays));
    tally_alltoall_plan(&p->back, shared, true);
    return TALLY_OK;
}

static tally_status open_bucket(tally_exchange *x, size_t k)
{
    gather_state *o = x->inner;
    gather_bucket *p = &o->buckets[k];
    const tally_span slice = two_level_slice(&o->levels, x->plan[k]);
    size_t size = (size_t)peers_of(x)->size, count = slice.count;

    p->x = x;
    p->whole = x->plan[k];
    p->s = slice;
    p->out = tally_arena_allocate(&o->arena, out_bytes(x, count), 1);
    p->answer = tally_arena_allocate(&o->arena,
                                     most_bytes(x, &o->back, mine(x, count).count), 1);
    p->at = tally_arena_allocate(&o->arena, size, sizeof *p->at);
    p->bytes = tally_arena_allocate(&o->arena, size, sizeof *p->bytes);
    p->most = tally_arena_allocate(&o->arena, size, sizeof *p->most);
    TALLY_TRY(tally_arena_check(&o->arena, "the messages of %zu values", count));
    return open_transport(x, k);
}

static tally_status open_rows(tally_exchange *x)
{
    gather_state *o = x->inner;
    size_t size = (size_t)peers_of(x)->size, count = 0;

    for (size_t k = 0; k < x->plan_count && o->form != SUM; k++)
        count = tally_max(count,
                          mine(x, two_level_slice(&o->levels, x->plan[k]).count).count);
    tally_real *rows = tally_arena_allocate(&o->arena, size * count, sizeof *rows);

    if (o->form == SHARDED && ((const gather *)x->options)->back >= AUTO_BACK &&
        takes_mean(x) && tally_provides(&o->codec.ops->about, NULL, "largest_values"))
        o->transposed = tally_arena_allocate(&o->arena, o->codec.most, sizeof *rows);
    o->row = tally_arena_allocate(&o->arena, size, sizeof *o->row);
    o->result = tally_arena_allocate(&o->arena, count, sizeof *o->result);
    TALLY_TRY(tally_arena_check(&o->arena, "%zu vectors of %zu values", size, count));
    for (size_t r = 0; r < size; r++)
        o->row[r] = rows + r * count;
    return TALLY_OK;
}

static tally_status open_codecs(tally_exchange *x)
{
    const gather *g = x->options;
    gather_state *o = x->inner;
    size_t most = 0;
    char reply[REPLY_SPEC_MAX];

    for (size_t k = 0; k < x->plan_count; k++)
        if (x->plan[k].count > most) most = x->plan[k].count;
    uint64_t rank = (uint64_t)x->comm->rank, size = (uint64_t)x->comm->size;
    TALLY_TRY(tally_codec_open(&o->codec, x->codec, most, x->seed, rank));
    TALLY_TRY(tally_codec_open(&o->back,
                               gather_reply_spec(g, x->codec, x->aggregate, reply),
                               most, x->seed, size + rank));
    TALLY_TRY(tally_codec_open(&o->plain, "fp32", most, x->seed, rank));
    TALLY_TRY(tally_aggregate_open(&x->aggregator, x->aggregate, x->layout,
                                   (size_t)peers_of(x)->size, (size_t)g->bucket,
                                   x->seed));
    const plugin_context context = {x, x->comm, x->layout};

    TALLY_TRY(plugin_attach_codec(&o->codec, "messages", context));
    TALLY_TRY(plugin_attach_codec(&o->back, "replies", context));
    return plugin_attach_aggregate(&x->aggregator, context);
}

tally_status gather_open(tally_exchange *x)
{
    const gather *g = x->options;
    gather_state *o = calloc(1, sizeof *o + x->plan_count * sizeof *o->buckets);

    x->inner = o;
    if (!o) return TALLY_FAIL(MEMORY, "no memory for exchange gather");
    TALLY_TRY(two_level_open(&o->levels, x->comm, wants_host_sums(g, x->codec)));
    TALLY_TRY(open_codecs(x));
    o->form =
        choose_form(g, peers_of(x)->size,
                    needs_all_values(x->aggregate) || needs_whole_tensors(x->codec),
                    o->codec.ops->summable && takes_mean(x), bytes_in(x, ALL),
                    bytes_in(x, SHARDED));
    TALLY_TRY(check_options(x));
    o->memory = gather_choose_memory(g, &o->codec);
    if (g->form == OWNER) tally_codec_allow_nearest(&o->back);
    if (o->codec.ops->variable) x->certainty = TALLY_AT_MOST;
    x->settled = g->warmup;
    TALLY_TRY(gather_open_state(x, x->layout));
    o->block = gather_block_size(x);
    if (!o->block) TALLY_TRY(open_rows(x));
    for (size_t k = 0; k < x->plan_count; k++)
        TALLY_TRY(open_bucket(x, k));
    if (!two_level_is_flat(&o->levels)) return gather_open_host(x);
    if (!x->aggregator.ops->sums || o->form != SHARDED) return TALLY_OK;
    return tally_merge_open_sum(&o->partial, x->comm, x->channel,
                                (int)(2 * x->plan_count), partial_sums_of(x).length,
                                false);
}

void gather_close(tally_exchange *x)
{
    gather_state *o = x->inner;

    if (!o) return;
    tally_progress_enter(x->comm); /* a phase that ends would start a closed one */
    for (gather_bucket *p = o->buckets; p < o->buckets + x->plan_count; p++) {
        tally_alltoall_close(&p->up);
        tally_alltoall_close(&p->back);
        tally_sum_close(&p->sum);
        shard_transfer_close(&p->host_sum);
        shard_transfer_close(&p->residual);
        shard_transfer_close(&p->host_result);
    }
    tally_progress_leave(x->comm);
    two_level_close(&o->levels);
    tally_merge_close(&o->partial);
    tally_codec_close(&o->codec);
    tally_codec_close(&o->back);
    tally_codec_close(&o->plain);
    tally_arena_free(&o->arena);
    free(o);
}
