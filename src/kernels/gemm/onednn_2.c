/* onednn_2.c — onednn_api.h for oneDNN 2, which describes an operation before it
 * creates the primitive. */

#include "kernels/gemm/onednn_api.h"

#include <stdlib.h>

#if DNNL_VERSION_MAJOR < 3

/* Keeps the new descriptor, or frees it if oneDNN returned a failure. */
static bool keep(tally_onednn_desc *s, tally_onednn_desc made, dnnl_status_t failed)
{
    if (failed) free(made);
    *s = failed ? NULL : made;
    return !failed;
}

bool tally_onednn_desc_strided(tally_onednn_desc *s, dnnl_data_type_t type,
                               int dimensions, const dnnl_dims_t size,
                               const dnnl_dims_t step)
{
    tally_onednn_desc made = malloc(sizeof *made);

    return made &&
           keep(s, made,
                dnnl_memory_desc_init_by_strides(made, dimensions, size, type, step));
}

bool tally_onednn_desc_panels(tally_onednn_desc *s, const dnnl_dims_t size)
{
#    if DNNL_VERSION_MINOR < 6
    (void)s, (void)size;
    return false;
#    else
    tally_onednn_desc made = malloc(sizeof *made);

    return made && keep(s, made,
                        dnnl_memory_desc_init_by_tag(made, 2, size, dnnl_bf16,
                                                     dnnl_BA16a64b2a));
#    endif
}

void tally_onednn_desc_destroy(tally_onednn_desc s)
{
    free(s);
}

bool tally_onednn_append_sum(dnnl_post_ops_t after)
{
    return !dnnl_post_ops_append_sum(after, 1);
}

bool tally_onednn_matmul_desc(dnnl_primitive_desc_t *to, const tally_onednn_desc abc[3],
                              dnnl_primitive_attr_t attributes, dnnl_engine_t engine)
{
    dnnl_matmul_desc_t matmul;

    return !dnnl_matmul_desc_init(&matmul, abc[0], abc[1], NULL, abc[2]) &&
           !dnnl_primitive_desc_create(to, &matmul, attributes, engine, NULL);
}

#endif
