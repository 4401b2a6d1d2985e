/* precision.c — the family of precisions. */

#include "model/precision/precision.h"

static const tally_about *const *const compiled[] =
    TALLY_EACH_ISA(tally_precision_members);

const tally_family tally_precision_family = {
    .name = "precision",
    .flag = "--precision",
    .brief = "input type of matrix multiplications and convolutions; "
             "weights keep their precision",
    .members = tally_precision_members,
    .option = "compute",
};

tally_status tally_register_precision(const tally_precision_ops *ops)
{
    return tally_family_register(&tally_precision_family, &ops->about);
}

tally_status tally_precision_open(tally_precision *p, const char *spec)
{
    const tally_about *about;

    *p = (tally_precision){0};
    TALLY_TRY(tally_family_open(&tally_precision_family, spec, &about, &p->options));
    p->ops = (const tally_precision_ops *)tally_isa_twin(about, compiled);
    return TALLY_OK;
}

void tally_precision_close(tally_precision *p)
{
    if (p->ops) tally_options_close(&p->ops->about, p->options);
    *p = (tally_precision){0};
}
