/* A net that reads token by token says what it says of the whole text. */

#include "model/kv_cache.h"

#include "kernels/random/random.h"
#include "run/predictions.h"
#include "support/arrays.h"
#include "support/expect.h"
#include "support/memory_source.h"

#include <stdlib.h>

enum { PLACES = 20, TOKENS = 7 };

static void expect_same(const char *model)
{
    const uint64_t row = 0;
    tally_real x[PLACES], *z = calloc(PLACES * TOKENS, sizeof *z), one[TOKENS];
    int32_t label[PLACES] = {0};
    memory_samples samples = {1, PLACES, TOKENS, x, label, PLACES};
    tally_source source = memory_source(&samples);
    tally_objective f;
    tally_token_reader *r;

    for (size_t i = 0; i < PLACES; i++)
        x[i] = (tally_real)(tally_random(1, TALLY_FOR_TESTS, 0, i) % TOKENS);
    expect_ok(tally_answers_open(&f, "float", model, &source, 1));
    tally_real *w = random_reals(3, f.layout.length);
    expect_ok(tally_answers_ask(
        &f, w, (tally_samples){.rows = &row, .count = 1, .weight = 1}, z, NULL));
    expect_ok(tally_token_reader_open(&r, &f));
    for (size_t i = 0; i < PLACES; i++) {
        expect_ok(tally_token_reader_read(r, w, i, (uint32_t)x[i], one));
        expect_alike(model, one, z + i * TOKENS, TOKENS,
                     sizeof(tally_real) == 4 ? 1e-4 : 1e-10);
    }
    tally_token_reader_close(r);
    tally_objective_close(&f);
    free(w);
    free(z);
}

Test(reader, says_what_the_net_says)
{
    expect_ok(tally_answers_prepare());
    expect_same("transformer:layers=2,heads=2,width=8,block=20");
    expect_same("transformer:layers=2,heads=3,width=12,block=20,positions=rotary");
    expect_same("transformer:layers=1,heads=1,width=6,block=20,tied=false");
}

Test(reader, refuses_nets_that_see_all_places)
{
    tally_real x[2] = {0, 1};
    int32_t label[2] = {0, 1};
    memory_samples samples = {1, 2, 2, x, label, 2};
    tally_source source = memory_source(&samples);
    tally_objective f;
    tally_token_reader *r;

    expect_ok(
        tally_net_open(&f, "file:lines=dense out=4", "cross_entropy", &source, 1));
    expect_fail(tally_token_reader_open(&r, &f), UNSUPPORTED,
                "layer dense1 sees all places");
    tally_objective_close(&f);
}
