/* probe.c — the family of probes, and the reporting of their results. */

#include "train/research/probe/probe.h"

#include "base/family.h"

#include <assert.h>
#include <stdlib.h>

static const tally_about *const members[] = {
#define PROBE(name) &tally_probe_##name.about,
#include "train/research/probe/list.def"
#undef PROBE
    NULL};

const tally_family tally_probe_family = {
    .name = "probe",
    .flag = "--probe",
    .brief = "loss-landscape and Hessian diagnostics; join several with +",
    .members = members,
};

tally_status tally_register_probe(const tally_probe_ops *ops)
{
    if (!ops->measure || ops->about.options_size < sizeof(tally_probe_terms))
        return TALLY_FAIL(OPTION,
                          "probe %s lacks the callback measure, or its options do not "
                          "begin with those common to all probes",
                          ops->about.name);
    return tally_family_register(&tally_probe_family, &ops->about);
}

void tally_tell(tally_finding *finding, const char *name, double value)
{
    assert(finding->count < TALLY_FIGURES_MOST);
    finding->figures[finding->count++] = (tally_figure){name, value};
}

tally_status probe_table_open(tally_finding *finding, size_t rows, const char *first,
                              const char *second, const char *third)
{
    finding->columns[0] = first;
    finding->columns[1] = second;
    finding->columns[2] = third;
    finding->rows = rows;
    finding->cells = calloc(rows, (third ? 3 : 2) * sizeof *finding->cells);
    return finding->cells ? TALLY_OK
                          : TALLY_FAIL(MEMORY, "no memory for %zu points", rows);
}
