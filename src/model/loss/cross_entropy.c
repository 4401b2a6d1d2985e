/* cross_entropy.c — minus the logarithm of the probability of the right class.
 *
 *     p = softmax(z),  loss = -ln p[label] = ln sum_j exp(z[j] - m) - (z[label] - m)
 *     dz = weight (p - onehot(label)),         m = max z, so that no exp overflows
 *
 * Bridle, Training Stochastic Model Recognition Algorithms as Networks can lead to
 * Maximum Mutual Information Estimation of Parameters, 1990.
 * A row of z that is not finite has a loss that is not finite, whatever its label.
 *
 * While training, and only then, it may ask for less certainty:
 *
 *     loss = -sum_j t[j] ln p[j] - confidence H,     H = -sum_j p[j] ln p[j]
 *     t = (1 - smoothing) onehot(label) + smoothing / classes
 *
 * Szegedy et al., Rethinking the Inception Architecture for Computer Vision, 2015,
 * arXiv:1512.00567, section 7; Pereyra et al., Regularizing Neural Networks by
 * Penalizing Confident Output Distributions, 2017, arXiv:1701.06548, section 3.
 * Class weights (class_weights.c) multiply t, also only while training. */

#include "model/loss/cross_entropy.h"

#include "kernels/vector/elementary.h"
#include "kernels/vector/exp_negative.h"
#include "model/loss/loss.h"

#include <assert.h>
#include <math.h>

static const tally_option options[] = {
    TALLY_OPTION(REAL, cross_entropy, smoothing, "0", "[0, 1)",
                 "label smoothing: share of the target spread evenly over "
                 "all classes in training"),
    TALLY_OPTION(REAL, cross_entropy, confidence, "0", "[0, inf)",
                 "confidence penalty: weight of the output's entropy in training"),
    TALLY_END,
};

/* e[j] <- exp(z[j] - m) unless e is NULL; returns their sum, taken in order.  e may be
 * z.  NAN when some z is not finite: z - z is 0 else, and NAN then. */
static double exponentials(const tally_real *z, size_t classes, tally_real m,
                           tally_real *e)
{
    double sum = 0;

    for (size_t j = 0; j < classes; j += TALLY_LANES) {
        tally_lanes v = tally_lanes_load(z + j, classes - j);
        tally_lanes power = tally_lanes_exp(v - m) + (v - v);

        for (size_t k = 0; k < TALLY_LANES && j + k < classes; k++)
            sum += (double)power[k];
        if (e) tally_lanes_store(power, e + j, classes - j);
    }
    return sum;
}

/* From this many classes on, as in a vocabulary, sums and maxima are taken in lanes. */
enum { MANY_CLASSES = 256, SUMS = 16 };

_Static_assert(SUMS % TALLY_LANES == 0, "the partial sums are whole registers");

/* tally_loss_choice of many classes. */
static size_t choose_of_many(const tally_real *z, size_t classes)
{
    enum { BLOCK = 256 };

    size_t best = 0;

    for (size_t first = 0; first < classes; first += BLOCK) {
        const size_t end = first + BLOCK < classes ? first + BLOCK : classes;
        tally_lanes_mask larger = {0};

        for (size_t j = first; j < end; j += TALLY_LANES)
            larger |= tally_lanes_load(z + j, end - j) > z[best];
        if (!tally_lanes_bits(larger)) continue;
        for (size_t j = first; j < end; j++)
            if (z[j] > z[best]) best = j;
    }
    return best;
}

/* e <- exp(z - m) for `runs` times SUMS classes, which it adds to the partial sums. */
INLINE void add_exponentials(const tally_real *z, size_t runs, tally_real m,
                             tally_real *e, double partial[SUMS])
{
    const size_t n = runs > 1 ? TALLY_CHAINS : 1;

    for (size_t j = 0; j < runs * SUMS; j += n * TALLY_LANES) {
        tally_lanes x[TALLY_CHAINS];

        UNROLLED
        for (size_t k = 0; k < n; k++)
            x[k] = load(z + j + k * TALLY_LANES) - m;
        tally_lanes_exp_negative_each(false, n, x);
        UNROLLED
        for (size_t k = 0; k < n; k++) {
            const tally_lanes v = load(z + j + k * TALLY_LANES);

            store(x[k] + (v - v), e + j + k * TALLY_LANES);
        }
    }
    for (size_t j = 0; j < runs * SUMS; j += SUMS)
        for (size_t k = 0; k < SUMS; k++)
            partial[k] += (double)e[j + k];
}

/* `exponentials` of many classes: SUMS partial sums whatever the instruction set. */
static double exponentials_of_many(const tally_real *z, size_t classes, tally_real m,
                                   tally_real *e)
{
    enum { AT_ONCE = TALLY_CHAINS * SUMS };

    double partial[SUMS] = {0}, sum = 0;
    tally_real powers[AT_ONCE];
    size_t j = 0;

    for (; j + AT_ONCE <= classes; j += AT_ONCE)
        add_exponentials(z + j, TALLY_CHAINS, m, e ? e + j : powers, partial);
    for (; j + SUMS <= classes; j += SUMS)
        add_exponentials(z + j, 1, m, e ? e + j : powers, partial);
    for (size_t k = 0; k < SUMS; k++)
        sum += partial[k];
    return sum + exponentials(z + j, classes - j, m, e ? e + j : NULL);
}

/* dz <- weight times the slope of a row's loss while training, which it returns.  dz may
 * be z. */
static double soften(const cross_entropy *o, const tally_real *z, size_t right,
                     size_t classes, tally_real m, double weight, tally_real *dz)
{
    const double share = o->smoothing / (double)classes;
    double sum = 0, hot = 0, all = 0, at_right = (double)z[right] - (double)m;

    for (size_t j = 0; j < classes; j += TALLY_LANES) {
        tally_lanes away = tally_lanes_load(z + j, classes - j) - m;
        tally_lanes power = tally_lanes_exp(away) + (away - away);

        for (size_t k = 0; k < TALLY_LANES && j + k < classes; k++) {
            sum += (double)power[k];
            hot += (double)power[k] * (double)away[k];
            all += (double)away[k];
        }
    }
    double entropy = tally_math_log(sum) - hot / sum;
    tally_real factor = (tally_real)(weight / sum), even = (tally_real)(weight * share);
    tally_real worth = (tally_real)o->confidence,
               from = (tally_real)(1 + o->confidence * (entropy - tally_math_log(sum)));

    for (size_t j = 0; j < classes; j += TALLY_LANES) {
        tally_lanes away = tally_lanes_load(z + j, classes - j) - m;
        tally_lanes p = tally_lanes_exp(away) * factor;

        tally_lanes_store(p * (from + worth * away) - even, dz + j, classes - j);
    }
    dz[right] -= (tally_real)(weight * (1 - o->smoothing));
    return tally_math_log(sum) - (1 - o->smoothing) * at_right - share * all -
           o->confidence * entropy;
}

/* The same with class weights. */
static double weigh(const cross_entropy *o, const tally_real *z, size_t right,
                    size_t classes, tally_real m, double weight, tally_real *dz)
{
    const double *w = o->weights->of_class, share = o->smoothing / (double)classes;
    const double log_sum =
        (double)m + tally_math_log(exponentials(z, classes, m, NULL));
    const double hot = (1 - o->smoothing) * w[right];
    double mass = hot, entropy = 0, loss = -hot * ((double)z[right] - log_sum);

    for (size_t j = 0; j < classes; j++) {
        double log_p = (double)z[j] - log_sum;

        mass += share * w[j];
        loss -= share * w[j] * log_p;
        entropy -= tally_math_exp(log_p) * log_p;
    }
    for (size_t j = 0; j < classes; j++) {
        double log_p = (double)z[j] - log_sum;
        double t = share * w[j] + (j == right ? hot : 0);

        dz[j] = (tally_real)(weight * (tally_math_exp(log_p) *
                                           (mass + o->confidence * (log_p + entropy)) -
                                       t));
    }
    return loss - o->confidence * entropy;
}

static void score(const tally_loss *l, const tally_real *z, const int32_t *label,
                  size_t batch, size_t classes, double weight, tally_real *dz,
                  tally_score *total)
{
    const cross_entropy *o = l->options;
    const bool many = classes >= MANY_CLASSES;
    bool softens = dz && (o->smoothing > 0 || o->confidence > 0 || o->weights);

    total->count += batch;
    for (size_t i = 0; i < batch; i++, z += classes) {
        assert(label[i] >= 0 && (size_t)label[i] < classes);
        size_t right = (size_t)label[i],
               choice = (many ? choose_of_many : tally_loss_choice)(z, classes);
        double m = (double)z[choice], at_right = (double)z[right];

        if (softens) {
            double loss = (o->weights ? weigh : soften)(o, z, right, classes, z[choice],
                                                        weight, dz);

            total->loss_sum += loss;
            total->correct += choice == right && isfinite(loss);
            dz += classes;
            continue;
        }
        double sum =
            (many ? exponentials_of_many : exponentials)(z, classes, z[choice], dz);

        total->loss_sum += tally_math_log(sum) - (at_right - m);
        total->correct += choice == right && isfinite(sum);
        if (!dz) continue;
        tally_real factor = (tally_real)(weight / sum);

        for (size_t j = 0; j < classes; j++)
            dz[j] *= factor;
        dz[right] -= (tally_real)weight;
        dz += classes;
    }
}

/* Minus the entropy of exp(away) / sum. */
static tally_node *find_certainty(tally_graph *g, tally_node *power, tally_node *sum,
                                  tally_node *away)
{
    tally_node *hot = tally_sum_over(g, tally_mul(g, power, away), TALLY_LAST);

    return tally_sub(g, tally_div(g, hot, sum), tally_log(g, sum));
}

static tally_node *define(const tally_loss *l, tally_graph *g, tally_node *z,
                          tally_node *target)
{
    const cross_entropy *o = l->options;
    bool trains = tally_graph_mode(g) != TALLY_EVALUATES, weighs = trains && o->weights;
    tally_node *away = tally_sub(g, z, tally_top(g, z, 1));
    tally_node *power = tally_exp(g, away);
    tally_node *sum = tally_sum_over(g, power, TALLY_LAST);

    if (trains && o->smoothing > 0)
        target = tally_plus(g, tally_times(g, target, 1 - o->smoothing),
                            o->smoothing / (double)z->shape.size[z->shape.count - 1]);
    if (weighs) target = tally_class_weights_apply(g, o->weights, target);
    tally_node *right = tally_sum_over(g, tally_mul(g, target, away), TALLY_LAST);
    tally_node *log_sum = tally_log(g, sum);

    if (weighs) log_sum = tally_mul(g, log_sum, tally_sum_over(g, target, TALLY_LAST));
    tally_node *loss = tally_sub(g, log_sum, right);
    if (!trains || o->confidence <= 0) return loss;
    return tally_add(
        g, loss, tally_times(g, find_certainty(g, power, sum, away), o->confidence));
}

const tally_loss_ops tally_loss_cross_entropy = {
    .about = {.name = "cross_entropy",
              .brief = "softmax cross-entropy",
              .paper = "Bridle 1990",
              .options = options,
              .options_size = sizeof(cross_entropy),
              .brings = "provides log_likelihood weighted_classes"},
    .score = score,
    .define = define,
};
