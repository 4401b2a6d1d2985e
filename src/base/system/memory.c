/* memory.c — memory limits, and a check that an allocation fits.
 *
 *     machine      /proc/meminfo: MemTotal, MemAvailable, SwapTotal, SwapFree
 *     process      ulimit -v and -d
 *     cgroup v2    memory.max, memory.current, memory.swap.max
 *     cgroup v1    memory.limit_in_bytes, memory.usage_in_bytes, memory.memsw.limit_in_bytes
 *
 * The smallest limit of the group and its ancestors applies (cgroup.h).  A group's usage
 * includes page cache and cached directory entries, which the kernel reclaims when memory
 * runs short.  Files in tmpfs are on neither list of file pages, and so count as used.
 * Version 1 does not report the directory entries, so only its anonymous pages surely stay. */

#include "base/system/memory.h"

#include "base/digits.h"
#include "base/scalar.h"
#include "base/status.h"
#include "base/system/cgroup.h"
#include "base/system/resident.h"

#include <inttypes.h>
#include <math.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

enum { PATH = 8300 }; /* a cgroup folder plus a file name */

/* Bytes; a check reads a dozen files.  The margins stay free for unchecked allocations: oneDNN, for one, crashes
 * if it cannot map its generated code. */
enum { MIN_CHECKED = 1 << 18, MAX_UNCHECKED = 64 << 20 };

static const double resident_margin = 4e6, mapped_margin = 24e6;

/* The file names of one cgroup version. */
typedef struct file_names {
    const char *limit, *usage;
    const char *reclaimable[4]; /* keys in memory.stat, then NULL */
} file_names;

static const file_names version_1 = {
    "memory.limit_in_bytes",
    "memory.usage_in_bytes",
    {"total_inactive_file ", "total_active_file "}
};
static const file_names version_2 = {
    "memory.max",
    "memory.current",
    {"inactive_file ", "active_file ", "slab_reclaimable "}
};
static const char *const version_1_anonymous[] = {
    "total_inactive_anon ", "total_active_anon ", "total_unevictable ", NULL};

/* Whether this process has the first rank of its host. */
enum { RANKS_UNKNOWN, HAS_FIRST_RANK, HAS_OTHER_RANKS };

typedef struct search {
    memory_quantity wanted;
    uint64_t bytes, swap, with_swap; /* minima so far */
} search;

static atomic_int sharers = 1, role = RANKS_UNKNOWN;
static atomic_bool has_warned;
static _Atomic int64_t unchecked = 1 << 20; /* bytes until the next check */
static _Atomic uint64_t marked_left = UINT64_MAX, marked_hard_left = UINT64_MAX;

/* Reads the number after `key` at the start of a line; false if there is none
 * ("max"). */
static bool read_number(const char *folder, const char *name, const char *key,
                        uint64_t *number)
{
    char path[PATH], line[256];
    size_t length = strlen(key);
    bool found = false;

    snprintf(path, sizeof path, "%s/%s", folder, name);
    FILE *file = fopen(path, "re");

    while (file && !found && fgets(line, sizeof line, file))
        found = strncmp(line, key, length) == 0 &&
                sscanf(line + length, "%" SCNu64, number) == 1;
    if (file) fclose(file);
    return found;
}

/* The sum of those values in a memory.stat; the keys end with NULL. */
static uint64_t sum_of(const char *folder, const char *const *keys)
{
    uint64_t sum = 0, bytes;

    for (; *keys; keys++)
        if (read_number(folder, "memory.stat", *keys, &bytes)) sum += bytes;
    return sum;
}

static uint64_t group_bytes(const char *folder, const file_names *n, memory_quantity q)
{
    uint64_t limit, used = 0, bytes;

    if (!read_number(folder, n->limit, "", &limit)) return UINT64_MAX;
    if (q == MEMORY_LEFT || q == MEMORY_HARD_LEFT)
        read_number(folder, n->usage, "", &used);
    /* Version 1 reports the limit of ancestors that a container cannot see. */
    if (n == &version_1 &&
        read_number(folder, "memory.stat", "hierarchical_memory_limit ", &bytes) &&
        bytes < limit)
        limit = bytes;
    if (q == MEMORY_HARD_LEFT && n == &version_1)
        used = sum_of(folder, version_1_anonymous);
    else if (used)
        used -= tally_min(sum_of(folder, n->reclaimable), used);
    return limit > used ? limit - used : 0;
}

/* Version 2 limits the swap, and version 1 memory and swap together. */
static void limit_swap(search *s, const char *folder, bool unified)
{
    const char *name = unified ? "memory.swap.max" : "memory.memsw.limit_in_bytes";
    uint64_t limit;

    if (!read_number(folder, name, "", &limit)) return;
    if (unified) {
        s->swap = tally_min(s->swap, limit);
        return;
    }
    limit -= tally_min(sum_of(folder, version_1_anonymous), limit);
    s->with_swap = tally_min(s->with_swap, limit);
}

static void visit_group(void *context, const char *folder, bool unified)
{
    search *s = context;
    uint64_t bytes = group_bytes(folder, unified ? &version_2 : &version_1, s->wanted);

    if (bytes < s->bytes) s->bytes = bytes;
    if (s->swap) limit_swap(s, folder, unified);
}

static uint64_t meminfo_bytes(const char *root, const char *key, uint64_t otherwise)
{
    uint64_t kib;

    return read_number(root, "proc/meminfo", key, &kib) ? 1024 * kib : otherwise;
}

static uint64_t saturated_sum(uint64_t a, uint64_t b)
{
    return a + tally_min(b, UINT64_MAX - a);
}

uint64_t tally_memory_below(const char *root, memory_quantity q)
{
    search s = {q, UINT64_MAX, 0, UINT64_MAX};

    if (q == MEMORY_HARD_LEFT)
        s.swap = meminfo_bytes(root, "SwapFree:", 0);
    else
        s.bytes = meminfo_bytes(
            root, q == MEMORY_LEFT ? "MemAvailable:" : "MemTotal:", s.bytes);
    if (q == MEMORY_HARD_LIMIT)
        s.bytes = saturated_sum(s.bytes, meminfo_bytes(root, "SwapTotal:", 0));
    tally_cgroup_each(root, "memory", visit_group, &s);
    return tally_min(saturated_sum(s.bytes, s.swap), s.with_swap);
}

uint64_t tally_memory_limit(void)
{
    return tally_memory_below("", MEMORY_LIMIT);
}

uint64_t tally_memory_hard_limit(void)
{
    return tally_memory_below("", MEMORY_HARD_LIMIT);
}

uint64_t tally_memory_left(void)
{
    return tally_memory_below("", MEMORY_LEFT);
}

void tally_memory_share(int ranks, bool is_first)
{
    int unknown = RANKS_UNKNOWN;

    atomic_store(&sharers, ranks > 1 ? ranks : 1);
    atomic_store(&marked_left, UINT64_MAX);
    atomic_store(&marked_hard_left, UINT64_MAX);
    if (is_first)
        atomic_store(&role, HAS_FIRST_RANK);
    else
        atomic_compare_exchange_strong(&role, &unknown, HAS_OTHER_RANKS);
}

void tally_memory_mark(bool is_restart)
{
    atomic_store(&marked_left, tally_memory_left());
    atomic_store(&marked_hard_left,
                 is_restart ? UINT64_MAX : tally_memory_below("", MEMORY_HARD_LEFT));
}

double tally_memory_left_for_ranks(double left)
{
    return fmax(left, (double)atomic_load(&marked_left));
}

double tally_memory_hard_left_for_ranks(void)
{
    return (double)tally_max(tally_memory_below("", MEMORY_HARD_LEFT),
                             atomic_load(&marked_hard_left));
}

static double soft_limit(unsigned resource)
{
    struct rlimit limit;

    return (double)(getrlimit(resource, &limit) == 0 ? limit.rlim_cur : RLIM_INFINITY);
}

double tally_memory_process_limit(char *flag)
{
    *flag = soft_limit(RLIMIT_AS) <= soft_limit(RLIMIT_DATA) ? 'v' : 'd';
    return soft_limit(*flag == 'v' ? RLIMIT_AS : RLIMIT_DATA);
}

double tally_memory_process_left(void)
{
    const resident_memory held = resident_memory_read();

    return fmin(soft_limit(RLIMIT_AS) - held.mapped,
                soft_limit(RLIMIT_DATA) - held.data) -
           mapped_margin;
}

void tally_memory_warn(const char *format, ...)
{
    char text[1024], host[72] = "";
    va_list arguments;

    if (atomic_load(&role) == HAS_OTHER_RANKS || atomic_exchange(&has_warned, true))
        return;
    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    gethostname(host, sizeof host - 1);
    fprintf(stderr, "tally: warning: host %s may swap or run out of memory: %s\n", host,
            text);
}

/* The next check follows after a sixteenth of what is left, since other processes allocate too. */
bool tally_memory_allows(uint64_t bytes)
{
    const int64_t counted = (int64_t)tally_min(bytes, MAX_UNCHECKED);

    if (atomic_fetch_sub(&unchecked, counted) > counted) return true;
    double spare = (double)tally_memory_hard_limit() - resident_memory_read().anonymous;

    if (atomic_load(&role) == RANKS_UNKNOWN ||
        atomic_load(&marked_hard_left) < UINT64_MAX)
        spare = fmin(spare, (double)tally_memory_below("", MEMORY_HARD_LEFT));
    spare = fmin(spare - resident_margin, tally_memory_process_left()) - (double)bytes;
    atomic_store(&unchecked, (int64_t)fmin(fmax(spare, 0) / 16, MAX_UNCHECKED));
    if (spare < 0 || bytes < MAX_UNCHECKED) return spare >= 0;
    const uint64_t left = tally_memory_left();

    if (bytes > left)
        tally_memory_warn(
            "an allocation takes %s GB; this machine or its cgroup has %s GB left",
            TALLY_DIGITS(1e-9 * (double)bytes, 3),
            TALLY_DIGITS(1e-9 * (double)left, 3));
    return true;
}

tally_status tally_memory_check(double bytes, const char *what, ...)
{
    const int ranks = atomic_load(&sharers);

    if (bytes * ranks < MIN_CHECKED) return TALLY_OK;
    const double limit = (double)tally_memory_hard_limit(),
                 held = resident_memory_read().anonymous,
                 left = (double)tally_memory_left();
    const bool fits = fmax(bytes * ranks, held + bytes) <= limit;
    char subject[256], each[64] = "", flag;
    const double allowed = tally_memory_process_limit(&flag);
    va_list arguments;

    if (fits && bytes * ranks <= tally_memory_left_for_ranks(left) &&
        bytes <= fmin(left, allowed))
        return TALLY_OK;
    va_start(arguments, what);
    vsnprintf(subject, sizeof subject, what, arguments);
    va_end(arguments);
    if (bytes > allowed)
        return TALLY_FAIL_BECAUSE(MEMORY, NAMED_LIMIT,
                                  "%s take %s GB; ulimit -%c allows this process %s GB",
                                  subject, TALLY_DIGITS(1e-9 * bytes, 3), flag,
                                  TALLY_DIGITS(1e-9 * allowed, 3));
    if (ranks > 1) snprintf(each, sizeof each, " on each of %d ranks", ranks);
    if (!fits)
        return TALLY_FAIL_BECAUSE(
            MEMORY, NAMED_LIMIT,
            "%s take %s GB%s; this machine or its cgroup has %s GB, of which this process holds %s",
            subject, TALLY_DIGITS(1e-9 * bytes, 3), each, TALLY_DIGITS(1e-9 * limit, 3),
            TALLY_DIGITS(1e-9 * held, 3));
    const double hard_left = tally_memory_hard_left_for_ranks();

    if (bytes * ranks > hard_left)
        return TALLY_FAIL_BECAUSE(
            MEMORY, NAMED_LIMIT, "%s take %s GB%s; this cgroup has %s GB left", subject,
            TALLY_DIGITS(1e-9 * bytes, 3), each, TALLY_DIGITS(1e-9 * hard_left, 3));
    tally_memory_warn("%s take %s GB%s; this machine or its cgroup has %s GB left",
                      subject, TALLY_DIGITS(1e-9 * bytes, 3), each,
                      TALLY_DIGITS(1e-9 * left, 3));
    return TALLY_OK;
}
