/* plan.c — the messages and additions of one member in a butterfly all-reduce.
 *
 * When groups join in a sharding level, their members are sorted by the middle of their
 * shares, and get equal shares in that order.  Each new share then lies within the old one if
 * the groups are equal, and near it otherwise.  A member sends to those whose new share
 * overlaps its old one.  It takes linear time in the ranks for each level. */

#include "comm/collective/butterfly/plan.h"

#include "base/scalar.h"

#include <string.h>

/* What is known of a member at a level. */
typedef struct position {
    butterfly_share before, after;
    int subgroup;     /* its group of the level before, by its first member */
    int copy, copies; /* which of that group's copies of the vector it has a share of */
    int row, terms;   /* of that group */
} position;

typedef struct planner {
    butterfly_plan *plan;
    butterfly_members m;
    position *at;  /* of each member */
    int *start;    /* the first leaf of each term of all groups, and then the end */
    int *counters; /* workspace: one for each member, and one more */
} planner;

/* ---- terms ---- */

/* Joins neighbors among start[0 .. count) that are the two children of a node of the tree;
 * start[count] is their end.  Writes the starts that remain to `to`, which is not after
 * start, and returns their number.  after: may be NULL. */
static int join_terms(const unsigned char *tree, const int *start, int count, int *to,
                      unsigned char *after)
{
    int depth = 0;

    for (int i = 0; i < count; i++) {
        const int end = start[i + 1];

        to[depth++] = start[i];
        while (depth > 1 && tree[to[depth - 1]] < tree[to[depth - 2]] &&
               tree[to[depth - 1]] < tree[end]) {
            depth--;
            if (after) after[i]++;
        }
    }
    return depth;
}

/* The member after the group that begins with `first`. */
static int end_of_group(const planner *p, int first, int height)
{
    const butterfly_members *m = &p->m;
    int end = first + 1;

    while (m->height[end] < height)
        end++;
    return butterfly_is_remainder(&p->plan->shape, m->count - end, end - first)
               ? m->count
               : end;
}

/* Joins the terms of each group.  *mine <- the additions in this member's. */
static tally_status add_groups(planner *p, int height, butterfly_additions *mine)
{
    const butterfly_members *m = &p->m;
    int read = 0, written = 0;

    for (int first = 0, end; first < m->count; first = end) {
        int count = 0;

        end = end_of_group(p, first, height);
        while (p->start[read + count] < m->first_leaf[end])
            count++;
        const bool is_mine = first <= m->me && m->me < end;
        unsigned char *after =
            is_mine ? tally_arena_allocate(&p->plan->arena, (size_t)count, 1) : NULL;
        const int left =
            join_terms(m->tree, p->start + read, count, p->start + written, after);

        if (is_mine) *mine = (butterfly_additions){count, left, after};
        for (int i = first; i < end; i++) {
            p->at[i].subgroup = first;
            p->at[i].row = written;
            p->at[i].terms = left;
        }
        read += count;
        written += left;
    }
    p->start[written] = m->leaves;
    return tally_arena_check(&p->plan->arena, "the plan of an all-reduce");
}

/* ---- shares ---- */

static int sort_key(butterfly_share s, int size)
{
    return (int)((2 * (int64_t)s.index + 1) * size / (2 * (int64_t)s.count));
}

/* The first ranks of a host divide the vector, and the others take no part in later levels. */
static void assign_host_owners(planner *p, int first, int end)
{
    const int owners = p->plan->shape.host_owners;

    for (int i = first; i < end; i++)
        p->at[i].after = i - first < owners ? (butterfly_share){i - first, owners}
                                            : (butterfly_share){0};
}

/* A counting sort of those members in [first, end) that have a share. */
static void divide_shares(planner *p, int first, int end)
{
    int size = 0, *next = p->counters;

    for (int i = first; i < end; i++)
        size += p->at[i].before.count > 0;
    memset(next, 0, ((size_t)size + 1) * sizeof *next);
    for (int i = first; i < end; i++)
        if (p->at[i].before.count) next[sort_key(p->at[i].before, size) + 1]++;
    for (int k = 0; k < size; k++)
        next[k + 1] += next[k];
    for (int i = first; i < end; i++)
        if (p->at[i].before.count)
            p->at[i].after =
                (butterfly_share){next[sort_key(p->at[i].before, size)]++, size};
}

/* Numbers the copies of the vector in the group [first, end), whose members are those of
 * one sharded group each. */
static void count_copies(planner *p, int first, int end)
{
    int copies = 0;

    for (int i = first, shares = 0; i < end; i++) {
        p->at[i].copy = copies;
        if (!p->at[i].after.count || ++shares < p->at[i].after.count) continue;
        shares = 0;
        copies++;
    }
    for (int i = first; i < end; i++)
        p->at[i].copies = copies;
}

static bool begins_before_end(butterfly_share a, butterfly_share b)
{
    return (int64_t)a.index * b.count < ((int64_t)b.index + 1) * a.count;
}

static bool contains(butterfly_share outer, butterfly_share inner)
{
    return (int64_t)outer.index * inner.count <= (int64_t)inner.index * outer.count &&
           ((int64_t)inner.index + 1) * outer.count <=
               ((int64_t)outer.index + 1) * inner.count;
}

/* ---- peers ---- */

static bool sends_to(const position *from, const position *to, bool shards)
{
    if (!from->before.count || !to->after.count) return false;
    if (!shards &&
        (from->subgroup == to->subgroup || to->copy % from->copies != from->copy))
        return false;
    return begins_before_end(from->before, to->after) &&
           begins_before_end(to->after, from->before);
}

/* Receivers follow this member in its group, and senders precede it, so that the members do
 * not all begin with the same one.  Without arrays they are only counted. */
static void list_peers(const planner *p, int first, int end, bool shards,
                       butterfly_level *level)
{
    const int size = end - first, me = p->m.me;

    level->receiver_count = level->sender_count = 0;
    for (int k = 1; k < size; k++) {
        const int to = first + (me - first + k) % size,
                  from = first + (me - first + size - k) % size;
        const position *sender = &p->at[from];

        if (sends_to(&p->at[me], &p->at[to], shards)) {
            if (level->receivers)
                level->receivers[level->receiver_count] =
                    (butterfly_peer){.rank = p->m.rank[to], .share = p->at[to].after};
            level->receiver_count++;
        }
        if (!sends_to(sender, &p->at[me], shards)) continue;
        if (level->senders)
            level->senders[level->sender_count] =
                (butterfly_peer){p->m.rank[from], sender->before,
                                 sender->row - p->at[first].row, sender->terms};
        level->sender_count++;
    }
}

static tally_status plan_messages(planner *p, int first, int end, bool shards,
                                  butterfly_level *level)
{
    const position *mine = &p->at[p->m.me];
    tally_arena *arena = &p->plan->arena;

    *level = (butterfly_level){.before = mine->before,
                               .after = mine->after,
                               .own_row = mine->row - p->at[first].row,
                               .own_terms = mine->terms,
                               .nested = contains(mine->before, mine->after)};
    list_peers(p, first, end, shards, level);
    level->receivers = tally_arena_allocate(arena, (size_t)level->receiver_count,
                                            sizeof *level->receivers);
    level->senders = tally_arena_allocate(arena, (size_t)level->sender_count,
                                          sizeof *level->senders);
    TALLY_TRY(tally_arena_check(arena, "the plan of an all-reduce"));
    list_peers(p, first, end, shards, level);
    size_t messages = (size_t)level->receiver_count * (size_t)level->own_terms;

    for (int i = 0; i < level->sender_count; i++)
        messages += (size_t)level->senders[i].terms;
    p->plan->max_messages = tally_max(p->plan->max_messages, messages);
    return TALLY_OK;
}

static tally_status plan_level(planner *p, int l)
{
    const int height = p->plan->shape.height[l], me = p->m.me;
    const bool shards = l < p->plan->shape.sharding;
    butterfly_level *level = &p->plan->levels[l];

    for (int i = 0; i < p->m.count; i++)
        p->at[i].before = p->at[i].after;
    for (int first = 0, end; first < p->m.count; first = end) {
        end = end_of_group(p, first, height);
        if (l == 0 && p->plan->shape.host_owners)
            assign_host_owners(p, first, end);
        else if (shards)
            divide_shares(p, first, end);
        if (first <= me && me < end)
            TALLY_TRY(plan_messages(p, first, end, shards, level));
        count_copies(p, first, end);
    }
    return add_groups(p, height, &level->additions);
}

tally_status butterfly_plan_open(butterfly_plan *plan, const tally_comm *c, int rank,
                                 const butterfly_shape *shape)
{
    TALLY_SCOPED_ARENA arena = {0};
    const size_t n = (size_t)c->size + 1;
    planner p = {.plan = plan,
                 .at = tally_arena_allocate(&arena, n, sizeof *p.at),
                 .start = tally_arena_allocate(&arena, n, sizeof *p.start),
                 .counters = tally_arena_allocate(&arena, n, sizeof *p.counters)};

    *plan =
        (butterfly_plan){.shape = *shape, .stages = shape->levels + shape->sharding};
    plan->levels =
        tally_arena_allocate(&plan->arena, (size_t)shape->levels, sizeof *plan->levels);
    TALLY_TRY(butterfly_members_find(&p.m, c, rank, &arena));
    plan->first_rank = p.m.rank[p.m.me];
    for (int i = 0; i <= c->size; i++) {
        p.start[i] = i;
        p.at[i] = (position){
            .after = {0, 1},
              .copies = 1
        };
    }
    TALLY_TRY(add_groups(&p, 0, &plan->leaves));
    for (int l = 0; l < shape->levels; l++)
        TALLY_TRY(plan_level(&p, l));
    return TALLY_OK;
}

void butterfly_plan_close(butterfly_plan *p)
{
    tally_arena_free(&p->arena);
    *p = (butterfly_plan){0};
}

/* ---- the order of the moves ---- */

/* A single member has no stage, and one turn for each segment. */
static size_t turns_per_segment(const butterfly_plan *p)
{
    return tally_max((size_t)p->stages, 1);
}

size_t butterfly_count_slots(const butterfly_plan *p, size_t n)
{
    return n <= p->shape.segment ? 1
                                 : tally_min((size_t)p->shape.window,
                                             tally_divide_up(n, p->shape.segment));
}

size_t butterfly_count_turns(const butterfly_plan *p, size_t n)
{
    const size_t each = turns_per_segment(p), slots = butterfly_count_slots(p, n);

    if (n <= p->shape.segment) return each;
    return each * tally_divide_up(n, slots * p->shape.segment) +
           (p->shape.is_staggered ? tally_min(slots, each) - 1 : 0);
}

butterfly_move butterfly_move_at(const butterfly_plan *p, size_t n, size_t turn,
                                 size_t slot)
{
    if (n <= p->shape.segment)
        return (butterfly_move){
            (int)turn, .segment = {0, n}
        };
    const size_t each = turns_per_segment(p),
                 delay = p->shape.is_staggered ? slot % each : 0;

    if (turn < delay) return (butterfly_move){0};
    const size_t index = (turn - delay) / each * (size_t)p->shape.window + slot,
                 first = tally_min(index * p->shape.segment, n);

    return (butterfly_move){
        (int)((turn - delay) % each),
        .segment = {first, tally_min(p->shape.segment, n - first)}
    };
}
