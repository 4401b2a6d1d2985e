/* merge.c — joins two copies of a run's metrics, step by step.
 *
 * A name may occur twice in the step of a resume: one job ends with its counts, and the next begins with
 * zeros.  So whole lines are compared, and those of the copy that has the preceding step come first. */

#include "run/metrics/merge.h"

#include <stdlib.h>
#include <string.h>

static const char step_key[] = "{\"step\":";

/* With its newline; empty if the text has no whole line. */
static tally_passage first_line(tally_passage text)
{
    const char *end = text.n ? memchr(text.at, '\n', text.n) : NULL;

    return (tally_passage){text.at, end ? (size_t)(end + 1 - text.at) : 0};
}

static void skip(tally_passage *text, size_t n)
{
    *text = (tally_passage){text->at + n, text->n - n};
}

static bool read_step(tally_passage line, uint64_t *step)
{
    const size_t length = sizeof step_key - 1;

    if (line.n <= length || memcmp(line.at, step_key, length) != 0 ||
        memchr(line.at, '\0', line.n))
        return false;
    *step = strtoull(line.at + length, NULL, 10);
    return true;
}

uint64_t metrics_first_step(tally_passage text)
{
    uint64_t step;

    for (tally_passage line; (line = first_line(text)).n; skip(&text, line.n))
        if (read_step(line, &step)) return step;
    return UINT64_MAX;
}

typedef struct cursor {
    tally_passage rest;
    uint64_t reached; /* 1 + the step of the last line that was taken; 0: none */
} cursor;

/* Takes the lines before the first one of step `end` or later. */
static tally_passage take_before(cursor *c, uint64_t end)
{
    tally_passage taken = {c->rest.at};
    uint64_t step;

    for (tally_passage line; (line = first_line(c->rest)).n; skip(&c->rest, line.n)) {
        if (read_step(line, &step)) {
            if (step >= end) break;
            c->reached = step + 1;
        }
        taken.n += line.n;
    }
    return taken;
}

static void add_missing(tally_strbuf *to, tally_passage lines, tally_passage present)
{
    uint64_t step;

    if (lines.n <= present.n && memcmp(lines.at, present.at, lines.n) == 0) return;
    for (tally_passage line; (line = first_line(lines)).n; skip(&lines, line.n))
        if (read_step(line, &step) && !memmem(present.at, present.n, line.at, line.n))
            tally_strbuf_add(to, line.at, line.n);
}

void metrics_merge(tally_strbuf *to, tally_passage base, tally_passage other,
                   uint64_t last)
{
    cursor b = {base}, o = {other};

    for (uint64_t step;
         (step = metrics_first_step(o.rest)) <= last && step != UINT64_MAX;) {
        const tally_passage earlier = take_before(&b, step);
        const bool other_is_first = o.reached > b.reached;
        const tally_passage present = take_before(&b, step + 1),
                            lines = take_before(&o, step + 1);

        tally_strbuf_add(to, earlier.at, earlier.n);
        if (other_is_first) add_missing(to, lines, present);
        tally_strbuf_add(to, present.at, present.n);
        if (!other_is_first) add_missing(to, lines, present);
    }
    tally_strbuf_add(to, b.rest.at, b.rest.n);
}
