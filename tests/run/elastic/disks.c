/* Which disks keep a file of a checkpoint: six ranks in two stages, on three disks. */

#include "run/elastic/disks.h"

#include "support/expect.h"

#include <stdlib.h>
#include <string.h>

/* The file passes through the text of a manifest. */
static void expect_kept(tally_listed file, const char *expected)
{
    tally_comm comm = {.size = 6};
    int of_rank[] = {0, 0, 0, 1, 1, 2}, second[3];
    const disks d = {.comm = &comm, .of_rank = of_rank, .second = second, .count = 3};
    const tally_manifest written = {
        .ranks = 6, .stages = 2, .count = 1, .files = &file};
    TALLY_SCOPED_MANIFEST m = {0};
    char *text;

    cr_assert(tally_manifest_print(&written, &text) == TALLY_OK);
    cr_assert(tally_manifest_parse(&m, "manifest", text, strlen(text)) == TALLY_OK);
    free(text);
    cr_assert(disks_choose_second(&d, d.count, second) == TALLY_OK);
    for (int disk = 0; disk < d.count; disk++)
        cr_assert(disks_keeps(&d, disk, m.files) ==
                      (strchr(expected, '0' + disk) != NULL),
                  "%s on disk %d", file.name, disk);
}

Test(disks, keep_a_file_where_it_is_loaded_and_on_at_least_two)
{
    expect_kept((tally_listed){"common"}, "012");
    expect_kept((tally_listed){"stage", .first_reader = 3, .readers = 3}, "12");
    expect_kept((tally_listed){"own", .first_reader = 5, .readers = 1}, "20");
}

Test(disks, know_the_readers_in_manifests_of_earlier_releases)
{
    expect_kept((tally_listed){"weights-00001.safetensors"}, "12");
    expect_kept((tally_listed){"rank-00001.safetensors"}, "01");
    expect_kept((tally_listed){"rank-00005.safetensors"}, "20");
    expect_kept((tally_listed){"state-00000.safetensors"}, "01");
}

static void expect_second(const char *sites, const char *expected)
{
    int members[4];

    for (int i = 0; i < 4; i++)
        members[i] = sites[i] - 'a';
    cr_assert(disks_pair_sites(members, 4) == TALLY_OK);
    for (int i = 0; i < 4; i++)
        cr_assert(members[i] == expected[i] - '0', "member %d of %s", i, sites);
}

Test(disks, keep_the_second_copy_at_another_site)
{
    expect_second("aaaa", "1230");
    expect_second("aabb", "2301");
    expect_second("abab", "1032");
    expect_second("aaab", "3330");
}
