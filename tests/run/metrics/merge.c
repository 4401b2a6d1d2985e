/* Two copies of a run's metrics, of which each lacks the lines of some jobs. */

#include "run/metrics/merge.h"

#include "support/expect.h"

#include <string.h>

#define LINE(step, text) "{\"step\":" #step ",\"name\":\"" text "\"}\n"

/* A job's last step is the first of the next, which begins its counts anew. */
#define FIRST  LINE(1, "a") LINE(2, "end of a")
#define SECOND LINE(2, "start of b") LINE(3, "b") LINE(4, "end of b")
#define THIRD  LINE(4, "start of c") LINE(5, "c") LINE(6, "end of c")

static bool gives(const char *base, const char *other, uint64_t last,
                  const char *expected)
{
    TALLY_SCOPED_STRBUF merged = {0};

    metrics_merge(&merged, tally_passage_of(base), tally_passage_of(other), last);
    return strcmp(tally_strbuf_text(&merged).at, expected) == 0;
}

Test(metrics_merge, any_two_sets_of_jobs_give_their_union_in_order)
{
    static const char *const sets[] = {
        "",    FIRST,       SECOND,       FIRST SECOND,
        THIRD, FIRST THIRD, SECOND THIRD, FIRST SECOND THIRD};

    for (unsigned base = 0; base < 8; base++)
        for (unsigned other = 0; other < 8; other++)
            cr_assert(gives(sets[base], sets[other], 6, sets[base | other]),
                      "%u and %u", base, other);
}

Test(metrics_merge, later_torn_and_foreign_lines_come_only_from_the_base)
{
    cr_assert(gives(THIRD, FIRST SECOND, 1, LINE(1, "a") THIRD));
    cr_assert(gives(SECOND, "mine\n" FIRST "{\"step\":2,\"na", 6, FIRST SECOND));
    cr_assert(gives(FIRST "mine\n" THIRD "{\"st", SECOND, 6,
                    FIRST "mine\n" SECOND THIRD "{\"st"));
}
