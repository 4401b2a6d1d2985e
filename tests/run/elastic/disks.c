/* Which disks keep a file of a checkpoint: six ranks in two stages, on three disks. */

#include "run/elastic/disks.h"

#include "support/expect.h"

#include <string.h>

static void expect_kept(const char *name, const char *expected)
{
    tally_comm comm = {.size = 6};
    int of_rank[] = {0, 0, 0, 1, 1, 2};
    const disks d = {.comm = &comm, .of_rank = of_rank, .count = 3};
    const tally_manifest manifest = {.ranks = 6, .stages = 2};

    for (int disk = 0; disk < d.count; disk++)
        cr_assert(disks_keeps(&d, disk, &manifest, name) ==
                      (strchr(expected, '0' + disk) != NULL),
                  "%s on disk %d", name, disk);
}

Test(disks, keep_a_file_where_it_is_loaded)
{
    expect_kept("manifest.json", "012");
    expect_kept("weights-00001.safetensors", "12");
}

Test(disks, keep_a_second_copy_of_a_file_with_one_disk)
{
    expect_kept("rank-00001.safetensors", "01");
    expect_kept("rank-00005.safetensors", "20");
    expect_kept("state-00000.safetensors", "01");
}
