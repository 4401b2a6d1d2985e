/* shape.c — compares, broadcasts and prints shapes. */

#include "base/text.h"
#include "graph/graph.h"

#include <assert.h>
#include <string.h>

tally_shape tally_shape_of(size_t count, const size_t *sizes)
{
    tally_shape s = {.count = count};

    assert(count <= TALLY_SHAPE_MOST);
    for (size_t i = 0; i < count; i++)
        s.size[i] = sizes[i];
    return s;
}

tally_shape tally_rows_of(size_t count, const size_t *sizes)
{
    tally_shape s = {.count = count + 1, .size = {1}, .set = 1};

    assert(count < TALLY_SHAPE_MOST);
    for (size_t i = 0; i < count; i++)
        s.size[i + 1] = sizes[i];
    return s;
}

size_t tally_shape_values(const tally_shape *s)
{
    size_t values = 1;

    for (size_t i = 0; i < s->count; i++)
        values = s->size[i] && values > SIZE_MAX / 64 / s->size[i]
                     ? SIZE_MAX / 64 /* saturates instead of overflowing */
                     : values * s->size[i];
    return values;
}

bool tally_shape_equal(const tally_shape *a, const tally_shape *b)
{
    return a->count == b->count && a->set == b->set &&
           memcmp(a->size, b->size, a->count * sizeof *a->size) == 0;
}

const char *tally_shape_print(const tally_shape *s, char text[TALLY_SHAPE_TEXT])
{
    size_t used = 0;

    text[0] = '\0';
    if (s->count == 0) tally_text_append(text, TALLY_SHAPE_TEXT, &used, "1");
    for (size_t i = 0; i < s->count; i++) {
        const char *between = i > 0 ? " x " : "";

        if (i == 0 && s->set && s->size[0] == 1)
            tally_text_append(text, TALLY_SHAPE_TEXT, &used, "rows");
        else
            tally_text_append(text, TALLY_SHAPE_TEXT, &used, "%s%zu%s", between,
                              s->size[i], i == 0 && s->set ? " rows" : "");
    }
    return text;
}

/* Axis i of s, padded in front to `count` axes.  *set: nonzero for a batch axis. */
static size_t size_at(const tally_shape *s, size_t i, size_t count, size_t *set)
{
    size_t missing = count - s->count;

    *set = i == missing && s->count ? s->set : 0;
    return i < missing ? 1 : s->size[i - missing];
}

bool tally_shape_join(const tally_shape *a, const tally_shape *b, tally_shape *joint)
{
    size_t count = a->count > b->count ? a->count : b->count;

    *joint = (tally_shape){.count = count};
    for (size_t i = 0; i < count; i++) {
        size_t set_a, set_b;
        size_t size_a = size_at(a, i, count, &set_a);
        size_t size_b = size_at(b, i, count, &set_b);
        bool repeats_a = size_a == 1 && !set_a, repeats_b = size_b == 1 && !set_b;

        if (!repeats_a && !repeats_b && (size_a != size_b || set_a != set_b))
            return false;
        if (set_a + set_b > 0 && i > 0) return false;
        joint->size[i] = repeats_a ? size_b : size_a;
        if (i == 0) joint->set = set_a ? set_a : set_b;
    }
    return true;
}

void tally_graph_refuse_pair(tally_graph *g, const char *why, const tally_shape *a,
                             const tally_shape *b)
{
    char one[TALLY_SHAPE_TEXT], other[TALLY_SHAPE_TEXT];

    tally_graph_refuse(g, TALLY_MISMATCH, "%s %s %s", tally_shape_print(a, one), why,
                       tally_shape_print(b, other));
}

void tally_shape_pair(tally_graph *g, tally_node *y)
{
    const tally_shape *a = &y->x[0]->shape, *b = &y->x[1]->shape;

    if (!tally_shape_join(a, b, &y->shape))
        tally_graph_refuse_pair(g, "cannot be broadcast with", a, b);
}
