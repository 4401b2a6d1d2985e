#include "base/aliases.h"

#include "tally/run.h"

#include "base/option.h"
#include "support/expect.h"

#include <stdio.h>

Test(aliases, every_flag_stands_for_an_option_and_hides_none)
{
    for (const tally_alias *a = NULL;
         (a = tally_alias_next(TALLY_ALIAS_FLAG, NULL, a));) {
        char option[TALLY_LABEL_MOST];

        for (const tally_option *o = tally_config_about.options; o->name; o++)
            cr_assert(strcmp(o->name, a->alias) != 0, "%s", a->alias);
        if (!a->name) continue;
        snprintf(option, sizeof option, "%.*s", (int)strcspn(a->name, "."), a->name);
        cr_assert(tally_options_find(&tally_config_about, option) != NULL, "%s",
                  a->alias);
    }
}

Test(aliases, every_member_alias_finds_its_member)
{
    size_t found = 0;

    for (const tally_family *const *f = tally_families; *f; f++)
        for (const tally_alias *a = NULL;
             (a = tally_alias_next(TALLY_ALIAS_MEMBER, (*f)->name, a));) {
            const tally_about *about;

            if (!a->name) continue;
            expect_ok(tally_family_find(*f, a->alias, &about));
            cr_assert(eq(int, strcmp(about->name, a->name), 0), "%s", a->alias);
            found++;
        }
    cr_assert(lt(sz, 8, found));
}

Test(aliases, a_registered_member_wins_over_an_alias)
{
    static const tally_about own = {.name = "mse"};
    const tally_about *about;

    expect_ok(tally_family_register(&tally_loss_family, &own));
    expect_ok(tally_family_find(&tally_loss_family, "mse", &about));
    cr_assert(about == &own);
}

Test(aliases, labels_are_the_standard_names)
{
    char label[TALLY_LABEL_MOST];

    tally_flag_label("batch", label);
    cr_assert(eq(str, label, "batch-size"));
    tally_flag_label("rule.rate_decay", label);
    cr_assert(eq(str, label, "optimizer.rate_decay"));
    tally_flag_label("log_every", label);
    cr_assert(eq(str, label, "log-every"));
}
