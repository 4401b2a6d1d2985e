/* program_state.c — state as bytes, for a program that writes its own checkpoints.
 *
 * The bytes are a safetensors file with the arrays that a run's checkpoint has, such as
 * "exchange.memory".  Its metadata holds the step and what must match on restoring. */

#include "api/program_state.h"

#include "tally/collective.h"

#include "comm/collective/butterfly/merge.h"
#include "parallel/exchange/exchange.h"
#include "parallel/exchange/levels.h"
#include "parallel/plugin/state.h"
#include "plan/exchange/form.h"
#include "plan/plan.h"
#include "run/config/config.h"
#include "train/other/local/mix.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { MAX_METADATA = 2 * TALLY_STATE_MAX_KEYS + 5 }; /* with step, group and NULL */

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
    metadata[n] = "step";
    metadata[n + 1] = step;
    metadata[n + 2] = s->group[0] ? "group" : NULL;
    metadata[n + 3] = s->group;
    metadata[n + 4] = NULL;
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

    TALLY_TRY(tally_broadcast(c, 0, &first, sizeof first));
    return tally_agree(c, step == first
                              ? TALLY_OK
                              : TALLY_FAIL(MISMATCH,
                                           "%s is of step %" PRIu64
                                           ", but that of rank 0 is of step %" PRIu64,
                                           what, step, first));
}

/* The key `levels` comes last.  It follows the hosts, and a state suits both of its values.
 * Before it, feedback=0 means the same as no such key. */
static size_t length_without_levels(const char *spec)
{
    const char *levels = strstr(spec, ",levels=");
    const char *end = levels ? levels : spec + strlen(spec),
               *off = strstr(spec, ",feedback=0");

    return (size_t)((off && off + strlen(",feedback=0") == end ? off : end) - spec);
}

/* Where votes are counted changes no state, so it may differ. */
static bool is_same_setting(const char *key, const char *saved, const char *now)
{
    static const char form[] = "vote:form=";

    if (strcmp(key, "exchange") != 0) return strcmp(saved, now) == 0;
    if (strncmp(saved, form, strlen(form)) == 0 &&
        strncmp(now, form, strlen(form)) == 0) {
        saved += strcspn(saved, ",");
        now += strcspn(now, ",");
    }
    const size_t length = length_without_levels(saved);

    return length == length_without_levels(now) && strncmp(saved, now, length) == 0;
}

/* Checks the keys before "step", whose value in the file goes to *step. */
static tally_status match_metadata(const char *const *metadata, const char *path,
                                   const tally_safetensors *file, uint64_t *step)
{
    for (const char *const *pair = metadata; pair[1] && strcmp(pair[0], "step") != 0;
         pair += 2) {
        const char *saved = tally_safetensors_metadata(file, pair[0]);

        if (!saved || !is_same_setting(pair[0], saved, pair[1]))
            return TALLY_FAIL(MISMATCH,
                              "%s was saved with %s %.200s, but now it is %.200s", path,
                              pair[0], saved ? saved : "unknown", pair[1]);
    }
    const char *text = tally_safetensors_metadata(file, "step");
    if (!text) return TALLY_FAIL(FORMAT, "%s has no step count", path);
    *step = strtoull(text, NULL, 10);
    return TALLY_OK;
}

/* spec <- the run's exchange, as it is derived for that state.  Restoring reports a damaged state. */
static void derive_exchange(const tally_run *run, const tally_comm *c,
                            const void *bytes, size_t size, char spec[TALLY_SPEC_MOST])
{
    TALLY_SCOPED_SAFETENSORS file = {0};
    tally_run copy = {.objective = run->objective};
    const char *ranks = tally_safetensors_parse(&file, "", bytes, size)
                            ? NULL
                            : tally_safetensors_metadata(&file, "ranks");
    const char *stored = ranks && strtol(ranks, NULL, 10) == c->size
                             ? tally_safetensors_metadata(&file, "exchange")
                             : NULL;
    const bool is_derived =
        stored && !tally_config_copy(&copy, run, NULL) && !run_plan_resolve(&copy) &&
        !plan_program_exchange(copy.config, c->size, c->nodes, 0, stored) &&
        is_same_setting("exchange", stored, copy.options->exchange);

    snprintf(spec, TALLY_SPEC_MOST, "%s",
             (is_derived ? &copy : run)->options->exchange);
    tally_config_close(&copy);
    tally_error_clear();
}

static tally_status reopen(tally_run *run, tally_exchange *x, const char *spec)
{
    const tally_exchange before = *x;

    TALLY_TRY(tally_config_record(run, "exchange", spec));
    tally_exchange_close(x);
    *x = (tally_exchange){.codec = before.codec,
                          .aggregate = before.aggregate,
                          .in_place = before.in_place,
                          .for_first = before.for_first};
    TALLY_TRY(tally_exchange_open(x, spec, before.comm, before.layout, before.plan,
                                  before.plan_count, before.seed));
    return tally_mix_apart(&run->mix) ? exchange_share_residuals(x) : TALLY_OK;
}

tally_status tally_program_state_adopt(tally_run *run, tally_exchange *x,
                                       tally_comm *comm, const void *bytes, size_t size)
{
    char spec[TALLY_SPEC_MOST];

    if (!x->ops) return TALLY_OK;
    derive_exchange(run, comm ? comm : x->comm, bytes, size, spec);
    uint64_t is_same = strcmp(spec, run->options->exchange) == 0;

    if (comm) TALLY_TRY(tally_merge_max(comm, &is_same));
    if (is_same) return TALLY_OK;
    const tally_status status = reopen(run, x, spec);

    return comm ? tally_agree(comm, status) : status;
}

typedef struct restored_exchange {
    uint64_t step;
    char spec[PLAN_EXCHANGE_MAX];
} restored_exchange;

static void keep_later(void *left, const void *right)
{
    if (((const restored_exchange *)right)->step > ((restored_exchange *)left)->step)
        memcpy(left, right, sizeof(restored_exchange));
}

tally_status tally_program_state_agree(tally_run *run, tally_exchange *x,
                                       uint64_t *step)
{
    const char *own = run->options->exchange;
    restored_exchange latest = {*step};

    if (!x->ops->codes &&
        !tally_spec_provides(&tally_exchange_family, own, "optional_feedback"))
        return TALLY_OK;
    snprintf(latest.spec, sizeof latest.spec, "%s", own);
    TALLY_TRY(tally_merge_record(x->comm, &latest, sizeof latest, keep_later));
    *step = latest.step;
    return strncmp(latest.spec, own, sizeof latest.spec - 1) == 0
               ? TALLY_OK
               : reopen(run, x, latest.spec);
}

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
    uint64_t saved = 0;
    tally_status status = tally_safetensors_parse(&file, s->what, bytes, size);
    const tally_array *plugins =
        status ? NULL : tally_safetensors_find(&file, PLUGIN_ARRAY);

    for (size_t i = 0; !status && i < s->part_count; i++)
        status = plugin_state_resize(s->parts[i].state, plugins ? plugins->bytes : 0);
    if (!status) status = describe(s, "", metadata, &a);
    if (!status) status = match_metadata(metadata, s->what, &file, &saved);
    if (!status) status = tally_arrays_match(&a, s->what, &file);
    TALLY_TRY(comm ? tally_agree(comm, status) : status);
    if (comm) TALLY_TRY(check_same_step(comm, s->what, saved));
    fill_arrays(&a, &file);
    for (size_t i = 0; i < s->part_count; i++)
        TALLY_TRY(plugin_state_restore(s->parts[i].state));
    *step = saved;
    return TALLY_OK;
}
