/* info.c — `tally info`: what there is to choose from, read from the tables.
 *
 *     tally info                  the machine and every family
 *     tally info FAMILY           its members
 *     tally info FAMILY MEMBER    options and state of one
 *     tally info model SPEC --data SPEC    and its layers on this data
 *     tally info train            the options of a run
 *     tally info machine          version, precision, MPI, products, processors
 *     tally info compatibility    which options can be combined
 *     tally info --markdown [FAMILY]    a page of docs/reference/components */

#include "tally/tally.h"

#include "base/aliases.h"
#include "kernels/gemm/gemm.h"
#include "kernels/gemm/packed/packed.h"
#include "kernels/machine/isa.h"
#include "kernels/machine/topology.h"
#include "model/precision/precision.h"
#include "plan/request/settings.h"
#include "plan/store/preset.h"
#include "tools/console/arguments.h"
#include "tools/console/command.h"
#include "tools/console/layers.h"
#include "tools/console/markdown.h"
#include "tools/console/plugin/flag.h"
#include "tools/console/words.h"
#include "tools/reference/compatibility.h"

#include <stdio.h>
#include <string.h>

static void print_machine(void)
{
    char line[256];

    printf("tally      %s, %s precision\n", TALLY_VERSION,
           sizeof(tally_real) == 8 ? "double" : "single");
    printf("MPI        %s\n", TALLY_BUILT_MPI);
    tally_gemm_describe(line, sizeof line);
    printf("matmul     %s\n", line);
    printf("precision  auto is %s; %s if pretrained; int16 runs on the %s kernel\n",
           tally_precision_fastest(tally_precision_never_slower())->about.name,
           tally_precision_fastest(tally_precision_faster())->about.name,
           tally_packed_name(tally_packed_int16(0)));
    tally_topology_describe(line, sizeof line);
    printf("machine    %s\n", line);
    printf("SIMD       %s", tally_isa_name(tally_isa_used()));
    if (tally_isa_used() < tally_isa_best())
        printf(" (limited by TALLY_ISA; the CPU has %s)",
               tally_isa_name(tally_isa_best()));
    putchar('\n');
}

static void print_families(void)
{
    const tally_about *about;

    for (const tally_family *const *f = tally_families; *f; f++) {
        printf("\n%-11s %s\n           ", tally_family_label(*f), (*f)->brief);
        for (size_t i = 0; (about = tally_family_at(*f, i)); i++)
            printf(" %s", tally_member_label(*f, about->name));
        fputc('\n', stdout);
    }
    puts(
        "\ntally info FAMILY describes a family's members, tally info FAMILY NAME lists the\n"
        "options of one, and tally info train lists the options of a run.");
}

static void print_family(const tally_family *family)
{
    const tally_about *about;
    char flag[TALLY_LABEL_MOST];

    printf("%s: %s  %s\n\n", tally_family_label(family), family->brief,
           cli_words_flag(family, flag));
    for (size_t i = 0; (about = tally_family_at(family, i)); i++)
        printf("  %-14s %s\n", tally_member_label(family, about->name), about->brief);
}

/* Columns as wide as their widest entry. */
static void print_options(const tally_about *about)
{
    char range[256], label[TALLY_LABEL_MOST];
    bool flags = about == &tally_config_about;
    size_t name = 0, initial = 4, limits = 0;

    for (const tally_option *o = about->options; o->name; o++) {
        cli_words_range(o, range, sizeof range);
        size_t length = strlen(flags ? tally_flag_label(o->name, label) : o->name);
        if (length > name) name = length;
        if (o->initial && strlen(o->initial) > initial) initial = strlen(o->initial);
        if (strlen(range) > limits) limits = strlen(range);
    }
    for (const tally_option *o = about->options; o->name; o++) {
        cli_words_range(o, range, sizeof range);
        printf("  %-*s  %-13s  %-*s  %-*s  %s\n", (int)name,
               flags ? tally_flag_label(o->name, label) : o->name,
               cli_words_kind(o->kind), (int)initial,
               o->initial ? cli_words_default(o) : "none", (int)limits, range, o->help);
    }
}

static void print_row(const tally_about *about)
{
    preset_value values[PRESET_VALUES_MAX];
    const size_t count = plan_describe_preset(about, values);
    char label[TALLY_LABEL_MOST];

    puts("\nSets");
    for (const preset_value *v = values; v < values + count; v++) {
        printf("  %-11s %s\n", tally_flag_label(v->option, label), v->text);
        if (v->note[0]) printf("  %-11s (%s)\n", "", v->note);
    }
}

static void print_codec(const tally_about *about)
{
    const tally_codec_ops *ops = (const tally_codec_ops *)about;

    printf("\nBytes for n values\n  %s%s\n  %s%s\n", ops->variable ? "at most " : "",
           ops->bytes, cli_describe_bias(ops),
           ops->summable ? "; messages may be summed" : "");
}

static void print_exchange(const tally_about *about)
{
    const char *bytes = ((const tally_exchange_ops *)(const void *)about)->bytes;

    if (!bytes) return;
    puts("\nBytes that a rank sends for d values, with n ranks");
    while (*bytes) {
        size_t length = strcspn(bytes, "\n");

        printf("  %.*s\n", (int)length, bytes);
        bytes += length + (bytes[length] == '\n');
    }
}

static void print_member(const tally_family *family, const tally_about *about)
{
    char defaults[256];

    printf("%s %s: %s\n", tally_family_label(family),
           tally_member_label(family, about->name), about->brief);
    if (about->paper && about->paper[0]) printf("%s\n", about->paper);
    if (family == &tally_strategy_family) print_row(about);
    if (family == &tally_codec_family) print_codec(about);
    if (family == &tally_exchange_family) print_exchange(about);
    if (family == &tally_aggregate_family)
        printf("\nRequires, with n ranks\n  %s\n",
               ((const tally_aggregate_ops *)(const void *)about)->needs);
    if (cli_words_defaults(about, defaults, sizeof defaults))
        printf("\nImplied defaults\n  %s\n", defaults);
    if (plan_note_on_defaults(about)) printf("\n%s\n", plan_note_on_defaults(about));
    if (about->options && about->options->name) {
        puts("\nOptions: name, kind, default, range, meaning");
        print_options(about);
    }
    if (!about->slots || !about->slots->name) return;
    puts("\nState: name, sharing, length");
    for (const tally_slot *s = about->slots; s->name; s++)
        printf("  %-8s  %-22s  %s\n", s->name, cli_words_sharing(s->sharing),
               cli_words_extent(s->extent));
}

/* What the words ask for. */
typedef struct question {
    const char *topic, *name; /* NULL: not said */
    const char *data;         /* of --data */
    bool markdown;
} question;

/* A model on data may have options of its own, "cnn:size=3". */
static tally_status print_model(const question *q)
{
    char name[64];
    const tally_about *about;

    if (!q->topic || strcmp(q->topic, "model") != 0 || !q->name || q->markdown)
        return TALLY_FAIL(OPTION,
                          "--data is for one model: tally info model cnn --data "
                          "mnist1k");
    snprintf(name, sizeof name, "%.*s", (int)strcspn(q->name, ":"), q->name);
    TALLY_TRY(tally_family_find(&tally_model_family, name, &about));
    print_member(&tally_model_family, about);
    TALLY_TRY(cli_layers_print(q->name, q->data));
    return TALLY_OK;
}

static tally_status print_topic(const char *topic, const char *name, bool markdown)
{
    const tally_family *family;
    const tally_about *about;
    bool train = strcmp(topic, "train") == 0;
    bool compatibility = strcmp(topic, "compatibility") == 0;

    if (name && markdown)
        return TALLY_FAIL(OPTION, "tally info --markdown takes a family, not %s %s",
                          topic, name);
    if (name && (train || compatibility || strcmp(topic, "machine") == 0))
        return TALLY_FAIL(OPTION, "tally info %s takes no further word, but got %s",
                          topic, name);
    if (compatibility) return tally_compatibility_print(stdout);
    if (strcmp(topic, "machine") == 0) {
        print_machine();
    } else if (train && markdown) {
        cli_markdown_train(stdout);
    } else if (train) {
        puts(
            "The defaults are those of the library; tally train derives many of them.\n");
        puts("Options of a run: name, kind, default, range, meaning");
        print_options(&tally_config_about);
    } else {
        TALLY_TRY(cli_words_family(topic, &family));
        if (name) TALLY_TRY(tally_family_find(family, name, &about));
        if (markdown)
            cli_markdown_family(stdout, family);
        else if (name)
            print_member(family, about);
        else
            print_family(family);
    }
    return TALLY_OK;
}

static void print_help(void)
{
    puts(
        "tally info                         the machine and every family of components\n"
        "tally info FAMILY                  its members, as in tally info optimizer\n"
        "tally info FAMILY NAME             the options and state of one member\n"
        "tally info model SPEC --data SPEC  a model's layers: shapes, parameters, FLOPs\n"
        "tally info train                   the options of a run\n"
        "tally info machine                 version, precision, MPI, BLAS and CPUs\n"
        "tally info compatibility           which options can be combined\n"
        "tally info ... --plugin FILE       also the components of a plug-in\n"
        "tally info --markdown [FAMILY]     a page of the reference; FAMILY may be train");
}

static tally_status add_word(void *context, const char *word)
{
    question *q = context;

    if (word[0] == '-')
        return TALLY_FAIL(
            OPTION, "tally info has no option %s; it has --markdown and --data", word);
    if (q->name)
        return TALLY_FAIL(OPTION, "tally info takes a family and a member, not %s",
                          word);
    *(q->topic ? &q->name : &q->topic) = word;
    return TALLY_OK;
}

static tally_status run_info(cli_failure *failure, int count, char *const *words)
{
    (void)failure;
    question q = {0};
    bool help = false;
    const cli_flag flags[] = {
        {"data",     .text = &q.data   },
        {"markdown", .set = &q.markdown},
        CLI_PLUGIN_FLAG,
        CLI_LAST_FLAGS(&help),
    };

    TALLY_TRY(cli_arguments_read_own(flags, count, words, add_word, &q));
    if (help) {
        print_help();
    } else if (q.data) {
        return print_model(&q);
    } else if (q.topic) {
        return print_topic(q.topic, q.name, q.markdown);
    } else if (q.markdown) {
        cli_markdown_index(stdout);
    } else {
        print_machine();
        print_families();
    }
    return TALLY_OK;
}

const cli_command cli_info = {
    "info", "list models, optimizers, strategies and their options", run_info};
