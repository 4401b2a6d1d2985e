/* identity.c — whether all ranks run the same thing: build, options, model, data,
 * first weights.
 *
 *     each rank to each:   fingerprints, sizes, the name of its host
 *     only when options differ, rank 0 to all:  its options
 *                               the first that differs to all:  the sentence
 *
 * All compare the same records, so each knows what all of them know. */

#include "run/health/identity.h"

#include "tally/tally.h"

#include "base/allocation.h"
#include "base/status.h"
#include "base/system/build.h"
#include "comm/collective/blocking.h"
#include "comm/comm.h"
#include "comm/job_ranks.h"
#include "model/pretrained/hub/hub.h"
#include "parallel/plugin/plugins.h"
#include "plan/request/names.h"
#include "run/config/config.h"
#include "run/data/files.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <xxhash.h>

enum { OPTIONS_MOST = TALLY_OPTIONS_MOST, VALUE_MOST = 160 };

typedef struct identity {
    uint64_t version, build, plugins, options, layout, weights, data, rows;
    uint64_t start; /* of the weights that --start has read; 0: none */
    /* From the rank in the run to that in the job.  The gather sends equal records only once. */
    int64_t rank_offset;
    char host[64];
} identity;

static void describe_program(const tally_comm *c, identity *mine)
{
    const char version[] = "tally " TALLY_VERSION " " TALLY_REAL_DTYPE;

    memset(mine, 0, sizeof *mine);
    mine->version = XXH3_64bits(version, sizeof version);
    mine->rank_offset = tally_job_rank(c, c->rank) - c->rank;
    mine->build = tally_build_id();
    mine->plugins = plugins_hash();
    gethostname(mine->host, sizeof mine->host - 1);
}

static tally_status describe(const job_outline *job, const tally_real *initial,
                             identity *mine, char options[OPTIONS_MOST])
{
    tally_config compared = *job->options;

    if (compared.reproducible) compared.threads = 0; /* they change no result */
    describe_program(job->comm, mine);
    mine->layout = tally_layout_hash(job->model);
    mine->weights = job->model->length;
    if (job->source) {
        mine->data = job->source->hash;
        mine->rows = job->sampler->train_count;
    }
    if (initial)
        mine->start = XXH3_64bits(initial, (mine->weights - job->served_weights) *
                                               sizeof *initial);
    TALLY_TRY(tally_config_print(&compared, options, OPTIONS_MOST));
    tally_hub_remove_cache_path(options);
    mine->options = XXH3_64bits(options, strlen(options));
    return TALLY_OK;
}

/* "rank 2 on node7", or "rank 2" where both are on one host. */
static const char *name_rank(const identity *all, int r, int other, char text[96])
{
    bool apart = strcmp(all[r].host, all[other].host) != 0;

    snprintf(text, 96, "rank %d%s%s", r + (int)all[r].rank_offset, apart ? " on " : "",
             apart ? all[r].host : "");
    return text;
}

/* ---- what differs, but for options ---- */

/* False when nothing does. */
static bool contrast_programs(const identity *all, int r, char *sentence, size_t most)
{
    const identity *a = &all[r], *b = &all[0];
    char who[96], whom[96];

    if (a->plugins != b->plugins) {
        snprintf(sentence, most,
                 "%s has different plug-ins than %s; give all ranks identical files",
                 name_rank(all, r, 0, who), name_rank(all, 0, r, whom));
        return true;
    }
    if (a->version == b->version && a->build == b->build) return false;
    snprintf(sentence, most,
             "%s runs a different %s of tally (%016llx) than %s (%016llx); start all "
             "ranks with the same program",
             name_rank(all, r, 0, who), a->version != b->version ? "version" : "build",
             (unsigned long long)(a->build ^ a->version), name_rank(all, 0, r, whom),
             (unsigned long long)(b->build ^ b->version));
    return true;
}

/* files: how those of rank r differ, or "". */
static bool contrast(const identity *all, int r, const char *files, char *sentence,
                     size_t most)
{
    const identity *a = &all[r], *b = &all[0];
    unsigned long long mine, theirs, hash, other;
    const char *what, *unit;
    char who[96], whom[96];

    if (contrast_programs(all, r, sentence, most)) return true;
    name_rank(all, r, 0, who);
    name_rank(all, 0, r, whom);
    if (a->layout != b->layout) {
        what = "a different model";
        unit = "weights";
        mine = a->weights, theirs = b->weights, hash = a->layout, other = b->layout;
    } else if (a->data != b->data) {
        what = "different data";
        unit = "training samples";
        mine = a->rows, theirs = b->rows, hash = a->data, other = b->data;
    } else {
        return false;
    }
    snprintf(sentence, most,
             "%s has %s (%llu %s, %016llx) than %s (%llu %s, %016llx)%s%s; start all "
             "ranks with the same model and data%s",
             who, what, mine, unit, hash, whom, theirs, unit, other, *files ? ": " : "",
             files,
             a->data != b->data && strcmp(a->host, b->host) != 0
                 ? ", or use --shards local"
                 : "");
    return true;
}

/* Ranks that were told the same of --start but found there, each on its own disk, other
 * checkpoints. */
static void contrast_starts(const identity *all, int r, const char *path,
                            char *sentence, size_t most)
{
    char who[96], whom[96];

    snprintf(
        sentence, most,
        "%s has read different initial weights from %s (%016llx) than %s (%016llx); "
        "give all ranks the same checkpoint",
        name_rank(all, r, 0, who), path, (unsigned long long)all[r].start,
        name_rank(all, 0, r, whom), (unsigned long long)all[0].start);
}

/* ---- options ---- */

/* The value of an option in lines "name = value", with all behind it; "nothing" when it
 * has none. */
static const char *find_value(const char *lines, const char *name)
{
    size_t length = strlen(name);

    for (const char *at = lines; *at; at += strcspn(at, "\n") + 1)
        if (strncmp(at, name, length) == 0 && strncmp(at + length, " = ", 3) == 0)
            return at + length + 3;
    return "nothing";
}

/* Where two lines part; -1: nowhere. */
static int find_parting(const char *a, const char *b)
{
    int n = 0;

    while (a[n] == b[n] && a[n] && a[n] != '\n')
        n++;
    return strcspn(a + n, "\n") + strcspn(b + n, "\n") == 0 ? -1 : n;
}

/* A line, but of a long one only what stands around character `at`. */
static void quote(const char *line, int at, char value[VALUE_MOST])
{
    int first = at < VALUE_MOST / 2 ? 0 : at - VALUE_MOST / 4;

    snprintf(value, VALUE_MOST, "%s%.*s", first ? "..." : "",
             (int)strcspn(line + first, "\n"), line + first);
}

/* The first option that differs.  Those that the recipe derives from others come last. */
static const char *find_difference(const char *mine, const char *theirs)
{
    const char *derived = NULL;

    for (const tally_option *o = tally_config_about.options; o->name; o++) {
        if (find_parting(find_value(mine, o->name), find_value(theirs, o->name)) < 0)
            continue;
        if (!tally_config_field_is_of(o->name, "rule schedule rate warmup"))
            return o->name;
        if (!derived) derived = o->name;
    }
    return derived;
}

static void contrast_options(const identity *all, int r, const char *mine,
                             const char *theirs, char *sentence, size_t most)
{
    char who[96], whom[96], a[VALUE_MOST] = "", b[VALUE_MOST] = "";
    const char *name = find_difference(mine, theirs);

    if (name) {
        const char *own = find_value(mine, name), *other = find_value(theirs, name);
        const int at = find_parting(own, other);

        quote(own, at, a);
        quote(other, at, b);
    }
    snprintf(sentence, most,
             "%s has %s=%s, %s has %s=%s; start all ranks with the same "
             "options",
             name_rank(all, r, 0, who), name ? name : "option", a,
             name_rank(all, 0, r, whom), name ? name : "option", b);
}

/* The options of rank 0 to all, then what rank r makes of them. */
static tally_status settle_options(tally_comm *c, const identity *all, int r,
                                   const char *mine, char *sentence, size_t most)
{
    TALLY_SCOPED_ARENA arena = {0};
    char *theirs = tally_arena_allocate(&arena, 1, OPTIONS_MOST);

    TALLY_TRY(tally_agree(c, tally_arena_check(&arena, "rank 0's options")));
    if (c->rank == 0) memcpy(theirs, mine, OPTIONS_MOST);
    TALLY_TRY(comm_broadcast(c, 0, theirs, OPTIONS_MOST));
    if (c->rank == r) contrast_options(all, r, mine, theirs, sentence, most);
    return comm_broadcast(c, r, sentence, most);
}

/* ---- the check ---- */

static tally_status compare(const job_outline *job, const identity *all,
                            const char *options)
{
    tally_comm *c = job->comm;
    char sentence[768] = "", files[256] = "";

    for (int r = 1; r < c->size; r++) {
        bool options_differ = all[r].options != all[0].options;

        if (all[r].data != all[0].data && all[r].build == all[0].build)
            TALLY_TRY(run_files_contrast(job->files, c, r, files, sizeof files));
        if (contrast(all, r, files, sentence, sizeof sentence))
            ; /* it says what */
        else if (options_differ)
            TALLY_TRY(settle_options(c, all, r, options, sentence, sizeof sentence));
        else if (all[r].start != all[0].start)
            contrast_starts(all, r, job->options->start, sentence, sizeof sentence);
        else
            continue;
        return tally_error_adopt(TALLY_FAIL(MISMATCH, "%s", sentence), sentence);
    }
    return TALLY_OK;
}

tally_status tally_identity_check_program(tally_comm *c)
{
    identity mine;
    TALLY_SCOPED identity *all = NULL;
    char sentence[768];

    describe_program(c, &mine);
    TALLY_TRY(tally_gather_new(c, &mine, sizeof mine, &all));
    for (int r = 1; r < c->size; r++)
        if (contrast_programs(all, r, sentence, sizeof sentence))
            return tally_error_adopt(TALLY_FAIL(MISMATCH, "%s", sentence), sentence);
    return TALLY_OK;
}

tally_status tally_identity_check(const job_outline *job, const tally_real *initial)
{
    tally_comm *c = job->comm;
    TALLY_SCOPED_ARENA arena = {0};
    identity mine, *all = tally_arena_allocate(&arena, (size_t)c->size, sizeof *all);
    char *options = tally_arena_adopt(&arena, calloc(1, OPTIONS_MOST));
    tally_status status = tally_arena_check(&arena, "%d identities", c->size);

    TALLY_TRY(tally_agree(c, status ? status : describe(job, initial, &mine, options)));
    TALLY_TRY(comm_gather_all(c, &mine, sizeof mine, all));
    return compare(job, all, options);
}
