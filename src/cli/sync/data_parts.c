/* data_parts.c — finds the training files that each host can do without.
 *
 * A child process opens the data as the job will, on simulated ranks, and records what the hosts
 * replay (data/blocks/replay.h).  A host gets the files that its ranks prepare, and other blocks from
 * the other hosts.  If that fails, or ranks may read any block, all hosts get all files. */

#include "tally/collective.h"

#include "base/allocation.h"
#include "cli/sync/job.h"
#include "data/blocks/lanes.h"
#include "data/blocks/replay.h"
#include "data/order/order.h"
#include "plan/request/settings.h"
#include "run/data/order.h"
#include "run/dry_run.h"
#include "run/plan/request.h"
#include "run/setup/setup.h"

#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

enum {
    MIN_DIVIDED_BYTES = 32 << 20
}; /* of all inputs, unless --shards blocks is given */

/* ---- the ranks of a host ---- */

static uint64_t slots_of(const listed_host *h)
{
    return h->slots ? h->slots : 1;
}

/* 0 unless the ranks fill the slots of the hosts in the order of the list. */
static int count_ranks(const launch_plan *p)
{
    const host_list *list = &p->hosts.list;
    uint64_t slots = 0;

    if (p->request->elastic || p->request->automatic ||
        request_option(p->request,
                       "map-by rank-by rankfile rf nolocal " PER_HOST_OPTIONS))
        return 0;
    for (size_t i = 0; i < list->count; i++) {
        if (!list->hosts[i].slots && *p->hosts.file) return 0;
        if (i > 0 && host_name_is_local(list->hosts[i].name)) return 0;
        slots += slots_of(&list->hosts[i]);
    }
    return !p->request->ranks || p->request->ranks == slots ? (int)slots : 0;
}

static bool keeps_to_its_blocks(const settings *s)
{
    static const char *const words[] = {
        "pipeline", "balance",   "batch_shares",  "batch_schedule",       "ranks",
        "probe",    "estimator", "owned_samples", "pretrained_classifier"};
    const setting *strategy = tally_settings_winner(s, "strategy");

    for (size_t i = 0; i < sizeof words / sizeof *words; i++)
        if (tally_selection_has(&s->selection, words[i])) return false;
    return tally_selection_has(&s->selection, "learner") &&
           !(strategy && word_matches(strategy->value, "auto*"));
}

/* ---- in the child process ---- */

/* Sets the flags of the files of a block's unit. */
static void mark_files(const sync_job *job, const tally_block_extent *x, bool value,
                       bool *flags)
{
    const sync_manifest *m = &job->inputs.files.manifest;
    const tally_store_index *index = tally_store_index_of(x->store);
    const size_t unit = index->unit[index->block[x->block].unit].input;
    char path[TALLY_PATH_MOST], real[TALLY_PATH_MOST];

    for (size_t i = 0; tally_store_unit_file(x->store, unit, i, path); i++) {
        const sync_entry *e = realpath(path, real) ? manifest_find(m, real) : NULL;

        if (e) flags[e - m->at] = value && index->on_disk;
    }
}

static size_t unit_of(const tally_block_extent *x)
{
    return tally_store_index_of(x->store)->block[x->block].unit;
}

static void mark_split(const sync_job *job, const tally_source *s, tally_split split,
                       bool value, bool *flags)
{
    size_t count;
    const tally_block_extent *x = tally_source_extents(s, split, &count);

    for (size_t i = 0; i < count; i++)
        if (i == 0 || x[i].store != x[i - 1].store ||
            unit_of(&x[i]) != unit_of(&x[i - 1]))
            mark_files(job, &x[i], value, flags);
}

/* A host gets the training files that its ranks prepare, those that opening the data reads, and the
 * first one, which tells the format.  It also gets the files of the other splits. */
static void mark_host(const sync_job *job, const tally_source *s, const int *sender,
                      tally_span ranks, bool *omitted)
{
    size_t count, marked = SIZE_MAX;
    const tally_block_extent *train = tally_source_extents(s, TALLY_TRAIN, &count);

    mark_split(job, s, TALLY_TRAIN, true, omitted);
    for (const tally_block_extent *x = train; x < train + count; x++)
        if (unit_of(x) != marked &&
            (x == train || (uint64_t)sender[unit_of(x)] - ranks.first < ranks.count ||
             tally_store_has_read(x->store, x->block))) {
            mark_files(job, x, false, omitted);
            marked = unit_of(x);
        }
    mark_split(job, s, TALLY_VALIDATE, false, omitted);
    mark_split(job, s, TALLY_TEST, false, omitted);
}

static tally_status mark_hosts(const sync_job *job, const tally_run *run)
{
    const host_list *list = &job->plan->hosts.list;
    const order_split *of = run->sampler.shards->order->layout.of;
    tally_block_store *store = of[TALLY_TRAIN].block->extent.store;
    bool *omitted = job->parts.omitted;
    uint64_t rank = 0;

    for (tally_split split = TALLY_TRAIN; split <= TALLY_TEST; split++)
        for (const order_block *b = of[split].block;
             b < of[split].block + of[split].blocks; b++)
            if (!b->extent.store || (split == TALLY_TRAIN && b->extent.store != store))
                return TALLY_FAIL(UNSUPPORTED, "the files of a split are unknown");
    TALLY_SCOPED int *sender =
        tally_allocate(tally_store_index_of(store)->units, sizeof *sender);

    if (!sender) return TALLY_FAIL(MEMORY, "no memory for a list of units");
    TALLY_TRY(tally_store_list_senders(store, run->comm->size, sender));
    for (const listed_host *h = list->hosts; h < list->hosts + list->count;
         rank += slots_of(h++)) {
        if (host_name_is_local(h->name)) continue;
        mark_host(job, &run->source, sender, (tally_span){rank, slots_of(h)}, omitted);
        omitted += job->parts.files;
    }
    return TALLY_OK;
}

static tally_status divide(const sync_job *job, tally_run *run)
{
    tally_saved_schema earlier;

    if (!run_follows_blocks(run) || !keeps_to_its_blocks(run->config)) return TALLY_OK;
    TALLY_TRY(tally_saved_schema_find(&earlier, run));
    const tally_status status = run_open_sampler_alone(run, &earlier);

    free(earlier.schema);
    return status ? status : mark_hosts(job, run);
}

static void say(void *context, const char *message)
{
    (void)context;
    sync_say("%s", message);
}

static tally_status open_and_divide(tally_comm *c, void *context)
{
    const sync_job *job = context;
    tally_run run = {.resume = job->inputs.resume, .observer.said = say};
    tally_status status =
        tally_agree(c, request_hand_over(&job->inputs.run, &run, NULL));

    if (!status) status = tally_dry_run_open_data(&run, c);
    if (!status) status = tally_agree(c, c->rank == 0 ? divide(job, &run) : TALLY_OK);
    tally_run_close(&run);
    return status;
}

static tally_status record(void *context, sync_host *unused)
{
    sync_job *job = context;
    char spec[32];

    (void)unused;
    snprintf(spec, sizeof spec, "sim:ranks=%d", count_ranks(job->plan));
    TALLY_TRY(tally_directory_make(job->parts.folder));
    setenv(TALLY_DATA_RECORD, job->parts.folder, 1);
    return tally_launch(spec, open_and_divide, job);
}

/* ---- in the launcher ---- */

static bool may_divide(const sync_job *job)
{
    const sync_inputs *in = &job->inputs;

    if (!in->trains || job->plan->hosts.list.count < 2 || !job->hosts.count ||
        !count_ranks(job->plan) || in->files.manifest.count < TALLY_MANY_FILES ||
        !keeps_to_its_blocks(&in->run))
        return false;
    return tally_selection_has(&in->run.selection, "block_order") ||
           (!tally_settings_given(&in->run, "shards") &&
            manifest_bytes(&in->files.manifest) >= MIN_DIVIDED_BYTES);
}

static void keep_included(const sync_job *job)
{
    const command_line *included = &job->plan->request->sync_included;
    const sync_parts *p = &job->parts;
    char real[TALLY_PATH_MOST];

    for (size_t k = 0; k < included->count; k++) {
        if (!realpath(included->words[k], real)) continue;
        for (size_t i = 0; i < p->files * job->hosts.count; i++)
            if (path_is_within(job->inputs.files.manifest.at[i % p->files].path, real))
                p->omitted[i] = false;
    }
}

tally_status sync_divide_data(sync_job *job)
{
    if (!may_divide(job)) return TALLY_OK;
    sync_parts *p = &job->parts;
    const size_t files = job->inputs.files.manifest.count,
                 bytes = files * job->hosts.count;
    const command_line one = {.words = job->hosts.words, .count = 1};
    SCOPED_TASKS tasks = {.hosts = &one};
    bool *omitted =
        mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);

    if (omitted == MAP_FAILED)
        return TALLY_FAIL(MEMORY, "no memory for a list of %zu files", files);
    *p = (sync_parts){omitted, files};
    TALLY_TRY(tally_path(p->folder, "%s/objects/data", job->record.path));
    TALLY_TRY(sync_tasks_run(&tasks, record, job));
    keep_included(job);
    if (!sync_task_poll(tasks.at, &(bool){false}) && memchr(omitted, true, bytes)) {
        sync_say("each host gets only its part of the training files");
        return file_set_add(&job->inputs.files, p->folder, SCOPE_OWN);
    }
    tally_error_clear(); /* the ranks report what is wrong with the job */
    sync_parts_close(job);
    return TALLY_OK;
}

bool sync_is_omitted(const sync_job *job, const sync_host *host, const sync_entry *e)
{
    const size_t i = (size_t)(e - job->inputs.files.manifest.at);

    return i < job->parts.files &&
           job->parts.omitted[host->index * job->parts.files + i];
}

void sync_parts_close(sync_job *job)
{
    if (job->parts.omitted)
        munmap(job->parts.omitted, job->parts.files * job->hosts.count);
    job->parts = (sync_parts){0};
}
