/* mock.c — a device that is as strict as a GPU.  A broken rule of device.h aborts the test. */

#include "device/mock.h"

#include "base/allocation.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

/* A block ends as near to an inaccessible page as its alignment allows. */
typedef struct block {
    char *mapping, *at;
    size_t mapped, bytes; /* without that page */
} block;

typedef struct work {
    enum { COPY, CLEAR, RUN } kind;

    void *to;
    const void *from;
    size_t count; /* bytes or items */
    device_kernel kernel;
    alignas(16) char arguments[256];
} work;

typedef struct mock {
    device device;
    mock_record *record;
    block *blocks;
    size_t block_count, block_capacity;
    work *queue;
    size_t queued, queue_capacity;
} mock;

static void require(bool holds, const char *rule)
{
    if (holds) return;
    fprintf(stderr, "the mock device requires that %s\n", rule);
    abort();
}

static tally_status count_call(mock *m)
{
    if (++m->record->calls != m->record->fails_at) return TALLY_OK;
    return TALLY_FAIL(UNSUPPORTED, "call %zu of the mock fails", m->record->calls);
}

static block *find_block(const mock *m, const void *at, size_t bytes)
{
    for (size_t k = 0; k < m->block_count; k++) {
        const uintptr_t offset = (uintptr_t)at - (uintptr_t)m->blocks[k].at;

        if (offset < m->blocks[k].bytes && bytes <= m->blocks[k].bytes - offset)
            return &m->blocks[k];
    }
    return NULL;
}

/* ---- memory ---- */

static void map_block(mock *m, size_t bytes, void **at)
{
    const size_t page = (size_t)getpagesize(),
                 mapped = (bytes + page - 1) / page * page;
    char *mapping = mmap(NULL, mapped + page, PROT_READ | PROT_WRITE,
                         MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);

    require(mapping != MAP_FAILED &&
                !tally_array_reserve((void *)&m->blocks, &m->block_capacity,
                                     m->block_count + 1, sizeof *m->blocks),
            "there is memory");
    memset(mapping, 0xff, mapped); /* NaN */
    mprotect(mapping, mapped + page, PROT_NONE);
    *at = mapping + (mapped - bytes) / 16 * 16;
    m->blocks[m->block_count++] = (block){mapping, *at, mapped, bytes};
    m->record->held += bytes;
    if (m->record->held > m->record->most_held) m->record->most_held = m->record->held;
}

static tally_status allocate(device *d, device_memory memory, size_t bytes, void **at)
{
    mock *m = (mock *)d;

    TALLY_TRY(count_call(m));
    m->record->blocks++;
    if (memory == DEVICE_MEMORY) {
        map_block(m, bytes, at);
        return TALLY_OK;
    }
    *at = malloc(bytes);
    require(*at, "there is memory");
    memset(*at, 0xff, bytes);
    return TALLY_OK;
}

static void release(device *d, device_memory memory, void *at)
{
    mock *m = (mock *)d;
    block *b = find_block(m, at, 1);

    require(m->queued == 0, "no work is pending when memory is released");
    require(!b == (memory == DEVICE_PINNED), "memory is released as what it is");
    m->record->blocks--;
    if (!b) {
        free(at);
        return;
    }
    m->record->held -= b->bytes;
    munmap(b->mapping, b->mapped + (size_t)getpagesize());
    *b = m->blocks[--m->block_count];
}

static tally_status check_address(device *d, const void *at)
{
    TALLY_TRY(count_call((mock *)d));
    if (find_block((mock *)d, at, 1)) return TALLY_OK;
    return TALLY_FAIL(OPTION, "%p is not in the memory of the mock", at);
}

/* ---- work ---- */

static tally_status enqueue(mock *m, const work *w)
{
    TALLY_TRY(count_call(m));
    TALLY_TRY(tally_array_reserve((void *)&m->queue, &m->queue_capacity, m->queued + 1,
                                  sizeof *m->queue));
    m->queue[m->queued++] = *w;
    return TALLY_OK;
}

static tally_status copy(device *d, device_direction direction, void *to,
                         const void *from, size_t bytes)
{
    mock *m = (mock *)d;

    require(!find_block(m, to, bytes) == (direction == DEVICE_DOWNLOAD) &&
                !find_block(m, from, bytes) == (direction == DEVICE_UPLOAD),
            "a copy is between the memories that its direction names");
    if (direction != DEVICE_WITHIN) m->record->copied += bytes;
    return enqueue(m, &(work){COPY, to, from, bytes});
}

static tally_status clear(device *d, void *at, size_t bytes)
{
    require(find_block((mock *)d, at, bytes), "only its own memory is cleared");
    return enqueue((mock *)d, &(work){CLEAR, at, NULL, bytes});
}

static tally_status run(device *d, device_kernel kernel, const void *arguments,
                        size_t items)
{
    work w = {RUN, .count = items, .kernel = kernel};

    require(device_argument_bytes(kernel) <= sizeof w.arguments, "the arguments fit");
    memcpy(w.arguments, arguments, device_argument_bytes(kernel));
    return enqueue((mock *)d, &w);
}

static void protect(const mock *m, int access)
{
    for (size_t k = 0; k < m->block_count; k++)
        mprotect(m->blocks[k].mapping, m->blocks[k].mapped, access);
}

/* If it fails, the work is lost. */
static tally_status wait_for_work(device *d)
{
    mock *m = (mock *)d;
    const size_t count = m->queued;

    m->queued = 0;
    TALLY_TRY(count_call(m));
    if (count == 0) return TALLY_OK;
    protect(m, PROT_READ | PROT_WRITE);
    for (const work *w = m->queue; w < m->queue + count; w++) {
        if (w->kind == COPY) memcpy(w->to, w->from, w->count);
        if (w->kind == CLEAR) memset(w->to, 0, w->count);
        if (w->kind == RUN)
            TALLY_TRY(device_run(&device_host, w->kernel, w->arguments, w->count));
    }
    protect(m, PROT_NONE);
    return TALLY_OK;
}

static void close_mock(device *d)
{
    mock *m = (mock *)d;

    require(m->queued == 0 && m->record->blocks == 0,
            "no work or memory is left when it is closed");
    free(m->blocks);
    free(m->queue);
    free(m);
}

device *mock_open(mock_record *record)
{
    static const device_ops ops = {allocate, release,       copy,          clear,
                                   run,      wait_for_work, check_address, close_mock};
    mock *m = calloc(1, sizeof *m);

    require(m, "there is memory");
    m->device = (device){&ops, "the mock"};
    m->record = record;
    return &m->device;
}
