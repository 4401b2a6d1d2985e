/* Checkpoints of a model that is split into stages and shards, on one disk or on several. */

#include "base/file.h"
#include "model/net.h"
#include "parallel/buckets/shard.h"
#include "run/checkpoint/checkpoint.h"
#include "run/example.h"
#include "support/expect.h"

#include <errno.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mount.h>
#include <sys/wait.h>
#include <unistd.h>

enum { LAYERS = 5, BUCKET = 64, BUCKETS_MOST = 8 };

typedef struct split {
    int stages, replicas;
    bool zero;
} split;

typedef struct job {
    split split;
    const char *top;
    bool apart;           /* even and odd ranks have two disks */
    size_t layers;        /* 0: LAYERS */
    bool has_own;         /* each rank has state of its own */
    uint64_t first, last; /* the steps to save */
    uint64_t step;        /* that was loaded */
    bool is_reset;        /* the load has reset the private state of all ranks */
    int progress;         /* a pipe that is told each saved step; 0: none */
} job;

/* What one rank holds. */
typedef struct held {
    tally_layer layers[LAYERS];
    tally_net net;
    tally_layout layout, kept;
    bucket_shard shard;
    tally_state rule, outer, own;
    tally_real w[BUCKET * BUCKETS_MOST], buffers[2 * LAYERS];
    tally_part parts[3];
    tally_checkpoint what;
} held;

static const tally_slot rule_slots[] = {
    {"m",    TALLY_SHARED, TALLY_EACH_WEIGHT},
    {"most", TALLY_SHARED, TALLY_EACH_TENSOR},
    TALLY_END
};
static const tally_slot outer_slots[] = {
    {"common", TALLY_SHARED, TALLY_EACH_WEIGHT},
    {"rounds", TALLY_SHARED, TALLY_ONCE       },
    TALLY_END
};
static const tally_slot own_slots[] = {
    {"error", TALLY_PRIVATE, TALLY_EACH_WEIGHT},
    TALLY_END
};

static tally_status add_layer(held *h, size_t i)
{
    char name[TALLY_NAME_MOST];

    snprintf(name, sizeof name, "dense%zu.weight", i);
    TALLY_TRY(
        tally_layout_add(&h->layout, name, TALLY_WEIGHT, 2, (size_t[]){7, 5 + 3 * i}));
    snprintf(name, sizeof name, "dense%zu.bias", i);
    TALLY_TRY(tally_layout_add(&h->layout, name, TALLY_BIAS, 1, (size_t[]){7}));
    snprintf(name, sizeof name, "dense%zu.mean", i);
    return tally_layout_add(&h->kept, name, TALLY_BIAS, 1, (size_t[]){2});
}

static tally_status open_shard(held *h, int replica, int replicas)
{
    tally_comm group = {.rank = replica, .size = replicas};
    tally_span buckets[BUCKETS_MOST];
    tally_exchange x = {.comm = &group, .layout = &h->layout, .plan = buckets};

    for (size_t at = 0, length = h->layout.length; at < length; at += BUCKET)
        buckets[x.plan_count++] =
            (tally_span){at, length - at < BUCKET ? length - at : BUCKET};
    return bucket_shard_open(&h->shard, &x);
}

static tally_status open_held(held *h, const job *j, int rank)
{
    const split s = j->split;
    const size_t count = j->layers ? j->layers : LAYERS,
                 stage = (size_t)(rank / s.replicas);

    h->net = (tally_net){.layers = h->layers,
                         .count = count,
                         .before = count * stage / (size_t)s.stages,
                         .after = count - count * (stage + 1) / (size_t)s.stages};
    for (size_t i = 0; i < count; i++) {
        snprintf(h->layers[i].name, sizeof h->layers[i].name, "dense%zu", i);
        if (net_holds_layer(&h->net, i)) TALLY_TRY(add_layer(h, i));
    }
    if (s.zero) TALLY_TRY(open_shard(h, rank % s.replicas, s.replicas));
    TALLY_TRY(
        tally_state_open(&h->rule, rule_slots, s.zero ? &h->shard.layout : &h->layout));
    TALLY_TRY(tally_state_open(&h->outer, outer_slots, &h->layout));
    TALLY_TRY(tally_state_open(&h->own, j->has_own ? own_slots : NULL, &h->layout));
    h->parts[0] = (tally_part){"rule", &h->rule, .shard = s.zero ? &h->shard : NULL};
    h->parts[1] = (tally_part){"outer", &h->outer};
    h->parts[2] = (tally_part){"exchange", &h->own};
    h->what = (tally_checkpoint){.layout = &h->layout,
                                 .w = h->w,
                                 .kept = &h->kept,
                                 .buffers = h->buffers,
                                 .parts = h->parts,
                                 .part_count = 3,
                                 .stage = (int)stage,
                                 .stages = s.stages,
                                 .stage_net = s.stages > 1 ? &h->net : NULL};
    return TALLY_OK;
}

static void close_held(held *h)
{
    tally_state_close(&h->rule);
    tally_state_close(&h->outer);
    tally_state_close(&h->own);
    bucket_shard_close(&h->shard);
    tally_layout_close(&h->layout);
    tally_layout_close(&h->kept);
}

/* ---- values: whole numbers that tell step, array, tensor and offset apart ---- */

typedef struct visit {
    uint64_t step;
    bool sets;
    size_t wrong;
} visit;

static void value(visit *v, tally_real *at, size_t array, const tally_tensor *t,
                  size_t i)
{
    size_t tensor = 2 * (size_t)(t->name[5] - '0') + (t->kind == TALLY_BIAS);
    size_t expected = ((v->step % 100 * 16 + array) * 16 + tensor) * 128 + i;

    if (v->sets) *at = (tally_real)expected;
    v->wrong += (size_t)*at != expected;
}

static void vector(visit *v, tally_real *at, size_t array, const tally_layout *layout)
{
    for (size_t i = 0; i < layout->length; i++) {
        const tally_tensor *t = tally_layout_tensor(layout, i);

        value(v, at + i, array, t, i - t->span.first);
    }
}

static void weights(visit *v, held *h)
{
    vector(v, h->w, 0, &h->layout);
    vector(v, h->buffers, 1, &h->kept);
}

static void everything(visit *v, held *h, int rank)
{
    const bucket_shard *shard = h->parts[0].shard;
    const tally_layout *own = shard ? &shard->layout : &h->layout;
    tally_real *m = h->rule.at[0], *most = h->rule.at[1];
    double *rounds = h->outer.at[1];
    const bool is_reset = !v->sets && h->own.count && h->what.recovered.is_partial;

    weights(v, h);
    vector(v, h->outer.at[0], 2, &h->layout);
    for (size_t i = 0; is_reset && i < h->layout.length; i++)
        v->wrong += (size_t)((const tally_real *)h->own.at[0])[i] != 0;
    if (h->own.count && !is_reset)
        vector(v, h->own.at[0], 5 + (size_t)rank, &h->layout);
    for (size_t k = 0; k < own->count; k++) {
        const tally_span piece = own->tensors[k].span;
        const size_t first = shard ? shard->origins[k].first : piece.first;
        const tally_tensor *t = tally_layout_tensor(&h->layout, first);

        for (size_t i = 0; i < piece.count; i++)
            value(v, m + piece.first + i, 3, t, first - t->span.first + i);
        value(v, most + k, 4, t, 0);
    }
    if (v->sets) *rounds = (double)v->step;
    v->wrong += (uint64_t)*rounds != v->step;
}

/* ---- jobs ---- */

static tally_status save_steps(const job *j, tally_folder *folder, held *h, int rank)
{
    for (uint64_t step = j->first; step <= j->last; step++) {
        h->what.step = step;
        everything(&(visit){step, true}, h, rank);
        TALLY_TRY(tally_folder_save(folder, &h->what, 2));
        if (j->progress && rank == 0 && write(j->progress, &step, sizeof step) < 0)
            break;
    }
    return TALLY_OK;
}

static tally_status load_and_check(job *j, tally_folder *folder, held *h, int rank)
{
    uint64_t skipped;

    TALLY_TRY(tally_folder_load(folder, &h->what, &skipped, NULL, 0));
    visit v = {h->what.step};

    everything(&v, h, rank);
    if (rank == 0) j->step = h->what.step;
    if (rank == 0)
        j->is_reset = strstr(h->what.recovered.report, "reset on all ranks: exchange");
    return v.wrong ? TALLY_FAIL(DIVERGED, "%zu wrong values", v.wrong) : TALLY_OK;
}

/* Saves steps [first, last], or loads if there are none. */
static tally_status body(tally_comm *c, void *context)
{
    job *j = context;
    held h = {0};
    tally_folder *folder = NULL;
    const char *out = below(j->top, j->apart && c->rank % 2 ? "b" : "a");
    tally_status status = open_held(&h, j, c->rank);

    if (!status) status = tally_folder_open(&folder, c, out, j->first != 1);
    if (!status)
        status = j->first ? save_steps(j, folder, &h, c->rank)
                          : load_and_check(j, folder, &h, c->rank);
    tally_folder_close(folder);
    close_held(&h);
    return status;
}

static tally_status launch(job *j)
{
    char comm[32];

    snprintf(comm, sizeof comm, "sim:ranks=%d", j->split.stages * j->split.replicas);
    return tally_launch(comm, body, j);
}

static uint64_t loaded_step(job j, split s)
{
    j.split = s;
    j.first = 0;
    expect_ok(launch(&j));
    return j.step;
}

static const split splits[] = {
    {1, 1, false},
    {1, 2, false},
    {1, 2, true },
    {1, 3, true },
    {2, 1, false},
    {5, 1, false},
    {2, 2, false},
    {3, 2, true },
};

enum { SPLITS = sizeof splits / sizeof *splits };

static const split both = {2, 2, true};

Test(split, any_split_resumes_from_any_other)
{
    for (size_t from = 0; from < SPLITS; from++) {
        job j = {splits[from], example_directory(), .first = 1, .last = 1};

        expect_ok(launch(&j));
        for (size_t to = 0; to < SPLITS; to++)
            cr_assert(eq(u64, loaded_step(j, splits[to]), 1), "%zu to %zu", from, to);
        example_remove(j.top);
    }
}

Test(split, hosts_with_their_own_disks_send_files_only_for_another_split)
{
    for (size_t to = 1; to < SPLITS; to++) {
        job j = {
            {4, 1},
            example_directory(), true, .first = 1, .last = 1
        };
        char other[TALLY_PATH_MOST];

        expect_ok(tally_path(other, "%s/b/checkpoints/step-000000000001/%s", j.top,
                             "weights-00002.safetensors"));
        expect_ok(launch(&j));
        cr_assert(eq(u64, loaded_step(j, j.split), 1));
        cr_assert(not(tally_file_exists(other)));
        cr_assert(eq(u64, loaded_step(j, splits[to]), 1));
        cr_assert(splits[to].stages > 1 || tally_file_exists(other));
        example_remove(j.top);
    }
}

static tally_status read_weights(const job *j, const char *path, int rank,
                                 uint64_t step)
{
    held h = {0};
    visit v = {step};
    tally_status status = open_held(&h, j, rank);

    if (!status) status = tally_folder_weights(below(j->top, path), &h.what, NULL, 0);
    weights(&v, &h);
    close_held(&h);
    return status || !v.wrong ? status
                              : TALLY_FAIL(DIVERGED, "%zu wrong values", v.wrong);
}

Test(split, one_process_reads_the_weights_of_all_stages_or_of_one)
{
    job j = {both, example_directory(), .first = 1, .last = 2};

    expect_ok(launch(&j));
    j.split = (split){3, 1};
    expect_ok(read_weights(&j, "a", 1, 2));
    j.split = (split){1, 1};
    expect_ok(read_weights(&j, "a", 0, 2));
    unlink(below(j.top, "a/checkpoints/step-000000000002/weights-00001.safetensors"));
    expect_ok(read_weights(&j, "a", 0, 1));
    expect_ok(read_weights(&j, "a/checkpoints/step-000000000001", 0, 1));
    expect_fail(read_weights(&j, "a/checkpoints/step-000000000002", 0, 2), CORRUPT,
                "copy the files of all into one folder");
    example_remove(j.top);
}

Test(split, another_model_is_refused)
{
    job j = {both, example_directory(), .layers = 4, .first = 1, .last = 1};

    expect_ok(launch(&j));
    j = (job){
        {3, 1},
        j.top, .layers = 3
    };
    expect_fail(launch(&j), MISMATCH, "contains dense3.weight");
    expect_fail(read_weights(&j, "a", 2, 1), MISMATCH, "contains dense3.weight");
    j.layers = 5;
    expect_fail(launch(&j), MISMATCH, "has no dense4.weight");
    example_remove(j.top);
}

Test(split, private_state_is_reset_for_another_split)
{
    job j = {
        {2, 2},
        example_directory(), .has_own = true, .first = 1, .last = 1
    };

    expect_ok(launch(&j));
    cr_assert(eq(u64, loaded_step(j, both), 1));
    j = (job){
        {4, 1},
        j.top, .has_own = true
    };
    expect_ok(launch(&j));
    cr_assert(j.is_reset);
    example_remove(j.top);
}

Test(split, a_damaged_file_sends_all_ranks_to_the_checkpoint_before)
{
    job j = {both, example_directory(), .first = 1, .last = 2};
    char folder[TALLY_PATH_MOST], path[TALLY_PATH_MOST], *bytes;
    tally_manifest m;
    size_t n;

    expect_ok(launch(&j));
    expect_ok(tally_checkpoint_path(folder, below(j.top, "a"), 2, ""));
    expect_ok(tally_manifest_read(&m, folder));
    cr_assert(
        eq(sz, m.count, 9)); /* 2 files of each stage, 4 shards, and the scalars */
    for (size_t i = 0; i < m.count; i++) {
        expect_ok(tally_path(path, "%s/%s", folder, m.files[i].name));
        expect_ok(tally_file_read(path, 1 << 20, &bytes, &n));
        bytes[n - 1] ^= 1;
        expect_ok(tally_file_replace(path, bytes, n));
        cr_assert(eq(u64, loaded_step(j, both), 1), "a bit of %s", path);
        bytes[n - 1] ^= 1;
        expect_ok(tally_file_replace(path, bytes, n / 2));
        cr_assert(eq(u64, loaded_step(j, splits[0]), 1), "half of %s", path);
        unlink(path);
        cr_assert(eq(u64, loaded_step(j, splits[3]), 1), "without %s", path);
        expect_ok(tally_file_replace(path, bytes, n));
        free(bytes);
    }
    cr_assert(eq(u64, loaded_step(j, both), 2));
    tally_manifest_close(&m);
    example_remove(j.top);
}

/* The disk gains a page at a time, so that each file of the checkpoint fails once. */
Test(split, a_full_disk_keeps_the_earlier_checkpoints)
{
    job j = {both, example_directory(), .first = 1, .last = 2};
    char filler[TALLY_PATH_MOST];
    static const char page[4096];
    tally_file f = {0};
    off_t pages = 0, failures = 0;

    if (unshare(CLONE_NEWNS) != 0 ||
        mount("none", "/", NULL, MS_REC | MS_PRIVATE, NULL) != 0 ||
        mount("tally", j.top, "tmpfs", 0, "size=256k") != 0) {
        int why = errno;

        example_remove(j.top);
        cr_skip_test("a small file system cannot be mounted: %s", strerror(why));
    }
    expect_ok(launch(&j));
    expect_ok(tally_path(filler, "%s/filler", j.top));
    expect_ok(tally_file_create(&f, filler));
    while (tally_file_write(&f, page, sizeof page) == TALLY_OK)
        pages++;
    tally_file_close(&f);
    for (j.first = j.last = 3; launch(&j) != TALLY_OK; failures++) {
        cr_assert(strstr(tally_error_sentence(), "No space left") != NULL);
        expect_steps(below(j.top, "a"), 2, (uint64_t[]){2, 1});
        cr_assert(eq(u64, loaded_step(j, both), 2));
        cr_assert(eq(int, truncate(filler, --pages * (off_t)sizeof page), 0));
    }
    cr_assert(failures >= 10);
    cr_assert(eq(u64, loaded_step(j, both), 3));
    umount(j.top);
    example_remove(j.top);
}

/* Lets a child save, and kills it some time after its first checkpoint.  Returns the last
 * step that it has reported. */
static uint64_t kill_while_saving(job j, useconds_t delay)
{
    uint64_t told = 0, step;
    int ends[2], status;

    cr_assert(eq(int, pipe(ends), 0));
    j.progress = ends[1];
    pid_t child = fork();
    if (child == 0) _exit((int)launch(&j));
    close(ends[1]);
    cr_assert(read(ends[0], &told, sizeof told) == sizeof told);
    usleep(delay);
    kill(child, SIGKILL);
    waitpid(child, &status, 0);
    while (read(ends[0], &step, sizeof step) == sizeof step)
        told = step;
    close(ends[0]);
    return told;
}

Test(split, a_kill_at_any_moment_loses_no_reported_checkpoint)
{
    job j = {both, example_directory(), .first = 1, .last = UINT64_MAX};

    for (useconds_t i = 0; i < 20; i++) {
        uint64_t told = kill_while_saving(j, 211 * i);
        uint64_t found = loaded_step(j, splits[i % SPLITS]);

        cr_assert(found == told || found == told + 1);
        expect_no_partial(below(j.top, "a"));
        j.first = found + 1;
    }
    example_remove(j.top);
}
