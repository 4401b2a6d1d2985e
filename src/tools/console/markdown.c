/* markdown.c — reference pages from the tables: docs/reference/components/.
 *
 * The pages are kept in the repository, for readers on the web;
 * tests/docs/renew-reference writes them, and a test compares them with the tables. */

#include "tools/console/markdown.h"

#include "tally/aggregate.h"
#include "tally/codec.h"
#include "tally/run.h"

#include "base/aliases.h"
#include "run/config/precedence.h"
#include "run/plan/preset.h"
#include "tools/console/words.h"

#include <string.h>

static const char generated[] =
    "<!-- Made by tests/docs/renew-reference from the tables in the source. -->\n\n";

void cli_markdown_index(FILE *to)
{
    fputs(generated, to);
    fputs("# Reference\n\n| family | flag | description |\n|---|---|---|\n", to);
    for (const tally_family *const *f = tally_families; *f; f++) {
        char flag[TALLY_LABEL_MOST];

        fprintf(to, "| [%s](%s.md) | %s | %s |\n", tally_family_label(*f),
                tally_family_label(*f), cli_words_flag(*f, flag), (*f)->brief);
    }
    fputs("\nThe options of a run: [train](train.md). Which of them can be combined: "
          "[compatibility](compatibility.md).\n",
          to);
}

/* A table of options; `dash` writes names as a person types them. */
static void options(FILE *to, const tally_about *about, bool dash)
{
    char range[256];

    fputs("| option | kind | default | range | meaning |\n|---|---|---|---|---|\n", to);
    for (const tally_option *o = about->options; o->name; o++) {
        cli_words_range(o, range, sizeof range);
        const char *initial = cli_words_default(o);
        char label[TALLY_LABEL_MOST];

        fprintf(to, "| `%s` | %s | %s%s%s | %s | %s |\n",
                dash ? tally_flag_label(o->name, label) : o->name,
                cli_words_kind(o->kind), initial ? "`" : "", initial ? initial : "none",
                initial ? "`" : "", range, o->help);
    }
    fputc('\n', to);
}

static void state(FILE *to, const tally_about *about)
{
    fputs("| state | sharing | length |\n|---|---|---|\n", to);
    for (const tally_slot *s = about->slots; s->name; s++)
        fprintf(to, "| `%s` | %s | %s |\n", s->name, cli_words_sharing(s->sharing),
                cli_words_extent(s->extent));
    fputc('\n', to);
}

/* What a strategy chooses. */
static void row(FILE *to, const tally_about *about)
{
    preset_value values[PRESET_VALUES_MAX];
    const size_t count = plan_describe_preset(about, values);
    char label[TALLY_LABEL_MOST];

    fputs("| option | value |\n|---|---|\n", to);
    for (const preset_value *v = values; v < values + count; v++)
        fprintf(to, "| %s | `%s`%s%s |\n", tally_flag_label(v->option, label), v->text,
                v->note[0] ? "; " : "", v->note);
    fputc('\n', to);
}

/* What a message of a codec costs, and whether its mean is right. */
static void codec(FILE *to, const tally_about *about)
{
    const tally_codec_ops *ops = (const tally_codec_ops *)about;

    fprintf(to, "Bytes for n values: %s%s.  %s%s.\n\n", ops->variable ? "at most " : "",
            ops->bytes, ops->biased ? "Biased: needs error feedback" : "Unbiased",
            ops->summable ? "; messages may be summed" : "");
}

/* What a rank sends; a formula of several lines keeps them. */
static void exchange(FILE *to, const tally_about *about)
{
    const char *bytes = ((const tally_exchange_ops *)(const void *)about)->bytes;

    if (!bytes) return;
    fputs("Bytes that a rank sends for d values, with n ranks:\n\n", to);
    while (*bytes) {
        size_t length = strcspn(bytes, "\n");

        fprintf(to, "    %.*s\n", (int)length, bytes);
        bytes += length + (bytes[length] == '\n');
    }
    fputc('\n', to);
}

static void member(FILE *to, const tally_family *family, const tally_about *about)
{
    char defaults[256];

    fprintf(to, "## %s\n\n%s.\n\n", tally_member_label(family, about->name),
            about->brief);
    if (about->paper && about->paper[0]) fprintf(to, "Source: %s.\n\n", about->paper);
    if (family == &tally_strategy_family) row(to, about);
    if (family == &tally_codec_family) codec(to, about);
    if (family == &tally_exchange_family) exchange(to, about);
    if (family == &tally_aggregate_family)
        fprintf(to, "Requires, with n ranks: %s.\n\n",
                ((const tally_aggregate_ops *)(const void *)about)->needs);
    if (cli_words_defaults(about, defaults, sizeof defaults))
        fprintf(to, "Implied defaults: `%s`.\n\n", defaults);
    if (plan_note_on_defaults(about))
        fprintf(to, "%s\n\n", plan_note_on_defaults(about));
    if (about->options && about->options->name) options(to, about, false);
    if (about->slots && about->slots->name) state(to, about);
}

void cli_markdown_family(FILE *to, const tally_family *family)
{
    const tally_about *about;
    char flag[TALLY_LABEL_MOST];

    fputs(generated, to);
    fprintf(to, "# %s\n\n%s.\n\n", tally_family_label(family), family->brief);
    if (family == &tally_strategy_family)
        fputs(
            "`--strategy NAME`; keys are set on its components, as in `--mix.every 20`.\n\n",
            to);
    else if (cli_words_flag(family, flag)[0])
        fprintf(to, "`%s NAME[:KEY=VALUE,...]`; to set one key, `%s.KEY VALUE`.\n\n",
                flag, flag);
    fputs("| name | description |\n|---|---|\n", to);
    for (size_t i = 0; (about = tally_family_at(family, i)); i++) {
        const char *name = tally_member_label(family, about->name);

        fprintf(to, "| [%s](#%s) | %s |\n", name, name, about->brief);
    }
    fputc('\n', to);
    for (size_t i = 0; (about = tally_family_at(family, i)); i++)
        member(to, family, about);
}

static void aliases(FILE *to, const char *title, tally_alias_kind kind,
                    const char *owner)
{
    char alias[TALLY_LABEL_MOST];

    for (const tally_alias *a = NULL; (a = tally_alias_next(kind, owner, a));)
        if (a->name)
            fprintf(to, "| %s | `%s` | `%s` |\n", title,
                    kind == TALLY_ALIAS_FLAG ? tally_flag_label(a->alias, alias)
                                             : a->alias,
                    a->name);
}

void cli_markdown_train(FILE *to)
{
    fputs(generated, to);
    fputs(
        "# train\n\nThe options of a run, as flags (`--batch-size 64`) or as lines of a run "
        "file\n(`batch-size = 64`).\n\n",
        to);
    options(to, &tally_config_about, true);
    fputs(
        "## Aliases\n\nThe two names in a row mean the same everywhere. Run folders, JSON and "
        "`--dry-run` use the stored name.\n\n| kind | alias | stored name |\n|---|---|---|\n",
        to);
    aliases(to, "option", TALLY_ALIAS_FLAG, NULL);
    aliases(to, "family", TALLY_ALIAS_FAMILY, NULL);
    for (const tally_family *const *f = tally_families; *f; f++)
        aliases(to, tally_family_label(*f), TALLY_ALIAS_MEMBER, (*f)->name);
}
