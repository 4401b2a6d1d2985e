/* onednn_api.h — one interface to the calls that differ between oneDNN 2 and 3: memory
 * and primitive descriptors.  onednn_2.c or onednn_3.c implements it.
 *
 * All functions return false and create nothing if oneDNN fails. */

#ifndef TALLY_KERNELS_GEMM_ONEDNN_API_H
#define TALLY_KERNELS_GEMM_ONEDNN_API_H

#include <oneapi/dnnl/dnnl.h>

/* A memory descriptor; its owner destroys it. */
#if DNNL_VERSION_MAJOR < 3
typedef dnnl_memory_desc_t *tally_onednn_desc;
typedef const dnnl_memory_desc_t *tally_onednn_const_desc;
#else
typedef dnnl_memory_desc_t tally_onednn_desc;
typedef const_dnnl_memory_desc_t tally_onednn_const_desc;
#endif

/* Describes an array by its type, sizes and strides. */
bool tally_onednn_desc_strided(tally_onednn_desc *s, dnnl_data_type_t type,
                               int dimensions, const dnnl_dims_t size,
                               const dnnl_dims_t step);
/* Describes a matrix of bf16 in the panels of bf16.h; from oneDNN 2.6 on. */
bool tally_onednn_desc_panels(tally_onednn_desc *s, const dnnl_dims_t size);
void tally_onednn_desc_destroy(tally_onednn_desc s); /* NULL is fine */

/* Makes the primitive add its result to the destination. */
bool tally_onednn_append_sum(dnnl_post_ops_t after);

/* c <- a b */
bool tally_onednn_matmul_desc(dnnl_primitive_desc_t *to, const tally_onednn_desc abc[3],
                              dnnl_primitive_attr_t attributes, dnnl_engine_t engine);

#endif
