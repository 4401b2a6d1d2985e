/* markdown.c — reference pages from the tables: docs/reference/components/.
 *
 * The pages are kept in the repository, for readers on the web;
 * tests/docs/renew-reference writes them, and a test compares them with the tables. */

#include "tools/console/markdown.h"

#include "tally/aggregate.h"
#include "tally/codec.h"
#include "tally/run.h"

#include "base/aliases.h"
#include "base/declaration.h"
#include "plan/request/settings.h"
#include "plan/store/preset.h"
#include "tools/console/data_defaults.h"
#include "tools/console/words.h"

#include <ctype.h>
#include <string.h>

static const char generated[] = "<!-- Made by tests/docs/renew-reference. -->\n\n";

void cli_markdown_index(FILE *to)
{
    fputs(generated, to);
    fputs("# Reference\n\n| family | flag | description |\n|---|---|---|\n", to);
    for (const tally_family *const *f = tally_families; *f; f++) {
        char flag[TALLY_LABEL_MOST];

        fprintf(to, "| [%s](%s.md) | %s | %s |\n", tally_family_label(*f),
                tally_family_label(*f), cli_words_flag(*f, flag), (*f)->brief);
    }
    fputs(
        "\nThe options of a run: [train](train.md). Which of them can be combined: "
        "[compatibility](compatibility.md).\n\n"
        "`--FLAG.KEY VALUE` sets one option of a member.\n"
        "An option that several members share is described at the first; the others name it "
        "with its default.\n`tally info FAMILY NAME` prints all options of one member.\n\n"
        "A member's *state* is what checkpoints store for it. Unless noted, each entry has "
        "a number per weight and is\nidentical on all ranks.\n",
        to);
}

static const char option_header[] =
    "| option | values | default | meaning |\n|---|---|---|---|\n";

static void option_row(FILE *to, const char *name, const tally_option *o, bool derived)
{
    const char *initial = cli_words_default(o);
    char range[256];

    cli_words_range(o, range, sizeof range);
    fprintf(to, "| `%s` | ", name);
    if (o->kind != TALLY_CHOICE)
        fprintf(to, "%s%s", cli_words_kind(o->kind), range[0] ? " " : "");
    fprintf(to, "%s | %s%s%s%s | ", range, derived ? "derived, else " : "",
            initial ? "`" : "", initial ? initial : "none", initial ? "`" : "");
    for (const char *c = o->help; *c; c++) {
        if (*c == '|') fputc('\\', to); /* the bars of a norm would end the cell */
        fputc(*c, to);
    }
    fputs(" |\n", to);
}

static bool same_text(const char *a, const char *b)
{
    return a && b ? strcmp(a, b) == 0 : a == b;
}

static bool same_option(const tally_option *a, const tally_option *b)
{
    return a->kind == b->kind && same_text(a->name, b->name) &&
           same_text(a->initial, b->initial) && same_text(a->range, b->range) &&
           same_text(a->help, b->help);
}

/* The first member with an option that equals `option` in all that a page shows.  A text
 * without a default, such as the path of the data, may be required and keeps its row. */
static const tally_about *first_member_with(const tally_family *family,
                                            const tally_option *option)
{
    const tally_about *about;

    for (size_t i = 0; (about = tally_family_at(family, i)); i++)
        for (const tally_option *o = about->options; o && o->name; o++)
            if (o == option ||
                ((o->initial || o->kind != TALLY_TEXT) && same_option(o, option)))
                return about;
    return NULL;
}

/* Links to the earlier members that describe options of this one. */
static void shared_options(FILE *to, const tally_family *family,
                           const tally_about *about, const char *title)
{
    const tally_about *earlier;
    bool any = false;

    for (size_t i = 0; (earlier = tally_family_at(family, i)) != about; i++) {
        const char *name = tally_member_label(family, earlier->name);
        const char *before = any ? "; " : title;
        size_t count = 0;

        for (const tally_option *o = about->options; o->name; o++)
            if (first_member_with(family, o) == earlier)
                fprintf(to, "%s`%s%s%s`", count++ ? ", " : before, o->name,
                        o->initial ? "=" : "", o->initial ? o->initial : "");
        if (count) fprintf(to, " as in [%s](#%s)", name, name);
        any |= count > 0;
    }
    if (any) fputs(".\n\n", to);
}

/* Links to a member of an earlier family that has the same name and option table, if any. */
static bool link_to_same_table(FILE *to, const tally_family *family,
                               const tally_about *about)
{
    for (const tally_family *const *f = tally_families; *f && *f != family; f++) {
        const tally_about *other = tally_family_lookup(*f, about->name);
        const char *page = tally_family_label(*f);
        const char *name = tally_member_label(*f, about->name);

        if (!other || other->options != about->options) continue;
        fprintf(to, "Options: those of the %s [%s](%s.md#%s).\n\n", page, name, page,
                name);
        return true;
    }
    return false;
}

static void options(FILE *to, const tally_family *family, const tally_about *about)
{
    size_t rows = 0;

    if (link_to_same_table(to, family, about)) return;
    for (const tally_option *o = about->options; o->name; o++) {
        if (first_member_with(family, o) != about) continue;
        if (!rows++) fputs(option_header, to);
        option_row(to, o->name, o, false);
    }
    if (rows) fputc('\n', to);
    shared_options(to, family, about, rows ? "Also " : "Options: ");
}

/* The index page states the usual length and sharing. */
static void state(FILE *to, const tally_about *about)
{
    for (const tally_slot *s = about->slots; s->name; s++) {
        const bool extent = s->extent != TALLY_EACH_WEIGHT;
        const bool sharing = s->sharing != TALLY_SHARED;

        fprintf(to, "%s`%s`", s == about->slots ? "State: " : ", ", s->name);
        if (extent || sharing)
            fprintf(to, " (%s%s%s%s)", s->extent == TALLY_OWN_LENGTH ? "length " : "",
                    extent ? cli_words_extent(s->extent) : "",
                    extent && sharing ? "; " : "",
                    sharing ? cli_words_sharing(s->sharing) : "");
    }
    fputs(".\n\n", to);
}

/* What a strategy chooses. */
static void row(FILE *to, const tally_about *about)
{
    preset_value values[PRESET_VALUES_MAX];
    const size_t count = plan_describe_preset(about, values);
    char label[TALLY_LABEL_MOST];

    for (const preset_value *v = values; v < values + count; v++)
        fprintf(to, "- %s: `%s`%s%s\n", tally_flag_label(v->option, label), v->text,
                v->note[0] ? "; " : "", v->note);
    fputc('\n', to);
}

const char *cli_describe_bias(const tally_codec_ops *ops)
{
    if (ops->biased) return "biased: needs error feedback";
    return tally_provides(&ops->about, NULL, "half_precision")
               ? "biased only by rounding: needs no error feedback"
               : "unbiased";
}

/* What a message of a codec costs, and whether its mean is right. */
static void codec(FILE *to, const tally_about *about)
{
    const tally_codec_ops *ops = (const tally_codec_ops *)about;
    const char *bias = cli_describe_bias(ops);

    fprintf(to, "Bytes for n values: %s%s.  %c%s%s.\n\n",
            ops->variable ? "at most " : "", ops->bytes, toupper((unsigned char)*bias),
            bias + 1, ops->summable ? "; messages may be summed" : "");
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
    if (about->options && about->options->name) options(to, family, about);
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
        fprintf(to, "`%s NAME[:KEY=VALUE,...]`\n\n", flag);
    for (size_t i = 0; (about = tally_family_at(family, i)); i++) {
        const char *name = tally_member_label(family, about->name);

        fprintf(to, "%s[%s](#%s)", i ? ", " : "Members: ", name, name);
    }
    fputs(".\n\n", to);
    for (size_t i = 0; (about = tally_family_at(family, i)); i++)
        member(to, family, about);
}

/* Consecutive aliases of one name share a row. */
static void aliases(FILE *to, const char *title, tally_alias_kind kind,
                    const char *owner)
{
    const char *stored = NULL;
    char alias[TALLY_LABEL_MOST];

    for (const tally_alias *a = NULL; (a = tally_alias_next(kind, owner, a));) {
        if (!a->name) continue;
        if (same_text(a->name, stored))
            fputs(", ", to);
        else
            fprintf(to, "%s| %s | `%s` | ", stored ? " |\n" : "", title, a->name);
        fprintf(to, "`%s`",
                kind == TALLY_ALIAS_FLAG ? tally_flag_label(a->alias, alias)
                                         : a->alias);
        stored = a->name;
    }
    if (stored) fputs(" |\n", to);
}

void cli_markdown_train(FILE *to)
{
    char label[TALLY_LABEL_MOST];

    fputs(generated, to);
    fputs(
        "# train\n\nThe options of a run, as flags (`--batch-size 64`) or as lines of a run "
        "file\n(`batch-size = 64`). The values shown are the library's defaults. `tally train` "
        "[derives](../../training.md#the-defaults)\nthose marked so and many others, and usually "
        "trains with AdamW; `--dry-run` prints its values.\n\n",
        to);
    fputs(option_header, to);
    for (const tally_option *o = tally_config_about.options; o->name; o++)
        option_row(to, tally_flag_label(o->name, label), o,
                   cli_data_defaults_has(o->name));
    fputs(
        "\n## Aliases\n\nThe names in a row mean the same everywhere. Run folders, JSON and "
        "`--dry-run` use the stored name.\n\n| kind | stored name | aliases |\n|---|---|---|\n",
        to);
    aliases(to, "option", TALLY_ALIAS_FLAG, NULL);
    aliases(to, "family", TALLY_ALIAS_FAMILY, NULL);
    for (const tally_family *const *f = tally_families; *f; f++)
        aliases(to, tally_family_label(*f), TALLY_ALIAS_MEMBER, (*f)->name);
}
