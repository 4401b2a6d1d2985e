/* families.c — every family of the library, in the order of the tour. */

#include "tally/aggregate.h"
#include "tally/attack.h"
#include "tally/codec.h"
#include "tally/environment.h"
#include "tally/game.h"
#include "tally/probe.h"
#include "tally/run.h"

#include "data/augment/augment.h"
#include "model/tuning/adapter.h"
#include "optim/search/search.h"
#include "parallel/partition/shards.h"
#include "train/research/task/adversarial/adversary.h"
#include "train/research/task/task.h"

const tally_family *const tally_families[] = {
    &tally_comm_family,        &tally_source_family,      &tally_shards_family,
    &tally_augment_family,     &tally_adversary_family,   &tally_model_family,
    &tally_adapter_family,     &tally_layer_family,       &tally_loss_family,
    &tally_precision_family,   &tally_penalty_family,     &tally_estimator_family,
    &tally_rule_family,        &tally_schedule_family,    &tally_clip_family,
    &tally_prox_family,        &tally_codec_family,       &tally_aggregate_family,
    &tally_exchange_family,    &tally_mix_family,         &tally_attack_family,
    &tally_probe_family,       &tally_task_family,        &tally_trainer_family,
    &tally_environment_family, &tally_consistency_family, &tally_game_family,
    &tally_strategy_family,    &tally_search_family,      NULL,
};
