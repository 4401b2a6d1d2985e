/* strategies.c — tiny runs of the four strategies, with validation and own shards.
 *
 *     strategies FOLDER    prints the table of tests/program/strategy-hashes.txt, on two simulated hosts
 *     strategies           under mpirun: shared memory gives the bits of messages
 *
 * --reproducible refuses pdADMM and the server, so this turns the kernels' mode on itself.  The simulator fixes
 * the order of arrival, and what comes from LAPACK or the C library is rounded from double to float. */

#include "base/file.h"
#include "kernels/machine/reproducible.h"
#include "run/usage.h"
#include "support/errand.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <xxhash.h>

#define COMMON                                                                         \
    "data=synthetic:features=12,classes=4,train=232,test=40,noise=1.5 validate=32 "    \
    "model=mlp:hidden=24x24x24 bucket=1 threads=1 seed=3 keep=9 "
#define MIDDLE "checkpoints/step-000000000011"
#define SGD    "global_batch=24 steps=24 checkpoint_every=11 schedule=cosine warmup=2 "
#define OWN    SGD "shards=dirichlet:alpha=2 "
#define VOTE   OWN "strategy=vote rate=0.01 "
#define PDADMM "strategy=pdadmm checkpoint_every=11 trainer.iterations=16 "
#define RECIPE PDADMM "recipe=derived trainer.refresh=3 "
#define SERVER "trainer=server:nap=0.01,in_flight=1 rule=sgd rate=0.05 "
#define ASYNC  OWN SERVER

typedef struct job {
    const char *name, *settings;
    bool is_exact; /* a resume gives the bits of the whole run */
} job;

// clang-format off
static const job jobs[] = {
    {"allreduce", OWN "rule=adamw rate=0.01 clip=norm:max=1", true},
    {"allreduce-ring", SGD "exchange=allreduce:algorithm=ring rate=0.05 accumulate=2", true},
    {"allreduce-hier", SGD "exchange=allreduce:algorithm=hier rate=0.05 shards=labels:k=2 sampling=uniform", true},
    {"allreduce-zero", SGD "zero=true rule=adam rate=0.01 shards=sizes", true},
    {"allreduce-tree", OWN "exchange=allreduce:algorithm=tree rule=nesterov rate=0.05 prox=box:least=-0.2,most=0.2 model.dropout=0.1", true},
    {"allreduce-halving", SGD "exchange=allreduce:algorithm=halving rate=0.05 clip=norm:max=0.5,scope=local penalty=l1", true},
    {"allreduce-bf16", OWN "codec=bf16 rate=0.05 clip=value:max=0.05", true},
    {"topk", OWN "exchange=gather codec=topk:k=0.1 rate=0.05", true},
    {"centered_clip", OWN "exchange=gather aggregate=centered_clip codec=qsgd rate=0.05", true},
    {"powersgd", OWN "strategy=powersgd rate=0.05", true},
    {"vote", VOTE, true},
    {"vote-hier", VOTE "exchange=vote:form=hier,zero=skip,tie=previous", true},
    {"vote-all", VOTE "exchange=vote:form=all,zero=minus,tie=zero", true},
    {"vote-server", VOTE "exchange=vote:form=server,zero=plus,tie=plus rule=signsgd accumulate=2", true},
    {"vote-lion", VOTE "rule=signum:beta=0.8,beta2=0.95", true},
    {"pdadmm", RECIPE, true},
    {"pdadmm-teams", RECIPE "trainer.groups=2", true},
    {"pdadmm-changes", RECIPE "trainer.quantize=change trainer.bits=4 trainer.groups=2", true},
    {"pdadmm-stages", RECIPE "trainer.quantize=change trainer.grow=2x3 trainer.iterations=5", true},
    {"pdadmm-grid", PDADMM "trainer.quantize=pq trainer.grow=2x3 trainer.iterations=5 trainer.groups=2", true},
    {"pdadmm-released", PDADMM "trainer.variant=released trainer.grow=none trainer.nu=1e-6 trainer.rho=1e-6 trainer.groups=3", true},
    {"pdadmm-doubling", PDADMM "trainer.step=double trainer.quantize=p trainer.grow=none trainer.groups=3", true},
    {"pdadmm-few-rows", PDADMM "data.features=48 data.train=72 trainer.mu=1 trainer.grow=none trainer.groups=4", true},
    {"pdadmm-squared", PDADMM "loss=squared trainer.grow=none", true},
    {"bsp", ASYNC "trainer.servers=all consistency=bsp rule=adam rate=0.01 codec=sign", true},
    {"async", ASYNC "trainer.damp=inverse trainer.compensate=adaptive trainer.servers=2 rule=adam rate=0.01"},
    {"async-prox", ASYNC "prox=box:least=-0.2,most=0.2 clip=norm:max=0.5 trainer.damp=polynomial"},
    {"async-delayed", ASYNC "trainer.compensate=constant trainer.in_flight=3 trainer.lambda=2 rule=momentum"},
    {"ssp", ASYNC "consistency=ssp:bound=1 trainer.in_flight=2 trainer.damp=hinge trainer.after=1 codec=topk:k=0.2"},
    {"lookahead", ASYNC "consistency=lookahead:pushes=7,horizon=100 rule=momentum codec=qsgd:norm=inf"},
    {"local_sgd", SGD SERVER "consistency=local_sgd:every=2 rule=adam rate=0.01"},
    {"local_sgd-sharded", SGD SERVER "consistency=local_sgd:every=2 trainer.servers=2"},
    {"downpour", ASYNC "consistency=downpour:push=2,pull=4"},
    {"easgd", ASYNC "consistency=easgd:every=2"},
    {"backup", SGD SERVER "consistency=backup:need=2"},
    {"buffered", ASYNC "consistency=buffered aggregate=median"},
    /* More than one block of rows, of weights, or of a checkpoint's file. */
    {"allreduce-wide", SGD "model.hidden=520x520 bucket=256 steps=12 rule=sgd rate=0.05", true},
    {"vote-wide", VOTE "model.hidden=100x100 bucket=1024 steps=12", true},
    {"pdadmm-wide", PDADMM "model.hidden=212x212 data.train=72 trainer.grow=none trainer.iterations=12", true},
    {"pdadmm-long", RECIPE "data.train=832 trainer.quantize=change trainer.iterations=12", true},
    {"async-wide", ASYNC "model.hidden=100x100 steps=14"},
};

/* Settings with shared memory, and with messages. */
static const char *const pairs[][2] = {
    {OWN "rule=adam rate=0.01", OWN "rule=adam rate=0.01 exchange=ordered"},
    {OWN "clip=norm:max=1 rate=0.05", OWN "clip=norm:max=1 rate=0.05 exchange=ordered"},
    {OWN "trainer=server consistency=bsp", OWN "trainer=server:near=messages consistency=bsp"},
    {OWN "trainer=server:servers=all consistency=bsp", OWN "trainer=server:servers=all,near=messages consistency=bsp"},
    {OWN "trainer=server:servers=2", OWN "trainer=server:servers=2,near=messages"},
};

// clang-format on

typedef struct trial {
    const char *settings, *out, *resume;
    /* The results of rank 0. */
    uint64_t hash;
    char figures[256];
} trial;

static void describe(trial *t, const tally_run *r)
{
    const comm_bytes *bytes = &run_usage_of(r)->bytes;
    const tally_result *result = &r->result;
    const tally_tale *server = result->tale;

    t->hash = XXH3_64bits(r->w, r->f->layout.length * sizeof *r->w);
    snprintf(t->figures, sizeof t->figures,
             "%7" PRIu64 " %8.5f %8.5f %8" PRIu64 " %8" PRIu64 " %6" PRIu64 " %9.0f",
             result->samples, result->train_loss, result->validate_loss,
             bytes->sent[COMM_GRADIENTS], bytes->away[COMM_GRADIENTS],
             server ? server->pushes : 0, server ? server->staleness_sum : 0);
}

static tally_status train(tally_comm *c, void *context)
{
    trial *t = context;
    tally_run r = {.resume = t->resume};
    tally_status status = errand_set(&r, COMMON);

    if (!status) status = errand_set(&r, t->settings);
    if (!status && t->out) status = tally_run_set(&r, "out", t->out);
    if (!status) status = tally_run_open(&r, c);
    if (!status) status = tally_run_train(&r);
    if (!status && c->rank == 0) describe(t, &r);
    tally_run_close(&r);
    return status;
}

/* Appends a hash of the weights and figures after a resume from the middle of `whole`. */
static tally_status print_resumed(const trial *whole, const char *comm,
                                  const char *name, uint64_t *weights)
{
    char out[TALLY_PATH_MOST], middle[TALLY_PATH_MOST];
    trial t = {whole->settings, out, middle};

    TALLY_TRY(tally_path(out, "%s-%s", whole->out, name));
    TALLY_TRY(tally_path(middle, "%s/" MIDDLE, whole->out));
    TALLY_TRY(tally_launch(comm, train, &t));
    printf(" %08" PRIx32,
           (uint32_t)XXH3_64bits_withSeed(t.figures, strlen(t.figures), t.hash));
    *weights = t.hash;
    return TALLY_OK;
}

static tally_status print_row(const job *j, const char *folder)
{
    static const char four[] = "sim:ranks=4,node=2,speeds=1x1.37x0.41x0.83",
                      three[] = "sim:ranks=3,node=2,speeds=1x1.37x0.41";
    char out[TALLY_PATH_MOST], lost[TALLY_PATH_MOST];
    trial whole = {j->settings, out};
    uint64_t weights = 0;

    TALLY_TRY(tally_path(out, "%s/%s", folder, j->name));
    TALLY_TRY(tally_path(lost, "%s/" MIDDLE "/rank-00001.safetensors", out));
    TALLY_TRY(tally_launch(four, train, &whole));
    printf("%-17s %016" PRIx64 " %s", j->name, whole.hash, whole.figures);
    TALLY_TRY(print_resumed(&whole, four, "same", &weights));
    if (j->is_exact && weights != whole.hash)
        return TALLY_FAIL(MISMATCH, "a resume changes the weights");
    TALLY_TRY(print_resumed(&whole, three, "fewer", &weights));
    if (remove(lost) == 0) TALLY_TRY(print_resumed(&whole, four, "lost", &weights));
    putchar('\n');
    return TALLY_OK;
}

static int print_table(const char *folder)
{
    int failures = 0;

    if (!tally_reproducible_is_supported()) {
        fputs("SKIPPED: needs AVX2 or NEON, and float weights\n", stderr);
        return 77;
    }
    puts(
        "job               weights          samples    train validate    bytes   remote pushes "
        "staleness resumed  3-ranks  file-lost");
    tally_reproducible_begin();
    for (const job *j = jobs; j < jobs + sizeof jobs / sizeof *jobs; j++) {
        if (print_row(j, folder) == TALLY_OK) continue;
        fprintf(stderr, "FAIL: %s: %s\n", j->name, tally_error_sentence());
        failures++;
    }
    tally_reproducible_end();
    return failures > 0;
}

static tally_status compare_pairs(tally_comm *c, void *context)
{
    (void)context;
    for (size_t i = 0; i < sizeof pairs / sizeof *pairs; i++) {
        trial shared = {pairs[i][0]}, sent = {pairs[i][1]};

        TALLY_TRY(train(c, &shared));
        TALLY_TRY(train(c, &sent));
        if (shared.hash != sent.hash)
            return TALLY_FAIL(MISMATCH, "other weights than with %s", sent.settings);
    }
    return TALLY_OK;
}

int main(int count, char **words)
{
    if (count > 1) return print_table(words[1]);
    const tally_status status = tally_launch("mpi", compare_pairs, NULL);

    if (status) fprintf(stderr, "FAIL: %s\n", tally_error_sentence());
    return (int)status;
}
