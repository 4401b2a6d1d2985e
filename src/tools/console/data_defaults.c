/* data_defaults.c — the part of `tally train --help-all` on defaults that depend on the data.
 *
 * Each row holds the resolved options of a run on that kind of data; no file is opened. */

#include "tools/console/data_defaults.h"

#include "base/aliases.h"
#include "base/option.h"
#include "plan/plan.h"
#include "plan/request/settings.h"

#include <string.h>

static const struct {
    const char *title, *data, *model, *adapter;
} rows[] = {
    {"built-in",    "digits",                  NULL,                      NULL  },
    {"table",       "csv:train=FILE",          NULL,                      NULL  },
    {"images",      "pictures:dir=DIR",        NULL,                      NULL  },
    {"text",        "text:train=FILE",         NULL,                      NULL  },
    {"JSON Lines",  "jsonl:train=FILE",        NULL,                      NULL  },
    {"--model DIR", "jsonl:train=FILE",        "pretrained:dir=DIR",      NULL  },
    {"  with LoRA", "jsonl:train=FILE",        "pretrained:dir=DIR",      "lora"},
    {"classifier",  "labeled_text:train=FILE", "text_classifier:dir=DIR", NULL  },
};

static const struct {
    const char *option;
    int width;
} columns[] = {
    {"model",    15},
    {"rule",     9 },
    {"rate",     7 },
    {"schedule", 9 },
    {"warmup",   7 },
    {"clip",     5 },
    {"batch",    10},
    {"epochs",   7 },
    {"validate", 0 },
};

enum { COLUMNS = sizeof columns / sizeof *columns, TITLE_WIDTH = 12 };

bool cli_data_defaults_has(const char *option)
{
    for (size_t k = 0; k < COLUMNS; k++)
        if (strcmp(columns[k].option, option) == 0) return true;
    return tally_config_field_is_of(option, "compute batch_norm");
}

static tally_status resolve(settings *request, size_t row)
{
    TALLY_TRY(tally_settings_set(request, "data", rows[row].data));
    if (rows[row].model)
        TALLY_TRY(tally_settings_set(request, "model", rows[row].model));
    if (rows[row].adapter)
        TALLY_TRY(tally_settings_set(request, "adapter", rows[row].adapter));
    return plan_prepare(request, NULL);
}

static void print_row(FILE *to, const settings *request)
{
    const tally_selection *s = &request->selection;
    char value[TALLY_OPTION_TEXT_MOST], cell[TALLY_OPTION_TEXT_MOST + 1];

    for (size_t k = 0; k < COLUMNS; k++) {
        const char *name = columns[k].option;
        const tally_choice *c = tally_selection_option(s, name);

        tally_options_get(&tally_config_about, request->resolved, name, value);
        if (c->member)
            snprintf(cell, sizeof cell, "%s",
                     tally_member_label(tally_settings_family(name), c->member->name));
        else if (!tally_selection_has(s, "pretrained") &&
                 tally_config_field_is_of(name, "rate warmup"))
            snprintf(cell, sizeof cell, "*");
        else
            snprintf(cell, sizeof cell, "%s%s", value,
                     tally_config_field_is_of(name, "rate warmup batch epochs") ? "*"
                                                                                : "");
        fprintf(to, " %-*s", columns[k].width, cell);
    }
    fputc('\n', to);
}

void cli_data_defaults_print(FILE *to)
{
    char label[TALLY_LABEL_MOST];

    fprintf(to, "\nDefaults by kind of data\n  %-*s", TITLE_WIDTH, "");
    for (size_t k = 0; k < COLUMNS; k++)
        fprintf(to, " %-*s", columns[k].width,
                tally_flag_label(columns[k].option, label));
    fputc('\n', to);
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {

        SCOPED_SETTINGS request = {0};

        if (!resolve(&request, i)) {
            fprintf(to, "  %-*s", TITLE_WIDTH, rows[i].title);
            print_row(to, &request);
        }
    }
    fputs(
        "  * Derived from the data, the model, the strategy and the ranks.  A value that\n"
        "    you give replaces only itself, but fixed defaults apply with both --optimizer\n"
        "    and --lr, with an --lr high enough for SGD, and with a second-order optimizer\n"
        "    or a method without rules.  --dry-run shows the values of a command.\n",
        to);
}
