/* generate.c — `tally generate`: a language model continues a prompt or answers in a chat.
 *
 * It calls tally/inference.h and prints each UTF-8 character as soon as it is complete; an
 * incomplete last one is dropped.  A closed pipe, as with head, ends generation.  Under a
 * launcher only rank 0 works. */

#include "api/inference/inference.h"
#include "base/allocation.h"
#include "base/digits.h"
#include "base/printable.h"
#include "base/scalar.h"
#include "base/system/clock.h"
#include "base/text.h"
#include "data/json.h"
#include "data/text/characters.h"
#include "data/text/chat.h"
#include "data/text/chat/templates.h"
#include "kernels/gemm/blas_buffers.h"
#include "kernels/gemm/gemm.h"
#include "kernels/machine/topology.h"
#include "tools/console/arguments.h"
#include "tools/console/command.h"
#include "tools/console/help.h"
#include "tools/console/words.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

typedef struct generate_options {
    char *prompt, *chat, *system, *template, *template_arguments, *tools, *adapter,
        *model, *quantize;
    uint64_t tokens, top_k, seed, threads;
    double temperature, top_p;
    int kv_cache; /* a tally_kv_cache_use */
} generate_options;

static const tally_option options[] = {
    TALLY_OPTION(TEXT, generate_options, prompt, NULL, NULL,
                 "the text to continue; not set: the start of a line"),
    TALLY_OPTION(TEXT, generate_options, chat, NULL, NULL,
                 "a user's message to answer, in the model's chat format"),
    TALLY_OPTION(TEXT, generate_options, system, NULL, NULL,
                 "the system message of --chat"),
    TALLY_OPTION(
        TEXT, generate_options, template, NULL, NULL,
        "chat format, such as chatml, or a Jinja file; not set: the run's or the model's"),
    TALLY_OPTION(
        TEXT, generate_options, template_arguments, NULL, NULL,
        "variables of the chat template, as in enable_thinking=false, joined by +"),
    TALLY_OPTION(TEXT, generate_options, tools, NULL, NULL,
                 "a JSON file with a list of the tools that the model may call"),
    TALLY_OPTION(COUNT, generate_options, tokens, "500", "[1, inf)",
                 "maximum number of tokens to generate"),
    TALLY_OPTION(REAL, generate_options, temperature, "0.8", "[0, inf)",
                 "sampling temperature; 0: greedy decoding"),
    TALLY_OPTION(COUNT, generate_options, top_k, "0", "[0, inf)",
                 "sample from the k most probable tokens; 0: from all"),
    TALLY_OPTION(REAL, generate_options, top_p, "1", "(0, 1]",
                 "nucleus sampling: from the most probable tokens that have this "
                 "probability in sum"),
    TALLY_OPTION(COUNT, generate_options, seed, "1", "[0, inf)",
                 "random seed of sampling"),
    TALLY_OPTION(CHOICE, generate_options, kv_cache, "auto", "auto|on|off",
                 "use the KV cache; auto: if the model supports it"),
    TALLY_OPTION(TEXT, generate_options, adapter, NULL, NULL,
                 "a PEFT folder with an adapter for a Hugging Face model"),
    TALLY_OPTION(TEXT, generate_options, quantize, NULL, NULL,
                 "quantize a Hugging Face model while loading: q8 or q4"),
    TALLY_OPTION(TEXT, generate_options, model, NULL, NULL,
                 "where the run's base model is now, if it was moved"),
    TALLY_OPTION(COUNT, generate_options, threads, "0", "[0, 256]",
                 "compute threads; 0: automatic"),
    TALLY_END};

static const tally_about about = {
    .name = "generate", .options = options, .options_size = sizeof(generate_options)};

static const char command[] = "tally generate";

typedef struct job {
    generate_options *settings; /* owned */
    const char *run;
    bool help, quiet;
} job;

/* ---- arguments ---- */

/* "--top-k=5", or "--top-k" and the next argument. */
static tally_status parse_option(job *j, int count, char *const *arguments, int *at)
{
    const char *argument = arguments[*at] + 2, *value = strchr(argument, '=');
    char name[64];

    snprintf(name, sizeof name, "%.*s", (int)strcspn(argument, "="), argument);
    for (char *p = name; *p; p++)
        if (*p == '-') *p = '_';
    if (value)
        value++;
    else if (*at + 1 < count)
        value = arguments[++*at];
    else
        return TALLY_FAIL(OPTION, "--%s needs a value", argument);
    return tally_options_set(command, &about, j->settings, name, value);
}

static tally_status parse_arguments(job *j, int count, char *const *arguments)
{
    for (int i = 0; i < count; i++) {
        const char *argument = arguments[i];

        if (strcmp(argument, "--help") == 0 || strcmp(argument, "-h") == 0) {
            j->help = true;
            return TALLY_OK;
        }
        if (strcmp(argument, "--backtrace") == 0) continue;
        if (strcmp(argument, "--quiet") == 0) {
            j->quiet = true;
        } else if (strncmp(argument, "--", 2) == 0) {
            TALLY_TRY(parse_option(j, count, arguments, &i));
        } else if (j->run) {
            return TALLY_FAIL(
                OPTION,
                "%s takes one run; unexpected argument %s; use --prompt \"...\"",
                command, argument);
        } else {
            j->run = argument;
        }
    }
    if (!j->run)
        return TALLY_FAIL(OPTION,
                          "%s needs a run folder, such as %s runs/a --prompt "
                          "\"ROMEO:\"",
                          command, command);
    if (!j->settings->chat && (j->settings->system || j->settings->template))
        return TALLY_FAIL(OPTION, "--system and --template need --chat MESSAGE");
    if (!j->settings->chat && (j->settings->template_arguments || j->settings->tools))
        return TALLY_FAIL(OPTION,
                          "--template-arguments and --tools need --chat MESSAGE");
    return TALLY_OK;
}

static void print_help(void)
{
    static const cli_flag flags[] = {
        {.name = "quiet", .help = "print only the text, errors and warnings"},
        CLI_LAST_FLAGS(NULL)
    };

    printf(
        "%s RUN [--option value | --option=value] ...\n\n"
        "  RUN                         the run folder of a language model, one "
        "checkpoint, a\n"
        "                              .safetensors file, or a Hugging Face model: its\n"
        "                              name, its folder, or the folder of an adapter\n",
        command);
    cli_help_options(stdout, options);
    cli_help_flags(stdout, flags);
}

/* ---- the text ---- */

typedef struct printer {
    char pending[4]; /* an incomplete character */
    size_t used;     /* of its bytes */
    bool terminal;   /* control characters are not printed to it */
    bool closed;     /* the reader has closed the pipe */
} printer;

static tally_status put(printer *p, const char *text, size_t n)
{
    while (n > 0 && !p->closed) {
        ssize_t done = write(STDOUT_FILENO, text, n);

        if (done < 0 && errno == EPIPE) p->closed = true;
        if (done < 0 && errno != EPIPE && errno != EINTR)
            return TALLY_FAIL(FILE, "cannot write to standard output: %s",
                              strerror(errno));
        if (done < 0) continue;
        text += done;
        n -= (size_t)done;
    }
    return TALLY_OK;
}

/* Whether these bytes are the beginning of a UTF-8 character. */
static bool is_incomplete(const char *text, size_t n)
{
    unsigned char c = (unsigned char)*text;
    size_t whole = c >= 0xf5 || c < 0xc2 ? 1 : c >= 0xf0 ? 4 : c >= 0xe0 ? 3 : 2;

    for (size_t i = 1; i < n; i++)
        if ((text[i] & 0xc0) != 0x80) return false;
    return n < whole;
}

static bool is_printable(const printer *p, const char *text, uint32_t code)
{
    char character[5] = {0};
    bool shown = true;

    if (code >= TALLY_BROKEN) return false;
    if (!p->terminal || code == '\n' || code == '\t') return true;
    memcpy(character, text,
           code < 0x80      ? 1
           : code < 0x800   ? 2
           : code < 0x10000 ? 3
                            : 4);
    tally_printable_next(character, &shown);
    return shown;
}

/* Prints the complete characters; invalid bytes become U+FFFD. */
static tally_status print_characters(printer *p)
{
    while (p->used > 0) {
        uint32_t code;
        size_t n = tally_character_next(p->pending, p->pending + p->used, &code);

        if (code >= TALLY_BROKEN && is_incomplete(p->pending, p->used)) break;
        TALLY_TRY(is_printable(p, p->pending, code) ? put(p, p->pending, n)
                                                    : put(p, "\xef\xbf\xbd", 3));
        p->used -= n;
        memmove(p->pending, p->pending + n, p->used);
    }
    return TALLY_OK;
}

static tally_status print_bytes(printer *p, const char *text, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        p->pending[p->used++] = text[i];
        TALLY_TRY(print_characters(p));
    }
    return TALLY_OK;
}

typedef struct output {
    printer printer;
    /* prompt: printed before the first token, when it is known to be valid. */
    const char *prompt;
    uint64_t tokens;
    tally_status status;
} output;

static bool emit(void *context, const char *bytes, size_t n)
{
    output *o = context;

    if (o->tokens++ == 0 && o->prompt)
        o->status = print_bytes(&o->printer, o->prompt, strlen(o->prompt));
    if (!o->status) o->status = print_bytes(&o->printer, bytes, n);
    return !o->status && !o->printer.closed;
}

static tally_status add_tools(json_t *arguments, const char *path)
{
    TALLY_SCOPED char *bytes = NULL;
    json_auto_t *tools = NULL;
    size_t n = 0;

    TALLY_TRY(cli_read_bytes(path, &bytes, &n));
    TALLY_TRY(tally_json_decode(path, bytes, n, 0, &tools));
    if (!json_is_array(tools))
        return TALLY_FAIL(FORMAT, "%s is not a list of tools", path);
    json_object_set(arguments, "tools", tools);
    return TALLY_OK;
}

/* They replace those that the run was trained with. */
static tally_status set_template_arguments(const generate_options *s, tally_tokens *t)
{
    json_auto_t *arguments = NULL;
    tally_chat chat;

    if (!s->template_arguments && !s->tools) return TALLY_OK;
    TALLY_TRY(tally_chat_parse_arguments(&arguments, s->template_arguments));
    if (s->tools) TALLY_TRY(add_tools(arguments, s->tools));
    tally_status status = tally_chat_open(&chat, t, s->template);

    if (!status) status = tally_chat_check_arguments(&chat, arguments);
    tally_chat_close(&chat);
    return status ? status : tally_chat_add_arguments(t, arguments);
}

static tally_status write_text(const job *j, tally_inference *model)
{
    const generate_options *w = j->settings;
    const tally_generation generation = {.prompt = w->prompt,
                                         .tokens = w->tokens,
                                         .temperature = w->temperature,
                                         .top_k = w->top_k,
                                         .seed = w->seed,
                                         .kv_cache = (tally_kv_cache_use)w->kv_cache};
    const tally_chat_message messages[] = {
        {"system", w->system},
        {"user",   w->chat  }
    };
    const size_t count = w->system ? 2 : w->chat ? 1 : 0;
    const tally_completion completion = {generation, w->top_p, messages + 2 - count,
                                         count, w->template};
    output o = {.printer = {.terminal = isatty(STDOUT_FILENO)}, .prompt = w->prompt};
    const double begin = tally_monotonic_seconds();

    TALLY_TRY(set_template_arguments(w, &model->tokens));
    TALLY_TRY(tally_inference_complete(model, &completion, emit, &o));
    if (o.tokens == 0 && o.prompt)
        o.status = print_bytes(&o.printer, o.prompt, strlen(o.prompt));
    TALLY_TRY(o.status);
    TALLY_TRY(put(&o.printer, "\n", 1));
    const double seconds = tally_monotonic_seconds() - begin;
    if (!j->quiet && !o.printer.closed)
        fprintf(stderr, "%llu token%s in %s s: %s tokens/s\n",
                (unsigned long long)o.tokens, tally_text_plural(o.tokens),
                TALLY_DIGITS(seconds, 3), TALLY_DIGITS((double)o.tokens / seconds, 3));
    return TALLY_OK;
}

/* One token of a small model is too little work for several threads. */
static size_t threads_for(const generate_options *s, const tally_inference *model)
{
    if (s->threads) return (size_t)s->threads;
    return model->info.parameters < 20000000
               ? 1
               : tally_min(tally_topology_threads(1), blas_buffers_max_threads());
}

static tally_status run_locally(const job *j)
{
    const tally_inference_origin origin = {j->run, .adapter = j->settings->adapter,
                                           .base = j->settings->model,
                                           .quantize = j->settings->quantize};
    tally_inference *model;

    signal(SIGPIPE, SIG_IGN); /* a write to a closed pipe then fails with EPIPE */
    TALLY_TRY(tally_inference_open_from(&model, &origin));
    tally_gemm_threads(threads_for(j->settings, model));
    const char *warning = tally_inference_warning(model);
    if (*warning) cli_say(stderr, "tally: warning: ", warning);
    tally_status status = blas_buffers_reserve(tally_gemm_thread_count());

    if (!status) status = write_text(j, model);
    tally_inference_close(model);
    return status;
}

static tally_status run_generate(cli_failure *failure, int count,
                                 char *const *arguments)
{
    job j = {0};
    void *opened = NULL;
    tally_status status = TALLY_OK;

    tally_status parsed = tally_options_open(command, &about, NULL, &opened);
    j.settings = opened;
    if (!parsed) parsed = parse_arguments(&j, count, arguments);
    (void)failure;
    if (j.help)
        print_help();
    else if (cli_is_first_rank())
        status = parsed ? parsed : run_locally(&j);
    tally_options_close(&about, opened);
    return status;
}

const cli_command cli_generate = {
    "generate", "generate text with a trained language model", run_generate};
