/* server.c — the memory of the parameter server's ranks, in vectors as long as the weights.
 *
 *     a server    train/server/store/open.c, wire.c, recall.c and consistency/buffered.c
 *     a worker    train/server/worker/workroom.c, and the weights that it evaluates (run/training/team.c)
 *     a host      the window of train/server/near.c, all of which its first rank touches */

#include "base/allocation.h"
#include "base/option.h"
#include "train/common/memory/trainers.h"
#include "train/server/store/store.h"

#include <assert.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

typedef struct roles {
    const tally_server *options;
    const tally_consistency_ops *consistency;
    double servers, workers;
    double ahead;     /* batches in flight of each worker, beyond the first */
    double buffers;   /* slices that the consistency model keeps */
    bool overlap;     /* servers are also workers */
    bool near, saves; /* ranks use a window; the run writes checkpoints */
    bool shares_inbox;
    /* The memory of compression per value, in values; 0 without a compressor. */
    double workspace, push, reply, residual;
} roles;

static tally_status measure_coding(const char *codec, roles *r)
{
    enum { VALUES = 1 << 16 };

    const double bytes = VALUES * sizeof(tally_real);
    const server_job job = {.comm = &(tally_comm){.size = 1}, .codec = codec};
    const uint64_t before = tally_allocated_bytes();
    tally_coding coding;
    tally_status status = tally_coding_open(&coding, &job, 1, VALUES);

    if (!status && coding.coded) {
        r->workspace = (double)(tally_allocated_bytes() - before) / bytes;
        r->push = (double)tally_codec_bound(&coding.down, VALUES) / bytes;
        r->reply = (double)tally_coding_reply_most(&coding, VALUES) / bytes;
        r->residual = tally_coding_remembers(&coding);
    }
    tally_coding_close(&coding);
    return status;
}

static tally_status read_consistency(const char *spec, roles *r)
{
    char buffers[TALLY_OPTION_TEXT_MOST];
    const tally_about *about;
    void *options;

    TALLY_TRY(tally_family_open(&tally_consistency_family, spec, &about, &options));
    r->consistency = (const void *)about;
    if (r->consistency->becomes) r->consistency = r->consistency->becomes(options);
    r->buffers = r->consistency->slices;
    if (r->saves && r->consistency->has_outer_momentum) r->buffers *= r->servers;
    if (tally_options_get(about, options, "buffers", buffers)[0]) {
        const double count = strtod(buffers, NULL);

        r->buffers = 1 + (count > 0 ? count : r->workers);
    }
    tally_options_close(about, options);
    return TALLY_OK;
}

static double server_vectors(const roles *r)
{
    const bool is_coded = r->reply > 0;
    double per_worker = r->push + r->reply + r->residual - r->shares_inbox;

    if (!r->near) per_worker += 2; /* its gradient, and the weights that it knows */
    per_worker += r->ahead * (1 + r->reply);
    if (r->consistency->need) per_worker += 1;
    if (is_coded && r->saves) per_worker += 2;
    /* The worker on its rank cannot use the run's copy of the weights. */
    const double own_worker = r->overlap && !r->near;

    return 2 + own_worker + tally_compensate_adapts(r->options) +
           (r->workers * per_worker + r->shares_inbox + r->buffers + r->workspace) /
               r->servers;
}

static double worker_vectors(const roles *r)
{
    const double own = r->near ? 0 : 1;

    const double local = r->consistency->local ? 3 : 0;
    const double per_batch = r->reply > 0 ? r->push + r->reply : 2;
    /* Local steps do not receive in place if they overlap or compress. */
    const double staging = local > 0 && (r->ahead > 0 || r->reply > 0);

    return own + local + r->push + r->reply + r->residual + r->ahead * per_batch +
           staging + r->workspace / r->servers;
}

static void add_up(const trainer_memory_job *job, const roles *r, trainer_memory *m)
{
    const double vector = (double)job->net->layout.length * sizeof(tally_real);
    const double server = server_vectors(r), worker = worker_vectors(r),
                 window = r->near ? 2 * r->workers : 0;
    const double largest =
        r->overlap ? server + worker + window : fmax(server + window, worker + 1);
    const double helpers = fmax(job->ranks - r->servers, 0);
    const double all = r->servers * server + r->workers * worker + helpers + window;

    m->gradients = vector;
    m->buffers = (largest - 1) * vector;
    if (r->saves)
        m->save_copy = vector * (1 + tally_compensate_adapts(r->options) +
                                 2 * r->consistency->has_outer_momentum +
                                 (r->reply > 0 ? 2 * r->workers / r->servers : 0));
    if (job->ranks > 1)
        m->surplus = (largest - (all - largest) / (job->ranks - 1)) * vector;
}

tally_status server_memory_plan(const trainer_memory_job *job, const void *options,
                                trainer_memory *m)
{
    const tally_server *o = options;
    const tally_config *config = job->options;
    roles r = {.options = o,
               .overlap = strcmp(o->servers, "all") == 0 || job->ranks == 1,
               .saves = config->out != NULL};
    char near[TALLY_OPTION_TEXT_MOST];

    r.servers = r.overlap ? job->ranks : fmax(1, strtod(o->servers, NULL));
    TALLY_TRY(read_consistency(config->consistency, &r));
    assert(r.consistency);
    r.overlap |= tally_server_computes(o, r.consistency);
    r.workers = r.overlap ? job->ranks : fmax(1, job->ranks - r.servers);
    TALLY_TRY(measure_coding(config->codec, &r));
    r.shares_inbox = tally_store_shares_inbox(r.consistency, config->codec);
    tally_options_get(&tally_trainer_server.about, o, "near", near);
    r.ahead = o->in_flight ? (double)o->in_flight - 1
                           : r.consistency->overlaps_by_default &&
                                 !job->shares_memory && job->ranks > 1;
    r.near = job->shares_memory && !(r.ahead > 0) && job->ranks > 1 &&
             strcmp(near, "shared") == 0 && !r.consistency->local &&
             !tally_coding_wanted(config->codec);
    add_up(job, &r, m);
    return TALLY_OK;
}
