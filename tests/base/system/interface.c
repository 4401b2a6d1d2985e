/* interface.c — an interface is found by its name or its subnet. */

#include "base/system/interface.h"

#include "support/expect.h"

#include <arpa/inet.h>

Test(interface, a_name_and_a_subnet_find_the_loopback)
{
    static const char *const texts[] = {"lo", "127.0.0.0/8", "127.0.0.1/32",
                                        "127.9.9.9/8"};
    tally_interface found;

    for (size_t k = 0; k < sizeof texts / sizeof *texts; k++) {
        expect_ok(tally_interface_find(texts[k], &found));
        cr_assert(eq(str, found.name, "lo"));
        cr_assert(eq(u32, ntohl(found.address.s_addr), INADDR_LOOPBACK));
    }
}

Test(interface, none_means_all)
{
    struct in_addr address = {1};

    expect_ok(tally_interface_address(NULL, &address));
    cr_assert(eq(u32, address.s_addr, INADDR_ANY));
    expect_ok(tally_interface_address("", &address));
    cr_assert(eq(u32, address.s_addr, INADDR_ANY));
}

Test(interface, an_absent_or_malformed_one_is_refused)
{
    static const char *const malformed[] = {
        "127.0.0.0/", "127.0.0.0/0", "127.0.0.0/33",  "127.0.0/8",
        "::1/128",    "/8",          "127.0.0.0/8,lo"};
    tally_interface found;

    expect_fail(tally_interface_find("absent0", &found), OPTION, "lo (127.0.0.1)");
    expect_fail(tally_interface_find("127.0.1.0/24", &found), OPTION,
                "has no such interface");
    for (size_t k = 0; k < sizeof malformed / sizeof *malformed; k++)
        expect_fail(tally_interface_find(malformed[k], &found), OPTION,
                    "is not an IPv4 subnet");
}
