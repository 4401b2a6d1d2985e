/* strict.c — a PMPI layer that uses the freedom which the MPI standard gives a library.
 *
 *     mpirun -n 4 env LD_PRELOAD=libstrict_mpi.so STRICT_HOSTS=2 tally train ...
 *
 * Every send is synchronous.  A request completes only after a seeded number of tests,
 * and a receive buffer is filled only then.  There are no shared windows.  The job is
 * aborted if a send buffer changes in flight, if an unfinished request is freed, or if one
 * is left at MPI_Finalize.
 *
 *     STRICT_HOSTS=K    pretends that each K consecutive ranks are a host
 *     STRICT=off        only pretends the hosts, for benchmarks
 *
 * It wraps the calls that Tally uses, which come from one thread at a time. */

#include <mpi.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { MAX_DELAY = 24, EXIT_VIOLATION = 99 };

typedef struct message {
    MPI_Request request;
    bool is_receive;
    int peer, tag;
    int delay;    /* tests that still fail */
    void *buffer; /* the caller's */
    void *copy;   /* owned: what MPI reads or writes */
    size_t bytes;
    struct message *next;
} message;

static message *pending;
static unsigned seed;
static bool is_off;

__attribute__((constructor)) static void read_mode(void)
{
    const char *mode = getenv("STRICT");

    is_off = mode && strcmp(mode, "off") == 0;
}

[[noreturn]] static void violation(const message *m, const char *what)
{
    int rank = 0;

    PMPI_Comm_rank(MPI_COMM_WORLD, &rank);
    fprintf(stderr, "STRICT rank %d: the %s rank %d (%zu bytes, tag %d) %s\n", rank,
            m->is_receive ? "receive from" : "send to", m->peer, m->bytes, m->tag,
            what);
    _Exit(EXIT_VIOLATION);
}

/* The link that points to the request's message, or the NULL at the end of the list. */
static message **find(MPI_Request request)
{
    message **at = &pending;

    while (*at && (*at)->request != request)
        at = &(*at)->next;
    return at;
}

/* ---- the start of a message ---- */

static int start(message wanted, int count, MPI_Datatype type, MPI_Comm comm,
                 MPI_Request *request)
{
    message *m = malloc(sizeof *m);
    MPI_Count size = 0;

    PMPI_Type_size_x(type, &size);
    wanted.bytes = (size_t)count * (size_t)size;
    wanted.copy = malloc(wanted.bytes + 1);
    if (!m || !wanted.copy) violation(&wanted, "cannot be copied");
    *m = wanted;
    if (m->bytes && !m->is_receive) memcpy(m->copy, m->buffer, m->bytes);
    const int code =
        m->is_receive
            ? PMPI_Irecv(m->copy, count, type, m->peer, m->tag, comm, request)
            : PMPI_Issend(m->copy, count, type, m->peer, m->tag, comm, request);

    if (code != MPI_SUCCESS) violation(m, "cannot be started");
    m->request = *request;
    m->delay = rand_r(&seed) % 2 ? rand_r(&seed) % MAX_DELAY : 0;
    m->next = pending;
    pending = m;
    return code;
}

int MPI_Isend(const void *buf, int count, MPI_Datatype datatype, int dest, int tag,
              MPI_Comm comm, MPI_Request *request)
{
    if (is_off) return PMPI_Isend(buf, count, datatype, dest, tag, comm, request);
    return start((message){.peer = dest, .tag = tag, .buffer = (void *)buf}, count,
                 datatype, comm, request);
}

int MPI_Irecv(void *buf, int count, MPI_Datatype datatype, int source, int tag,
              MPI_Comm comm, MPI_Request *request)
{
    if (is_off) return PMPI_Irecv(buf, count, datatype, source, tag, comm, request);
    return start(
        (message){.is_receive = true, .peer = source, .tag = tag, .buffer = buf}, count,
        datatype, comm, request);
}

/* ---- its end ---- */

static void complete(message **at, MPI_Status *status)
{
    message *m = *at;
    MPI_Count bytes = 0;
    int cancelled = 0;

    if (m->is_receive) PMPI_Test_cancelled(status, &cancelled);
    if (m->is_receive && !cancelled) PMPI_Get_elements_x(status, MPI_BYTE, &bytes);
    if (bytes > 0 && (size_t)bytes <= m->bytes)
        memcpy(m->buffer, m->copy, (size_t)bytes);
    if (!m->is_receive && m->bytes && memcmp(m->buffer, m->copy, m->bytes) != 0)
        violation(m, "had its buffer changed in flight");
    *at = m->next;
    free(m->copy);
    free(m);
}

int MPI_Test(MPI_Request *request, int *flag, MPI_Status *status)
{
    message **at = find(*request);
    MPI_Status own;

    if (!*at) return PMPI_Test(request, flag, status);
    *flag = 0;
    if ((*at)->delay > 0) {
        (*at)->delay--;
        return MPI_SUCCESS;
    }
    if (status == MPI_STATUS_IGNORE) status = &own;
    const int code = PMPI_Test(request, flag, status);

    if (*flag) complete(at, status);
    return code;
}

/* Starts at a random request, so that the order of completion varies. */
static int test_any(int count, MPI_Request *requests, int *index, int *flag,
                    MPI_Status *status)
{
    const int first = count > 0 ? rand_r(&seed) % count : 0;
    bool any_active = false;

    for (int k = 0; k < count; k++) {
        *index = (first + k) % count;
        if (requests[*index] == MPI_REQUEST_NULL) continue;
        any_active = true;
        const int code = MPI_Test(&requests[*index], flag, status);

        if (*flag || code != MPI_SUCCESS) return code;
    }
    *index = MPI_UNDEFINED;
    *flag = !any_active;
    return MPI_SUCCESS;
}

/* NOLINTBEGIN(readability-inconsistent-declaration-parameter-name): each MPI has its own */
int MPI_Testany(int count, MPI_Request requests[], int *index, int *flag,
                MPI_Status *status)
{
    return (is_off ? PMPI_Testany : test_any)(count, requests, index, flag, status);
}

int MPI_Wait(MPI_Request *request, MPI_Status *status)
{
    int code = MPI_SUCCESS;

    for (int done = 0; !done && code == MPI_SUCCESS;)
        code = MPI_Test(request, &done, status);
    return code;
}

int MPI_Request_free(MPI_Request *request)
{
    const message *m = *find(*request);

    if (m) violation(m, "was freed in flight");
    return PMPI_Request_free(request);
}

int MPI_Finalize(void)
{
    if (pending) violation(pending, "is unfinished at MPI_Finalize");
    return PMPI_Finalize();
}

/* ---- hosts ---- */

int MPI_Comm_split_type(MPI_Comm comm, int type, int key, MPI_Info info, MPI_Comm *host)
{
    const char *text = getenv("STRICT_HOSTS");
    const int ranks_per_host = text ? (int)strtol(text, NULL, 10) : 0;
    int rank = 0;

    if (ranks_per_host <= 0) return PMPI_Comm_split_type(comm, type, key, info, host);
    PMPI_Comm_rank(MPI_COMM_WORLD, &rank);
    return PMPI_Comm_split(comm, rank / ranks_per_host, key, host);
}

int MPI_Win_allocate_shared(MPI_Aint size, int unit, MPI_Info info, MPI_Comm comm,
                            void *base, MPI_Win *window)
{
    return is_off ? PMPI_Win_allocate_shared(size, unit, info, comm, base, window)
                  : MPI_ERR_RMA_SHARED;
}

/* NOLINTEND(readability-inconsistent-declaration-parameter-name) */
