/* onednn_2.c — the words of oneDNN 2, which describes an operation before the primitive
 * that computes it. */

#include "kernels/gemm/onednn_api.h"

#include <stdlib.h>

#if DNNL_VERSION_MAJOR < 3

/* Takes over what was made; `failed` is oneDNN's answer. */
static bool keep(tally_shape *s, tally_shape made, dnnl_status_t failed)
{
    if (failed) free(made);
    *s = failed ? NULL : made;
    return !failed;
}

bool tally_shape_by_steps(tally_shape *s, dnnl_data_type_t type, int dimensions,
                          const dnnl_dims_t size, const dnnl_dims_t step)
{
    tally_shape made = malloc(sizeof *made);

    return made &&
           keep(s, made,
                dnnl_memory_desc_init_by_strides(made, dimensions, size, type, step));
}

void tally_shape_forget(tally_shape s)
{
    free(s);
}

bool tally_words_add(dnnl_post_ops_t after)
{
    return !dnnl_post_ops_append_sum(after, 1);
}

bool tally_words_matmul(dnnl_primitive_desc_t *to, const tally_shape abc[3],
                        dnnl_primitive_attr_t attributes, dnnl_engine_t engine)
{
    dnnl_matmul_desc_t matmul;

    return !dnnl_matmul_desc_init(&matmul, abc[0], abc[1], NULL, abc[2]) &&
           !dnnl_primitive_desc_create(to, &matmul, attributes, engine, NULL);
}

#endif
