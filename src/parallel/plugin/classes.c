/* classes.c — tables of compressors and aggregation rules whose functions call a Python object. */

#include "parallel/plugin/classes.h"

#include "tally/aggregate.h"
#include "tally/codec.h"

#include "base/file.h"
#include "base/printable.h"
#include "base/status.h"
#include "data/json.h"
#include "parallel/plugin/instance.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

typedef struct plugin_class {
    union {
        tally_about about;
        tally_codec_ops codec;
        tally_aggregate_ops aggregate;
    };

    plugin_interpreter *interpreter;
    const char *family;
    char who[64];
} plugin_class;

/* The reply to PLUGIN_BOUNDS. */
typedef struct bounds {
    uint64_t count, bytes;
    double distortion;
} bounds;

/* Python knows its object by the address of this. */
typedef struct instance {
    const plugin_class *class;
    uint64_t own_seed, shared_seed;
    tally_plugin_instance *handle;
    /* The lock of the cache: bytes are counted while another thread decodes. */
    pthread_mutex_t lock;
    bounds *cache;
    size_t cached, capacity;
} instance;

/* ---- objects ---- */

static tally_status call(const instance *o, plugin_request request,
                         const void *const *rows, plugin_result *result)
{
    request.instance = (uintptr_t)o;
    request.own_seed = o->own_seed;
    request.shared_seed = o->shared_seed;
    return plugin_interpreter_call(o->class->interpreter, o->class->who, &request, rows,
                                   result);
}

static tally_status send_json(const instance *o, uint64_t operation, const json_t *json)
{
    TALLY_SCOPED char *text = json_dumps(json, JSON_COMPACT);

    if (!text) return TALLY_FAIL(MEMORY, "no memory for %s", o->class->who);
    return call(o, (plugin_request){operation, .rows = 1, .row_bytes = strlen(text)},
                &(const void *){text}, &(plugin_result){0});
}

static tally_status open_instance(const void *component, void **inner, instance initial,
                                  const void *options)
{
    const plugin_class *c = initial.class;
    json_auto_t *values = json_object();
    char value[TALLY_PATH_MOST];

    for (const tally_option *option = c->about.options; option && option->name;
         option++) {
        TALLY_TRY(tally_option_print(option, options, value, sizeof value));
        if (json_object_set_new(values, option->name, json_string(value)))
            return TALLY_FAIL(OPTION, "%s: %s is not UTF-8", c->who, option->name);
    }
    json_auto_t *json = json_pack("{s:s s:s s:O}", "family", c->family, "name",
                                  c->about.name, "options", values);
    instance *o = *inner = json ? malloc(sizeof *o) : NULL;

    if (!o) return TALLY_FAIL(MEMORY, "no memory for %s", c->who);
    *o = initial;
    pthread_mutex_init(&o->lock, NULL);
    TALLY_TRY(send_json(o, PLUGIN_OPEN, json));
    TALLY_TRY(tally_plugin_open(component, &o->handle));
    o->handle->interpreter = c->interpreter;
    return TALLY_OK;
}

/* [[name, shape], ...], or NULL without memory. */
static json_t *list_tensors(const tally_layout *layout)
{
    json_auto_t *list = json_array();
    int failed = 0;

    for (size_t i = 0; layout && i < layout->count; i++) {
        const tally_tensor *t = &layout->tensors[i];
        json_t *shape = json_array();
        char name[TALLY_NAME_MOST];

        tally_printable_make(memcpy(name, t->name, sizeof name));
        for (size_t d = 0; d < t->dimensions; d++)
            failed |=
                json_array_append_new(shape, json_integer((json_int_t)t->shape[d]));
        failed |= json_array_append_new(list, json_pack("[s o]", name, shape));
    }
    return failed ? NULL : json_incref(list);
}

static tally_status attach(instance *o, const char *role, plugin_context context)
{
    json_auto_t *json = json_pack(
        "{s:I s:s s:i s:o}", "owner", (json_int_t)(uintptr_t)context.owner, "role",
        role, "ranks", context.comm->size, "tensors", list_tensors(context.layout));

    o->cached = 0; /* sizes may depend on the context */
    return send_json(o, PLUGIN_ATTACH, json);
}

static void close_instance(instance *o)
{
    tally_error earlier;

    if (!o) return;
    tally_error_save(&earlier);
    if (call(o, (plugin_request){PLUGIN_CLOSE}, NULL, &(plugin_result){0}))
        tally_error_restore(&earlier);
    tally_plugin_close(o->handle);
    pthread_mutex_destroy(&o->lock);
    free(o->cache);
    free(o);
}

/* ---- compressors ---- */

static tally_status find_bounds(instance *o, size_t count, bounds *b)
{
    for (size_t i = 0; i < o->cached; i++) {
        *b = o->cache[i];
        if (b->count == count) return TALLY_OK;
    }
    *b = (bounds){count, sizeof(double), (double)INFINITY};
    TALLY_TRY(call(o, (plugin_request){PLUGIN_BOUNDS, .count = count}, NULL,
                   &(plugin_result){b, sizeof *b}));
    TALLY_TRY(tally_array_reserve(&o->cache, &o->capacity, o->cached + 1, sizeof *b));
    o->cache[o->cached++] = *b;
    return TALLY_OK;
}

/* The interface has no status here.  The interpreter's next call returns the failure. */
static bounds bounds_of(const tally_codec *k, size_t count)
{
    instance *o = k->inner;
    bounds b = {0};

    pthread_mutex_lock(&o->lock);
    if (count) find_bounds(o, count, &b);
    pthread_mutex_unlock(&o->lock);
    return b;
}

static size_t bound(const tally_codec *k, size_t count)
{
    return bounds_of(k, count).bytes;
}

static double distortion(const tally_codec *k, size_t count)
{
    return bounds_of(k, count).distortion;
}

static tally_status open_codec(tally_codec *k)
{
    TALLY_TRY(open_instance(
        k, &k->inner, (instance){(const void *)k->ops, k->own, k->common}, k->options));
    return k->most > 1 ? find_bounds(k->inner, k->most, &(bounds){0}) : TALLY_OK;
}

static plugin_request request_for(const instance *o, uint64_t operation,
                                  tally_piece piece, size_t rows, size_t row_bytes)
{
    return (plugin_request){.operation = operation,
                            .count = piece.count,
                            .rows = rows,
                            .row_bytes = row_bytes,
                            .step = piece.step,
                            .offset = piece.first,
                            .sender = (uint64_t)tally_plugin_sender(o->handle)};
}

static tally_status encode(tally_codec *k, tally_piece piece, const tally_real *v,
                           void *bytes, size_t *size)
{
    plugin_result message = {bytes, bound(k, piece.count)};
    instance *o = k->inner;

    TALLY_TRY(call(o, request_for(o, PLUGIN_ENCODE, piece, 1, piece.count * sizeof *v),
                   &(const void *){v}, &message));
    *size = message.bytes;
    return TALLY_OK;
}

static tally_status decode(tally_codec *k, tally_piece piece, const void *bytes,
                           size_t size, tally_real *v)
{
    return call(k->inner, request_for(k->inner, PLUGIN_DECODE, piece, 1, size), &bytes,
                &(plugin_result){v, piece.count * sizeof *v});
}

static void close_codec(tally_codec *k)
{
    close_instance(k->inner);
}

tally_status plugin_attach_codec(tally_codec *k, const char *role,
                                 plugin_context context)
{
    TALLY_TRY(plugin_instance_attach(k, role, context));
    if (!k->ops || k->ops->open != open_codec) return TALLY_OK;
    TALLY_TRY(attach(k->inner, role, context));
    return k->most > 1 ? find_bounds(k->inner, k->most, &(bounds){0}) : TALLY_OK;
}

/* ---- aggregation rules ---- */

static tally_status open_aggregate(tally_aggregate *a)
{
    return open_instance(a, &a->inner,
                         (instance){(const void *)a->ops, .shared_seed = a->seed},
                         a->options);
}

/* With this function the vector is one bucket, and with unsharded_rows nothing is left to sum. */
static tally_sums no_sums(const tally_aggregate *a)
{
    (void)a;
    return (tally_sums){0};
}

static tally_status combine(tally_aggregate *a, const tally_rows *rows,
                            tally_real *result)
{
    const tally_piece piece = {rows->step, rows->first, rows->count};
    const size_t bytes = rows->count * sizeof *result;

    if (!bytes) return TALLY_OK;
    return call(a->inner, request_for(a->inner, PLUGIN_COMBINE, piece, rows->n, bytes),
                (const void *const *)rows->at, &(plugin_result){result, bytes});
}

static void close_aggregate(tally_aggregate *a)
{
    close_instance(a->inner);
}

tally_status plugin_attach_aggregate(tally_aggregate *a, plugin_context context)
{
    TALLY_TRY(plugin_instance_attach(a, "aggregate", context));
    return a->ops->open == open_aggregate ? attach(a->inner, "aggregate", context)
                                          : TALLY_OK;
}

/* ---- tables ---- */

static bool is(const json_t *member, const char *trait)
{
    return json_is_true(json_object_get(member, trait));
}

static tally_option_kind kind_of(const char *type)
{
    if (strcmp(type, "bool") == 0) return TALLY_FLAG;
    if (strcmp(type, "int") == 0) return TALLY_COUNT;
    return strcmp(type, "float") == 0 ? TALLY_REAL : TALLY_TEXT;
}

static tally_status add_options(plugin_class *c, const json_t *list,
                                tally_arena *memory)
{
    const size_t count = json_array_size(list);
    void *defaults = NULL;

    if (!count) return TALLY_OK;
    tally_option *options = tally_arena_allocate(memory, count + 1, sizeof *options);

    TALLY_TRY(tally_arena_check(memory, "%s", c->who));
    for (size_t i = 0; i < count; i++) {
        const json_t *option = json_array_get(list, i);

        options[i] = (tally_option){.name = tally_json_text_at(option, "name"),
                                    .kind = kind_of(tally_json_text_at(option, "type")),
                                    .offset = i * sizeof(uint64_t),
                                    .initial = tally_json_text_at(option, "default"),
                                    .help = "parameter of the class"};
    }
    c->about.options = options;
    c->about.options_size = count * sizeof(uint64_t);
    TALLY_TRY(tally_options_open(c->who, &c->about, NULL, &defaults));
    tally_options_close(&c->about, defaults);
    return TALLY_OK;
}

static tally_status declare(plugin_class *c, const json_t *member, bool is_codec,
                            tally_arena *memory)
{
    const bool has_tensors = is(member, "per_tensor");
    char *brings;

    if (asprintf(&brings, "%s%s%s%s",
                 is_codec && has_tensors ? "provides per_tensor_messages\n" : "",
                 is(member, "per_sender") ? "provides per_sender_messages\n" : "",
                 is_codec || is(member, "coordinatewise") ? ""
                                                          : "provides unsharded_rows\n",
                 tally_json_text_at(member, "brings")) < 0)
        brings = NULL;
    c->about.brings = tally_arena_adopt(memory, brings);
    return tally_arena_check(memory, "%s", c->who);
}

static tally_status register_codec(plugin_class *c, const json_t *member)
{
    c->codec = (tally_codec_ops){
        .about = c->about,
        .bytes = is(member, "variable") ? "max_size(n)" : "size(n)",
        .biased = is(member, "biased"),
        .variable = is(member, "variable"),
        .summable = is(member, "summable"),
        .open = open_codec,
        .bound = bound,
        .distortion = distortion,
        .encode = encode,
        .decode = decode,
        .close = close_codec,
    };
    return tally_register_codec(&c->codec);
}

static tally_status register_aggregate(plugin_class *c, const json_t *member)
{
    c->aggregate = (tally_aggregate_ops){
        .about = c->about,
        .needs = "n >= 1",
        .robust = is(member, "robust"),
        .sums = is(member, "coordinatewise") ? NULL : no_sums,
        .open = open_aggregate,
        .combine = combine,
        .close = close_aggregate,
    };
    return tally_register_aggregate(&c->aggregate);
}

tally_status plugin_class_register(plugin_interpreter *interpreter,
                                   const json_t *member, tally_arena *memory)
{
    plugin_class *c = tally_arena_allocate(memory, 1, sizeof *c);

    TALLY_TRY(tally_arena_check(memory, "a class"));
    c->interpreter = interpreter;
    c->family = tally_json_text_at(member, "family");
    c->about = (tally_about){.name = tally_json_text_at(member, "name"),
                             .brief = tally_json_text_at(member, "brief"),
                             .paper = ""};
    const bool is_codec = strcmp(c->family, "compressors") == 0;

    snprintf(c->who, sizeof c->who, "%s %s", is_codec ? "compressor" : "aggregate",
             c->about.name);
    TALLY_TRY(add_options(c, json_object_get(member, "options"), memory));
    TALLY_TRY(declare(c, member, is_codec, memory));
    return is_codec ? register_codec(c, member) : register_aggregate(c, member);
}
