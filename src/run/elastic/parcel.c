/* parcel.c — files of a run folder, sent as a group to the same folder on another disk.
 *
 *     the header; then for each file its label, and its bytes in blocks
 *
 * The sender maps the files, so they may be pruned while they are under way. */

#include "run/elastic/parcel.h"

#include "base/allocation.h"
#include "base/file.h"
#include "base/scalar.h"
#include "comm/collective/blocking.h"
#include "run/checkpoint/lock.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

/* A block costs a round trip, so it is long compared with the latency between sites. */
enum { BLOCK_BYTES = 32 << 20, TAG = TALLY_TAG(TALLY_STATE, 120) };

typedef struct label {
    char folder[64], name[256];
    uint64_t offset, end;
} label;

struct parcel_file {
    label label;
    char *mapping; /* of bytes [0, end); NULL if there are none */
};

/* ---- sending ---- */

static tally_status map_file(struct parcel_file *file, const char *path)
{
    int descriptor = open(path, O_RDONLY | O_CLOEXEC);
    struct stat s;
    void *at = MAP_FAILED;

    if (descriptor >= 0 && fstat(descriptor, &s) == 0) {
        file->label.end = (uint64_t)s.st_size;
        at = s.st_size
                 ? mmap(NULL, (size_t)s.st_size, PROT_READ, MAP_PRIVATE, descriptor, 0)
                 : NULL;
    }
    int error = errno;

    if (descriptor >= 0) close(descriptor);
    if (at == MAP_FAILED)
        return TALLY_FAIL(FILE, "cannot read %s: %s", path, strerror(error));
    file->mapping = at;
    return TALLY_OK;
}

tally_status parcel_add(parcel *p, const char *root, const char *folder,
                        const char *name, uint64_t *offset)
{
    char path[TALLY_PATH_MOST];
    struct parcel_file file = {0};
    bool exists;

    TALLY_TRY(tally_path(path, "%s/%s/%s", root, folder, name));
    TALLY_TRY(tally_file_look(path, &exists, NULL));
    if (!exists) return TALLY_OK;
    TALLY_TRY(tally_array_reserve(&p->files, &p->file_capacity,
                                  (size_t)p->header.files + 1, sizeof file));
    TALLY_TRY(map_file(&file, path));
    snprintf(file.label.folder, sizeof file.label.folder, "%s", folder);
    snprintf(file.label.name, sizeof file.label.name, "%s", name);
    if (offset && *offset <= file.label.end) file.label.offset = *offset;
    if (offset) *offset = file.label.end;
    p->files[p->header.files++] = file;
    return TALLY_OK;
}

tally_status parcel_add_folder(parcel *p, const char *root, const char *folder,
                               time_t since)
{
    char path[TALLY_PATH_MOST];
    tally_status status = TALLY_OK;
    const struct dirent *entry;
    struct stat s;

    TALLY_TRY(tally_path(path, "%s/%s", root, folder));
    DIR *directory = opendir(path);

    while (directory && !status && (entry = readdir(directory)))
        if (fstatat(dirfd(directory), entry->d_name, &s, 0) == 0 &&
            S_ISREG(s.st_mode) && s.st_mtime >= since)
            status = parcel_add(p, root, folder, entry->d_name, NULL);
    if (directory) closedir(directory);
    return status;
}

static tally_status start(parcel *p, int to, const void *bytes, size_t n)
{
    return tally_isend(p->comm, to, TAG, bytes, n, &p->requests[p->started++]);
}

tally_status parcel_send(parcel *p, tally_comm *c, int to)
{
    size_t messages = 1;

    for (size_t i = 0; i < p->header.files; i++)
        messages += 2 + (size_t)(p->files[i].label.end / BLOCK_BYTES);
    p->comm = c;
    p->requests = calloc(messages, sizeof *p->requests);
    if (!p->requests) return TALLY_FAIL(MEMORY, "no memory to send a checkpoint");
    TALLY_TRY(start(p, to, &p->header, sizeof p->header));
    for (size_t i = 0; i < p->header.files; i++) {
        const label *l = &p->files[i].label;

        TALLY_TRY(start(p, to, l, sizeof *l));
        for (uint64_t at = l->offset; at < l->end; at += BLOCK_BYTES)
            TALLY_TRY(start(p, to, p->files[i].mapping + at,
                            tally_min(l->end - at, BLOCK_BYTES)));
    }
    return TALLY_OK;
}

tally_status parcel_test(parcel *p, bool *sent)
{
    *sent = true;
    while (*sent && p->completed < p->started) {
        TALLY_TRY(tally_test(p->comm, &p->requests[p->completed], sent, NULL));
        p->completed += *sent;
    }
    return TALLY_OK;
}

tally_status parcel_wait(parcel *p)
{
    for (; p->completed < p->started; p->completed++)
        TALLY_TRY(tally_wait(p->comm, &p->requests[p->completed], NULL));
    return TALLY_OK;
}

/* MPI may still read the memory of a send that was abandoned, so that stays mapped. */
void parcel_close(parcel *p)
{
    for (size_t i = p->completed; i < p->started; i++)
        tally_abandon(p->comm, &p->requests[i]);
    for (size_t i = 0; p->completed == p->started && i < p->header.files; i++)
        if (p->files[i].mapping)
            munmap(p->files[i].mapping, (size_t)p->files[i].label.end);
    free(p->files);
    free(p->requests);
    *p = (parcel){0};
}

/* ---- receiving ---- */

static tally_status receive_bytes(tally_comm *c, int from, const label *l,
                                  tally_file *file)
{
    TALLY_SCOPED char *block = malloc(tally_min(l->end - l->offset, BLOCK_BYTES) + 1);

    if (!block) return TALLY_FAIL(MEMORY, "no memory to receive %s", file->path);
    for (uint64_t at = l->offset; at < l->end; at += BLOCK_BYTES) {
        const size_t n = tally_min(l->end - at, BLOCK_BYTES);

        TALLY_TRY(tally_receive(c, from, TAG, block, n));
        TALLY_TRY(tally_file_write(file, block, n));
    }
    return tally_file_finish(file);
}

static tally_status append(const char *piece, const char *path, uint64_t offset)
{
    TALLY_SCOPED char *bytes = NULL;
    size_t n;

    TALLY_TRY(tally_file_read(piece, SIZE_MAX / 2, &bytes, &n));
    int descriptor = open(path, O_WRONLY | O_CLOEXEC);
    bool written =
        descriptor >= 0 && pwrite(descriptor, bytes, n, (off_t)offset) == (ssize_t)n;

    if (descriptor >= 0) written &= close(descriptor) == 0;
    if (written) return TALLY_OK;
    return TALLY_FAIL(FILE, "cannot write %s: %s", path, strerror(errno));
}

static tally_status publish(const char *partial, const char *root, const label *l)
{
    char folder[TALLY_PATH_MOST], path[TALLY_PATH_MOST];

    TALLY_TRY(tally_lock_check_launch(root));
    TALLY_TRY(tally_path(folder, "%s/%s", root, l->folder));
    TALLY_TRY(tally_path(path, "%s/%s", folder, l->name));
    if (l->offset) return append(partial, path, l->offset);
    TALLY_TRY(tally_directory_make(folder));
    if (rename(partial, path) == 0) return tally_directory_sync(folder);
    return TALLY_FAIL(FILE, "cannot rename %s to %s: %s", partial, path,
                      strerror(errno));
}

static tally_status receive_file(tally_comm *c, int from, const char *root)
{
    char partial[TALLY_PATH_MOST];
    tally_file file = {0};
    label l;

    TALLY_TRY(tally_receive(c, from, TAG, &l, sizeof l));
    TALLY_TRY(tally_lock_check_launch(root));
    TALLY_TRY(tally_path(partial, "%s/copy.partial", root));
    tally_status status = tally_file_create(&file, partial);

    if (!status) status = receive_bytes(c, from, &l, &file);
    tally_file_close(&file);
    if (!status) status = publish(partial, root, &l);
    if (status != TALLY_BUSY) unlink(partial);
    return status;
}

tally_status parcel_expect(tally_comm *c, int from, parcel_header *header,
                           tally_request *r)
{
    return tally_irecv(c, from, TAG, header, sizeof *header, r);
}

tally_status parcel_store(tally_comm *c, int from, const parcel_header *header,
                          const char *root)
{
    for (uint64_t i = 0; i < header->files; i++)
        TALLY_TRY(receive_file(c, from, root));
    return TALLY_OK;
}

tally_status parcel_receive(tally_comm *c, int from, const char *root)
{
    parcel_header header;

    TALLY_TRY(tally_receive(c, from, TAG, &header, sizeof header));
    return parcel_store(c, from, &header, root);
}
