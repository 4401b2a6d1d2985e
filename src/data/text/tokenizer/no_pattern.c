/* no_pattern.c — a build without Oniguruma opens no pattern. */

#include "data/text/tokenizer/pattern.h"
#include "data/unsupported.h"

static tally_status refuse(const char *name)
{
    return tally_refuse_without(name, "Oniguruma", "libonig-dev");
}

tally_status tally_pattern_open(tally_pattern **p, const char *source, bool literal,
                                const char *name)
{
    (void)source, (void)literal;
    *p = NULL;
    return refuse(name);
}

tally_status tally_pattern_find_all(const tally_pattern *p, tally_pattern_workspace **w,
                                    tally_passage text, tally_match_sink *take,
                                    void *context)
{
    (void)p, (void)w, (void)text, (void)take, (void)context;
    return refuse("a pattern");
}

void tally_pattern_close(tally_pattern *p)
{
    (void)p;
}

void tally_pattern_workspace_close(tally_pattern_workspace *w)
{
    (void)w;
}
