/* parcel.c — files of a run folder, sent as a group to the same folder on another disk.
 *
 *     the header; then for each file its label, and its bytes in blocks
 *
 * The sender maps the files, so they may be pruned while they are under way.  The receiver maps
 * them too and posts all receives at once, so that no block waits for a round trip or the disk. */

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

enum { BLOCK_BYTES = 32 << 20, TAG = TALLY_TAG(TALLY_STATE, 120) };

typedef struct label {
    char folder[64], name[256];
    uint64_t offset, end;
} label;

struct parcel_file {
    label label;
    char *mapping; /* of bytes [0, end) to send, or of those to receive; NULL: none */
    tally_request *blocks; /* the receives */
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

/* An incoming parcel holds files of root/incoming.partial, named by their index. */
static tally_status partial_path(char *path, const char *root, size_t index)
{
    return tally_path(path, "%s/incoming.partial/%zu", root, index);
}

static size_t length_of(const label *l)
{
    return (size_t)(l->end - l->offset);
}

/* The blocks are allocated first: a full disk would be a signal during the receive. */
static tally_status create_mapped(struct parcel_file *file, const char *path)
{
    const size_t n = length_of(&file->label);
    int descriptor = open(path, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0666);
    int error = descriptor < 0 ? errno
                : n            ? posix_fallocate(descriptor, 0, (off_t)n)
                               : 0;

    if (!error && n) {
        void *at = mmap(NULL, n, PROT_READ | PROT_WRITE, MAP_SHARED, descriptor, 0);

        if (at == MAP_FAILED)
            error = errno;
        else
            file->mapping = at;
    }
    if (descriptor >= 0) close(descriptor);
    if (!error) return TALLY_OK;
    return TALLY_FAIL(FILE, "cannot write %s: %s", path, strerror(error));
}

/* Requests must not move, so each file has its own. */
static tally_status expect_file(parcel *in, int from, const char *root)
{
    char path[TALLY_PATH_MOST];

    TALLY_TRY(partial_path(path, root, (size_t)in->header.files));
    TALLY_TRY(tally_array_reserve(&in->files, &in->file_capacity,
                                  (size_t)in->header.files + 1, sizeof *in->files));
    struct parcel_file *file = &in->files[in->header.files++];

    TALLY_TRY(tally_receive(in->comm, from, TAG, &file->label, sizeof file->label));
    const size_t n = length_of(&file->label);

    TALLY_TRY(create_mapped(file, path));
    file->blocks = calloc(n / BLOCK_BYTES + 1, sizeof *file->blocks);
    if (!file->blocks) return TALLY_FAIL(MEMORY, "no memory to receive %s", path);
    for (size_t at = 0; at < n; at += BLOCK_BYTES)
        TALLY_TRY(tally_irecv(in->comm, from, TAG, file->mapping + at,
                              tally_min(n - at, BLOCK_BYTES),
                              &file->blocks[at / BLOCK_BYTES]));
    return TALLY_OK;
}

static tally_status finish_file(tally_comm *c, struct parcel_file *file,
                                const char *path)
{
    const size_t n = length_of(&file->label);

    for (size_t at = 0; at < n; at += BLOCK_BYTES)
        TALLY_TRY(tally_wait(c, &file->blocks[at / BLOCK_BYTES], NULL));
    if (!n) return TALLY_OK;
    const int error = msync(file->mapping, n, MS_SYNC) == 0 ? 0 : errno;

    munmap(file->mapping, n);
    if (!error) return TALLY_OK;
    return TALLY_FAIL(FILE, "cannot write %s: %s", path, strerror(error));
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

static tally_status open_incoming(const char *root)
{
    char path[TALLY_PATH_MOST];

    TALLY_TRY(tally_lock_check_launch(root));
    TALLY_TRY(tally_path(path, "%s/incoming.partial", root));
    tally_directory_remove(path);
    return tally_directory_make(path);
}

static tally_status expect_files(parcel *in, int from, const parcel_header *header,
                                 const char *root)
{
    if (header->files && !in->header.files) TALLY_TRY(open_incoming(root));
    for (uint64_t i = 0; i < header->files; i++)
        TALLY_TRY(expect_file(in, from, root));
    return TALLY_OK;
}

static tally_status store_files(parcel *in, const char *root)
{
    char path[TALLY_PATH_MOST];

    for (size_t i = 0; i < in->header.files; i++) {
        TALLY_TRY(partial_path(path, root, i));
        TALLY_TRY(finish_file(in->comm, &in->files[i], path));
        TALLY_TRY(publish(path, root, &in->files[i].label));
    }
    return TALLY_OK;
}

/* Stores the files unless expecting them has failed.  MPI may still write the memory of a
 * receive that was abandoned, so that stays mapped. */
static tally_status close_incoming(parcel *in, tally_status status, const char *root)
{
    char path[TALLY_PATH_MOST];

    if (!status) status = store_files(in, root);
    for (size_t i = 0; i < in->header.files; i++) {
        struct parcel_file *file = &in->files[i];

        for (size_t k = 0; file->blocks && k <= length_of(&file->label) / BLOCK_BYTES;
             k++)
            if (file->blocks[k].active) tally_abandon(in->comm, &file->blocks[k]);
        free(file->blocks);
    }
    free(in->files);
    if (in->header.files && (!status || status == TALLY_FILE) &&
        !tally_path(path, "%s/incoming.partial", root))
        tally_directory_remove(path);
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
    parcel in = {.comm = c};

    return close_incoming(&in, expect_files(&in, from, header, root), root);
}

tally_status parcel_receive(tally_comm *c, int from, const char *root)
{
    parcel_header header;

    TALLY_TRY(tally_receive(c, from, TAG, &header, sizeof header));
    return parcel_store(c, from, &header, root);
}

tally_status parcel_receive_from_all(tally_comm *c, const char *root)
{
    parcel in = {.comm = c};
    tally_status status = TALLY_OK;

    for (int from = 0; !status && from < c->size; from++) {
        parcel_header header;

        if (from == c->rank) continue;
        status = tally_receive(c, from, TAG, &header, sizeof header);
        if (!status) status = expect_files(&in, from, &header, root);
    }
    return close_incoming(&in, status, root);
}
