#include "optim/optimizer/one_weight.h"
#include "support/expect.h"

/* The optimizers listed in the header of src/optim/optimizer/moments.c, made from
 * options. */
Test(moments, options_reproduce_the_named_optimizers)
{
    static const char *const twins[][2] = {
        {"adam",              "moments"                                      },
        {"adamw",             "moments:decay=0.01"                           },
        {"amsgrad",           "moments:greatest=true"                        },
        {"rmsprop",           "moments:beta1=0,beta2=0.99,corrected=false"   },
        {"adagrad",           "moments:beta1=0,square=sum,epsilon=1e-10"     },
        {"momentum:beta=0.9", "moments:mean=sum,power=0,epsilon=1e-30"       },
        {"momentum:form=ema", "moments:corrected=false,power=0,epsilon=1e-30"},
        {"sgd:l2=0.5",        "moments:beta1=0,power=0,epsilon=1e-30,l2=0.5" },
    };

    for (size_t k = 0; k < sizeof twins / sizeof *twins; k++) {
        one_weight named, made;

        one_weight_open(&named, twins[k][0], 1);
        one_weight_open(&made, twins[k][1], 1);
        for (int t = 1; t <= 10; t++) {
            double rate = 0.01 / t, g = t % 4 - 1.2;
            double w = one_weight_step(&named, rate, g);

            cr_assert(epsilon_eq(dbl, one_weight_step(&made, rate, g), w, 1e-5), "%s",
                      twins[k][1]);
        }
        one_weight_close(&named);
        one_weight_close(&made);
    }
}

/* The first step of padam: m^ = g, u^ = g^2, so |step| = rate |g|^(1 - 2 power). */
Test(moments, another_power_takes_part_of_the_size_away)
{
    one_weight x;

    one_weight_open(&x, "moments:greatest=true,power=0.25", 1);
    cr_assert(epsilon_eq(dbl, one_weight_step(&x, 0.1, 16), 1 - 0.1 * 4, 1e-6));
    one_weight_close(&x);
}

/* The gradients 1 and -1 give the corrected moments m = 1, -1/3 and v = 1, 1. */
Test(moments, nu_mixes_the_first_moment_with_the_gradient)
{
    static const char *const specs[] = {"adam:beta1=0.5,nu=0.75",
                                        "adamw:beta1=0.5,nu=0.75,decay=0"};

    for (size_t i = 0; i < sizeof specs / sizeof *specs; i++) {
        one_weight x;

        one_weight_open(&x, specs[i], 0);
        cr_assert(epsilon_eq(dbl, one_weight_step(&x, 0.1, 1), -0.1, 1e-6));
        cr_assert(epsilon_eq(dbl, one_weight_step(&x, 0.1, -1),
                             -0.1 + 0.1 * (0.75 / 3 + 0.25), 1e-6));
        one_weight_close(&x);
    }
}
