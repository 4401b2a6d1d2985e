/* onednn_3.c — onednn_api.h for oneDNN 3. */

#include "kernels/gemm/onednn_api.h"

#if DNNL_VERSION_MAJOR >= 3

bool tally_onednn_desc_strided(tally_onednn_desc *s, dnnl_data_type_t type,
                               int dimensions, const dnnl_dims_t size,
                               const dnnl_dims_t step)
{
    return !dnnl_memory_desc_create_with_strides(s, dimensions, size, type, step);
}

bool tally_onednn_desc_panels(tally_onednn_desc *s, const dnnl_dims_t size)
{
    return !dnnl_memory_desc_create_with_tag(s, 2, size, dnnl_bf16, dnnl_BA16a64b2a);
}

void tally_onednn_desc_destroy(tally_onednn_desc s)
{
    if (s) dnnl_memory_desc_destroy(s);
}

bool tally_onednn_append_sum(dnnl_post_ops_t after)
{
    return !dnnl_post_ops_append_sum(after, 1, 0, dnnl_data_type_undef);
}

bool tally_onednn_matmul_desc(dnnl_primitive_desc_t *to, const tally_onednn_desc abc[3],
                              dnnl_primitive_attr_t attributes, dnnl_engine_t engine)
{
    return !dnnl_matmul_primitive_desc_create(to, engine, abc[0], abc[1], NULL, abc[2],
                                              attributes);
}

#endif
