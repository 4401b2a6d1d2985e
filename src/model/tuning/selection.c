/* selection.c — decides which tensors of a network are frozen, and which get an adapter.
 *
 *     --freeze alone    freezes the tensors that it names
 *     --adapter         freezes all, and adapts its targets except those that --freeze names;
 *                       its modules_to_save are trained instead, as is a classifier's head
 *     backbone=frozen   freezes all but the head of a classifier */

#include "base/allocation.h"
#include "base/declaration.h"
#include "base/option.h"
#include "base/spec/pairs.h"
#include "base/text.h"
#include "model/tuning/patterns.h"
#include "model/tuning/tuning.h"

#include <stdio.h>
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
        bool found = !is_target && tally_substring_is(pattern, TALLY_FROZEN_STATISTICS);

        net->tuning->keeps_statistics |= found;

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

/* Modules are trained whole.  The usual names of the embedding and the output layer hold for
 * every architecture, and each stands for both where they are tied. */
static bool is_saved_by(tally_substring pattern, const tally_pretrained *p,
                        const tally_pretrained_tensor *t)
{
    const bool is_embedding = t == p->tensors;
    char module[sizeof t->published];

    snprintf(module, sizeof module, "%.*s",
             (int)(strrchr(t->published, '.') - t->published), t->published);
    if (is_embedding && tally_pattern_matches(pattern, "embed_tokens")) return true;
    if (t->place == TALLY_IN_HEAD || (is_embedding && p->config.decoder.tied))
        if (tally_pattern_matches(pattern, "lm_head")) return true;
    return tally_pattern_matches(pattern, module);
}

static tally_status match_saved(const tally_net *net, const char *patterns,
                                const bool *frozen, bool *saved)
{
    tally_substring pattern;

    while (patterns && tally_pattern_next(&patterns, &pattern)) {
        bool found = false;

        for (size_t i = 0; i < net->layout->count; i++) {
            const tally_pretrained_tensor *t = published(net, i);

            if (!t || !is_saved_by(pattern, net->pretrained, t)) continue;
            if (frozen[i])
                return TALLY_FAIL(OPTION, "both --freeze and modules_to_save name %s",
                                  t->published);
            found = saved[i] = true;
        }
        if (!found)
            return TALLY_FAIL(
                OPTION,
                "modules_to_save: %.*s matches no module; the embedding is "
                "embed_tokens, and the output layer lm_head",
                (int)pattern.length, pattern.at);
    }
    return TALLY_OK;
}

/* ---- frozen tensors ---- */

/* A tensor that has no file or is quantized has its values only after tally_tuning_allocate.
 * Until then its address only tells it from the others.  Errors in the embedding and the
 * output layer cost the most, so they get the most precise type. */
static void freeze(const tally_net *net, size_t i)
{
    const tally_tensor *own = &net->layout->tensors[i];
    const tally_pretrained_tensor *file = has_files(net) ? published(net, i) : NULL;
    tally_frozen *f = &net->tuning->tensors[i].frozen;

    f->shape = tally_shape_of(own->dimensions, own->shape);
    f->at = file ? file->values.at : (const void *)f;
    f->type = file ? file->values.type : TALLY_STORED_REAL;
    f->transposed = file && file->transposed;
    if (!file || file->dimensions != 2 ||
        !tally_pretrained_is_quantized(net->pretrained))
        return;
    f->type = file->place == TALLY_IN_BLOCK ? net->pretrained->quantized
                                            : TALLY_STORED_QUANTIZED;
    f->transposed = false;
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

/* Marks what a classifier freezes and trains whatever the patterns are. */
static tally_status select_of_classifier(const tally_net *net, bool *frozen,
                                         bool *saved)
{
    const tally_pretrained *p = net->pretrained;

    net->tuning->keeps_statistics |= has_files(net);
    for (size_t i = 0; i < net->layout->count; i++) {
        const tally_pretrained_tensor *t = published(net, i);

        if (frozen[i] && t->is_new && has_files(net))
            return TALLY_FAIL(OPTION,
                              "--freeze names %s, which is new and must be trained",
                              t->published);
        if (t->dimensions > 2 && net->tuning->low_rank.dropout > 0 &&
            tally_can_adapt(t))
            return TALLY_FAIL(
                OPTION,
                "the adapter of a convolution has no dropout; remove --adapter.dropout");
        if (t->place == TALLY_IN_HEAD)
            saved[i] = !frozen[i];
        else
            frozen[i] |= p->freezes_backbone;
    }
    return TALLY_OK;
}

static tally_status select_tensors(const tally_net *net, const char *patterns)
{
    tally_tuning *t = net->tuning;
    size_t trained = 0, count = net->layout->count;
    TALLY_SCOPED bool *named = tally_allocate(3 * count + 1, sizeof *named);

    t->tensors = calloc(count + 1, sizeof *t->tensors);
    if (!named || !t->tensors)
        return TALLY_FAIL(MEMORY, "no memory for %zu tensors", count);
    bool *targets = named + count, *saved = targets + count;

    TALLY_TRY(match(net, patterns, false, named));
    TALLY_TRY(match(net, t->low_rank.targets, true, targets));
    TALLY_TRY(match_saved(net, t->low_rank.saved, named, saved));
    if (tally_pretrained_classifies(net->pretrained))
        TALLY_TRY(select_of_classifier(net, named, saved));
    t->in_memory = !has_files(net);
    for (size_t i = 0; i < net->layout->count; i++) {
        t->tensors[i].is_adapted = targets[i] && !named[i] && !saved[i];
        if ((t->adapter && !saved[i]) || named[i]) freeze(net, i);
        trained += t->tensors[i].is_adapted || !net_is_frozen(net, i);
    }
    if (trained > 0) return check_layers(net);
    return TALLY_FAIL(OPTION, "%s %s leaves nothing to train",
                      patterns ? "--freeze" : "the adapter's targets",
                      patterns ? patterns : t->low_rank.targets);
}

/* ---- opening ---- */

/* A preference loss compares the model with a reference that has no dropout. */
static tally_status omit_dropout(const tally_tuning *t, const net_options *o)
{
    const tally_about *about = &t->adapter->about;

    if (!tally_spec_provides(&tally_loss_family, o->loss, "pair_loss") ||
        !tally_options_find(about, "dropout") ||
        tally_spec_has_key(o->adapter, "dropout"))
        return TALLY_OK;
    return tally_options_set(about->name, about, t->options, "dropout", "0");
}

static tally_status open_adapter(tally_net *net, const net_options *o)
{
    tally_tuning *t = net->tuning;
    const tally_about *about;

    TALLY_TRY(
        tally_family_open(&tally_adapter_family, o->adapter, &about, &t->options));
    t->adapter = (const tally_adapter_ops *)about;
    if (!has_files(net))
        return TALLY_FAIL(
            OPTION,
            "adapter %s needs the weights of a Hugging Face model, such as "
            "--model DIR",
            about->name);
    if (tally_pretrained_classifies(net->pretrained) &&
        tally_options_find(about, "init") &&
        *tally_options_get(about, t->options, "init",
                           (char[TALLY_OPTION_TEXT_MOST]){0}))
        return TALLY_FAIL(
            UNSUPPORTED,
            "only a language model reads a PEFT folder; merge it into the classifier with PEFT's merge_and_unload");
    TALLY_TRY(omit_dropout(t, o));
    TALLY_TRY(t->adapter->configure(t->options, net->pretrained, &t->low_rank));
    if (!t->low_rank.unties || !net->pretrained->config.decoder.tied) return TALLY_OK;
    return tally_pretrained_untie(net->pretrained, net);
}

tally_status tally_tuning_open(tally_net *net, const net_options *o)
{
    const bool adapts = o->adapter && strcmp(o->adapter, "none") != 0;
    const char *patterns =
        o->freeze && strcmp(o->freeze, "none") != 0 ? o->freeze : NULL;

    /* The checkpoints of a model that is not pretrained have all its tensors. */
    const bool freezes =
        (patterns || (net->pretrained && net->pretrained->freezes_backbone)) &&
        (!o->is_inference || has_files(net));

    if (tally_pretrained_is_quantized(net->pretrained) &&
        (!has_files(net) || (!adapts && !freezes)))
        return TALLY_FAIL(
            OPTION,
            "only the frozen weights of a folder are quantized; add --adapter lora");
    if (!adapts && !freezes) return TALLY_OK;
    net->tuning = calloc(1, sizeof *net->tuning);
    if (!net->tuning) return TALLY_FAIL(MEMORY, "no memory for frozen tensors");
    if (adapts) TALLY_TRY(open_adapter(net, o));
    return select_tensors(net, patterns);
}
