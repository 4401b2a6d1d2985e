/* host_file.c — a host file is refused, or lists distinct names that are safe as arguments
 * of ssh.  No host is contacted. */

#include "cli/elastic/discovery.h"
#include "fuzz.h"
#include "input_file.h"

#include <assert.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count)
{
    static const launch_plan plan;
    const elastic_job job = {.plan = &plan, .host_file = input_file(bytes, count)};
    discovery d = {.job = &job};

    if (discovery_open(&d)) assert(d.list.count == 0);
    for (size_t i = 0; i < d.list.count; i++) {
        const char *name = d.list.hosts[i].name;

        assert(*name && *name != '-' && !strpbrk(name, " \t\r\n;&|<>$`'\"\\"));
        for (size_t k = 0; k < i; k++)
            assert(strcmp(name, d.list.hosts[k].name) != 0);
    }
    discovery_close(&d);
    return 0;
}
