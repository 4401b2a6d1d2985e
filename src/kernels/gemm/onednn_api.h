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
typedef dnnl_memory_desc_t *tally_shape;
typedef const dnnl_memory_desc_t *tally_const_shape;
#else
typedef dnnl_memory_desc_t tally_shape;
typedef const_dnnl_memory_desc_t tally_const_shape;
#endif

/* Values of a type, by the steps from one to the next in each dimension. */
bool tally_shape_by_steps(tally_shape *s, dnnl_data_type_t type, int dimensions,
                          const dnnl_dims_t size, const dnnl_dims_t step);
void tally_shape_forget(tally_shape s); /* NULL is fine */

/* What is computed is added to what is there. */
bool tally_words_add(dnnl_post_ops_t after);

/* c <- a b */
bool tally_words_matmul(dnnl_primitive_desc_t *to, const tally_shape abc[3],
                        dnnl_primitive_attr_t attributes, dnnl_engine_t engine);

#endif
