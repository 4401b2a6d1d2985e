/* buckets.c — the size of the gradient buckets. */

#include "plan/exchange/buckets.h"

#include "base/declaration.h"
#include "parallel/buckets/owner_exchange.h"
#include "parallel/exchange/exchange.h"
#include "plan/request/settings.h"

static bool needs_whole_vector(const char *spec)
{
    const tally_rule_ops *rule =
        (const void *)tally_spec_member(&tally_rule_family, spec);

    return rule && rule->whole;
}

/* Muon gets buckets where its result does not depend on them, so stored runs keep their bits. */
static bool overlaps_muon(const tally_config *o)
{
    const bool averages_halves =
        tally_spec_provides(&tally_codec_family, o->codec, "half_precision") &&
        tally_config_is_default("aggregate", o->aggregate);

    return tally_spec_provides(&tally_rule_family, o->rule, "muon_matrices") &&
           tally_spec_provides(&tally_trainer_family, o->trainer, "synchronous") &&
           tally_config_is_default("mix", o->mix) &&
           tally_config_is_default("attack", o->attack) && o->pipeline == 1 &&
           (averages_halves || tally_config_is_default("exchange", o->exchange) ||
            tally_spec_provides(&tally_exchange_family, o->exchange, "row_votes"));
}

tally_status plan_bucket_bytes(const tally_config *o, bool may_overlap_muon,
                               size_t *bytes)
{
    bool whole;

    TALLY_TRY(tally_exchange_is_whole(o->exchange, o->aggregate, &whole));
    whole |= tally_spec_provides(&tally_codec_family, o->codec, "per_tensor_messages");
    if (!owner_exchange_is_selected(o->exchange) &&
        !(may_overlap_muon && overlaps_muon(o)))
        whole |= needs_whole_vector(o->rule) || needs_whole_vector(o->outer);
    *bytes = whole ? 0 : (size_t)o->bucket * 1024;
    return TALLY_OK;
}
