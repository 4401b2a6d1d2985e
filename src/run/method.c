/* method.c — a run's method of distributed training, in one line.
 *
 * The text follows from the resolved options and not from the name of a strategy, so training,
 * benchmarks and reports all state what has run. */

#include "run/method.h"

#include "base/declaration.h"
#include "base/spec/pairs.h"
#include "base/text.h"
#include "comm/two_level.h"
#include "model/net.h"
#include "parallel/exchange/exchange.h"
#include "parallel/exchange/levels.h"
#include "plan/request/settings.h"
#include "run/rows/exchange.h"
#include "train/admm/admm.h"
#include "train/server/server.h"
#include "train/trainer.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

typedef struct line {
    char *text;
    size_t used;
    const tally_run *run; /* NULL: only the options are known */
} line;

#define APPEND(l, ...)                                                                 \
    tally_text_append((l)->text, METHOD_TEXT_MAX, &(l)->used, __VA_ARGS__)

/* A member's name, with the keys that decide how much it sends. */
static void append_member(line *l, const char *prefix, const char *spec)
{
    static const char *const keys[] = {"every", "bound", "k", "rank", "bits", "levels"};
    char separator = ':';

    APPEND(l, "%s%.*s", prefix, (int)strcspn(spec, ":"), spec);
    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++) {
        const tally_substring value = tally_spec_value(NULL, spec, keys[i]);

        if (!value.at) continue;
        APPEND(l, "%c%s=%.*s", separator, keys[i], (int)value.length, value.at);
        separator = ',';
    }
}

static void append_messages(line *l, const tally_config *o)
{
    if (!tally_config_is_default("codec", o->codec))
        append_member(l, ", compression ", o->codec);
    if (!tally_config_is_default("aggregate", o->aggregate))
        append_member(l, ", aggregate ", o->aggregate);
}

static void append_quantization(line *l, const admm_options *o)
{
    if (o->quantize == ADMM_NONE)
        APPEND(l, ", not quantized");
    else if (o->quantize == ADMM_CHANGE)
        APPEND(l, ", quantized to %" PRIu64 "-bit changes", o->bits);
    else
        APPEND(l, ", %s quantized to %" PRIu64 " levels",
               o->quantize == ADMM_PQ  ? "p and q"
               : o->quantize == ADMM_P ? "p"
                                       : "q",
               o->levels ? o->levels : (uint64_t)1 << o->bits);
}

static void describe_admm(line *l, const admm_options *o, int ranks, size_t layers)
{
    const int groups = layers ? admm_count_groups(o, ranks, layers) : 0;

    if (groups > 1) {
        APPEND(l, "layer-parallel ADMM, %zu layers on ", layers);
        if (groups < ranks) APPEND(l, "%d groups of ", groups);
        if (ranks % groups) APPEND(l, "%d or ", ranks / groups);
        APPEND(l, "%d ranks", groups < ranks ? (ranks + groups - 1) / groups : ranks);
    } else {
        APPEND(l, "ADMM (%s)", admm_method_of(o)->name);
        if (ranks == 1)
            APPEND(l, " on one rank");
        else if (groups)
            APPEND(l, ", %d ranks divide only the samples", ranks);
    }
    append_quantization(l, o);
}

static void describe_server(line *l, const tally_config *o, const tally_server *keys,
                            int ranks)
{
    const int workers = server_count_workers(keys, o->consistency, ranks);

    if (workers == 0) /* the consistency model has a trainer of its own */
        APPEND(l, "shared weights");
    else if (workers < ranks)
        APPEND(l, "%d parameter server%s and %d worker%s", ranks - workers,
               tally_text_plural((uint64_t)(ranks - workers)), workers,
               tally_text_plural((uint64_t)workers));
    else
        APPEND(l, "parameter server on %s of %d worker%s",
               strcmp(keys->servers, "all") == 0 ? "each" : "1", workers,
               tally_text_plural((uint64_t)workers));
    append_member(l, ", consistency ", o->consistency);
    if (tally_config_is_default("codec", o->codec)) APPEND(l, ", uncompressed");
    append_messages(l, o);
}

static bool votes_by_hosts(const tally_config *o, int ranks, int hosts)
{
    return exchange_wants_two_levels(o->exchange) &&
           (!hosts || two_level_applies(ranks, hosts));
}

static void append_voters(line *l, const tally_config *o, int ranks, int hosts)
{
    const char *feedback = tally_spec_value(NULL, o->exchange, "feedback").at;
    const tally_rule_ops *optimizer =
        (const void *)tally_spec_member(&tally_rule_family, o->rule);
    const bool proposes =
        (optimizer && optimizer->propose) ||
        tally_substring_is(tally_spec_value(NULL, o->rule, "signs"), "true");
    const bool has_update =
        !tally_config_is_default("mix", o->mix) ||
        (proposes && tally_spec_provides(&tally_rule_family, o->rule, "adam_steps"));

    APPEND(l, "; each %s votes on its %s",
           votes_by_hosts(o, ranks, hosts) ? "host" : "rank",
           has_update ? "update"
           : proposes ? "momentum"
                      : "gradient");
    if (feedback && strtod(feedback, NULL) > 0) APPEND(l, ", with error feedback");
}

static void append_vote(line *l, const tally_config *o, int voters)
{
    const tally_about *about;
    void *keys;

    if (tally_family_open(&tally_exchange_family, o->exchange, &about, &keys)) {
        tally_error_clear();
        append_member(l, ", exchange ", o->exchange);
        return;
    }
    const double dense = tally_vote_bits(keys, voters),
                 bits = l->run ? run_vote_bits(l->run, dense) : dense;

    if (bits < 1.05)
        APPEND(l, ", %s", about->brief);
    else if (bits == dense)
        APPEND(l, ", signSGD majority vote, %g bits per coordinate", bits);
    else
        APPEND(
            l,
            ", signSGD majority vote, about %.1f bits per weight that all-reduce would send",
            bits);
    tally_options_close(about, keys);
}

static void describe_exchange(line *l, const tally_config *o, int ranks, int hosts)
{
    const tally_about *exchange =
        tally_spec_member(&tally_exchange_family, o->exchange);
    const tally_mix_ops *mix =
        (const void *)tally_spec_member(&tally_mix_family, o->mix);
    const bool mixes = !tally_config_is_default("mix", o->mix);

    if (o->pipeline > 1) APPEND(l, "pipeline of %" PRIu64 " stages, ", o->pipeline);
    if (mixes)
        append_member(l, "local steps, mix ", o->mix);
    else
        APPEND(l, ranks > 1 ? "synchronous steps" : "steps on one rank");
    if (o->zero) APPEND(l, ", sharded optimizer state");
    if ((uint64_t)ranks <= o->pipeline || (mixes && mix && !mix->rounds)) return;
    if (exchange && tally_provides(exchange, NULL, "row_votes"))
        append_vote(l, o, hosts && votes_by_hosts(o, ranks, hosts) ? hosts : ranks);
    else if (exchange && tally_config_is_default("codec", o->codec) &&
             tally_config_is_default("aggregate", o->aggregate))
        APPEND(l, ", %s", exchange->brief);
    else
        append_member(l, ", exchange ", o->exchange);
    append_messages(l, o);
    if (exchange && tally_provides(exchange, NULL, "optional_feedback"))
        append_voters(l, o, ranks, hosts);
}

static const char *describe(line l, const tally_config *o, int ranks, int hosts,
                            size_t layers)
{
    char *text = l.text;
    const tally_about *trainer;
    void *keys;

    text[0] = '\0';
    if (tally_family_open(&tally_trainer_family, o->trainer, &trainer, &keys)) {
        tally_error_clear(); /* another program has registered it */
        append_member(&l, "trainer ", o->trainer);
        return text;
    }
    if (tally_provides(trainer, keys, "full_batch"))
        describe_admm(&l, keys, ranks, layers);
    else if (tally_provides(trainer, keys, "server_ranks"))
        describe_server(&l, o, keys, ranks);
    else if (tally_trainer_spec_has(o->trainer, TALLY_EXCHANGES))
        describe_exchange(&l, o, ranks, hosts);
    else {
        APPEND(&l, "%s", trainer->brief);
        append_messages(&l, o);
    }
    tally_options_close(trainer, keys);
    return text;
}

const char *method_describe(const tally_config *o, int ranks, int hosts, size_t layers,
                            char text[METHOD_TEXT_MAX])
{
    return describe((line){text}, o, ranks, hosts, layers);
}

size_t method_count_layers(const tally_objective *net)
{
    admm_shape shapes[ADMM_LAYERS_MOST];
    size_t count = 0;
    const tally_layer *layers = tally_net_layers(net, &count);

    return admm_read_sizes(layers, count, shapes);
}

const char *method_of_run(const tally_run *run, char text[METHOD_TEXT_MAX])
{
    const tally_comm *c = run->comm;
    const bool is_virtual =
        c->ops && tally_provides(&c->ops->about, NULL, "virtual_ranks");

    return describe((line){text, .run = run}, run->options, c->size,
                    is_virtual ? c->size : c->nodes, method_count_layers(&run->net));
}
