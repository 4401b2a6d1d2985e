/* onednn_api.h — what versions 2 and 3 of oneDNN say in different words: how memory
 * lies, and what a primitive computes.  onednn_2.c or onednn_3.c says it.
 *
 * All return false when oneDNN cannot, and then make nothing. */

#ifndef TALLY_KERNELS_GEMM_ONEDNN_API_H
#define TALLY_KERNELS_GEMM_ONEDNN_API_H

#include <oneapi/dnnl/dnnl.h>
#include <stdbool.h>

/* How memory lies; a shape that is made is forgotten by its owner. */
#if DNNL_VERSION_MAJOR < 3
typedef dnnl_memory_desc_t *tally_onednn_desc;
typedef const dnnl_memory_desc_t *tally_onednn_const_desc;
#else
typedef dnnl_memory_desc_t tally_onednn_desc;
typedef const_dnnl_memory_desc_t tally_onednn_const_desc;
#endif

/* Values of a type, by the steps from one to the next in each dimension. */
bool tally_onednn_desc_strided(tally_onednn_desc *s, dnnl_data_type_t type,
                               int dimensions, const dnnl_dims_t size,
                               const dnnl_dims_t step);
void tally_onednn_desc_destroy(tally_onednn_desc s); /* NULL is fine */

/* What is computed is added to what is there. */
bool tally_onednn_append_sum(dnnl_post_ops_t after);

/* c <- a b */
bool tally_onednn_matmul_desc(dnnl_primitive_desc_t *to, const tally_onednn_desc abc[3],
                              dnnl_primitive_attr_t attributes, dnnl_engine_t engine);

#endif
