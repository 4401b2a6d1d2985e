/* adding-a-layer.c — the layer of docs/extending.md is in the family, computes its
 * equation, and its weights learn; a product with its Hessian is there, too. */

#include "tally/model.h"

#include <math.h>
#include <stdio.h>

static int fail(const char *what)
{
    fprintf(stderr, "%s: %s\n", what, tally_error_sentence());
    return 1;
}

static tally_status build(const void *options, tally_net *net, size_t features,
                          size_t classes)
{
    (void)options, (void)features, (void)classes;
    return tally_net_add(net, "my_rms_norm:epsilon=0.5");
}

static const tally_model_ops model = {
    .about = {.name = "normal", .brief = "my_rms_norm alone", .paper = ""},
    .build = build
};

static tally_status fetch(const tally_source *s, tally_split split,
                          const uint64_t *rows, size_t n, tally_real *x, int32_t *label)
{
    (void)s, (void)split, (void)rows, (void)n;
    x[0] = 1;
    x[1] = 2; /* the mean square is 2.5 */
    label[0] = 0;
    return TALLY_OK;
}

int main(void)
{
    static const tally_source_ops ops = {.fetch = fetch};
    const double root = sqrt(3), y[] = {1 / root, 2 / root};
    const uint64_t row = 0;
    tally_source source = {.ops = &ops, .features = 2, .classes = 2};
    tally_samples one = {.rows = &row, .count = 1, .weight = 1};
    tally_score score = {0};
    tally_objective f;
    tally_real w[2], g[2], v[] = {1, 0}, product[2];

    if (tally_register_model(&model)) return fail("register");
    if (tally_net_open(&f, "normal", "squared", &source, 1)) return fail("open");
    if (f.layout.length != 2 || f.ops->init(&f, 1, w)) return fail("weights");
    if (f.ops->gradient(&f, w, one, g, (tally_listener){0}, &score)) return fail("run");
    if (tally_hessian_product(&f, w, one, v, product)) return fail("product");
    /* loss = ((y0 - 1)^2 + y1^2) / 2 */
    if (!(fabs((double)g[0] - y[0] * (y[0] - 1)) < 1e-6))
        return fail("slope of gain 0");
    if (!(fabs((double)g[1] - y[1] * y[1]) < 1e-6)) return fail("slope of gain 1");
    if (!(fabs((double)product[0] - y[0] * y[0]) < 1e-6)) return fail("the Hessian");
    tally_objective_close(&f);
    puts("my_rms_norm normalises and learns");
    return 0;
}
