/* copies.c — copies a checkpoint during training, so that all its files are on two disks.
 *
 * Copies share their connections with the gradients, which cannot overtake them.  So after a
 * step, a disk sends only what the link carries in the first part of the next one. */

#include "run/elastic/copies.h"

#include "base/allocation.h"
#include "comm/tags.h"

#include <math.h>
#include <stdlib.h>

enum { MIN_BLOCK_BYTES = 16 << 10 };

static const double link_share = 0.5, block_seconds = 0.02;

/* MPI moves long messages only while it is called. */
static const double waiting_share = 0.02;

tally_status copies_open(copies *c, const disks *d, int holders)
{
    const int senders = disks_of_first(d, holders);

    *c = (copies){.disks = d,
                  .to_worker = senders == 1 && d->count > 1,
                  .byte_seconds = fmax(disks_byte_seconds(d), 1e-12)};
    if (!d->keepers || d->count == 1) return TALLY_OK;
    TALLY_SCOPED int *second = calloc((size_t)d->count, sizeof *second);
    const int me = d->keepers->rank;

    if (!second) return TALLY_FAIL(MEMORY, "no memory for %d disks", d->count);
    TALLY_TRY(disks_choose_second(d, c->to_worker ? d->count : senders, second));
    TALLY_TRY(transfer_open(&c->transfer,
                            (transfer_link){d->keepers, d->path, .tag = DISK_COPY_TAG,
                                            .window = TRANSFER_MAX_WINDOW}));
    for (int disk = 0; disk < senders; disk++)
        if (second[disk] == me) TALLY_TRY(transfer_receive_from(&c->transfer, disk));
    if (me >= senders) return TALLY_OK;
    c->poll_time = tally_now(d->comm);
    c->sender = transfer_send_to(&c->transfer, second[me]);
    c->sender->block_bytes =
        (size_t)fmin(fmax(block_seconds / c->byte_seconds, MIN_BLOCK_BYTES),
                     TRANSFER_MAX_BLOCK_BYTES);
    return TALLY_OK;
}

void copies_close(copies *c)
{
    transfer_close(&c->transfer);
}

/* ---- what to send ---- */

static bool needs_copy(const disks *d, const tally_listed *file)
{
    return disks_only_home(d, file) == d->keepers->rank &&
           !(d->may_lose_private &&
             tally_checkpoint_file_of(file->name) == TALLY_FILE_OF_RANK);
}

tally_status copies_size(const copies *c, uint64_t step, uint64_t *bytes)
{
    char path[TALLY_PATH_MOST];
    TALLY_SCOPED_MANIFEST m = {0};

    *bytes = 0;
    if (!c->sender) return TALLY_OK;
    TALLY_TRY(tally_checkpoint_path(path, c->disks->path, step, ""));
    TALLY_TRY(tally_manifest_read(&m, path));
    for (size_t i = 0; i < m.count; i++)
        if (c->to_worker || needs_copy(c->disks, &m.files[i]))
            *bytes += m.files[i].stamp.bytes;
    return TALLY_OK;
}

static tally_status add_checkpoint(copies *c, const char *folder)
{
    const disks *d = c->disks;
    char path[TALLY_PATH_MOST];
    TALLY_SCOPED_MANIFEST m = {0};
    bool exists;

    if (c->to_worker) return file_sender_add_folder(c->sender, folder, 0);
    TALLY_TRY(tally_path(path, "%s/%s", d->path, folder));
    TALLY_TRY(tally_file_look(path, &exists, NULL));
    if (!exists) return TALLY_OK; /* the best step was not saved */
    TALLY_TRY(tally_manifest_read(&m, path));
    for (size_t i = 0; i < m.count; i++)
        if (needs_copy(d, &m.files[i]))
            TALLY_TRY(file_sender_add(c->sender, folder, m.files[i].name, NULL));
    return TALLY_OK;
}

/* The metrics and an earlier OUT/best come first: a complete checkpoint then has them too. */
tally_status copies_start(copies *c, uint64_t step, uint64_t best_step)
{
    char folder[64];

    c->step = step;
    if (!c->sender) return TALLY_OK;
    if (c->disks->keepers->rank == 0) {
        TALLY_TRY(file_sender_add(c->sender, ".", "metrics.jsonl", &c->metrics_bytes));
        TALLY_TRY(file_sender_add_folder(c->sender, "probes", c->probes_time));
        c->probes_time = time(NULL) - 1;
    }
    disks_checkpoint_folder(folder, step);
    if (best_step != step && best_step != c->best_step)
        TALLY_TRY(add_checkpoint(c, "best"));
    TALLY_TRY(add_checkpoint(c, folder));
    if (best_step == step) TALLY_TRY(add_checkpoint(c, "best"));
    c->best_step = best_step;
    return file_sender_add_step(c->sender, step);
}

/* ---- progress ---- */

bool copies_are_pending(const copies *c)
{
    return c->sender && !file_sender_is_idle(c->sender);
}

tally_status copies_poll(copies *c, bool may_wait)
{
    const double now = tally_now(c->disks->comm), elapsed = now - c->poll_time;

    c->poll_time = now;
    if (c->sender)
        c->sender->budget =
            fmin(c->sender->budget, 0) + link_share * elapsed / c->byte_seconds;
    return transfer_advance(&c->transfer, c->step,
                            may_wait ? now + waiting_share * elapsed : 0);
}

tally_status copies_wait(copies *c)
{
    if (c->sender) c->sender->budget = (double)INFINITY;
    return transfer_advance(&c->transfer, c->step, (double)INFINITY);
}

uint64_t copies_received(const copies *c)
{
    return c->transfer.receiver_count ? c->transfer.receivers[0].step : 0;
}

/* A worker has no folder of its own for the checkpoint, and would keep a part of one. */
tally_status copies_finish(copies *c)
{
    c->sender = NULL;
    return transfer_finish(&c->transfer, !c->to_worker);
}
