/* endings.c — runs that end without an update, by --early-stop, or within a round. */

#include "base/family.h"
#include "run/example.h"
#include "support/errand.h"
#include "support/expect.h"
#include "train/server/session.h"

#include <stdio.h>

#define DATA "data=synthetic:features=6,classes=6,train=240,test=60 batch=4 "

/* The only gradient of the run is not finite. */
Test(endings, a_run_without_an_update_fails_and_so_does_its_resume)
{
    const tally_about *about;

    for (size_t i = 0; (about = tally_family_at(&tally_consistency_family, i)); i++) {
        const char *folder = example_directory();
        bool has_server = strcmp(about->name, "hogwild") != 0;
        const char *comm = has_server ? "sim:ranks=2" : "sim:ranks=1";
        char settings[400];
        errand e = {
            .rows = 8, .settings = settings, .bad_rank = has_server, .bad_step = 1};

        snprintf(settings, sizeof settings,
                 "trainer=server%s consistency=%s rule=%s batch=2 steps=1 out=%s",
                 has_server ? ":computes=false" : "", about->name,
                 strcmp(about->name, "lookahead") == 0 ? "momentum" : "sgd", folder);
        expect_fail(errand_run(&e, comm), DIVERGED, "no update was applied");
        e.resume = folder;
        expect_fail(errand_run(&e, comm), DIVERGED, "no update was applied");
        errand_close(&e);
        example_remove(folder);
    }
}

/* The rate is too high for the validation loss to keep falling. */
Test(endings, asynchronous_trainers_stop_early_with_what_they_saved)
{
    static const char *const methods[] = {"trainer=server",
                                          "trainer=server:servers=2",
                                          "trainer=server:servers=all",
                                          "trainer=server consistency=bsp",
                                          "trainer=server consistency=easgd",
                                          "trainer=server:computes=true",
                                          "trainer=server consistency=local_sgd",
                                          "trainer=hogwild"};

    for (size_t i = 0; i < sizeof methods / sizeof *methods; i++) {
        const char *folder = example_directory();
        char until_then[128];
        session s = {.model = "file:lines=dense out=8;batch_norm;relu;dense",
                     .settings =
                         DATA "rule=sgd rate=0.5 validate=60 early_stop=1 steps=600",
                     .more = methods[i],
                     .ranks = 4,
                     .out = folder};

        expect_ok(session_run(&s));
        cr_assert(lt(u64, s.steps, 600), "%s", methods[i]);
        session saved = s;
        snprintf(until_then, sizeof until_then, "%s steps=%llu", methods[i],
                 (unsigned long long)s.steps);
        saved.more = until_then;
        saved.resumes = true;
        expect_ok(session_run(&saved));
        cr_expect(saved.weights == s.weights && saved.buffers == s.buffers, "%s",
                  methods[i]);
        example_remove(folder);
    }
}

Test(endings, a_federated_run_that_ended_within_a_round_completes_it)
{
    static const char *const methods[] = {
        "mix=federated:every=4", "mix=federated:every=4,method=scaffold outer=adam",
        "mix=federated:every=2,clients=12,method=fednova shards=sizes",
        "mix=federated:every=2,clients=12 shards=sizes exchange=gather codec=topk"};

    for (size_t i = 0; i < sizeof methods / sizeof *methods; i++) {
        const char *folder = example_directory();
        session whole = {.model = "file:lines=dense out=8;batch_norm;relu;dense",
                         .settings = DATA "steps=11",
                         .more = methods[i],
                         .ranks = 3};
        session parts = whole;

        expect_ok(session_run(&whole));
        parts.out = folder;
        for (int k = 0; k < 4; k++) { /* the last has nothing left to do */
            parts.settings = k == 0   ? DATA "steps=5"
                             : k == 1 ? DATA "steps=6"
                                      : whole.settings;
            parts.resumes = k > 0;
            expect_ok(session_run(&parts));
            cr_expect(
                eq(int,
                   parts.weights == whole.weights && parts.buffers == whole.buffers,
                   k >= 2),
                "%s, part %d", methods[i], k);
        }
        example_remove(folder);
    }
}
