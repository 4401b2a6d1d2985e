/* policy.c — runs whose folder is disturbed: their state must survive. */

#include "run/checkpoint/policy.h"

#include "base/file.h"
#include "run/checkpoint/checked_json.h"
#include "run/checkpoint/checkpoint.h"
#include "run/checkpoint/schedule/copy.h"
#include "run/example.h"
#include "support/errand.h"
#include "support/expect.h"
#include "train/common/learner/learner.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* Each test runs in its own process. */
static char top[256], out[300], aside[300];

static void open_folders(void)
{
    snprintf(top, sizeof top, "%s", example_directory());
    snprintf(out, sizeof out, "%s/out", top);
    snprintf(aside, sizeof aside, "%s/aside", top);
}

static char warning[1024];

static void record_warning(void *context, const char *sentence)
{
    (void)context;
    snprintf(warning, sizeof warning, "%s", sentence);
}

/* Saves at steps 2, 4, ... and at the end. */
static errand errand_in(const char *folder, int steps, char settings[512])
{
    snprintf(settings, 512, "batch=2 steps=%d checkpoint-every=2 rule=sgd out=%s",
             steps, folder);
    return (errand){
        .settings = settings, .rows = 20, .observer = {.alarmed = record_warning}};
}

static void train(const char *folder, int steps)
{
    char settings[512];
    errand e = errand_in(folder, steps, settings);

    expect_ok(errand_run(&e, "sim:ranks=2"));
    errand_close(&e);
}

static tally_status resume(const char *folder, int steps)
{
    char settings[512];
    errand e = errand_in(folder, steps, settings);

    e.resume = folder;
    tally_status status = errand_run(&e, "sim:ranks=2");
    errand_close(&e);
    return status;
}

Test(policy, a_program_starts_a_missing_run_in_its_output_but_no_damaged_one)
{
    char path[TALLY_PATH_MOST];

    open_folders();
    expect_ok(resume(out, 2));
    expect_ok(resume(out, 4));
    expect_ok(tally_checkpoint_path(path, out, 4, ""));
    cr_assert(tally_file_exists(path));
    expect_ok(tally_path(path, "%s/checkpoints", out));
    cr_assert(eq(int, rename(path, aside), 0));
    expect_ok(tally_path(path, "%s/manifest.json", out));
    cr_assert(eq(int, unlink(path), 0));
    expect_fail(resume(out, 4), FILE, "holds no run");
}

Test(policy, a_program_goes_back_to_a_checkpoint_once)
{
    char settings[512], second[TALLY_PATH_MOST], path[TALLY_PATH_MOST];

    open_folders();
    train(out, 4);
    expect_ok(tally_checkpoint_path(second, out, 2, ""));
    for (int i = 0; i < 2; i++) {
        errand e = errand_in(out, 8, settings);

        e.resume = second;
        expect_ok(errand_run(&e, "sim:ranks=2"));
        errand_close(&e);
    }
    expect_ok(tally_path(path, "%s/abandoned-1/checkpoints/step-000000000004", out));
    cr_assert(tally_file_exists(path));
    expect_ok(tally_path(path, "%s/abandoned-2", out));
    cr_assert(not(tally_file_exists(path)));
    cr_assert(tally_file_exists(second));
}

Test(policy, a_resume_keeps_the_position_in_the_data)
{
    static const char *const changes[][2] = {
        {"batch=1",    "global batch size of 4, this run 2"},
        {"batch=3",    "global batch size of 4, this run 6"},
        {"validate=2", "--validate from 4 to 2"            },
        {"validate=6", "--validate from 4 to 6"            },
    };
    char settings[512];

    open_folders();
    errand e = errand_in(out, 4, settings);
    char *rest = settings + strlen(settings);

    snprintf(rest, 64, " validate=4");
    expect_ok(errand_run(&e, "sim:ranks=2"));
    e.resume = out;
    for (size_t i = 0; i < sizeof changes / sizeof *changes; i++) {
        snprintf(rest, 64, " validate=4 steps=6 %s", changes[i][0]);
        expect_fail(errand_run(&e, "sim:ranks=2"), MISMATCH, changes[i][1]);
    }
    errand_close(&e);
    example_remove(top);
}

/* What rank 0 has at the end of a run, and after resuming it. */
static struct progress {
    uint64_t step, best_step;
    double best_loss;
} progress[2];

static tally_status record_progress(errand *e, tally_run *r)
{
    if (!e->resume) TALLY_TRY(tally_run_train(r));
    if (r->crew->rank == 0)
        progress[e->resume != NULL] =
            (struct progress){r->step, r->best_step, r->best_loss};
    return TALLY_OK;
}

Test(policy, a_resume_restores_a_best_step_that_is_the_last)
{
    char settings[512];

    open_folders();
    errand e = errand_in(out, 4, settings); /* one epoch, so its end is the best */

    snprintf(settings + strlen(settings), 64, " validate=4");
    e.use = record_progress;
    expect_ok(errand_run(&e, "sim:ranks=2"));
    cr_assert_eq(progress[0].best_step, 4);
    e.resume = out;
    expect_ok(errand_run(&e, "sim:ranks=2"));
    cr_assert(memcmp(&progress[0], &progress[1], sizeof *progress) == 0);
    errand_close(&e);
    example_remove(top);
}

static double rates[2];

static tally_status record_rate(errand *e, tally_run *r)
{
    if (r->comm->rank == 0) rates[e->resume != NULL] = r->options->rate;
    return tally_run_train(r);
}

Test(policy, a_programs_learning_rate_follows_the_workers)
{
    const char *const comms[] = {"sim:ranks=2", "sim:ranks=5"};
    char settings[512];
    errand e = {.settings = settings, .rows = 20, .use = record_rate};

    open_folders();
    for (int i = 0; i < 2; i++) {
        snprintf(settings, sizeof settings,
                 "recipe=auto trainer=server:computes=false consistency=ssp rule=adam "
                 "global_batch=4 steps=%d out=%s",
                 4 * (i + 1), out);
        e.resume = i ? out : NULL;
        expect_ok(errand_run(&e, comms[i]));
    }
    cr_assert(epsilon_eq(dbl, rates[1], rates[0] / 4, rates[0] / 100));
    errand_close(&e);
    example_remove(top);
}

Test(policy, a_resume_restores_each_ranks_statistics)
{
    char settings[512], middle[TALLY_PATH_MOST];
    double expected[2] = {0};

    open_folders();
    errand e = errand_in(out, 6, settings);

    e.keeps = true;
    expect_ok(errand_run(&e, "sim:ranks=2"));
    for (int rank = 0; rank < 2; rank++)
        for (int t = 0; t < 4; t++) {
            const uint64_t *rows = e.rank[rank].call[t].rows;

            expected[rank] += (errand_y(rows[0]) + errand_y(rows[1])) / 2.0;
            expected[rank] /= 2;
        }
    cr_assert(expected[0] != expected[1]);
    expect_ok(tally_checkpoint_path(middle, out, 4, ""));
    e.resume = middle;
    e.use = record_progress;
    expect_ok(errand_run(&e, "sim:ranks=2"));
    for (int rank = 0; rank < 2; rank++)
        cr_assert(e.rank[rank].buffer ==
                  expected[rank]); /* exact: halves of integers */
    errand_close(&e);
    example_remove(top);
}

static tally_status save_bad_value(errand *e, tally_run *r)
{
    if (e->keeps)
        r->learner->buffers.mean[0] = r->f->buffers[0] = (tally_real)INFINITY;
    else
        r->w[ERRAND_LENGTH - 1] = (tally_real)NAN;
    r->step = 1;
    return tally_policy_save(r);
}

Test(policy, values_that_are_not_finite_are_never_saved)
{
    for (int is_buffer = 0; is_buffer < 2; is_buffer++) {
        char settings[512];

        open_folders();
        errand e = errand_in(out, 4, settings);

        e.keeps = is_buffer;
        e.use = save_bad_value;
        expect_fail(errand_run(&e, "sim:ranks=2"), DIVERGED, "that is not finite");
        expect_steps(out, 0, NULL);
        errand_close(&e);
        example_remove(top);
    }
}

/* ---- folders that are moved, deleted or replaced ---- */

static tally_status move_and_train(errand *e, tally_run *r)
{
    (void)e;
    if (r->comm->rank == 0) cr_assert(eq(int, rename(out, aside), 0));
    return tally_run_train(r);
}

static tally_status delete_and_train(errand *e, tally_run *r)
{
    (void)e;
    if (r->comm->rank == 0) example_remove(out);
    return tally_run_train(r);
}

static tally_status unlock_and_train(errand *e, tally_run *r)
{
    (void)e;
    if (r->comm->rank == 0) unlink(below(out, "lock"));
    return tally_run_train(r);
}

/* Another complete run has replaced the folder when this one saves. */
static tally_status replace_and_train(errand *e, tally_run *r)
{
    (void)e;
    if (r->comm->rank == 0) {
        cr_assert(eq(int, rename(out, below(aside, "old")), 0));
        cr_assert(eq(int, rename(below(aside, "other"), out), 0));
    }
    return tally_run_train(r);
}

static void expect_rescue(tally_status (*use)(errand *e, tally_run *r))
{
    char settings[512], saved[512];
    errand e = errand_in(out, 4, settings);

    e.use = use;
    snprintf(saved, sizeof saved,
             "the state of step 2 is saved: continue with --resume %s.rescued", out);
    expect_fail(errand_run(&e, "sim:ranks=2"), FILE, saved);
    errand_close(&e);
    expect_steps(below(top, "out.rescued"), 1, (uint64_t[]){2});
    expect_ok(resume(below(top, "out.rescued"), 4));
}

Test(policy, a_folder_that_was_moved_ends_the_run_and_loses_no_state)
{
    open_folders();
    expect_rescue(move_and_train);
    cr_assert(not(tally_file_exists(out)));
    expect_steps(aside, 0, NULL);
    example_remove(top);
}

Test(policy, a_folder_that_was_deleted_ends_the_run_and_loses_no_state)
{
    char *text;
    size_t n;

    open_folders();
    expect_rescue(delete_and_train);
    cr_assert(not(tally_file_exists(out)));
    expect_ok(
        tally_file_read(below(top, "out.rescued/metrics.jsonl"), 1 << 20, &text, &n));
    cr_assert(strstr(text, "{\"step\":0,") != NULL); /* from before the deletion */
    free(text);
    example_remove(top);
}

Test(policy, a_folder_without_the_lock_is_no_longer_written)
{
    open_folders();
    expect_rescue(unlock_and_train);
    expect_steps(out, 0, NULL);
    example_remove(top);
}

Test(policy, a_folder_of_another_run_stays_as_it_is)
{
    open_folders();
    train(below(aside, "other"), 8);
    expect_rescue(replace_and_train);
    expect_steps(out, 2, (uint64_t[]){8, 6});
    expect_no_partial(out);
    example_remove(top);
}

/* ---- what cannot be read ---- */

static const char newest_manifest[] = "checkpoints/step-000000000004/manifest.json";

static void put(const char *path, const char *text)
{
    FILE *file = fopen(path, "wb");

    cr_assert(file != NULL);
    fputs(text, file);
    fclose(file);
}

Test(policy, a_missing_recorded_checkpoint_ends_a_resume)
{
    open_folders();
    train(out, 4);
    example_remove(below(out, "checkpoints/step-000000000004"));
    expect_fail(resume(out, 6), FILE, "step-000000000004 is missing, but");
    example_remove(below(out, "checkpoints/step-000000000002"));
    expect_fail(resume(out, 6), FILE, "to resume from step 0");
    cr_assert(tally_file_exists(below(out, "metrics.jsonl")));
    unlink(below(out, "metrics.jsonl"));
    expect_ok(resume(out, 6));
    example_remove(top);
}

Test(policy, a_torn_checkpoint_is_reported_and_skipped)
{
    open_folders();
    train(out, 4);
    put(below(out, "checkpoints/step-000000000004/weights.safetensors"), "torn");
    expect_ok(resume(out, 4));
    cr_assert(strstr(warning, "weights.safetensors has 4 bytes") != NULL);
    cr_assert(tally_file_exists(
        below(out, "checkpoints/step-000000000004.unread/weights.safetensors")));
    expect_steps(out, 2, (uint64_t[]){4, 2});
    example_remove(top);
}

Test(policy, a_checkpoint_of_a_newer_format_ends_a_resume)
{
    json_t *json = json_pack("{s:i, s:s}", "format", 9, "all", "is new");
    char *text;

    open_folders();
    train(out, 4);
    expect_ok(tally_checked_json_print(json, &text));
    put(below(out, newest_manifest), text);
    expect_fail(
        resume(out, 6), FORMAT,
        "manifest.json has format 9, not 1 or 2: a newer Tally wrote it; nothing "
        "was changed");
    expect_steps(out, 2, (uint64_t[]){4, 2});
    free(text);
    json_decref(json);
    example_remove(top);
}

/* A folder in place of a file opens, but cannot be read: so does a disk that fails. */
Test(policy, a_checkpoint_that_cannot_be_read_ends_a_resume)
{
    open_folders();
    train(out, 4);
    unlink(below(out, newest_manifest));
    expect_ok(tally_directory_make(below(out, newest_manifest)));
    expect_fail(resume(out, 6), FILE, "is not a regular file; nothing was changed");
    expect_steps(out, 2, (uint64_t[]){4, 2});
    example_remove(top);
}

/* The best checkpoint is written later, while training goes on. */
Test(policy, a_copy_shares_nothing_that_training_changes)
{
    size_t length = 2;
    tally_real w[] = {1, 2}, buffers[] = {3, 4};
    tally_layout layout = {0};
    checkpoint_copy copy = {0};

    expect_ok(tally_layout_add(&layout, "w", TALLY_WEIGHT, 1, &length));
    const tally_checkpoint what = {
        .step = 7, .layout = &layout, .w = w, .kept = &layout, .buffers = buffers};

    cr_assert(checkpoint_copy_take(&copy, &what, 1024));
    memset(w, 0, sizeof w);
    memset(buffers, 0, sizeof buffers);
    cr_assert(copy.what.w[1] == 2 && copy.what.buffers[1] == 4);
    checkpoint_copy_clear(&copy);
    tally_layout_close(&layout);
}
