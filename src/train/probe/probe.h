/* probe.h — the tables of the built-in probes. */

#ifndef TALLY_TRAIN_PROBE_PROBE_H
#define TALLY_TRAIN_PROBE_PROBE_H

#include "tally/probe.h"

#define PROBE(name) extern const tally_probe_ops tally_probe_##name;
#include "train/probe/list.def"
#undef PROBE

#endif
