/* program_state.c — state as bytes, for a program that writes its own checkpoints.
 *
 * The bytes are a safetensors file with the arrays that a run's checkpoint has, such as
 * "exchange.memory".  Its metadata holds the step, what must match on restoring, and the
 * options of the method.  A program continues with these, except for the keys that it gives. */

#include "api/program_state.h"

#include "base/option.h"
#include "comm/collective/butterfly/merge.h"
#include "comm/comm.h"
#include "parallel/plugin/state.h"
#include "run/checkpoint/migrate.h"
#include "run/config/config.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

static const char *const stored_options[] = {"exchange", "codec", "mix", "rule",
                                             "groups"};

enum {
    STORED_OPTIONS = sizeof stored_options / sizeof *stored_options,
    GROUPS = STORED_OPTIONS - 1,
    MAX_METADATA = 2 * TALLY_STATE_MAX_KEYS + 7, /* with step, rule, group and NULL */
    STORED_SPEC_MAX = 4096,
    SHARED_SPEC_MAX = 256 /* a longer spec has only given keys, which all ranks have */
};

void tally_program_state_identify(tally_program_state *s, const tally_layout *layout,
                                  const tally_comm *comm)
{
    snprintf(s->layout, sizeof s->layout, "%016" PRIx64, tally_layout_hash(layout));
    snprintf(s->ranks, sizeof s->ranks, "%d", comm->size);
    snprintf(s->rank, sizeof s->rank, "%d", comm->rank);
}

static tally_status describe(const tally_program_state *s, const char *step,
                             const char *metadata[MAX_METADATA], tally_arrays *a)
{
    size_t n = 0;

    for (; n < 2 * TALLY_STATE_MAX_KEYS && s->metadata[n]; n++)
        metadata[n] = s->metadata[n];
    metadata[n++] = "step";
    metadata[n++] = step;
    if (s->optimizer) {
        metadata[n++] = "rule";
        metadata[n++] = s->optimizer;
    }
    if (s->group[0]) {
        metadata[n++] = "group";
        metadata[n++] = s->group;
    }
    metadata[n] = NULL;
    return tally_arrays_open(
        a, &(tally_checkpoint){.parts = s->parts, .part_count = s->part_count},
        TALLY_ARRAYS_SHARED | TALLY_ARRAYS_OWN);
}

tally_status tally_program_state_save(const tally_program_state *s, uint64_t step,
                                      void **bytes, size_t *size)
{
    TALLY_SCOPED_ARRAYS a = {0};
    const char *metadata[MAX_METADATA];
    char digits[24];

    snprintf(digits, sizeof digits, "%" PRIu64, step);
    for (size_t i = 0; i < s->part_count; i++)
        TALLY_TRY(plugin_state_collect(s->parts[i].state));
    TALLY_TRY(describe(s, digits, metadata, &a));
    return tally_safetensors_pack(a.at, a.count, metadata, bytes, size);
}

static tally_status check_same_step(tally_comm *c, const char *what, uint64_t step)
{
    uint64_t first = step;

    TALLY_TRY(comm_broadcast(c, 0, &first, sizeof first));
    return tally_agree(c, step == first
                              ? TALLY_OK
                              : TALLY_FAIL(MISMATCH,
                                           "%s is of step %" PRIu64
                                           ", but that of rank 0 is of step %" PRIu64,
                                           what, step, first));
}

/* ---- the stored options ---- */

/* These say where messages are combined, which changes no state.  A key without a value is 0. */
static bool suits_state(const char *key, const char *stored, const char *given)
{
    return strcmp(*stored ? stored : "0", given) == 0 || strcmp(key, "levels") == 0 ||
           strcmp(key, "form") == 0;
}

/* The levels of a compressor follow the plan, since its state suits either value. */
static bool overrides_stored(const settings *s, const tally_choice *c, const char *key)
{
    return tally_settings_key(s, c, key).at ||
           (strcmp(key, "levels") == 0 && tally_derived_find(s, "exchange.levels") &&
            tally_provides(c->member, NULL, "optional_replies"));
}

/* spec <- the stored value of an option, with the keys that the program has given.  Returns whether
 * the state suits them, and the program's member.  spec is empty if the stored value is invalid. */
static bool merge_option(const tally_run *run, const char *option, const char *stored,
                         char spec[STORED_SPEC_MAX])
{
    const settings *s = run->config;
    const tally_choice *c = tally_selection_option(&s->selection, option);
    const tally_about *member = NULL;
    void *keys = NULL;
    char before[STORED_SPEC_MAX];
    tally_status status =
        tally_family_open(tally_settings_family(option), stored, &member, &keys);
    bool suits = member == c->member;

    for (const tally_option *o = status ? NULL : member->options;
         !status && o && o->name; o++) {
        if (!overrides_stored(s, c, o->name)) continue;
        status = tally_option_print(o, keys, before, sizeof before);
        if (!status)
            status = tally_option_print(tally_options_find(c->member, o->name), c->keys,
                                        spec, STORED_SPEC_MAX);
        if (status || strcmp(before, spec) == 0) continue;
        suits = suits && suits_state(o->name, before, spec);
        status = tally_options_set(option, member, keys, o->name, spec);
    }
    if (!status) status = tally_spec_print(member, keys, spec, STORED_SPEC_MAX);
    if (keys) tally_options_close(member, keys);
    if (!status) return suits;
    tally_error_clear();
    spec[0] = '\0';
    return false;
}

/* `ignored`: a key that need not match, or "". */
static tally_status match_metadata(const tally_program_state *s,
                                   const tally_safetensors *file, const char *ignored)
{
    char spec[STORED_SPEC_MAX];

    for (size_t i = 0; i < 2 * TALLY_STATE_MAX_KEYS && s->metadata[i]; i += 2) {
        const char *key = s->metadata[i], *now = s->metadata[i + 1],
                   *saved = tally_safetensors_metadata(file, key);

        if (saved &&
            (strcmp(saved, now) == 0 || strcmp(key, ignored) == 0 ||
             (tally_settings_family(key) && merge_option(s->run, key, saved, spec))))
            continue;
        return TALLY_FAIL(MISMATCH, "%s was saved with %s %.200s, but now it is %.200s",
                          s->what, key, saved ? saved : "unknown", now);
    }
    return tally_safetensors_metadata(file, "step")
               ? TALLY_OK
               : TALLY_FAIL(FORMAT, "%s has no step count", s->what);
}

static uint64_t step_of(const tally_safetensors *file)
{
    return strtoull(tally_safetensors_metadata(file, "step"), NULL, 10);
}

typedef struct stored_method {
    uint64_t step;
    char specs[STORED_OPTIONS][STORED_SPEC_MAX]; /* empty: the run keeps its own */
} stored_method;

/* An optimizer need not match, since restoring checks its arrays.  One that needs the whole vector has
 * other buckets, and cannot replace the default. */
static const char *stored_optimizer(const tally_program_state *s,
                                    const tally_safetensors *file)
{
    const char *spec = tally_migrate_optimizer(file);
    const tally_rule_ops *stored =
        (const void *)tally_spec_member(&tally_rule_family, spec);

    if (stored && &stored->about == tally_spec_member(&tally_rule_family, s->optimizer))
        return spec;
    return s->names_optimizer || !stored || stored->whole || stored->asks ? NULL : spec;
}

static void read_method(const tally_program_state *s, const tally_safetensors *file,
                        stored_method *method)
{
    method->step = step_of(file);
    /* Ranks that were saved outside of groups have different weights. */
    if (s->group[0] && !tally_safetensors_metadata(file, "group") &&
        !tally_config_says(s->run, "groups"))
        method->specs[GROUPS][0] = '0';
    for (size_t i = 0; i < GROUPS; i++) {
        const char *option = stored_options[i];
        const char *stored = s->optimizer && strcmp(option, "rule") == 0
                                 ? stored_optimizer(s, file)
                                 : tally_safetensors_metadata(file, option);

        if (stored) merge_option(s->run, option, stored, method->specs[i]);
    }
}

static uint64_t hash_of(const stored_method *method)
{
    uint64_t hash = method->step;

    for (size_t i = 0; i < STORED_OPTIONS; i++)
        hash = XXH3_64bits_withSeed(method->specs[i], strlen(method->specs[i]), hash);
    return hash;
}

static tally_status record_option(tally_run *run, const char *option, const char *spec,
                                  bool *has_changed)
{
    char now[TALLY_SPEC_MOST];

    TALLY_TRY(tally_option_print(tally_settings_option(option), run->options, now,
                                 sizeof now));
    if (!spec[0] || strcmp(spec, now) == 0) return TALLY_OK;
    *has_changed = true;
    return tally_settings_record(run->config, option, spec);
}

/* Restoring reports a state that is damaged or does not fit. */
tally_status tally_program_state_adopt(const tally_program_state *s, tally_comm *comm,
                                       const void *bytes, size_t size,
                                       bool *has_changed)
{
    TALLY_SCOPED_SAFETENSORS file = {0};
    stored_method method = {0};

    *has_changed = false;
    if (tally_safetensors_parse(&file, s->what, bytes, size) ||
        match_metadata(s, &file, "rank"))
        tally_error_clear();
    else
        read_method(s, &file, &method);
    const uint64_t hash = hash_of(&method);
    uint64_t range[] = {hash, ~hash};

    if (comm) TALLY_TRY(tally_merge_min_pair(comm, range));
    for (size_t i = 0; range[0] == ~range[1] && i < STORED_OPTIONS; i++)
        TALLY_TRY(
            record_option(s->run, stored_options[i], method.specs[i], has_changed));
    return TALLY_OK;
}

typedef struct latest_method {
    uint64_t step;
    char exchange[SHARED_SPEC_MAX], compressor[SHARED_SPEC_MAX];
} latest_method;

static void keep_later(void *left, const void *right)
{
    if (((const latest_method *)right)->step > ((latest_method *)left)->step)
        memcpy(left, right, sizeof(latest_method));
}

static void share_spec(const char *spec, char shared[SHARED_SPEC_MAX])
{
    if (strlen(spec) < SHARED_SPEC_MAX) memcpy(shared, spec, strlen(spec) + 1);
}

tally_status tally_program_state_agree(tally_run *run, tally_comm *comm, uint64_t *step,
                                       bool *has_changed)
{
    latest_method latest = {*step};

    share_spec(run->options->exchange, latest.exchange);
    share_spec(run->options->codec, latest.compressor);
    TALLY_TRY(tally_merge_record(comm, &latest, sizeof latest, keep_later));
    *step = latest.step;
    *has_changed = false;
    TALLY_TRY(record_option(run, "exchange", latest.exchange, has_changed));
    return record_option(run, "codec", latest.compressor, has_changed);
}

/* ---- the arrays ---- */

static void fill_arrays(const tally_arrays *a, const tally_safetensors *file)
{
    for (size_t i = 0; i < a->count; i++) {
        const tally_array *found = tally_safetensors_find(file, a->at[i].name);

        if (found && a->at[i].bytes && a->to[i])
            memcpy(a->to[i], found->data, a->at[i].bytes);
    }
}

tally_status tally_program_state_restore(const tally_program_state *s, tally_comm *comm,
                                         const void *bytes, size_t size, uint64_t *step)
{
    TALLY_SCOPED_SAFETENSORS file = {0};
    TALLY_SCOPED_ARRAYS a = {0};
    const char *metadata[MAX_METADATA];
    tally_status status = tally_safetensors_parse(&file, s->what, bytes, size);
    const tally_array *plugins =
        status ? NULL : tally_safetensors_find(&file, PLUGIN_ARRAY);

    for (size_t i = 0; !status && i < s->part_count; i++)
        status = plugin_state_resize(s->parts[i].state, plugins ? plugins->bytes : 0);
    if (!status) status = describe(s, "", metadata, &a);
    if (!status) status = match_metadata(s, &file, "");
    if (!status) status = tally_arrays_match(&a, s->what, &file);
    TALLY_TRY(comm ? tally_agree(comm, status) : status);
    if (comm) TALLY_TRY(check_same_step(comm, s->what, step_of(&file)));
    fill_arrays(&a, &file);
    for (size_t i = 0; i < s->part_count; i++)
        TALLY_TRY(plugin_state_restore(s->parts[i].state));
    *step = step_of(&file);
    return TALLY_OK;
}
