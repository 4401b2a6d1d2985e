/* store.c — the block store in one process: reuse, repair, limits and failures. */

#include "base/system/mapped_files.h"
#include "base/system/thread.h"
#include "data/blocks/extents.h"
#include "data/blocks/group.h"
#include "data/io/private.h"
#include "data/progress.h"
#include "data/scratch.h"
#include "support/expect.h"

#include <fcntl.h>
#include <glob.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

enum { UNITS = 12, BLOCKS = 3, ROWS = 100, ALL = UNITS * BLOCKS * ROWS };

static tally_unit units[UNITS];
static tally_store_input input;
static tally_block_store *store;
static tally_data_group group;
static atomic_int builds;
static size_t first_bad = UNITS;
static uint64_t first_value;

/* Row i holds first_value + i. */
static tally_status build(void *context, size_t unit, void *workspace,
                          tally_unit_writer *w)
{
    uint64_t values[ROWS];

    (void)context;
    (void)workspace;
    builds++;
    for (size_t b = 0; b < BLOCKS; b++) {
        const size_t first = (unit * BLOCKS + b) * ROWS;
        const tally_block_array a = {values, sizeof values, units[unit].path != NULL,
                                     first * sizeof *values};

        for (size_t i = 0; i < ROWS; i++)
            values[i] = first_value + first + i;
        TALLY_TRY(tally_unit_add_block(w, ROWS, &a, 1));
        if (unit >= first_bad) return TALLY_FAIL(FORMAT, "unit %zu is bad", unit);
    }
    tally_strbuf_add(tally_unit_summary(w), "abcdefghijkl", unit);
    return TALLY_OK;
}

static void set_up(void)
{
    scratch_open();
    setenv("TALLY_CACHE", scratch_path(""), 1);
    setenv("TALLY_CACHE_MIN", "0", 1);
    for (size_t i = 0; i < UNITS; i++)
        units[i] = (tally_unit){.offset = i, .bytes = 1000};
    input = (tally_store_input){
        .kind = "test 1", .units = units, .count = UNITS, .build = build};
    group = tally_group_of_one(3);
    tally_group_set(&group);
}

static void tear_down(void)
{
    tally_block_store_close(store);
    scratch_close();
}

TestSuite(store, .init = set_up, .fini = tear_down);

static tally_status reopen(void)
{
    tally_block_store_close(store);
    builds = 0;
    return tally_block_store_open(&store, &input);
}

static tally_status read_all(void)
{
    const tally_store_index *index = tally_store_index_of(store);
    tally_cursor c = {0};

    cr_assert(eq(u64, index->rows, ALL));
    for (size_t b = index->blocks; b--;)
        tally_store_will_need(store, b);
    for (uint64_t row = 0; row < ALL; row++) {
        TALLY_TRY(tally_store_seek(store, row, &c));
        tally_store_done_with(store, c.block);
        cr_assert(row == ((const uint64_t *)c.array[0].at)[c.row]);
        cr_assert(index->unit[c.unit].summary.n == row / ROWS / BLOCKS);
    }
    return TALLY_OK;
}

/* Returns the bytes of the cache. */
static size_t for_files(int (*call)(const char *path))
{
    size_t bytes = 0;
    struct stat info;
    glob_t found;

    if (glob(scratch_path("*.blocks*"), 0, NULL, &found)) return 0;
    for (size_t i = 0; i < found.gl_pathc; i++) {
        cr_assert(stat(found.gl_pathv[i], &info) == 0);
        bytes += (size_t)info.st_size;
        if (call) cr_assert(call(found.gl_pathv[i]) == 0);
    }
    globfree(&found);
    return bytes;
}

Test(store, small_data_needs_no_disk_and_has_the_same_hash)
{
    unsetenv("TALLY_CACHE_MIN");
    expect_ok(reopen());
    expect_ok(read_all());
    cr_assert(eq(sz, for_files(NULL), 0));
    const uint64_t hash = tally_store_index_of(store)->hash;

    input.persistent = true;
    expect_ok(reopen());
    cr_assert(for_files(NULL) > 0);
    cr_assert(eq(u64, tally_store_index_of(store)->hash, hash));
}

Test(store, a_second_start_builds_only_what_has_changed)
{
    expect_ok(reopen());
    expect_ok(reopen());
    expect_ok(read_all());
    cr_assert(builds == 0);
    units[4].stamp++;
    expect_ok(reopen());
    expect_ok(read_all());
    cr_assert(builds == 1);
}

Test(store, an_interrupted_preparation_continues)
{
    first_bad = 7;
    expect_fail(reopen(), FORMAT, "unit 7 is bad");
    first_bad = UNITS;
    expect_ok(reopen());
    expect_ok(read_all());
    cr_assert(builds == UNITS - 7);
}

static off_t damaged_byte;

static int flip(const char *path)
{
    const int file = open(path, O_RDWR);
    const off_t at = damaged_byte % lseek(file, 0, SEEK_END);
    char byte;

    cr_assert(pread(file, &byte, 1, at) == 1);
    byte ^= 1;
    cr_assert(pwrite(file, &byte, 1, at) == 1);
    return close(file);
}

static int cut(const char *path)
{
    return truncate(path, 1000);
}

Test(store, damaged_and_missing_files_are_rebuilt)
{
    expect_ok(reopen());
    for (damaged_byte = 0; damaged_byte < 3000;
         damaged_byte += damaged_byte < 2800 ? 400 : 8) {
        expect_ok(reopen());
        for_files(flip);
        expect_ok(reopen());
        expect_ok(read_all());
        cr_assert(builds == UNITS);
    }
    expect_ok(reopen());
    for_files(cut);
    expect_ok(read_all());
    expect_ok(reopen());
    for_files(unlink);
    expect_ok(tally_store_complete(store, (size_t[]){0, 1, BLOCKS}, 3, &(uint64_t){0}));
    cr_assert(builds == 2);
    expect_ok(read_all());
}

/* Its pages then raise SIGBUS, like those of a file that another NFS client has removed. */
static int lose(const char *path)
{
    return truncate(path, 0) || unlink(path);
}

static int replace(const char *path)
{
    char bytes[8192];
    const int old = open(path, O_RDWR);
    const ssize_t n = read(old, bytes, sizeof bytes);

    if (unlink(path) || ftruncate(old, 0) || close(old)) return 1;
    const int fresh = creat(path, 0600);

    return n == sizeof bytes || write(fresh, bytes, (size_t)n) != n || close(fresh);
}

static void *read_on_thread(void *status)
{
    *(tally_status *)status = read_all();
    return NULL;
}

Test(store, a_mapped_file_that_is_lost_is_restored_under_its_readers)
{
    tally_status status[3];
    pthread_t thread[3];
    tally_cursor c = {0};

    expect_ok(reopen());
    expect_ok(read_all());
    builds = 0;
    for_files(replace);
    expect_ok(read_all());
    cr_assert(builds == 0);
    expect_ok(tally_store_seek(store, 1234, &c));
    for_files(lose);
    cr_assert(1234 == ((const volatile uint64_t *)c.array[0].at)[c.row]);
    for (size_t i = 0; i < 3; i++)
        cr_assert(tally_thread_start(&thread[i], NULL, read_on_thread, &status[i]) ==
                  0);
    for (size_t i = 0; i < 3; i++)
        cr_assert(pthread_join(thread[i], NULL) == 0 && !status[i]);
    cr_assert(builds == UNITS);
}

Test(store, only_the_folder_of_the_cache_is_private)
{
    static const char *const names[] = {"project/caches/own", "project/caches/own//",
                                        "project/caches/own/."};
    static const char *const folders[] = {"project/caches/own", "project/caches",
                                          "project"};

    umask(002);
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        expect_ok(tally_private_folder_make(scratch_path(names[i])));
        for (size_t k = 0; k < sizeof folders / sizeof *folders; k++) {
            struct stat info;

            cr_assert(stat(scratch_path(folders[k]), &info) == 0);
            cr_assert(eq(u32, info.st_mode & 0777, k ? 0775 : 0700), "%s", folders[k]);
            cr_assert(rmdir(scratch_path(folders[k])) == 0);
        }
    }
}

Test(store, a_lost_file_that_cannot_be_written_again_goes_to_memory)
{
    struct rlimit before;

    unsetenv("TALLY_CACHE");
    setenv("XDG_CACHE_HOME", scratch_path(""), 1);
    cr_assert(mkdir(scratch_path("tally"), 0700) == 0 &&
              symlink("..", scratch_path("tally/blocks")) == 0);
    expect_ok(reopen());
    expect_ok(read_all());
    cr_assert(for_files(lose) > 0);
    signal(SIGXFSZ, SIG_IGN);
    getrlimit(RLIMIT_FSIZE, &before);
    setrlimit(RLIMIT_FSIZE, &(struct rlimit){1000, before.rlim_max});
    const tally_status status = read_all();

    setrlimit(RLIMIT_FSIZE, &before);
    expect_ok(status);
    expect_ok(read_all());
    cr_assert(eq(sz, for_files(NULL), 0));
    cr_assert(unlink(scratch_path("tally/blocks")) == 0 &&
              rmdir(scratch_path("tally")) == 0);
}

static void end_with(tally_status status)
{
    scratch_close();
    _exit(strstr(tally_error_sentence(), "has changed") ? (int)status : 1);
}

Test(store, a_lost_file_whose_input_has_changed_ends_with_a_message,
     .exit_code = TALLY_MISMATCH)
{
    tally_mappings_on_loss(end_with);
    expect_ok(reopen());
    expect_ok(read_all());
    for_files(lose);
    first_value++;
    expect_ok(read_all());
}

static void exit_with_signal(int number)
{
    _exit(number);
}

Test(store, other_faults_reach_the_handler_of_the_program, .exit_code = SIGBUS)
{
    scratch_write("empty", "", 0);
    const volatile char *beyond =
        mmap(NULL, 1, PROT_READ, MAP_SHARED, open(scratch_path("empty"), O_RDONLY), 0);

    signal(SIGBUS, exit_with_signal);
    expect_ok(reopen());
    expect_ok(read_all());
    scratch_close();
    cr_assert(beyond[0] == 0);
}

Test(store, input_that_changes_during_a_run_is_an_error)
{
    expect_ok(reopen());
    for_files(unlink);
    first_value++;
    expect_fail(read_all(), MISMATCH, "has changed");
}

Test(store, the_limit_evicts_other_data_and_never_data_in_use)
{
    setenv("TALLY_CACHE_LIMIT", "50k", 1);
    for (input.settings = 0; input.settings < 3; input.settings++) {
        expect_ok(reopen());
        expect_ok(read_all());
        cr_assert(builds == UNITS && for_files(NULL) <= 50000);
    }
    setenv("TALLY_CACHE_LIMIT", "20k", 1);
    expect_fail(reopen(), FILE, "TALLY_CACHE_LIMIT is 0.02 MB");
    setenv("TALLY_CACHE_LIMIT", "much", 1);
    expect_fail(reopen(), OPTION, "expected bytes");
}

static void keep(void *context, const char *message)
{
    snprintf(context, 64, "%s", message);
}

Test(store, a_full_disk_is_an_error_unless_memory_can_replace_the_default_folder)
{
    char warning[64] = "";
    tally_progress progress = {.warn = keep, .context = warning};
    struct rlimit before;

    signal(SIGXFSZ, SIG_IGN);
    getrlimit(RLIMIT_FSIZE, &before);
    setrlimit(RLIMIT_FSIZE, &(struct rlimit){1000, before.rlim_max});
    expect_fail(reopen(), FILE, "TALLY_CACHE=DIR");
    cr_assert(eq(sz, for_files(NULL), 0));
    unsetenv("TALLY_CACHE");
    setenv("XDG_CACHE_HOME", scratch_path(""), 1);
    tally_progress_listen(&progress);
    expect_ok(reopen());
    tally_progress_listen(NULL);
    setrlimit(RLIMIT_FSIZE, &before);
    expect_ok(read_all());
    cr_assert(strstr(warning, "stays in memory") != NULL);
    cr_assert(rmdir(scratch_path("tally/blocks")) == 0 &&
              rmdir(scratch_path("tally")) == 0);
}

Test(store, costly_work_checks_the_disk_first)
{
    input.persistent = true;
    input.bytes = (uint64_t)1 << 60;
    expect_fail(reopen(), FILE, "MB left");
    cr_assert(builds == 0);
}

Test(store, a_dry_run_writes_nothing)
{
    tally_private_forbid();
    expect_ok(reopen());
    expect_ok(read_all());
    cr_assert(eq(sz, for_files(NULL), 0));
}

Test(store, arrays_in_place_are_not_copied)
{
    static uint64_t values[ALL];
    static char path[4096];

    for (size_t i = 0; i < ALL; i++)
        values[i] = i;
    scratch_write("values", values, sizeof values);
    snprintf(path, sizeof path, "%s", scratch_path("values"));
    for (size_t i = 0; i < UNITS; i++)
        units[i].path = path;
    expect_ok(reopen());
    expect_ok(read_all());
    cr_assert(for_files(NULL) < sizeof values / 2);
    expect_ok(reopen());
    cr_assert(cut(path) == 0);
    expect_fail(read_all(), MISMATCH, "values has changed");
}

Test(store, extents_number_the_samples_until_the_store_is_closed)
{
    const uint64_t samples[UNITS * BLOCKS] = {5, 0, 7};
    const tally_source source = {.options = &input};
    size_t count;

    expect_ok(reopen());
    expect_ok(tally_source_add_extents(&source, TALLY_TEST, store, samples));
    const tally_block_extent *x = tally_source_extents(&source, TALLY_TEST, &count);

    cr_assert(count == 2 && x[1].first == 5 && x[1].rows == 7 && x[1].block == 2);
    expect_ok(reopen());
    cr_assert(tally_source_extents(&source, TALLY_TEST, &count) == NULL);
}
