#include "run/checkpoint/folder.h"

#include "base/file.h"
#include "run/example.h"
#include "support/expect.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

static tally_status open_and_close(tally_comm *c, void *path)
{
    tally_folder *folder;

    TALLY_TRY(tally_folder_open(&folder, c, path, false));
    bool same = strcmp(tally_folder_path(folder), path) == 0;
    tally_folder_close(folder);
    return same ? TALLY_OK : TALLY_FAIL(DIVERGED, "the path is another");
}

static tally_status describe(tally_comm *c, void *path)
{
    tally_folder *folder;

    TALLY_TRY(tally_folder_open(&folder, c, path, false));
    tally_status status = tally_folder_describe(folder, example_description);
    tally_folder_close(folder);
    return status;
}

static size_t count_entries(const char *path)
{
    DIR *directory = opendir(path);
    size_t n = 0;

    cr_assert(directory != NULL);
    while (readdir(directory))
        n++;
    closedir(directory);
    return n - 2;
}

Test(folder, opening_makes_it_and_leaves_lock_and_checkpoints_alone)
{
    const char *top = example_directory(), *out = below(top, "a/b");

    expect_ok(tally_launch("sim:ranks=3", open_and_close, (void *)out));
    cr_assert(eq(sz, count_entries(out), 2));
    cr_assert(tally_file_exists(below(out, "lock")));
    expect_ok(tally_launch("self", open_and_close, (void *)out));
    example_remove(top);
}

static tally_status open_twice(tally_comm *c, void *path)
{
    tally_folder *folder, *second;

    TALLY_TRY(tally_folder_open(&folder, c, path, false));
    tally_status status =
        refused(tally_folder_open(&second, c, path, false), TALLY_BUSY, "another run");
    tally_folder_close(folder);
    if (!status && second) status = TALLY_FAIL(DIVERGED, "a failed open left a folder");
    return status;
}

Test(folder, a_folder_in_use_is_refused_on_every_rank)
{
    const char *top = example_directory();

    expect_ok(tally_launch("sim:ranks=3", open_twice, (void *)top));
    example_remove(top);
}

/* ---- a file system without locks ---- */

static bool has_locks = true;

/* In the place of libc's. */
int flock(int file, int operation)
{
    errno = EOPNOTSUPP; /* as Lustre's, mounted noflock */
    return has_locks ? (int)syscall(SYS_flock, file, operation) : -1;
}

Test(folder, without_locks_a_run_of_this_machine_is_refused)
{
    const char *top = example_directory();

    has_locks = false;
    expect_ok(tally_launch("sim:ranks=3", open_twice, (void *)top));
    expect_ok(tally_launch("self", open_and_close, (void *)top));
    cr_assert(eq(sz, count_entries(top), 2));
    example_remove(top);
}

Test(folder, a_folder_with_a_run_is_refused_with_advice)
{
    const char *top = example_directory();
    char advice[300];

    snprintf(advice, sizeof advice, "continue it with --resume %s", top);
    expect_ok(tally_launch("self", describe, (void *)top));
    expect_fail(tally_launch("sim:ranks=2", open_and_close, (void *)top), BUSY, advice);
    unlink(below(top, "manifest.json"));
    expect_ok(tally_launch("self", open_and_close, (void *)top));
    expect_ok(tally_directory_make(below(top, "checkpoints/step-000000000001")));
    expect_fail(tally_launch("self", open_and_close, (void *)top), BUSY, advice);
    example_remove(top);
}

static tally_status resume(tally_comm *c, void *path)
{
    tally_folder *folder;

    TALLY_TRY(tally_folder_open(&folder, c, path, true));
    tally_folder_close(folder);
    return TALLY_OK;
}

Test(folder, resuming_needs_a_run)
{
    const char *top = example_directory();

    expect_fail(tally_launch("sim:ranks=2", resume, (void *)below(top, "none")), FILE,
                "there is no such folder");
    cr_assert(not(tally_file_exists(below(top, "none"))));
    expect_fail(tally_launch("sim:ranks=2", resume, (void *)top), FILE,
                "it holds no run");
    unlink(below(top, "lock"));
    rmdir(below(top, "checkpoints"));
    expect_ok(tally_launch("self", describe, (void *)top));
    expect_ok(tally_launch("sim:ranks=2", resume, (void *)top));
    example_remove(top);
}

Test(folder, what_a_kill_left_is_removed)
{
    const char *top = example_directory(),
               *partial = below(top, "checkpoints/step-000000000005.partial"),
               *seen = below(top, ".seen-0123456789abcdef-00001");

    expect_ok(tally_directory_make(partial));
    expect_ok(tally_file_replace(below(partial, "weights.safetensors"), "torn", 4));
    expect_ok(tally_file_replace(seen, "", 0));
    expect_ok(tally_launch("sim:ranks=2", open_and_close, (void *)top));
    cr_assert(not(tally_file_exists(partial)));
    cr_assert(not(tally_file_exists(seen)));
    example_remove(top);
}

Test(folder, what_cannot_be_removed_loses_its_name)
{
    const char *top = example_directory();

    expect_ok(tally_directory_make(
        below(top, "checkpoints/step-000000000005.partial/somebody's")));
    expect_ok(tally_launch("self", open_and_close, (void *)top));
    cr_assert(
        not(tally_file_exists(below(top, "checkpoints/step-000000000005.partial"))));
    example_remove(top);
}

Test(folder, a_folder_that_cannot_be_made_is_named)
{
    const char *top = example_directory(), *file = below(top, "file");

    expect_ok(tally_file_replace(file, "", 0));
    expect_fail(tally_launch("sim:ranks=2", open_and_close, (void *)below(file, "out")),
                FILE, "file");
    example_remove(top);
}

Test(folder, a_folder_that_cannot_be_written_is_named)
{
    const uid_t user = geteuid(), nobody = 65534;

    if (user == 0 && seteuid(nobody) != 0) cr_skip_test("root may write everywhere");
    const char *top = example_directory(), *out = below(top, "out");

    expect_ok(tally_directory_make(below(out, "checkpoints")));
    cr_assert(eq(int, chmod(out, 0500), 0));
    expect_fail(tally_launch("sim:ranks=2", open_and_close, (void *)out), FILE, out);
    cr_assert(eq(int, seteuid(user), 0));
    cr_assert(eq(int, chmod(out, 0700), 0));
    example_remove(top);
}

Test(folder, closing_nothing_is_fine)
{
    tally_folder_close(NULL);
}
