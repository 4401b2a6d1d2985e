/* gather.c — every rank's vector through a codec, and all of them through an aggregate.
 *
 *     p_r = g_r + e_r                 e_r: what earlier messages left out (memory)
 *     send encode(p_r)                --codec;   q_r = decode of it, the same to all
 *     e_r <- p_r - q_r
 *     a   = aggregate(n q_0, ..., n q_n-1)       --aggregate; the mean's is the sum
 *
 *     form     who aggregates                  a rank sends (B(c): bytes of c values)
 *     sharded  rank r the shard r, then to     B(d) (n-1)/n, and the result as often
 *              all
 *     all      everyone everything             (n-1) B(d)
 *     sum      messages are added as they      2 (n-1)/n B(d); randk and randblock
 *              are
 *     auto     sum where it works with the mean, else what sends less
 *     owner    one rank each of Muon's matrices: parallel/buckets/owner_exchange.c
 *
 *     memory   e_r in units of updates: p = g + e / rate, e <- rate (p - q)
 *     none     for unbiased codecs
 *     error    Seide et al. 2014; Karimireddy et al., Error Feedback Fixes SignSGD,
 *              2019, arXiv:1901.09847, Algorithm 2
 *     dgc      u <- beta u + g,  p = v + u,  v <- p - q,  u_i <- 0 where q_i is sent:
 *              Lin, Han, Mao, Wang, Dally, Deep Gradient Compression, 2017,
 *              arXiv:1712.01887, Algorithm 2 (momentum correction, factor masking); for
 *              --rule sgd
 *     auto     error for biased codecs
 *     gradient error with rate = 1.  Adam divides by the size of what it receives, so a
 *              residual that grows as the rate falls would only displace new gradients.
 *
 *     decay=b      p = g + b e: old residuals fade.  Sarfi et al., SparseLoCo, 2025,
 *                  arXiv:2508.15706
 *
 *     back=coded   the owner of a shard answers through the codec as well, with an
 *                  error memory of its own, E:
 *                  u = a + E / rate, send Q(u), E <- rate (u - Q(u)).
 *                  Tang et al., 1-bit Adam, 2021, arXiv:2102.02888, Algorithm 1.
 *
 *     back=auto    compresses the replies as gather_reply.c says, or takes form=all if that
 *                  sends less.  E is the owner's e on its shard, so its own p counts exactly,
 *                  and the state is that of back=full on any ranks.  Top-k gets interleaved
 *                  shards (interleave.c).
 *     back=unbiased  the same with replies that need no E
 *
 *     levels=2     r and n count hosts: g_r is the sum of a host, and each of its ranks
 *                  exchanges one slice of it (gather_host.c).  form=sum is linear, and
 *                  its all-reduce adds within the hosts anyway.
 *
 *     warmup=T     the first T steps send floats both ways; memories begin after them
 *
 * A message that is refused counts as infinite for a robust aggregate, which drops it;
 * any other fails.  Aggregates that measure whole vectors (Krum, ...) turn off spans;
 * with form=sharded their partial sums travel as one small record per round.
 *
 * A liar among the owners of shards answers what it likes: honest aggregation is
 * assumed, except with form=all.
 *
 * State: e (u), E: a vector each, private to a rank.  Bit-reproducible for the same
 * ranks and plan, and with levels=2 the same hosts. */

#include "parallel/exchange/gather.h"

#include "parallel/buckets/owner_exchange.h"
#include "parallel/exchange/levels.h"

static const tally_option options[] = {
    TALLY_OPTION(CHOICE, gather, form, "auto", "sharded|all|sum|auto|owner",
                 "where to aggregate: on shard owners, on every rank, in an "
                 "all-reduce, or for Muon on one owner per matrix"),
    TALLY_OPTION(
        CHOICE, gather, back, "full", "full|coded|auto|unbiased",
        "replies of shard owners: full precision; compressed like the messages; "
        "compressed to suit the sum, as a new run does; or that without error feedback"),
    TALLY_OPTION(
        CHOICE, gather, memory, "auto", "none|error|dgc|auto|gradient",
        "error feedback: how the compression residual is kept; gradient is error without scaling by the learning rate, for Adam"),
    TALLY_OPTION(REAL, gather, beta, "0.9", "[0, 1)",
                 "momentum applied before compression, for memory=dgc"),
    TALLY_OPTION(REAL, gather, decay, NULL, "(0, 1]",
                 "factor by which the residual is multiplied before each use; "
                 "default: 1"),
    TALLY_OPTION(COUNT, gather, bucket, "1", "[1, 1e6]",
                 "bucketing: average random groups of this many ranks before "
                 "aggregating"),
    TALLY_OPTION(COUNT, gather, warmup, "0", NULL, "initial steps without compression"),
    TALLY_OPTION(
        REAL, gather, levels, NULL, "[1, 2]",
        "1: compress the vector of each rank; 2: the sum of each host; default: 2 for the mean"),
    TALLY_END,
};

static const tally_slot slots[] = {
    {"error",    TALLY_PRIVATE, TALLY_EACH_WEIGHT},
    {"velocity", TALLY_PRIVATE, TALLY_EACH_WEIGHT},
    {"owner",    TALLY_PRIVATE, TALLY_EACH_WEIGHT},
    TALLY_END
};

/* Answers everyone, and itself what the others will read.  A caller that encodes answers at a place
 * among the collectives that differs between the ranks. */
tally_status gather_start_answer(gather_bucket *p, const void *message, size_t bytes)
{
    const tally_exchange *x = p->x;

    for (int q = 0; q < peers_of(x)->size; q++) {
        p->at[q] = message;
        p->bytes[q] = bytes;
        p->most[q] = tally_codec_bound(p->back_codec, shard(x, q, p->s.count).count);
    }
    p->back.task.of_some |= !p->v;
    return tally_alltoall_start(&p->back, &(tally_letters){p->at, p->bytes}, p->most);
}

static tally_status answer(gather_bucket *p)
{
    TALLY_TRY(gather_write_answer(p));
    return gather_start_answer(p, p->answer, p->bytes[peers_of(p->x)->me]);
}

static bool is_flat(const gather_bucket *p)
{
    return two_level_is_flat(&((const gather_state *)p->x->inner)->levels);
}

/* Partial sums block: they wait for finish, where all ranks meet. */
static tally_status arrived(void *context)
{
    gather_bucket *p = context;
    const gather_state *o = p->x->inner;

    if (o->form != ALL) return p->x->aggregator.ops->sums ? TALLY_OK : answer(p);
    TALLY_TRY(gather_combine_all(p));
    return is_flat(p) ? TALLY_OK : gather_start_host_result(p);
}

static tally_status forward_answers(void *bucket)
{
    TALLY_TRY(gather_read_answers(bucket));
    return gather_start_host_result(bucket);
}

/* A rank with an empty slice passes through the same phases, without a message. */
static tally_status send_to_peers(void *bucket)
{
    gather_bucket *p = bucket;
    const gather_state *o = p->x->inner;

    TALLY_TRY(gather_write_messages(p));
    if (o->shares_residuals) TALLY_TRY(gather_share_residual(p));
    if (o->form != SUM)
        return tally_alltoall_start(&p->up, &(tally_letters){p->at, p->bytes}, p->most);
    return tally_sum_start(&p->sum, (tally_real *)(void *)p->out,
                           p->bytes[0] / sizeof(tally_real));
}

/* ---- a step ---- */

static void begin_bucket(gather_bucket *p, uint64_t step)
{
    gather_state *o = p->x->inner;
    const bool is_warming = step < ((const gather *)p->x->options)->warmup;

    p->step = step;
    p->rate = gather_rate(p->x);
    p->up_codec = is_warming ? &o->plain : &o->codec;
    p->back_codec = is_warming ? &o->plain : &o->back;
}

tally_status gather_start_encoded(gather_bucket *p, uint64_t step, bool answers)
{
    begin_bucket(p, step);
    p->v = NULL;
    p->up.arrived = answers ? arrived : NULL;
    for (int q = 0; q < peers_of(p->x)->size; q++)
        p->most[q] = tally_codec_bound(p->up_codec, mine(p->x, p->s.count).count);
    return tally_alltoall_start(&p->up, &(tally_letters){p->at, p->bytes}, p->most);
}

/* In two levels, each phase starts the next one, during any poll or wait. */
static tally_status start(tally_exchange *x, size_t k, uint64_t step, tally_view v)
{
    gather_state *o = x->inner;
    gather_bucket *p = &o->buckets[k];
    const bool may_be_restored = !p->v || step != p->step + 1;

    begin_bucket(p, step);
    p->v = v.values + p->s.first;
    p->up.arrived = arrived;
    if (o->shares_residuals || may_be_restored) gather_hand_over_memory(p);
    if (is_flat(p)) return send_to_peers(p);
    p->host_sum.finished = send_to_peers;
    p->back.arrived = forward_answers;
    p->host_sum.context = p->back.context = p;
    return gather_start_host_sum(p);
}

static tally_status finish(tally_exchange *x, size_t k, tally_view *agreed)
{
    gather_state *o = x->inner;
    gather_bucket *p = &o->buckets[k];
    tally_aggregate *a = &x->aggregator;

    *agreed = (tally_view){.values = p->v - p->s.first};
    if (o->form == SUM) {
        const tally_piece all = {p->step, p->s.first, p->s.count};

        TALLY_TRY(tally_sum_wait(&p->sum));
        return tally_codec_decode(&o->codec, all, p->out, p->bytes[0], p->v);
    }
    if (!is_flat(p)) TALLY_TRY(tally_task_wait(&p->host_sum.task));
    TALLY_TRY(tally_alltoall_wait(&p->up));
    if (o->form == SHARDED) {
        if (a->ops->sums) TALLY_TRY(answer(p));
        TALLY_TRY(tally_alltoall_wait(&p->back));
        if (is_flat(p)) TALLY_TRY(gather_read_answers(p));
    }
    if (o->shares_residuals) TALLY_TRY(tally_task_wait(&p->residual.task));
    if (!is_flat(p)) TALLY_TRY(tally_task_wait(&p->host_result.task));
    if (a->ops->remember) a->ops->remember(a, p->s, agreed->values);
    return TALLY_OK;
}

static const char declaration[] = EXCHANGE_LEVELS_DECLARATION
    "if levels=2 rejects aggregate .bucket per_tensor_messages per_sender_messages: it needs the message of each rank; use --exchange.levels 1\n"
    "if levels=2 memory=dgc rejects local_steps: momentum correction needs the residual of each rank; use --exchange.levels 1\n"
    "if levels=2 back=coded rejects groups: the ranks of a group need the same state; use --exchange.levels 1\n"
    "provides optional_state optional_replies\n"
    "if back=coded provides coded_replies\n"
    "if !memory=dgc bucket=1 provides row_exchange\n"
    "if memory=none provides no_feedback\n"
    "if memory=dgc provides momentum_correction\n"
    "if memory=auto|error|dgc|gradient uses decay\n"
    "if form=owner provides matrix_owners\n"
    "if form=owner needs muon_matrices synchronous: with form=owner, each rank computes Muon's update of some matrices\n"
    "if form=owner codec needs low_distortion: form=owner takes bf16, fp16 or qsgd:norm=inf\n"
    "if form=owner rejects " OWNER_OBSTACLES
    ": with form=owner, no rank has the whole gradient; use --exchange.form sharded\n"
    "if form=owner rejects .warmup .bucket .decay momentum_correction: form=owner has only plain error feedback\n"
    "if form=sum needs summable_messages: form=sum adds the compressed messages\n"
    "if form=sum needs plain_mean: form=sum computes the mean\n"
    "if form=sum rejects .warmup: form=sum has no warm-up\n"
    "if form=all|sum back=coded rejects .back: back=coded requires form=sharded; use --exchange.form sharded";

const tally_exchange_ops tally_exchange_gather = {
    .about = {.name = "gather",
              .brief = "any compressor with any aggregation rule, with error feedback",
              .paper = "Karimireddy 2019, arXiv:1901.09847; Lin 2017, 1712.01887",
              .options = options,
              .options_size = sizeof(gather),
              .slots = slots,
              .brings = declaration},
    .bytes =
        "B(c), R(c): bytes of c compressed values, and of a reply (4 c, or\n"
        "compressed); s(q) = values of rank q's shard, ceil(d / n) at most\n"
        "form=sharded  sum over q != r of B(s(q)) + (n - 1) R(s(r)), and an all-reduce\n"
        "              of 8 bytes per partial sum if the aggregate has any\n"
        "form=all      (n - 1) B(d)\n"
        "form=sum      an all-reduce of B(d) / 4 values\n"
        "levels=2      n counts hosts, and each of a host's m ranks has d / m values;\n"
        "              it also sends 2 (m - 1) / m 4 d within the host",
    .form = TALLY_NUMBERS,
    .codes = true,
    .open = gather_open,
    .start = start,
    .finish = finish,
    .wire = gather_wire,
    .close = gather_close,
};
