/* shared_source.c — a shared source stays open until its last user closes it. */

#include "data/shared_source.h"

#include "support/expect.h"

#include <string.h>

Test(shared_source, lasts_as_long_as_its_last_user)
{
    const uint64_t rows[] = {0, 7};
    tally_real first_x[2 * 64], second_x[2 * 64];
    tally_source first, second;
    int32_t label[2];

    expect_ok(tally_source_open(&first, "digits"));
    tally_shared_source *c = tally_shared_source_create(&first);
    cr_assert(c != NULL);
    expect_ok(tally_shared_source_attach(c, &second));
    cr_assert(eq(str, (char *)second.schema, (char *)first.schema));
    expect_ok(first.ops->fetch(&first, TALLY_TRAIN, rows, 2, first_x, label));
    tally_source_close(&first);
    expect_ok(second.ops->fetch(&second, TALLY_TRAIN, rows, 2, second_x, label));
    cr_assert(eq(int, memcmp(first_x, second_x, sizeof first_x), 0));
    tally_source_close(&second);
    cr_assert(second.ops == NULL);
}
