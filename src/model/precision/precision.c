/* precision.c — the family of precisions. */

#include "model/precision/precision.h"

#include "kernels/gemm/onednn.h"
#include "kernels/gemm/packed/packed.h"
#include "kernels/machine/reproducible.h"

#include <string.h>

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

unsigned tally_precision_faster(void)
{
    if (tally_is_reproducible()) return 1u << TALLY_COMPUTE_INT16; /* on every CPU */
    return (unsigned)tally_onednn_has_amx() << TALLY_COMPUTE_BF16 |
           (unsigned)tally_packed_int16_is_fast() << TALLY_COMPUTE_INT16;
}

/* bf16 converts the operands of small multiplications too.  With AVX-512 but without VNNI,
 * integers multiply only as fast as floats, and their conversion is extra. */
unsigned tally_precision_never_slower(void)
{
    if (tally_is_reproducible()) return tally_precision_faster();
    const bool gains = tally_isa_used() == TALLY_AVX2 ||
                       strstr(tally_packed_name(tally_packed_int16(0)), "VNNI");

    return (unsigned)gains << TALLY_COMPUTE_INT16;
}

/* Without AMX, int16 is as fast as bf16 on wide models, with a tenth of the error and the same
 * bits on every CPU. */
const tally_precision_ops *tally_precision_fastest(unsigned faster)
{
    if (faster >> TALLY_COMPUTE_BF16 & 1) return &tally_precision_bf16;
    if (faster >> TALLY_COMPUTE_INT16 & 1) return &tally_precision_int16;
    return &tally_precision_float;
}

tally_status tally_precision_open(tally_precision *p, const char *spec)
{
    const tally_about *about;

    *p = (tally_precision){0};
    TALLY_TRY(tally_family_open(&tally_precision_family, spec, &about, &p->options));
    if (about == &tally_precision_auto.about) /* none of these has options */
        about = &tally_precision_fastest(tally_precision_faster())->about;
    p->ops = (const tally_precision_ops *)tally_isa_twin(about, compiled);
    return TALLY_OK;
}

void tally_precision_close(tally_precision *p)
{
    if (p->ops) tally_options_close(&p->ops->about, p->options);
    *p = (tally_precision){0};
}
