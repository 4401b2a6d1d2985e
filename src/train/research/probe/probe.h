/* probe.h — the tables of the built-in probes. */

#ifndef TALLY_TRAIN_RESEARCH_PROBE_PROBE_H
#define TALLY_TRAIN_RESEARCH_PROBE_PROBE_H

#include "tally/probe.h"

#include "base/allocation.h"

#define PROBE(name) extern const tally_probe_ops tally_probe_##name;
#include "train/research/probe/list.def"
#undef PROBE

/* Gives a finding a table of zeros with two or three columns (third: NULL).  Local. */
tally_status probe_table_open(tally_finding *finding, size_t rows, const char *first,
                              const char *second, const char *third);

#endif
