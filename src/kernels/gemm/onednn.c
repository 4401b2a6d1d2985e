/* onednn.c — products of floats by oneDNN.
 *
 * Two ways: sgemm, which packs its factors at each call, and matmul, a primitive that
 * is compiled for one shape at its first product and then cached.  A cached primitive
 * serves one call at a time; a second thread that wants the same shape at the same moment
 * compiles its own.  Packed batches have another number of rows in every step, so a full
 * cache replaces its least recently used primitive.
 *
 * Threads are those of OpenMP, counted per calling thread: the count that the caller
 * set is put back after each product.  With one thread OpenMP is never entered.
 *
 * State: TALLY_ONEDNN_CACHED primitives and a scratchpad for each thread that multiplies at
 * the same time, until the process ends. */

#include "kernels/gemm/onednn.h"

#include "kernels/gemm/onednn_api.h"
#include "kernels/gemm/workspace.h"
#include "kernels/machine/openmp.h"

#include <oneapi/dnnl/dnnl.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

typedef struct compiled {
    tally_gemm like; /* whatever a, b and c are */
    dnnl_primitive_t primitive;
    dnnl_stream_t stream;
    dnnl_exec_arg_t memory[4]; /* a, b, c and the scratchpad */
    size_t scratchpad;         /* bytes in which the primitive packs its factors */
    bool refuses;              /* oneDNN has none for this shape that is worth it */
} compiled;

/* An entry of the cache, a lock-free list that only grows. */
typedef struct entry {
    struct entry *next;
    atomic_bool busy;
    atomic_size_t hash; /* of the shape, for threads that have not set `busy` */
    atomic_size_t used; /* `misses` at its last use */
    compiled *compiled; /* owned by the thread that set `busy`; may be NULL */
} entry;

static _Atomic(entry *) list;
static atomic_size_t misses;
static atomic_size_t entries;
static atomic_size_t callers, max_callers; /* that multiply at the same time */
static dnnl_engine_t engine;               /* NULL: oneDNN has none here */
static pthread_once_t once = PTHREAD_ONCE_INIT;

/* Threads of TBB or SYCL could not be limited.  The build refuses such a library, but the
 * one that is loaded may be another. */
static void open_engine(void)
{
    unsigned runtime = dnnl_version()->cpu_runtime;

    if (runtime != DNNL_RUNTIME_OMP && runtime != DNNL_RUNTIME_SEQ) return;
    if (dnnl_engine_create(&engine, dnnl_cpu, 0) != dnnl_success) engine = NULL;
}

static bool has_engine(void)
{
    pthread_once(&once, open_engine);
    return engine != NULL;
}

bool tally_onednn_there(void)
{
    return has_engine();
}

/* On Arm, oneDNN reports SVE with the bits that mean AVX-512 on x86. */
static bool has_x86_isa(dnnl_cpu_isa_t isa)
{
#ifdef __x86_64__
    return has_engine() && (dnnl_get_effective_cpu_isa() & isa) == isa;
#else
    (void)isa;
    return false;
#endif
}

/* Below AVX-512 it is slower than OpenBLAS in some shapes: see gemm.c. */
bool tally_onednn_pays(void)
{
    return has_x86_isa(dnnl_cpu_isa_avx512_core);
}

/* Without the instructions oneDNN would widen them first, and be slower than floats. */
bool tally_onednn_halves(void)
{
    return has_x86_isa(dnnl_cpu_isa_avx512_core_bf16);
}

bool tally_onednn_has_amx(void)
{
    return has_x86_isa(dnnl_cpu_isa_avx512_core_amx);
}

void tally_onednn_version(char *text, size_t most)
{
    const dnnl_version_t *v = dnnl_version();

    snprintf(text, most, "%d.%d.%d", v->major, v->minor, v->patch);
}

/* Of sums of no terms it would leave c as it is, and some versions crash. */
static bool is_empty(const tally_gemm *g)
{
    return g->p.rows == 0 || g->p.columns == 0 || g->p.inner == 0;
}

bool tally_onednn_sgemm(const tally_gemm *g)
{
    dnnl_dim_t rows = (dnnl_dim_t)g->p.rows, columns = (dnnl_dim_t)g->p.columns;

    if (is_empty(g)) return false;
    int before = tally_openmp_threads(1);
    dnnl_status_t status = dnnl_sgemm(
        g->turn == TALLY_TN ? 'T' : 'N', g->turn == TALLY_NT ? 'T' : 'N', rows, columns,
        (dnnl_dim_t)g->p.inner, 1, g->a, (dnnl_dim_t)g->row_a, g->b,
        (dnnl_dim_t)g->row_b, g->add ? 1 : 0, g->c, (dnnl_dim_t)g->row_c);

    tally_openmp_threads(before);
    return status == dnnl_success;
}

static bool is_alike(const tally_gemm *g, const tally_gemm *h)
{
    return g->turn == h->turn && g->p.rows == h->p.rows &&
           g->p.columns == h->p.columns && g->p.inner == h->p.inner &&
           g->row_a == h->row_a && g->row_b == h->row_b && g->row_c == h->row_c &&
           g->add == h->add && !g->half_a == !h->half_a && g->panels == h->panels;
}

static size_t hash_of(const tally_gemm *g)
{
    const size_t prime = 1000003;

    return ((g->p.rows * prime + g->p.columns) * prime + g->p.inner) * prime + g->turn;
}

/* rows × columns values; in memory it is `turned` or not, in rows of length `row`. */
static bool describe(tally_onednn_desc *s, dnnl_data_type_t type, size_t rows,
                     size_t columns, size_t row, bool turned)
{
    dnnl_dims_t size = {(dnnl_dim_t)rows, (dnnl_dim_t)columns};
    dnnl_dims_t step = {turned ? 1 : (dnnl_dim_t)row, turned ? (dnnl_dim_t)row : 1};

    return tally_onednn_desc_strided(s, type, 2, size, step);
}

static bool describe_b(tally_onednn_desc *s, dnnl_data_type_t type, const tally_gemm *g)
{
    dnnl_dims_t size = {(dnnl_dim_t)g->p.inner, (dnnl_dim_t)g->p.columns};

    if (g->panels) return tally_onednn_desc_panels(s, size);
    return describe(s, type, g->p.inner, g->p.columns, g->row_b, g->turn == TALLY_NT);
}

static bool describe_primitive(const tally_gemm *g, tally_onednn_desc abc[3],
                               dnnl_primitive_attr_t attributes,
                               dnnl_primitive_desc_t *d)
{
    dnnl_post_ops_t after = NULL;
    dnnl_data_type_t type = g->half_a ? dnnl_bf16 : dnnl_f32;
    bool done =
        describe(&abc[0], type, g->p.rows, g->p.inner, g->row_a, g->turn == TALLY_TN) &&
        describe_b(&abc[1], type, g) &&
        describe(&abc[2], dnnl_f32, g->p.rows, g->p.columns, g->row_c, false) &&
        !dnnl_post_ops_create(&after) && (!g->add || tally_onednn_append_sum(after)) &&
        !dnnl_primitive_attr_set_post_ops(attributes, after) &&
        !dnnl_primitive_attr_set_scratchpad_mode(attributes,
                                                 dnnl_scratchpad_mode_user) &&
        tally_onednn_matmul_desc(d, abc, attributes, engine);

    dnnl_post_ops_destroy(after);
    return done;
}

static bool make_memory(compiled *k, const tally_onednn_desc abc[3],
                        const_dnnl_primitive_desc_t d)
{
    static const int names[] = {DNNL_ARG_SRC, DNNL_ARG_WEIGHTS, DNNL_ARG_DST};
    tally_onednn_const_desc scratchpad =
        dnnl_primitive_desc_query_md(d, dnnl_query_scratchpad_md, 0);

    for (size_t i = 0; i < 3; i++) {
        k->memory[i].arg = names[i];
        if (dnnl_memory_create(&k->memory[i].memory, abc[i], engine, DNNL_MEMORY_NONE))
            return false;
    }
    /* In powers of two, so that many shapes share few workspaces. */
    for (k->scratchpad = 1 << 16;
         k->scratchpad < dnnl_memory_desc_get_size(scratchpad);)
        k->scratchpad *= 2;
    k->memory[3].arg = DNNL_ARG_SCRATCHPAD;
    return !dnnl_memory_create(&k->memory[3].memory, scratchpad, engine,
                               DNNL_MEMORY_NONE);
}

/* A reference kernel takes a hundred times as long as a product of floats. */
static bool is_reference(const_dnnl_primitive_desc_t d)
{
    const char *name = "";

    return !dnnl_primitive_desc_query(d, dnnl_query_impl_info_str, 0, &name) &&
           strncmp(name, "ref", 3) == 0;
}

static bool build(compiled *k, dnnl_primitive_attr_t attributes,
                  dnnl_primitive_desc_t *d)
{
    tally_onednn_desc abc[3] = {NULL};
    bool done = describe_primitive(&k->like, abc, attributes, d) &&
                make_memory(k, abc, *d) &&
                !dnnl_stream_create(&k->stream, engine, dnnl_stream_default_flags) &&
                !dnnl_primitive_create(&k->primitive, *d);

    k->refuses = done && is_reference(*d);
    for (size_t i = 0; i < 3; i++)
        tally_onednn_desc_destroy(abc[i]);
    return done;
}

static void discard(compiled *k)
{
    if (!k) return;
    dnnl_primitive_destroy(k->primitive);
    for (size_t i = 0; i < 4; i++)
        dnnl_memory_destroy(k->memory[i].memory);
    dnnl_stream_destroy(k->stream);
    free(k);
}

/* NULL if oneDNN has no primitive for it, or memory runs out. */
static compiled *compile(const tally_gemm *g)
{
    compiled *k = calloc(1, sizeof *k);
    dnnl_primitive_attr_t attributes = NULL;
    dnnl_primitive_desc_t d = NULL;

    if (!k) return NULL;
    k->like = *g;
    bool done = !dnnl_primitive_attr_create(&attributes) && build(k, attributes, &d);
    dnnl_primitive_desc_destroy(d);
    dnnl_primitive_attr_destroy(attributes);
    if (done) return k;
    discard(k);
    return NULL;
}

static bool reads_panels;

static void try_panels(void)
{
    static const uint16_t unread;
    const tally_gemm g = {
        .turn = TALLY_NT,
        .p = {64, 64, 64},
        .row_a = 64,
        .row_b = 64,
        .row_c = 64,
        .half_a = &unread,
        .panels = true
    };
    int before = tally_openmp_threads(1);
    compiled *k = tally_onednn_halves() ? compile(&g) : NULL;

    reads_panels = k && !k->refuses;
    discard(k);
    tally_openmp_threads(before);
}

bool tally_onednn_reads_panels(void)
{
    static pthread_once_t tried = PTHREAD_ONCE_INIT;

    pthread_once(&tried, try_panels);
    return reads_panels;
}

/* ---- the cache ---- */

static bool acquire(entry *e)
{
    bool idle = false;

    return atomic_compare_exchange_strong(&e->busy, &idle, true);
}

static void count_caller(void)
{
    const size_t now = atomic_fetch_add(&callers, 1) + 1;
    size_t max = atomic_load(&max_callers);

    while (now > max && !atomic_compare_exchange_weak(&max_callers, &max, now))
        continue;
}

/* Counts one more entry, unless the cache is full. */
static bool reserve_entry(void)
{
    size_t count = atomic_load(&entries);

    while (count < TALLY_ONEDNN_CACHED * atomic_load(&max_callers))
        if (atomic_compare_exchange_weak(&entries, &count, count + 1)) return true;
    return false;
}

static entry *least_recently_used(void)
{
    entry *oldest = NULL;

    for (entry *e = atomic_load(&list); e; e = e->next)
        if (!atomic_load(&e->busy) &&
            (!oldest || atomic_load(&e->used) <= atomic_load(&oldest->used)))
            oldest = e;
    return oldest;
}

/* An acquired entry for a new primitive; NULL when memory runs out. */
static entry *acquire_spare(void)
{
    while (!reserve_entry()) {
        entry *oldest = least_recently_used();

        if (!oldest || acquire(oldest)) return oldest;
    }
    entry *e = calloc(1, sizeof *e);

    if (!e) return NULL;
    atomic_init(&e->busy, true);
    e->next = atomic_load(&list);
    while (!atomic_compare_exchange_weak(&list, &e->next, e))
        continue;
    return e;
}

/* The entry of this shape, or NULL.  The caller clears `busy`. */
static entry *take(const tally_gemm *g)
{
    const size_t hash = hash_of(g);
    entry *e;

    for (e = atomic_load(&list); e; e = e->next) {
        if (atomic_load(&e->hash) != hash || !acquire(e)) continue;
        if (e->compiled && is_alike(&e->compiled->like, g)) return e;
        atomic_store(&e->busy, false);
    }
    compiled *k = compile(g);

    if (!k || !(e = acquire_spare())) {
        discard(k);
        return NULL;
    }
    discard(e->compiled);
    e->compiled = k;
    atomic_store(&e->hash, hash);
    atomic_fetch_add(&misses, 1);
    return e;
}

size_t tally_onednn_cached(void)
{
    return atomic_load(&entries);
}

/* ---- running a primitive ---- */

/* oneDNN knows no const; what it only reads it leaves alone. */
static bool point(dnnl_memory_t memory, const void *at)
{
    union {
        const void *read;
        void *any;
    } address = {at};

    return !dnnl_memory_set_data_handle(memory, address.any);
}

static bool execute(const compiled *k, const tally_gemm *g)
{
    const void *a = g->half_a ? (const void *)g->half_a : g->a;
    const void *b = g->half_b ? (const void *)g->half_b : g->b;
    void *scratchpad = tally_gemm_workspace_acquire(k->scratchpad);

    if (!scratchpad) return false;
    bool done = point(k->memory[0].memory, a) && point(k->memory[1].memory, b) &&
                point(k->memory[2].memory, g->c) &&
                point(k->memory[3].memory, scratchpad) &&
                !dnnl_primitive_execute(k->primitive, k->stream, 4, k->memory) &&
                !dnnl_stream_wait(k->stream);

    tally_gemm_workspace_release(scratchpad);
    return done;
}

bool tally_onednn_matmul(const tally_gemm *g)
{
    if (!has_engine() || is_empty(g)) return false;
    int before = tally_openmp_threads(1);

    count_caller();
    entry *e = take(g);
    bool done = e && !e->compiled->refuses && execute(e->compiled, g);

    if (e) {
        atomic_store(&e->used, atomic_load(&misses));
        atomic_store(&e->busy, false);
    }
    atomic_fetch_sub(&callers, 1);
    tally_openmp_threads(before);
    return done;
}
