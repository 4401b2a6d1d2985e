/* layerwise.h — the memory of the ranks of trainer layerwise. */

#ifndef TALLY_TRAIN_MEMORY_LAYERWISE_H
#define TALLY_TRAIN_MEMORY_LAYERWISE_H

#include "train/memory/trainers.h"

tally_status layerwise_memory_plan(const trainer_memory_job *job, trainer_memory *m);

#endif
