/* copies.c — copies each new checkpoint, so that all its files are on two disks. */

#include "run/elastic/copies.h"

#include <stdio.h>

bool copies_in_background(const copies *c)
{
    return c->holders == 1 && c->disks->count > 1;
}

static bool is_disk(const copies *c, int disk)
{
    return c->disks->keepers && c->disks->keepers->rank == disk;
}

static tally_status expect(copies *c)
{
    return parcel_expect(c->disks->keepers, 0, &c->incoming, &c->request);
}

tally_status copies_open(copies *c, const disks *d, int holders, uint64_t keep)
{
    *c = (copies){.disks = d, .holders = disks_of_first(d, holders), .keep = keep};
    return copies_in_background(c) && is_disk(c, 1) ? expect(c) : TALLY_OK;
}

void copies_close(copies *c)
{
    parcel_close(&c->outgoing);
    if (c->request.active) tally_abandon(c->disks->keepers, &c->request);
}

/* ---- sending ---- */

static tally_status pack_folder(copies *c, const char *folder)
{
    const disks *d = c->disks;
    char path[TALLY_PATH_MOST];
    TALLY_SCOPED_MANIFEST m = {0};

    if (copies_in_background(c))
        return parcel_add_folder(&c->outgoing, d->path, folder, 0);
    TALLY_TRY(tally_path(path, "%s/%s", d->path, folder));
    TALLY_TRY(tally_manifest_read(&m, path));
    for (size_t i = 0; i < m.count; i++)
        if (disks_only_home(d, &m, m.files[i].name) == d->keepers->rank)
            TALLY_TRY(parcel_add(&c->outgoing, d->path, folder, m.files[i].name, NULL));
    return TALLY_OK;
}

/* The metrics come first, so that they reach as far as any checkpoint beside them. */
static tally_status pack(copies *c, uint64_t step, uint64_t best_step)
{
    const char *out = c->disks->path;
    char folder[64];

    if (is_disk(c, 0)) {
        TALLY_TRY(
            parcel_add(&c->outgoing, out, ".", "metrics.jsonl", &c->metrics_bytes));
        TALLY_TRY(parcel_add_folder(&c->outgoing, out, "probes", c->probes_time));
        c->probes_time = time(NULL) - 1;
    }
    disks_checkpoint_folder(folder, step);
    TALLY_TRY(pack_folder(c, folder));
    if (best_step == step || (copies_in_background(c) && best_step != c->best_step))
        TALLY_TRY(pack_folder(c, "best"));
    c->best_step = best_step;
    c->outgoing.header.step = step;
    return TALLY_OK;
}

/* A checkpoint is skipped if the previous one is still under way. */
static tally_status send_in_background(copies *c, uint64_t step, uint64_t best_step)
{
    bool sent;

    TALLY_TRY(parcel_test(&c->outgoing, &sent));
    if (!sent) return TALLY_OK;
    parcel_close(&c->outgoing);
    TALLY_TRY(pack(c, step, best_step));
    return parcel_send(&c->outgoing, c->disks->keepers, 1);
}

tally_status copies_make(copies *c, uint64_t step, uint64_t best_step)
{
    tally_comm *keepers = c->disks->keepers;

    if (!keepers || c->disks->count == 1) return TALLY_OK;
    if (copies_in_background(c)) return send_in_background(c, step, best_step);
    TALLY_TRY(pack(c, step, best_step));
    TALLY_TRY(parcel_send(&c->outgoing, keepers, (keepers->rank + 1) % c->holders));
    TALLY_TRY(parcel_receive(keepers, (keepers->rank + c->holders - 1) % c->holders,
                             c->disks->path));
    TALLY_TRY(parcel_wait(&c->outgoing));
    parcel_close(&c->outgoing);
    return TALLY_OK;
}

/* ---- the worker that stores copies ---- */

/* An empty parcel is the last one. */
static tally_status store(copies *c)
{
    const disks *d = c->disks;

    if (c->incoming.files == 0) return TALLY_OK;
    TALLY_TRY(parcel_store(d->keepers, 0, &c->incoming, d->path));
    tally_checkpoint_prune(d->path, c->incoming.step, c->keep);
    return TALLY_OK;
}

tally_status copies_poll(copies *c, uint64_t *step)
{
    bool arrived = false;

    *step = 0;
    if (c->request.active)
        TALLY_TRY(tally_test(c->disks->keepers, &c->request, &arrived, NULL));
    if (!arrived || c->incoming.files == 0) return TALLY_OK;
    TALLY_TRY(store(c));
    *step = c->incoming.step;
    return expect(c);
}

tally_status copies_finish(copies *c)
{
    tally_comm *keepers = c->disks->keepers;

    while (c->request.active) {
        TALLY_TRY(tally_wait(keepers, &c->request, NULL));
        TALLY_TRY(store(c));
        if (c->incoming.files) TALLY_TRY(expect(c));
    }
    if (!copies_in_background(c) || !is_disk(c, 0)) return TALLY_OK;
    TALLY_TRY(parcel_wait(&c->outgoing));
    parcel_close(&c->outgoing);
    TALLY_TRY(parcel_send(&c->outgoing, keepers, 1));
    return parcel_wait(&c->outgoing);
}
