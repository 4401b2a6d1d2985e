/* quadrature.c — estimates of a gradient that is known. */

#include "support/expect.h"
#include "train/research/task/rl/trial.h"

#include <math.h>
#include <stdio.h>

enum { MOMENTS = 2, WEIGHTS = 3 };

/* What a = k x + b + e^s n earns in environment regulator, a mean over its moments: by the
 * mean m and the variance v of x. */
static double earn(const double w[WEIGHTS])
{
    double k = w[0], b = w[1], noise = exp(2 * w[2]), pull = 0.8 + k / 4;
    double m = 1, v = 0, sum = 0;

    for (int t = 0; t < MOMENTS; t++) {
        double force = k * m + b, square = force * force + k * k * v + noise;

        m = pull * m + 0.2 + b / 4;
        v = pull * pull * v + noise / 16;
        sum -= m * m + v + 0.1 * square;
    }
    return sum / MOMENTS;
}

/* g <- the slope of that at w. */
static void differentiate(const double *w, double g[WEIGHTS])
{
    const double h = 1e-5;

    for (int i = 0; i < WEIGHTS; i++) {
        double up[WEIGHTS], down[WEIGHTS];

        memcpy(up, w, sizeof up);
        memcpy(down, w, sizeof down);
        up[i] += h;
        down[i] -= h;
        g[i] = (earn(up) - earn(down)) / (2 * h);
    }
}

/* The distance of an estimate from the truth: w + g after a step of rate 1, less w + g / 2. */
static double error_of(const char *gradient, int seed)
{
    trial half, whole;
    char settings[192];
    double w[WEIGHTS], g[WEIGHTS], known[WEIGHTS], sum = 0;

    for (int rate = 1; rate <= 2; rate++) {
        trial *t = rate == 1 ? &half : &whole;

        snprintf(settings, sizeof settings,
                 "environment=regulator:moments=%d trainer.solver=pg steps=1 seed=%d "
                 "trainer.gradient=%s trainer.rate=%g",
                 MOMENTS, seed, gradient, rate / 2.0);
        t->settings = settings;
        expect_ok(trial_run(t, "self"));
    }
    for (int i = 0; i < WEIGHTS; i++) {
        g[i] = 2 * ((double)whole.w[i] - (double)half.w[i]);
        w[i] = (double)whole.w[i] - g[i];
    }
    differentiate(w, known);
    for (int i = 0; i < WEIGHTS; i++)
        sum += (g[i] - known[i]) * (g[i] - known[i]);
    return sqrt(sum);
}

Test(quadrature, halves_the_error_of_a_mean_over_the_same_episodes)
{
    double mean = 0, integral = 0;

    for (int seed = 1; seed <= 10; seed++) {
        mean += error_of("monte_carlo", seed);
        integral += error_of("quadrature", seed);
    }
    cr_assert(integral < mean / 2, "%g, %g", integral / 10, mean / 10);
    cr_assert(mean / 10 < 0.4);
}
