/* sender.c — the sending end of protocol.h.
 *
 * The files are mapped, so they may be pruned or replaced while they are under way. */

#include "run/elastic/transfer/sender.h"

#include "base/allocation.h"
#include "base/file.h"
#include "base/scalar.h"
#include "base/system/mapped_files.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

typedef struct queued_file {
    transfer_header header;
    char *mapping; /* of bytes [0, end); NULL: none */
    ino_t inode;
    bool has_begun;
    uint64_t position;
} queued_file;

/* ---- the queue ---- */

static tally_status map_file(queued_file *file, const char *path)
{
    const int descriptor = open(path, O_RDONLY | O_CLOEXEC);
    struct stat s;
    void *at = MAP_FAILED;

    if (descriptor >= 0 && fstat(descriptor, &s) == 0) {
        file->header.end = (uint64_t)s.st_size;
        file->inode = s.st_ino;
        at = s.st_size
                 ? mmap(NULL, (size_t)s.st_size, PROT_READ, MAP_PRIVATE, descriptor, 0)
                 : NULL;
    }
    tally_status status = TALLY_OK;

    if (at == MAP_FAILED)
        status = TALLY_FAIL(FILE, "cannot read %s: %s", path, strerror(errno));
    else if (at)
        status =
            tally_mapping_add((file_mapping){at, file->header.end, path}, descriptor);
    if (descriptor >= 0) close(descriptor);
    if (!status) file->mapping = at;
    return status;
}

/* OUT/best consists of hard links to a checkpoint. */
static void find_original(const file_sender *s, queued_file *file)
{
    for (size_t i = 0; i < s->count; i++) {
        const queued_file *other = &s->files[i];

        if (other->inode != file->inode ||
            strcmp(other->header.name, file->header.name) != 0)
            continue;
        memcpy(file->header.original, other->header.folder,
               sizeof file->header.original);
        file->header.offset = file->header.end;
    }
}

tally_status file_sender_add(file_sender *s, const char *folder, const char *name,
                             uint64_t *offset)
{
    char path[TALLY_PATH_MOST];
    queued_file file = {0};
    bool exists;

    TALLY_TRY(tally_path(path, "%s/%s/%s", s->link.root, folder, name));
    TALLY_TRY(tally_file_look(path, &exists, NULL));
    if (!exists) return TALLY_OK;
    TALLY_TRY(tally_array_reserve(&s->files, &s->capacity, s->count + 1, sizeof file));
    TALLY_TRY(map_file(&file, path));
    snprintf(file.header.folder, sizeof file.header.folder, "%s", folder);
    snprintf(file.header.name, sizeof file.header.name, "%s", name);
    if (offset && *offset <= file.header.end) file.header.offset = *offset;
    if (offset) *offset = file.header.end;
    find_original(s, &file);
    file.position = file.header.offset;
    s->files[s->count++] = file;
    return TALLY_OK;
}

tally_status file_sender_add_folder(file_sender *s, const char *folder, time_t since)
{
    char path[TALLY_PATH_MOST];
    tally_status status = TALLY_OK;
    const struct dirent *entry;
    struct stat file;

    TALLY_TRY(tally_path(path, "%s/%s", s->link.root, folder));
    DIR *directory = opendir(path);

    if (!directory && errno != ENOENT && errno != ENOTDIR)
        return TALLY_FAIL(FILE, "cannot list %s: %s", path, strerror(errno));
    while (directory && !status && (entry = readdir(directory)))
        if (fstatat(dirfd(directory), entry->d_name, &file, 0) == 0 &&
            S_ISREG(file.st_mode) && file.st_mtime >= since)
            status = file_sender_add(s, folder, entry->d_name, NULL);
    if (directory) closedir(directory);
    return status;
}

tally_status file_sender_add_step(file_sender *s, uint64_t step)
{
    TALLY_TRY(
        tally_array_reserve(&s->files, &s->capacity, s->count + 1, sizeof *s->files));
    s->files[s->count++] = (queued_file){.header.step = step};
    return TALLY_OK;
}

void file_sender_end(file_sender *s, bool cancels)
{
    s->ends = true;
    if (cancels) s->next = s->count;
}

static void unmap_files(file_sender *s)
{
    for (size_t i = 0; i < s->count; i++)
        tally_mapping_remove(s->files[i].mapping);
    s->count = s->next = 0;
}

/* ---- messages ---- */

static bool has_unsent(const file_sender *s)
{
    return s->next < s->count || s->ends != s->has_ended;
}

bool file_sender_is_idle(const file_sender *s)
{
    return !has_unsent(s) && s->acknowledged == s->sent;
}

static tally_status send_message(file_sender *s, const void *bytes, size_t n)
{
    const transfer_link *l = &s->link;

    s->budget -= (double)n;
    return tally_isend(l->comm, l->peer, l->tag, bytes, n,
                       &s->sends[s->sent++ % l->window]);
}

static tally_status send_next(file_sender *s)
{
    s->has_ended = s->next == s->count;
    if (s->has_ended) return send_message(s, "", 0);
    queued_file *file = &s->files[s->next];
    const size_t n = file->has_begun
                         ? tally_min(file->header.end - file->position, s->block_bytes)
                         : 0;

    TALLY_TRY(n ? send_message(s, file->mapping + file->position, n)
                : send_message(s, &file->header, sizeof file->header));
    file->has_begun = true;
    file->position += n;
    s->next += file->position == file->header.end;
    return TALLY_OK;
}

tally_status file_sender_advance(file_sender *s)
{
    const transfer_link *l = &s->link;

    for (; !s->receive.active && s->acknowledged < s->acknowledgement;
         s->acknowledged++)
        TALLY_TRY(tally_wait(l->comm, &s->sends[s->acknowledged % l->window], NULL));
    while (has_unsent(s) && s->budget > 0 && s->sent - s->acknowledged < l->window)
        TALLY_TRY(send_next(s));
    if (file_sender_is_idle(s)) unmap_files(s);
    if (s->receive.active || s->acknowledged == s->sent) return TALLY_OK;
    return tally_irecv(l->comm, l->peer, l->tag + 1, &s->acknowledgement,
                       sizeof s->acknowledgement, &s->receive);
}

/* MPI may still read the memory of a send that was abandoned, so that stays mapped. */
void file_sender_close(file_sender *s)
{
    for (size_t i = 0; i < s->link.window; i++)
        tally_abandon(s->link.comm, &s->sends[i]);
    tally_abandon(s->link.comm, &s->receive);
    if (s->acknowledged == s->sent) unmap_files(s);
    free(s->files);
}
