/* feature_trial.c — which features of the nodes help, by ridge regressions on some training nodes.
 *
 * With the Gram matrix K of the centered samples, and one-hot classes Y, the prediction for node i
 * from all the others is
 *
 *     Y_i - (G Y)_i / G_ii,    G = (K + penalty I + a constant for the bias)^-1
 *
 * The features stay the propagated columns, unless those predictions give a reason:
 *
 *     the last hop is clearly worse than the node's own columns, and     the hops after 0 are divided by
 *     all hops are not clearly better: a network would overfit to them   1,024, and so count for nothing
 *     the embedding of the edges clearly adds to the columns             it follows them
 *     but the columns are useful alone, so a client may send only them   half of the training nodes lack it
 *
 * A model's inputs thus change only where it gains by that.  All sums have a fixed order. */

#include "data/graph/feature_trial.h"

#include "base/allocation.h"
#include "base/scalar.h"
#include "data/graph/node_features.h"
#include "kernels/random/random.h"

#include <math.h>
#include <string.h>

enum { MIN_NODES = 10, WIDE_NODES = 256, MAX_NODES = 768, MAX_FEATURES = 1 << 18 };

enum { MAX_VALUES = 1 << 22 }; /* of more than WIDE_NODES samples */

enum { AMPLE_NODES_PER_FEATURE = 10, UNUSED_DIVISOR = 1024, WEAK_DIVISOR = 8 };

static const double PENALTY = 0.3;     /* of the samples' mean squared norm */
static const double MIN_GAIN = 0.02;   /* in accuracy */
static const double FEW_ERRORS = 0.04; /* then no embedding is tried */

enum { OWN, BETWEEN, LAST, EMBEDDING, PARTS };

typedef struct trial {
    size_t n, classes;
    uint32_t *node;
    const int32_t *label;             /* of all nodes */
    double *gram[PARTS];              /* n × n, the lower triangle */
    double squares[PARTS];            /* the mean squared norm, before centering */
    double *factor, *inverse, *score; /* workspaces: n × n twice, and one per class */
} trial;

typedef struct outcome {
    bool is_right[MAX_NODES];
    size_t right;
} outcome;

static double dot(const double *a, const double *b, size_t n)
{
    enum { LANES = 8 };

    double lane[LANES] = {0}, sum = 0;
    size_t i = 0;

    for (; i + LANES <= n; i += LANES)
        for (size_t l = 0; l < LANES; l++)
            lane[l] += a[i + l] * b[i + l];
    for (; i < n; i++)
        sum += a[i] * b[i];
    for (size_t l = 0; l < LANES; l++)
        sum += lane[l];
    return sum;
}

/* Adds `width` values of each row of x to a part, a cached slice at a time. */
static void add_features(trial *t, int part, const tally_real *x, size_t stride,
                         size_t width)
{
    const size_t n = t->n, each = tally_min(n, 128);
    double *slice = t->factor;

    for (size_t first = 0; first < width; first += each) {
        const size_t count = tally_min(each, width - first);

        for (size_t c = 0; c < count; c++) {
            double mean = 0;

            for (size_t i = 0; i < n; i++) {
                const double value = (double)x[i * stride + first + c];

                mean += value;
                t->squares[part] += value * value / (double)n;
            }
            for (size_t i = 0; i < n; i++)
                slice[i * count + c] =
                    (double)x[i * stride + first + c] - mean / (double)n;
        }
        for (size_t i = 0; i < n; i++)
            for (size_t j = 0; j <= i; j++)
                t->gram[part][i * n + j] +=
                    dot(slice + i * count, slice + j * count, count);
    }
}

/* t->factor <- Cholesky's L of G^-1, for parts with these factors; t->inverse <- L^-T. */
static void factorize(trial *t, const double weight[PARTS])
{
    const size_t n = t->n;
    double *l = t->factor, *u = t->inverse, trace = 0;

    for (int part = 0; part < PARTS; part++)
        for (size_t i = 0; i < n; i++)
            trace += weight[part] * weight[part] * t->gram[part][i * n + i];
    for (size_t i = 0; i < n; i++)
        for (size_t j = 0; j <= i; j++) {
            double sum = 1 + (i == j ? PENALTY : 0) - dot(l + i * n, l + j * n, j);

            for (int part = 0; trace > 0 && part < PARTS; part++)
                sum += weight[part] * weight[part] * t->gram[part][i * n + j] *
                       ((double)n / trace);
            l[i * n + j] = i == j ? sqrt(sum) : sum / l[j * n + j];
        }
    for (size_t j = 0; j < n; j++)
        for (size_t i = j; i < n; i++)
            u[j * n + i] =
                ((i == j) - dot(l + i * n + j, u + j * n + j, i - j)) / l[i * n + i];
}

static outcome predict(trial *t, const double weight[PARTS])
{
    const size_t n = t->n;
    const double *u = t->inverse;
    double *g = t->factor;
    outcome o = {0};

    factorize(t, weight);
    for (size_t i = 0; i < n; i++)
        for (size_t j = 0; j < i; j++)
            g[i * n + j] = g[j * n + i] = dot(u + i * n + i, u + j * n + i, n - i);
    for (size_t i = 0; i < n; i++) {
        size_t best = 0;

        memset(t->score, 0, t->classes * sizeof *t->score);
        for (size_t j = 0; j < n; j++)
            if (j != i) t->score[t->label[t->node[j]]] -= g[i * n + j];
        for (size_t c = 1; c < t->classes; c++)
            if (t->score[c] > t->score[best]) best = c;
        o.is_right[i] = best == (size_t)t->label[t->node[i]];
        o.right += o.is_right[i];
    }
    return o;
}

/* McNemar's test, at two standard deviations. */
static bool is_clearly_better(const trial *t, const outcome *a, const outcome *b)
{
    double different = 0;

    for (size_t i = 0; i < t->n; i++)
        different += a->is_right[i] != b->is_right[i];
    return (double)a->right - (double)b->right >
           fmax(2 * sqrt(different), MIN_GAIN * (double)t->n);
}

static tally_status open_trial(trial *t, tally_arena *memory,
                               const tally_feature_trial *of, size_t features)
{
    const tally_hops *h = of->hops;
    const size_t n = t->n, columns = h->features->columns;
    TALLY_SCOPED tally_real *x = tally_allocate(n * features, sizeof *x);

    t->node = tally_arena_allocate(memory, n, sizeof *t->node);
    for (int part = 0; part < PARTS; part++)
        t->gram[part] = tally_arena_allocate(memory, n * n, sizeof(double));
    t->factor = tally_arena_allocate(memory, n * n, sizeof(double));
    t->inverse = tally_arena_allocate(memory, n * n, sizeof(double));
    t->score = tally_arena_allocate(memory, t->classes, sizeof(double));
    TALLY_TRY(tally_arena_check(memory, "a regression on %zu nodes", n));
    if (!x) return TALLY_FAIL(MEMORY, "no memory for a regression on %zu nodes", n);
    for (size_t i = 0; i < n; i++) {
        const size_t row = tally_random_permute(0, TALLY_FOR_NODES, 1, of->training, i);

        t->node[i] = h->node[row];
        TALLY_TRY(tally_hops_row(h, row, x + i * features));
    }
    add_features(t, OWN, x, features, columns);
    if (!h->hops) return TALLY_OK;
    add_features(t, BETWEEN, x + columns, features, features - 2 * columns);
    add_features(t, LAST, x + features - columns, features, columns);
    return TALLY_OK;
}

/* Sets the divisor of the neighbors, and returns the outcome with it. */
static outcome try_neighbors(trial *t, outcome all, tally_feature_choice *c)
{
    const outcome own = predict(t, (double[PARTS]){[OWN] = 1});

    if (is_clearly_better(t, &all, &own)) return all;
    const outcome last = predict(t, (double[PARTS]){[LAST] = 1});

    if (!is_clearly_better(t, &own, &last)) return all;
    c->neighbors_by = UNUSED_DIVISOR;
    return own.right > all.right ? own : all;
}

static outcome predict_with_embedding(trial *t, const tally_feature_choice *c,
                                      double by)
{
    const double neighbors = 1 / (by * c->neighbors_by);

    return predict(t, (double[PARTS]){1 / by, neighbors, neighbors, 1});
}

static outcome predict_majority(trial *t)
{
    outcome o = {0};
    int32_t best = 0;

    memset(t->score, 0, t->classes * sizeof *t->score);
    for (size_t i = 0; i < t->n; i++)
        if (++t->score[t->label[t->node[i]]] > t->score[best])
            best = t->label[t->node[i]];
    for (size_t i = 0; i < t->n; i++) {
        o.is_right[i] = t->label[t->node[i]] == best;
        o.right += o.is_right[i];
    }
    return o;
}

/* Propagated noise predicts too, as a poor embedding, so a node's own columns must also beat the majority. */
static bool are_columns_useful(trial *t, const outcome *without, const outcome *with)
{
    const outcome majority = predict_majority(t);

    if (2 * without->right < majority.right + with->right) return false;
    const outcome own = predict(t, (double[PARTS]){[OWN] = 1});

    return is_clearly_better(t, &own, &majority);
}

/* The columns get at most the norm of the embedding, and less if they only distract from it. */
static tally_status try_embedding(trial *t, const tally_feature_trial *of,
                                  const outcome *without, tally_feature_choice *c)
{
    TALLY_SCOPED tally_real *x =
        tally_allocate(t->n, TALLY_EMBEDDING_WIDTH * sizeof *x);
    const double squares = t->squares[OWN] + (t->squares[BETWEEN] + t->squares[LAST]) /
                                                 (c->neighbors_by * c->neighbors_by);
    double by = 1;

    if (!x) return TALLY_FAIL(MEMORY, "no memory to embed %zu nodes", t->n);
    TALLY_TRY(tally_embed_nodes(of->graph, t->node, t->n, x));
    add_features(t, EMBEDDING, x, TALLY_EMBEDDING_WIDTH, TALLY_EMBEDDING_WIDTH);
    while (squares > by * by * fmax(t->squares[EMBEDDING], 1))
        by *= 2;
    const outcome equal = predict_with_embedding(t, c, by),
                  weak = predict_with_embedding(t, c, WEAK_DIVISOR * by);
    const bool is_weak = is_clearly_better(t, &weak, &equal);
    const outcome *with = is_weak ? &weak : &equal;

    if (of->may_embed && is_clearly_better(t, with, without)) {
        c->has_embedding = true;
        c->is_embedding_optional = are_columns_useful(t, without, with);
    }
    if (!c->has_embedding || !of->may_divide) return TALLY_OK;
    c->own_by = is_weak ? WEAK_DIVISOR * by : by;
    c->neighbors_by *= c->own_by;
    return TALLY_OK;
}

tally_status tally_feature_trial_run(const tally_feature_trial *of,
                                     tally_feature_choice *c)
{
    const size_t features = of->hops->features->columns * (of->hops->hops + 1);
    const bool may_overfit = of->may_divide && of->hops->hops &&
                             of->training < AMPLE_NODES_PER_FEATURE * features;
    const bool is_embedded = c->has_embedding && of->may_divide;

    if (!features || features > MAX_FEATURES || of->training < MIN_NODES ||
        !(may_overfit || of->may_embed || is_embedded))
        return TALLY_OK;
    TALLY_SCOPED_ARENA memory = {0};
    trial t = {.n = tally_min(tally_min(of->training, MAX_NODES),
                              tally_max(MAX_VALUES / features, WIDE_NODES)),
               .classes = of->graph->classes,
               .label = of->graph->label};

    TALLY_TRY(open_trial(&t, &memory, of, features));
    outcome best = predict(&t, (double[PARTS]){1, 1, 1});

    if (may_overfit) best = try_neighbors(&t, best, c);
    if (is_embedded ||
        (of->may_embed && (double)best.right < (1 - FEW_ERRORS) * (double)t.n))
        return try_embedding(&t, of, &best, c);
    return TALLY_OK;
}
