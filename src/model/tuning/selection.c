/* selection.c — decides which tensors of a network are frozen, and which get an adapter.
 *
 *     --freeze alone    freezes the tensors that it names
 *     --adapter         freezes all, and adapts its targets except those that --freeze names */

#include "base/allocation.h"
#include "base/text.h"
#include "model/tuning/patterns.h"
#include "model/tuning/tuning.h"

#include <stdlib.h>
#include <string.h>

static bool has_files(const tally_net *net)
{
    return net->pretrained && net->pretrained->files.count > 0;
}

static const tally_pretrained_tensor *published(const tally_net *net, size_t i)
{
    if (!net->pretrained) return NULL;
    return tally_pretrained_find(net->pretrained, net->layout->tensors[i].name);
}

/* ---- patterns ---- */

static bool can_adapt(const tally_net *net, size_t i)
{
    const tally_pretrained_tensor *t = published(net, i);

    return t && tally_can_adapt(t);
}

static tally_status fail_pattern(const tally_net *net, tally_substring pattern,
                                 bool is_target)
{
    char names[400] = "";
    size_t used = 0, listed = 0;

    for (size_t i = 0; i < net->layout->count && listed < 7; i++) {
        if (is_target && !can_adapt(net, i)) continue;
        const tally_pretrained_tensor *t = published(net, i);

        tally_text_append(names, sizeof names, &used, "%s%s", listed++ ? ", " : "",
                          t ? t->published : net->layout->tensors[i].name);
    }
    return TALLY_FAIL(OPTION, "%s %.*s matches no %s; the first are %s",
                      is_target ? "the adapter's target" : "--freeze",
                      (int)pattern.length, pattern.at,
                      is_target ? "matrix in a transformer block" : "tensor", names);
}

/* selected[i] <- whether a pattern matches tensor i.  Each must match one. */
static tally_status match(const tally_net *net, const char *patterns, bool is_target,
                          bool *selected)
{
    tally_substring pattern;

    while (patterns && tally_pattern_next(&patterns, &pattern)) {
        const bool all = is_target && (tally_substring_is(pattern, "all") ||
                                       tally_substring_is(pattern, "all-linear"));
        bool found = false;

        for (size_t i = 0; i < net->layout->count; i++) {
            const tally_pretrained_tensor *t = published(net, i);

            if ((all || tally_pattern_matches(pattern, net->layout->tensors[i].name) ||
                 (t && tally_pattern_matches(pattern, t->published))) &&
                (!is_target || can_adapt(net, i)))
                found = selected[i] = true;
        }
        if (!found) return fail_pattern(net, pattern, is_target);
    }
    return TALLY_OK;
}

/* ---- frozen tensors ---- */

/* A tensor without a file has its values only after tally_tuning_allocate.  Until then its
 * address only tells it from the others. */
static void freeze(const tally_net *net, size_t i)
{
    const tally_tensor *own = &net->layout->tensors[i];
    const tally_pretrained_tensor *file = has_files(net) ? published(net, i) : NULL;
    tally_frozen *f = &net->tuning->tensors[i].frozen;

    f->shape = tally_shape_of(own->dimensions, own->shape);
    f->at = file ? file->values.at : (const void *)f;
    f->type = file ? file->values.type : TALLY_STORED_REAL;
    f->transposed = file && file->transposed;
}

/* Callbacks find their weights in the flat vector. */
static tally_status check_layers(const tally_net *net)
{
    for (const tally_layer *l = net->layers; l < net->layers + net->count; l++)
        for (size_t k = 0; k < l->tensors && !l->ops->define; k++)
            if (net_is_frozen(net, l->first_tensor + k))
                return TALLY_FAIL(
                    UNSUPPORTED, "layer %s cannot be frozen: it has no define function",
                    l->name);
    return TALLY_OK;
}

static tally_status select_tensors(const tally_net *net, const char *patterns)
{
    tally_tuning *t = net->tuning;
    size_t trained = 0, count = net->layout->count;
    TALLY_SCOPED bool *named = tally_allocate(2 * count + 1, sizeof *named);

    if (!named) return TALLY_FAIL(MEMORY, "no memory for %zu tensors", count);
    bool *targets = named + count;

    TALLY_TRY(match(net, patterns, false, named));
    TALLY_TRY(match(net, t->low_rank.targets, true, targets));
    t->in_memory = !has_files(net);
    for (size_t i = 0; i < net->layout->count; i++) {
        t->tensors[i].is_adapted = targets[i] && !named[i];
        if (t->adapter || named[i]) freeze(net, i);
        trained += t->tensors[i].is_adapted || !net_is_frozen(net, i);
    }
    if (trained > 0) return check_layers(net);
    return TALLY_FAIL(OPTION, "%s %s leaves nothing to train",
                      patterns ? "--freeze" : "the adapter's targets",
                      patterns ? patterns : t->low_rank.targets);
}

/* ---- opening ---- */

static tally_status open_adapter(const tally_net *net, const char *spec)
{
    tally_tuning *t = net->tuning;
    const tally_about *about;

    TALLY_TRY(tally_family_open(&tally_adapter_family, spec, &about, &t->options));
    t->adapter = (const tally_adapter_ops *)about;
    if (!has_files(net))
        return TALLY_FAIL(
            OPTION,
            "adapter %s needs the weights of a Hugging Face model, such as "
            "--model DIR",
            about->name);
    return t->adapter->configure(t->options, net->pretrained, &t->low_rank);
}

tally_status tally_tuning_open(tally_net *net, const net_options *o)
{
    const bool adapts = o->adapter && strcmp(o->adapter, "none") != 0;
    const size_t count = net->layout->count;
    const char *patterns =
        o->freeze && strcmp(o->freeze, "none") != 0 ? o->freeze : NULL;

    /* The checkpoints of a model that is not pretrained have all its tensors. */
    if (o->is_inference && !has_files(net)) patterns = NULL;
    if (!adapts && !patterns) return TALLY_OK;
    tally_tuning *t = net->tuning = calloc(1, sizeof *t);

    if (t) t->tensors = calloc(count + 1, sizeof *t->tensors);
    if (!t || !t->tensors)
        return TALLY_FAIL(MEMORY, "no memory for %zu tensors", count);
    if (adapts) TALLY_TRY(open_adapter(net, o->adapter));
    return select_tensors(net, patterns);
}
