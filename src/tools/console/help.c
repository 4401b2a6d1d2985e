/* help.c — `tally help` and `tally train --help`, from the tables.
 *
 * Only the grouping is written by hand; a test sees to it that every option is in one
 * group. */

#include "tools/console/help.h"

#include "base/option.h"
#include "plan/request/settings.h"
#include "tools/console/data_defaults.h"
#include "tools/console/words.h"

#include <stdio.h>
#include <string.h>

enum { COLUMN = 30, WIDTH = 100, NAMES_MOST = 24 };

/* clang-format off */
static const struct {
    const char *title;
    const char *names[NAMES_MOST];
} groups[] = {
    {"Data and model",
     {"task", "data", "validate", "shards", "augment", "model", "adapter", "freeze",
      "base_hash", "loss", "class_weights", "compute", "recompute", "batch_norm",
      "start", "seed", "reproducible"}},
    {"Optimization",
     {"recipe", "rule", "rate", "rate_scaling", "rate_reference", "schedule", "warmup", "clip",
      "penalty", "prox", "batch", "global_batch", "accumulate", "batch_schedule", "sampling", "epochs",
      "steps", "early_stop"}},
    {"Distributed training",
     {"trainer", "exchange", "codec", "aggregate", "bucket", "zero", "mix", "outer", "groups",
      "pipeline", "pipeline_compression", "balance", "batch_shares", "pipeline_shares",
      "consistency", "comm", "ranks", "threads"}},
    {"Fault tolerance",
     {"guard", "patience", "timeout", "census", "replica_every", "resync"}},
    {"Checkpoints and logs",
     {"out", "checkpoint_every", "keep", "log_every", "validate_every", "trace", "trace_spans"}},
    {"Research methods",
     {"estimator", "probe", "adversary", "attack", "game", "environment"}},
};

static const char *const common[] = {
    "data", "model", "adapter", "start", "rule", "rate", "batch", "epochs", "steps", "seed",
    "codec", "comm", "threads", "out", NULL};

static const char main_strategies[] =
    "\nStrategies (`tally info strategy` lists all)\n"
    "  allreduce   synchronous data parallelism: the ranks average their gradients in every step\n"
    "  vote        signSGD with majority vote: the ranks exchange 1 bit per parameter\n"
    "  async       parameter server: workers push and pull without waiting for each other\n"
    "  pdadmm      layer-parallel ADMM: the ranks divide the layers, and quantize between hosts\n"
    "  auto        measures the links and a few steps, and chooses the method that ends soonest\n";

/* Flags that are no option of their own, each shown after one. */
static const struct {
    const char *after, *flag, *value, *help;
    bool is_rare; /* only --help-all shows it */
} extras[] = {
    {"data", "data.KEY", "VALUE", "a data option, as in --data.length 256; see `tally info data`"},
    {"data", "label", "COLUMN", "the column of a table with the class to predict; with --edges PATH, its rows are the nodes of a graph"},
    {"data", "target", "COLUMN", "the column of a table with the number to predict"},
    {"data", "test-data", "PATH", "test data: a table, a text or a folder of images", true},
    {"data", "validation-data", "PATH", "validation data: a table, examples or a folder of images", true},
    {"rate", "weight-decay", "X", "an L2 term as in PyTorch; decoupled for adamw; not on biases", true},
};

/* clang-format on */

const char *cli_help_group(size_t i, const char *const **names)
{
    if (i >= sizeof groups / sizeof *groups) return NULL;
    *names = groups[i].names;
    return groups[i].title;
}

/* Prints the right column, of which the first line starts at `column`.  A word that is too long
 * for a line stays whole. */
static void print_wrapped(FILE *to, const char *text, int column)
{
    for (const char *space = ""; *text; space = " ") {
        const int length = (int)strcspn(text, " ");

        if (column > COLUMN && column + 1 + length > WIDTH)
            column = fprintf(to, "\n%*s%.*s", COLUMN, "", length, text) - 1;
        else
            column += fprintf(to, "%s%.*s", space, length, text);
        text += length;
        text += strspn(text, " ");
    }
    fputc('\n', to);
}

/* "  --checkpoint-every N         steps between ... (0)" */
static void line(FILE *to, const char *name, const char *value, const char *help,
                 const char *initial)
{
    char flag[96], text[1024];

    snprintf(flag, sizeof flag, "--%s%s%s", name, value ? " " : "", value ? value : "");
    for (char *p = flag; *p; p++)
        if (*p == '_') *p = '-';
    if (initial && *initial) {
        snprintf(text, sizeof text, "%s (%s)", help, initial);
        help = text;
    }
    print_wrapped(to, help, fprintf(to, "  %-*s  ", COLUMN - 4, flag));
}

void cli_help_flags(FILE *to, const cli_flag *flags)
{
    char label[TALLY_LABEL_MOST];

    for (const cli_flag *f = flags; f->name; f++)
        line(to, f->unaliased ? f->name : tally_flag_label(f->name, label), f->value,
             f->help, NULL);
}

/* Most options with a text value name a component. */
static const char *text_value_word(const char *option)
{
    static const char *const words[][2] = {
        {"trace",           "FILE"     },
        {"data",            "PATH|NAME"},
        {"out",             "DIR"      },
        {"start",           "DIR"      },
        {"validate",        "SIZE"     },
        {"freeze",          "PATTERN"  },
        {"base_hash",       "HASH"     },
        {"class_weights",   "LIST"     },
        {"batch_shares",    "LIST"     },
        {"pipeline_shares", "LIST"     },
    };

    for (size_t i = 0; i < sizeof words / sizeof *words; i++)
        if (strcmp(option, words[i][0]) == 0) return words[i][1];
    return "NAME";
}

static const char *value_word(const tally_option *o)
{
    /* A flag alone means true. */
    static const char *const words[] = {[TALLY_REAL] = "X",
                                        [TALLY_COUNT] = "N",
                                        [TALLY_FLAG] = NULL,
                                        [TALLY_SIZES] = "NxN"};

    if (o->kind == TALLY_CHOICE) return o->range;
    return o->kind == TALLY_TEXT ? text_value_word(o->name) : words[o->kind];
}

static void option_line(FILE *to, const char *name, bool all)
{
    const tally_option *o = tally_options_find(&tally_config_about, name);
    char label[TALLY_LABEL_MOST], help[256];
    size_t used = (size_t)snprintf(help, sizeof help, "%s", o->help);

    tally_flag_label(name, label);
    if (all && !tally_alias_matches(name, label, strlen(label)) && used < sizeof help)
        snprintf(help + used, sizeof help - used, "; also --%s", name);
    for (char *p = help + strlen(o->help); *p; p++)
        if (*p == '_') *p = '-';
    if (strcmp(name, "out") == 0) {
        used = strlen(help);
        snprintf(help + used, sizeof help - used, all ? " and -o" : "; also -o");
    }
    line(to, label, value_word(o), help,
         cli_data_defaults_has(name) ? "derived" : cli_words_default(o));
    for (size_t i = 0; i < sizeof extras / sizeof *extras; i++)
        if (strcmp(extras[i].after, name) == 0 && (all || !extras[i].is_rare))
            line(to, extras[i].flag, extras[i].value, extras[i].help, NULL);
}

void cli_help_options(FILE *to, const tally_option *options)
{
    for (const tally_option *o = options; o->name; o++)
        line(to, o->name, o->kind == TALLY_TEXT ? "TEXT" : value_word(o), o->help,
             o->initial);
}

static void strategy_line(FILE *to)
{
    line(to, "strategy", "NAME", "how the ranks train together; see Strategies",
         "allreduce");
}

static void print_all(FILE *to)
{
    const char *const *names, *title;

    for (size_t i = 0; (title = cli_help_group(i, &names)); i++) {
        fprintf(to, "\n%s\n", title);
        if (strcmp(*names, "trainer") == 0) strategy_line(to);
        for (; *names; names++)
            option_line(to, *names, true);
    }
}

static void print_common(FILE *to)
{
    fputs("\nCommon options\n", to);
    for (const char *const *name = common; *name; name++) {
        if (strcmp(*name, "codec") == 0) strategy_line(to);
        option_line(to, *name, false);
    }
}

void cli_help_train(FILE *to, const cli_flag *flags, bool all)
{
    fputs(
        "tally train [FILE.ini] [--option value | --option=value] ...\n\n"
        "A NAME may have options, NAME:KEY=VALUE,KEY=VALUE; --optimizer.beta2 0.99 sets one.\n"
        "`tally info optimizer` lists the names, `tally info optimizer adam` the options of\n"
        "one, and likewise for the other flags.  FILE.ini holds lines `option = value`;\n"
        "the command line overrides it.  Defaults are in parentheses.  Derived ones depend on the\n"
        "data, the model, the strategy and the ranks; --dry-run shows their values.\n",
        to);
    (all ? print_all : print_common)(to);
    fputs(main_strategies, to);
    if (all) cli_data_defaults_print(to);
    fputs("\nRunning\n", to);
    cli_help_flags(to, flags);
    fputs(
        "\nExamples\n"
        "  tally train --data digits --epochs 5\n"
        "  tally train --data table.csv --label species --optimizer adamw --output runs/a\n"
        "  tally train --resume runs/a --epochs 20\n"
        "  tally train --resume runs/a/best --lr 1e-4 --output runs/b\n"
        "  tally train --model SmolLM2-135M-Instruct/ --adapter lora --data chats.jsonl\n"
        "  tally launch -n 4 train --data photos/ --model resnet --compression topk:k=0.01\n"
        "  tally launch -n 4 train --data digits --strategy vote\n"
        "  mpirun -n 8 --hostfile hosts tally train run.ini --strategy async\n"
        "  tally train --data digits --strategy pdadmm --comm sim:ranks=3\n",
        to);
}
