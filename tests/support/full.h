/* full.h — whether launch/test --all asks for the long form of each check. */

#ifndef TEST_FULL_H
#define TEST_FULL_H

#include <stdlib.h>

static inline bool is_full_test(void)
{
    const char *value = getenv("TALLY_TEST_FULL");

    return value && *value;
}

#endif
