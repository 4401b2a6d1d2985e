/* receiver.c — the receiving end of protocol.h.
 *
 * Blocks arrive in ordinary memory: RDMA cannot register a writable mapping of a file. */

#include "run/elastic/transfer/receiver.h"

#include "base/allocation.h"
#include "base/status.h"
#include "comm/collective/blocking.h"
#include "run/checkpoint/lock.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static const char incoming[] = "incoming.partial";

/* ---- files ---- */

void file_receiver_clean(const char *root)
{
    char path[TALLY_PATH_MOST];

    if (!tally_path(path, "%s/%s", root, incoming)) tally_directory_remove(path);
}

static tally_status begin_file(file_receiver *r)
{
    const transfer_header *h = &r->header;
    char path[TALLY_PATH_MOST];

    TALLY_TRY(tally_lock_check_launch(r->link.root));
    TALLY_TRY(tally_path(path, "%s/%s", r->link.root, incoming));
    TALLY_TRY(tally_directory_make(path));
    TALLY_TRY(tally_path(r->partial, "%s/%d", path, r->link.peer));
    unlink(r->partial);
    r->missing = h->end - h->offset;
    if (!h->original[0]) return tally_file_create(&r->file, r->partial);
    TALLY_TRY(tally_path(path, "%s/%s/%s", r->link.root, h->original, h->name));
    return link(path, r->partial) == 0
               ? TALLY_OK
               : tally_file_copy(path, r->partial, SIZE_MAX / 2);
}

static tally_status append(const char *piece, const char *path, uint64_t offset)
{
    TALLY_SCOPED char *bytes = NULL;
    size_t n;

    TALLY_TRY(tally_file_read(piece, SIZE_MAX / 2, &bytes, &n));
    const int descriptor = open(path, O_WRONLY | O_CLOEXEC);
    bool written =
        descriptor >= 0 && pwrite(descriptor, bytes, n, (off_t)offset) == (ssize_t)n;

    if (descriptor >= 0) written &= close(descriptor) == 0;
    if (written) return TALLY_OK;
    return TALLY_FAIL_ERRNO(errno, "cannot write %s", path);
}

static tally_status finish_file(file_receiver *r)
{
    const transfer_header *h = &r->header;
    char folder[TALLY_PATH_MOST], path[TALLY_PATH_MOST];

    if (!h->original[0]) TALLY_TRY(tally_file_finish(&r->file));
    tally_file_close(&r->file);
    TALLY_TRY(tally_lock_check_launch(r->link.root));
    TALLY_TRY(tally_path(folder, "%s/%s", r->link.root, h->folder));
    TALLY_TRY(tally_path(path, "%s/%s", folder, h->name));
    if (h->offset && !h->original[0]) return append(r->partial, path, h->offset);
    TALLY_TRY(tally_directory_make(folder));
    if (rename(r->partial, path) == 0) return tally_directory_sync(folder);
    return TALLY_FAIL_ERRNO(errno, "cannot rename %s to %s", r->partial, path);
}

/* ---- messages ---- */

static tally_status take_header(file_receiver *r, const char *message)
{
    memcpy(&r->header, message, sizeof r->header);
    if (r->header.step) {
        r->step = r->header.step;
        return TALLY_OK;
    }
    TALLY_TRY(begin_file(r));
    return r->missing ? TALLY_OK : finish_file(r);
}

static tally_status take_block(file_receiver *r, const char *message, size_t bytes)
{
    TALLY_TRY(tally_file_write(&r->file, message, bytes));
    r->missing -= bytes;
    return r->missing ? TALLY_OK : finish_file(r);
}

static tally_status post(file_receiver *r, size_t slot)
{
    return tally_irecv(r->link.comm, r->link.peer, r->link.tag,
                       r->buffers + slot * TRANSFER_MAX_BLOCK_BYTES,
                       TRANSFER_MAX_BLOCK_BYTES, &r->receives[slot]);
}

tally_request *file_receiver_next(file_receiver *r)
{
    return &r->receives[r->stored % r->link.window];
}

tally_status file_receiver_store(file_receiver *r, size_t bytes)
{
    const size_t slot = r->stored++ % r->link.window;
    const char *message = r->buffers + slot * TRANSFER_MAX_BLOCK_BYTES;

    r->has_ended = bytes == 0;
    if (bytes)
        TALLY_TRY(r->missing ? take_block(r, message, bytes) : take_header(r, message));
    TALLY_TRY(post(r, slot));
    return tally_send(r->link.comm, r->link.peer, r->link.tag + 1, &r->stored,
                      sizeof r->stored);
}

tally_status file_receiver_open(file_receiver *r, transfer_link link)
{
    *r = (file_receiver){link, malloc(link.window * TRANSFER_MAX_BLOCK_BYTES)};
    if (!r->buffers) return TALLY_FAIL(MEMORY, "no memory to receive a checkpoint");
    for (size_t slot = 0; slot < link.window; slot++)
        TALLY_TRY(post(r, slot));
    return TALLY_OK;
}

void file_receiver_close(file_receiver *r)
{
    for (size_t slot = 0; slot < r->link.window; slot++)
        tally_abandon(r->link.comm, &r->receives[slot]);
    if (r->file.open && r->missing) unlink(r->partial);
    tally_file_close(&r->file);
    free(r->buffers);
}
