/* writers.c — the graph operations that have an ONNX operator of their own. */

#include "tools/export/translate.h"

/* Other operations, except views and the elementwise ones of operators.c, are expanded by
 * their definition. */
static const struct {
    const tally_operation *op;
    onnx_writer *write;
} writers[] = {
    {&tally_op_positive,   onnx_write_positive  },
    {&tally_op_matmul,     onnx_write_matmul    },
    {&tally_op_sum_over,   onnx_write_sum_over  },
    {&tally_op_top,        onnx_write_top       },
    {&tally_op_spread,     onnx_write_spread    },
    {&tally_op_ranks_sum,  onnx_write_reshape   },
    {&tally_op_permute,    onnx_write_permute   },
    {&tally_op_slice,      onnx_write_slice     },
    {&tally_op_pad,        onnx_write_pad       },
    {&tally_op_row_count,  onnx_write_row_count },
    {&tally_op_convolve,   onnx_write_convolve  },
    {&tally_op_max_pool,   onnx_write_max_pool  },
    {&tally_op_avg_pool,   onnx_write_avg_pool  },
    {&tally_op_layer_norm, onnx_write_layer_norm},
    {&tally_op_group_norm, onnx_write_group_norm},
    {&tally_op_gather,     onnx_write_gather    },
    {&tally_op_first_rows, onnx_write_first_rows},
    {&tally_op_attend,     onnx_write_attend    },
};

static onnx_writer *writer_of(const tally_node *n)
{
    if (n->op && n->op->is_view) return onnx_write_reshape;
    for (size_t i = 0; i < sizeof writers / sizeof *writers; i++)
        if (tally_node_is(n, writers[i].op)) return writers[i].write;
    return onnx_elementwise_writer(n);
}

onnx_translator onnx_translator_of(tally_graph *g, const tally_torch_model *tensors,
                                   onnx_graph *out, onnx_value samples, size_t features)
{
    return (onnx_translator){.out = out,
                             .g = g,
                             .tensors = tensors,
                             .samples = samples,
                             .features = features,
                             .writer_of = writer_of,
                             .write_pattern = onnx_write_pattern};
}
