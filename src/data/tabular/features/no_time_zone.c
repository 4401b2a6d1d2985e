/* no_time_zone.c — a build without ICU knows only UTC. */

#include "data/tabular/features/time_zone.h"
#include "data/unsupported.h"

#include <stdio.h>
#include <string.h>

struct tally_time_zone {
    const char *name;
};

static const tally_time_zone utc = {"UTC"};

tally_status tally_time_zone_check(const char *name)
{
    char subject[128];

    if (!*name || tally_time_zone_find(name)) return TALLY_OK;
    snprintf(subject, sizeof subject, "the time zone %.64s", name);
    return tally_refuse_without(subject, "ICU", "libicu-dev");
}

const tally_time_zone *tally_time_zone_find(const char *name)
{
    return strcmp(name, utc.name) == 0 ? &utc : NULL;
}

const char *tally_time_zone_name(const tally_time_zone *z)
{
    return z->name;
}

int32_t tally_time_zone_offset(const tally_time_zone *z, int64_t instant)
{
    (void)z, (void)instant;
    return 0;
}
