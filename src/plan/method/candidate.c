/* candidate.c — the options that --strategy auto or async chooses, in place of that strategy. */

#include "plan/method/candidate.h"

#include "base/text.h"
#include "plan/request/names.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

enum { MAX_FLAGS = 20 };

typedef struct flag_list {
    size_t count;
    const char *names[MAX_FLAGS];
    char values[MAX_FLAGS][TALLY_CHOICE_TEXT_MOST];
} flag_list;

static void add_text(flag_list *l, const char *name, const char *value)
{
    if (!value) return;
    snprintf(l->values[l->count], sizeof *l->values, "%s", value);
    l->names[l->count++] = name;
}

static void add_count(flag_list *l, const char *name, uint64_t value, bool is_chosen)
{
    if (!is_chosen) return;
    snprintf(l->values[l->count], sizeof *l->values, "%" PRIu64, value);
    l->names[l->count++] = name;
}

static void list_flags(const plan_candidate *c, flag_list *l)
{
    l->count = 0;
    add_text(l, "strategy", c->strategy);
    add_text(l, "trainer", c->trainer);
    add_text(l, "consistency", c->consistency);
    add_text(l, "exchange", c->exchange);
    add_text(l, "mix", c->mix);
    add_text(l, "compression", c->compression);
    add_text(l, "compression.k", c->density);
    add_text(l, "optimizer", c->optimizer);
    add_count(l, c->consistency ? "consistency.every" : "mix.every", c->every,
              c->every);
    add_count(l, "mix.overlap", c->overlap, c->every && !c->consistency);
    add_count(l, "trainer.servers", (uint64_t)c->servers, c->servers > 0);
    add_count(l, "batch-size", c->batch, c->batch);
    add_count(l, "accumulate", c->accumulate, c->accumulate);
    add_count(l, "epochs", c->epochs, c->epochs);
    add_count(l, "steps", c->steps, c->steps);
    if (c->servers == CANDIDATE_ALL_SERVE) {
        add_text(l, "trainer.servers", "all");
        add_text(l, "stall-timeout", "60"); /* a silent rank would end the run */
    }
    if (c->balances) add_text(l, "balance", "true");
}

/* An option has the lowest origin at which it wins, so that the keys of a run file still count. */
tally_status candidate_apply(const plan_candidate *c, settings *s)
{
    char field[TALLY_LABEL_MOST];
    flag_list l;

    list_flags(c, &l);
    for (size_t i = 0; i < l.count; i++) {
        const bool overrides =
            strchr(l.names[i], '.') ||
            tally_settings_winner(s, tally_config_field(l.names[i], field));

        TALLY_TRY(
            tally_settings_set_from(s, overrides ? TALLY_FROM_COMMAND : TALLY_FROM_FILE,
                                    NULL, l.names[i], l.values[i]));
    }
    return TALLY_OK;
}

void candidate_print(const plan_candidate *c, char flags[CANDIDATE_FLAGS_MAX])
{
    size_t used = 0;
    flag_list l;

    list_flags(c, &l);
    flags[0] = '\0';
    for (size_t i = 0; i < l.count; i++)
        tally_text_append(flags, CANDIDATE_FLAGS_MAX, &used, "%s--%s %s", i ? " " : "",
                          l.names[i], l.values[i]);
}

bool candidate_has_only_strategy(const plan_candidate *c)
{
    flag_list l;

    list_flags(c, &l);
    return c->strategy && l.count == 1;
}
