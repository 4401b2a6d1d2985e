/* growth.c — the messages and bytes of a start, a save, a resume and an elastic restart, on three
 * numbers of simulated hosts.
 *
 * A total a + b n + c n^2 gives c = (T(4n) - 3 T(2n) + 2 T(n)) / (6 n^2), the cost of a pair of hosts.
 * No phase may have a message for each pair.  Some tables have an entry of a few bytes for each
 * rank and are needed everywhere: who keeps a rank's disk, and the checksum of its own file. */

#include "tally/run.h"

#include "comm/usage.h"
#include "run/elastic/supervision.h"
#include "run/example.h"
#include "run/resume/distribution.h"
#include "run/resume/reconcile.h"
#include "support/expect.h"
#include "support/manual.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { SIZES = 3, MIN_HOSTS = 36 /* below 33, plain all-gathers are used */ };

typedef struct traffic {
    double messages, bytes;
} traffic;

typedef struct job {
    const char *root;
    int hosts;
    bool has_private_state;
    int lost;      /* the ranks from this one on have the disk of the next host */
    traffic total; /* of the phase that counts; simulated ranks run one at a time */
} job;

static thread_local traffic *counter;

/* NOLINTBEGIN(clang-diagnostic-reserved-identifier): the linker's names */
void __real_comm_usage_count(tally_comm *c, comm_message m);
void __wrap_comm_usage_count(tally_comm *c, comm_message m);

void __wrap_comm_usage_count(tally_comm *c, comm_message m)
{
    if (counter) counter->messages++;
    if (counter) counter->bytes += (double)m.bytes;
    __real_comm_usage_count(c, m);
}

/* NOLINTEND(clang-diagnostic-reserved-identifier) */

static const char *folder_of(const job *j, int rank, char path[TALLY_PATH_MOST])
{
    const int disk = rank + (j->lost && rank >= j->lost);

    expect_ok(tally_path(path, "%s/%d", j->root, disk));
    return path;
}

static traffic count(job *j, tally_body body)
{
    char comm[32];

    j->total = (traffic){0};
    snprintf(comm, sizeof comm, "sim:ranks=%d", j->hosts);
    expect_ok(tally_launch(comm, body, j));
    return j->total;
}

/* ---- the phases ---- */

static tally_status start(tally_comm *c, void *context)
{
    job *j = context;
    const char *options[] = {"out",          j->root, "data", "digits", "model",
                             "mlp:hidden=2", "batch", "1",    "steps",  "1",
                             "threads",      "1",     NULL};
    tally_run training = {0};

    for (const char **o = options; *o; o += 2)
        expect_ok(tally_run_set(&training, o[0], o[1]));
    counter = &j->total;
    const tally_status status = open_manual(&training, c);

    counter = NULL;
    tally_run_close(&training);
    return status;
}

static tally_status save_step(tally_comm *c, void *context)
{
    job *j = context;
    char path[TALLY_PATH_MOST];
    tally_folder *folder;
    example e;

    expect_ok(example_open(&e, j->has_private_state));
    example_set(&e, 1, c->rank);
    expect_ok(tally_folder_open(&folder, c, folder_of(j, c->rank, path), false));
    counter = &j->total;
    expect_ok(tally_folder_save(folder, &e.what, 1));
    counter = NULL;
    tally_folder_close(folder);
    example_close(&e);
    return TALLY_OK;
}

static tally_status resume(tally_comm *c, void *context)
{
    job *j = context;
    char path[TALLY_PATH_MOST];
    tally_folder *folder;
    uint64_t skipped;
    example e;

    expect_ok(example_open(&e, j->has_private_state));
    counter = &j->total;
    expect_ok(tally_folder_open(&folder, c, folder_of(j, c->rank, path), true));
    expect_ok(tally_folder_load(folder, &e.what, &skipped, NULL, 0));
    counter = NULL;
    expect_ok(example_check(&e, 1, c->rank));
    tally_folder_close(folder);
    example_close(&e);
    return TALLY_OK;
}

static tally_status restart(tally_comm *c, void *context)
{
    job *j = context;
    char path[TALLY_PATH_MOST];
    file_transfer transfer = {0};
    tally_folder *folder;
    chosen_checkpoint chosen;
    disks d;

    counter = &j->total;
    expect_ok(reconcile_disks(c, folder_of(j, c->rank, path), NULL, false));
    expect_ok(tally_folder_take(&folder, c, path));
    expect_ok(disks_open(&d, folder));
    expect_ok(distribute_newest(&d, 1, DISTRIBUTE_SECOND_COPIES, &transfer, &chosen));
    counter = NULL;
    cr_assert(chosen.step == 1 && !chosen.lacks_private);
    disks_close(&d);
    tally_folder_close(folder);
    return TALLY_OK;
}

/* ---- growth ---- */

static void expect_linear(const char *phase, const traffic t[SIZES], double max_bytes)
{
    const double pairs = 6.0 * MIN_HOSTS * MIN_HOSTS;
    const traffic pair = {(t[2].messages - 3 * t[1].messages + 2 * t[0].messages) /
                              pairs,
                          (t[2].bytes - 3 * t[1].bytes + 2 * t[0].bytes) / pairs};

    for (int i = 0; i < SIZES; i++)
        cr_log_info("%s on %d hosts: %.0f messages and %.0f bytes per host", phase,
                    MIN_HOSTS << i, t[i].messages / (MIN_HOSTS << i),
                    t[i].bytes / (MIN_HOSTS << i));
    cr_log_info("%s: %.2f messages and %.1f bytes per pair", phase, pair.messages,
                pair.bytes);
    cr_expect(pair.messages < 0.5, "messages of a %s", phase);
    cr_expect(pair.bytes < max_bytes, "bytes of a %s", phase);
}

static void expect_linear_checkpoints(bool has_private_state)
{
    traffic saves[SIZES], resumes[SIZES], restarts[SIZES];

    /* The first launch of a supervisor that knows of step 1. */
    cr_assert(setenv(TALLY_SUPERVISION, "-1 1 1", 1) == 0);
    for (int i = 0; i < SIZES; i++) {
        job j = {example_directory(), MIN_HOSTS << i, has_private_state};

        saves[i] = count(&j, save_step);
        resumes[i] = count(&j, resume);
        count(&j, restart); /* makes the second copies */
        j.lost = 3;
        restarts[i] = count(&j, restart);
        count(&j, resume);
        example_remove(j.root);
    }
    expect_linear("save", saves, has_private_state ? 12 : 1);
    expect_linear("resume", resumes, 1);
    expect_linear("restart", restarts, 12);
}

Test(growth, of_checkpoints_with_shared_state)
{
    expect_linear_checkpoints(false);
}

Test(growth, of_checkpoints_with_a_file_for_each_rank)
{
    expect_linear_checkpoints(true);
}

Test(growth, of_a_start)
{
    traffic starts[SIZES];

    for (int i = 0; i < SIZES; i++) {
        job j = {example_directory(), MIN_HOSTS << i};

        starts[i] = count(&j, start);
        example_remove(j.root);
    }
    expect_linear("start", starts, 12);
}

/* ---- a shared file system ---- */

enum { WEIGHTS = 300000 };

static double bytes_read(void)
{
    char line[64] = "";
    FILE *file = fopen("/proc/self/io", "re");

    if (!file) cr_skip_test("the kernel does not count reads");
    cr_assert(fgets(line, sizeof line, file) != NULL);
    fclose(file);
    return strtod(line + strlen("rchar:"), NULL);
}

static tally_status save_or_load_large(tally_comm *c, void *context)
{
    static const tally_slot slots[] = {
        {"m", TALLY_SHARED, TALLY_EACH_WEIGHT},
        TALLY_END
    };
    const run *r = context;
    tally_layout layout = {0};
    tally_state state;
    tally_folder *folder;
    uint64_t skipped;

    expect_ok(tally_layout_add(&layout, "w", TALLY_BIAS, 1, (size_t[]){WEIGHTS}));
    expect_ok(tally_state_open(&state, slots, &layout));
    tally_real *m = state.at[0], *w = calloc(layout.length, sizeof *w);
    tally_checkpoint what = {
        1, .layout = &layout, .w = w, .parts = &(tally_part){"rule", &state},
        .part_count = 1
    };
    int wrong = 0;

    for (int i = 0; !r->resume && i < WEIGHTS; i++)
        m[i] = -(w[i] = (tally_real)i);
    expect_ok(tally_folder_open(&folder, c, r->out, r->resume));
    expect_ok(r->resume ? tally_folder_load(folder, &what, &skipped, NULL, 0)
                        : tally_folder_save(folder, &what, 1));
    for (int i = 0; i < WEIGHTS; i++)
        wrong += (int)w[i] != i || (int)m[i] != -i;
    cr_expect(wrong == 0, "rank %d", c->rank);
    tally_folder_close(folder);
    tally_state_close(&state);
    tally_layout_close(&layout);
    free(w);
    return TALLY_OK;
}

/* Once for the checksums, and once for the values. */
Test(growth, a_resume_reads_the_shared_files_twice)
{
    run r = {example_directory()};

    expect_ok(tally_launch("self", save_or_load_large, &r));
    r.resume = true;
    const double before = bytes_read();

    expect_ok(tally_launch("sim:ranks=12", save_or_load_large, &r));
    const double times = (bytes_read() - before) / (2.0 * WEIGHTS * sizeof(tally_real));

    cr_expect(times < 2.5, "they are read %.1f times", times);
    example_remove(r.out);
}
