/* patterns.c — groups of primitive operations for which ONNX has one operator.
 *
 * A pattern is an expression of operations.  A lower-case letter captures a node, an
 * upper-case letter the number that is the option of times, plus or power:
 *
 *     mul(x,positive(x))                        is Relu(x)
 *     times(plus(tanh(times(x,1/2)),1),1/2)     is Sigmoid(x)
 *
 * A pattern only makes the file smaller and faster: without it, the same function is
 * written operation by operation. */

#include "tools/export/translate.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

enum { LETTERS = 26 };

typedef struct match {
    onnx_translator *t;
    const char *at;     /* what is left of the pattern */
    tally_node *root;   /* that is to be written */
    tally_node *matmul; /* the one that was passed, if any */
    tally_node *node[LETTERS];
    double number[LETTERS];
} match;

static tally_node *node(const match *m, char letter)
{
    return m->node[letter - 'a'];
}

static double number(const match *m, char letter)
{
    return m->number[letter - 'A'];
}

/* ---- matching ---- */

static bool match_number(match *m, double value)
{
    char *end;

    if (*m->at >= 'A' && *m->at <= 'Z') {
        m->number[*m->at++ - 'A'] = value;
        return true;
    }
    double wanted = (double)strtol(m->at, &end, 10);
    if (*end == '/') wanted /= (double)strtol(end + 1, &end, 10);
    m->at = end;
    return value >= wanted && value <= wanted;
}

/* Whether n is the built-in operation that the next characters name.  One of a program may
 * have the same name, but has no writer. */
static bool is_operation(const match *m, const tally_node *n, size_t length)
{
    return n->op && strncmp(n->op->about.name, m->at, length) == 0 &&
           n->op->about.name[length] == '\0' && m->t->writer_of(n);
}

/* Inner nodes that are written already do not match: they would be computed twice. */
static bool match_node(match *m, tally_node *n)
{
    const size_t length = strcspn(m->at, "(,)");

    n = onnx_resolve(m->t, n);
    if (m->at[length] != '(') {
        tally_node **captured = &m->node[*m->at++ - 'a'];

        if (!*captured) *captured = n;
        return *captured == n;
    }
    if (!is_operation(m, n, length) || onnx_entry_of(m->t, n)->is_written) return false;
    if (tally_node_is(n, &tally_op_matmul)) m->matmul = n;
    m->at += length;
    for (size_t i = 0; i < n->operands; i++) {
        m->at++;
        if (!match_node(m, n->x[i])) return false;
    }
    if (*m->at == ',') {
        m->at++;
        if (!match_number(m, *(const double *)n->options)) return false;
    }
    m->at++;
    return true;
}

/* ---- operators ---- */

static bool write_elementwise(const match *m, const char *type)
{
    tally_node *const x[] = {node(m, 'x'), node(m, 'y')};

    return onnx_elementwise(m->t, m->root, type, x[1] ? 2 : 1, x, NULL);
}

static bool write_leaky_relu(const match *m, const char *type)
{
    const onnx_attribute alpha[] = {onnx_real("alpha", number(m, 'S')), {0}};

    if (fabs(number(m, 'A') + number(m, 'S') - 1) > 1e-12) return false;
    return onnx_elementwise(m->t, m->root, type, 1, (tally_node *[]){node(m, 'x')},
                            alpha);
}

/* Whether n is a constant vector with one value per channel of the result. */
static bool is_per_channel(const match *m, tally_node *n)
{
    const tally_shape *y = &m->root->shape;

    return y->set && y->count > 1 && onnx_entry_of(m->t, n)->is_constant &&
           n->shape.count == 1 && n->shape.size[0] == y->size[y->count - 1];
}

static bool write_gemm(const match *m, const char *type)
{
    const tally_shape *product = &m->matmul->shape;
    tally_node *b = node(m, 'b');

    (void)type;
    if (!is_per_channel(m, b) || product->count != 2 ||
        product->size[1] != b->shape.size[0] ||
        tally_shape_values(product) != tally_shape_values(&m->root->shape))
        return false;
    return onnx_set(m->t, m->root, onnx_gemm_of(m->t, m->matmul, b), ONNX_MATRIX);
}

/* With the variance v and epsilon, or with the standard deviation d. */
static bool write_batch_norm(const match *m, const char *type)
{
    const onnx_attribute epsilon[] = {onnx_real("epsilon", number(m, 'E')), {0}};
    tally_node *x = node(m, 'x'), *d = node(m, 'd');
    tally_node *const vectors[] = {node(m, 'g'), node(m, 'b'), node(m, 'm'),
                                   d ? tally_mul(m->t->g, d, d) : node(m, 'v')};
    const onnx_layout layout = x->shape.count == 4 ? ONNX_NCHW : ONNX_MATRIX;
    onnx_value operands[5];

    if (!tally_shape_equal(&x->shape, &m->root->shape)) return false;
    for (size_t i = 0; i < 4; i++)
        if (!is_per_channel(m, vectors[i])) return false;
    operands[0] = onnx_get(m->t, x, layout);
    for (size_t i = 0; i < 4; i++)
        operands[1 + i] = onnx_get(m->t, vectors[i], ONNX_PLAIN);
    return onnx_set(m->t, m->root, onnx_apply(m->t->out, type, 5, operands, epsilon),
                    layout);
}

/* Larger patterns come before those that they contain. */
static const struct {
    const char *type, *pattern;
    bool (*write)(const match *m, const char *type); /* false: the shapes do not fit */
} patterns[] = {
  /* clang-format off */
    {"Gemm", "add(matmul(x,w),b)", write_gemm},
    {"Gemm", "add(reshape(matmul(x,w)),b)", write_gemm},
    {"BatchNormalization", "add(mul(add(x,times(m,-1)),mul(g,power(plus(v,E),-1/2))),b)",
     write_batch_norm},
    {"BatchNormalization", "add(mul(add(x,times(m,-1)),mul(g,power(d,-1))),b)",
     write_batch_norm},
    {"Softplus", "add(mul(x,positive(x)),log(plus(exp(times("
                 "add(times(mul(x,positive(x)),2),times(x,-1)),-1)),1)))",
     write_elementwise},
    {"Relu", "mul(x,positive(x))", write_elementwise},
    {"LeakyRelu", "mul(x,plus(times(positive(x),A),S))", write_leaky_relu},
    {"Sigmoid", "times(plus(tanh(times(x,1/2)),1),1/2)", write_elementwise},
    {"Sub", "add(x,times(y,-1))", write_elementwise},
    {"Div", "mul(x,power(y,-1))", write_elementwise},
  /* clang-format on */
};

bool onnx_write_pattern(onnx_translator *t, tally_node *n)
{
    for (size_t i = 0; i < sizeof patterns / sizeof *patterns; i++) {
        match m = {.t = t, .at = patterns[i].pattern, .root = n};

        if (match_node(&m, n) && patterns[i].write(&m, patterns[i].type)) return true;
    }
    return false;
}
