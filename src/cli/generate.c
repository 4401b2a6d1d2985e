/* generate.c — `tally generate`: a model of texts goes on with a prompt.
 *
 * It needs nothing but the run folder, which keeps the vocabulary.  Each token is written
 * when it is there; a character of several tokens when it is whole, and the last one not at
 * all when it is not.  Who reads no further, as head, ends it.  Under a launcher rank 0
 * does it alone. */

#include "tally/inference.h"

#include "base/printable.h"
#include "data/text/characters.h"
#include "kernels/gemm/gemm.h"
#include "tools/console/command.h"
#include "tools/console/help.h"
#include "tools/console/words.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

typedef struct wishes {
    char *prompt;
    uint64_t tokens, top_k, seed;
    double temperature;
    int kv_cache; /* a tally_kv_cache_use */
} wishes;

static const tally_option options[] = {
    TALLY_OPTION(TEXT, wishes, prompt, NULL, NULL,
                 "what the text begins with; not set: the start of a line"),
    TALLY_OPTION(COUNT, wishes, tokens, "500", "[1, inf)", "how many are written"),
    TALLY_OPTION(REAL, wishes, temperature, "0.8", "[0, inf)",
                 "below 1: more of what is likely; 0: the likeliest alone"),
    TALLY_OPTION(COUNT, wishes, top_k, "0", "[0, inf)",
                 "draw from so many of the likeliest tokens; 0: from all"),
    TALLY_OPTION(COUNT, wishes, seed, "1", "[0, inf)",
                 "another one writes another text"),
    TALLY_OPTION(CHOICE, wishes, kv_cache, "auto", "auto|on|off",
                 "use the KV cache; auto: if the model supports it"),
    TALLY_END};

static const tally_about about = {
    .name = "generate", .options = options, .options_size = sizeof(wishes)};

static const char who[] = "tally generate";

typedef struct job {
    cli_failure *failure;
    wishes *wishes; /* owned */
    const char *run;
    bool help, quiet;
    tally_status asked; /* of reading the words; agreed on once there are ranks */
} job;

/* ---- words ---- */

/* "--top-k=5", or "--top-k" and the next word. */
static tally_status read_option(job *j, int count, char *const *words, int *at)
{
    const char *word = words[*at] + 2, *value = strchr(word, '=');
    char name[64];

    snprintf(name, sizeof name, "%.*s", (int)strcspn(word, "="), word);
    for (char *p = name; *p; p++)
        if (*p == '-') *p = '_';
    if (value)
        value++;
    else if (*at + 1 < count)
        value = words[++*at];
    else
        return TALLY_FAIL(OPTION, "--%s needs a value", word);
    return tally_options_set(who, &about, j->wishes, name, value);
}

static tally_status read_words(job *j, int count, char *const *words)
{
    for (int i = 0; i < count; i++) {
        const char *word = words[i];

        if (strcmp(word, "--help") == 0 || strcmp(word, "-h") == 0) {
            j->help = true;
            return TALLY_OK;
        }
        if (strcmp(word, "--backtrace") == 0) continue;
        if (strcmp(word, "--quiet") == 0) {
            j->quiet = true;
        } else if (strncmp(word, "--", 2) == 0) {
            TALLY_TRY(read_option(j, count, words, &i));
        } else if (j->run) {
            return TALLY_FAIL(OPTION, "%s takes one run; %s is more: --prompt \"...\"",
                              who, word);
        } else {
            j->run = word;
        }
    }
    if (!j->run)
        return TALLY_FAIL(OPTION,
                          "%s needs a run folder, such as %s runs/a --prompt "
                          "\"ROMEO:\"",
                          who, who);
    return TALLY_OK;
}

static void print_help(void)
{
    static const cli_flag flags[] = {
        {.name = "quiet", .help = "say nothing but errors beside the text"},
        CLI_LAST_FLAGS(NULL)
    };

    printf(
        "%s RUN [--option value | --option=value] ...\n\n"
        "  RUN                         a run folder of tally train --data text:file=FILE "
        "--out RUN,\n"
        "                              or one checkpoint\n",
        who);
    cli_help_options(stdout, options);
    cli_help_flags(stdout, flags);
}

/* ---- the text ---- */

typedef struct pen {
    char begun[4]; /* a character that is not whole yet */
    size_t used;   /* of its bytes */
    bool terminal; /* which must not be told commands */
    bool closed;   /* nobody reads any more */
} pen;

static tally_status put(pen *p, const char *text, size_t n)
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

/* Whether what stands there may become a character with what follows. */
static bool is_begun(const char *text, size_t n)
{
    unsigned char c = (unsigned char)*text;
    size_t whole = c >= 0xf5 || c < 0xc2 ? 1 : c >= 0xf0 ? 4 : c >= 0xe0 ? 3 : 2;

    for (size_t i = 1; i < n; i++)
        if ((text[i] & 0xc0) != 0x80) return false;
    return n < whole;
}

static bool is_shown(const pen *p, const char *text, uint32_t code)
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

/* What is whole leaves the pen; what is no character becomes U+FFFD. */
static tally_status write_whole(pen *p)
{
    while (p->used > 0) {
        uint32_t code;
        size_t n = tally_character_next(p->begun, p->begun + p->used, &code);

        if (code >= TALLY_BROKEN && is_begun(p->begun, p->used)) break;
        TALLY_TRY(is_shown(p, p->begun, code) ? put(p, p->begun, n)
                                              : put(p, "\xef\xbf\xbd", 3));
        p->used -= n;
        memmove(p->begun, p->begun + n, p->used);
    }
    return TALLY_OK;
}

static tally_status say(pen *p, const char *text, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        p->begun[p->used++] = text[i];
        TALLY_TRY(write_whole(p));
    }
    return TALLY_OK;
}

static double now(void)
{
    struct timespec t;

    clock_gettime(CLOCK_MONOTONIC, &t);
    return (double)t.tv_sec + 1e-9 * (double)t.tv_nsec;
}

typedef struct output {
    pen pen;
    const char
        *prompt; /* printed before the first token, when it is known to be valid */
    uint64_t tokens;
    tally_status status;
} output;

static bool emit(void *context, const char *bytes, size_t n)
{
    output *o = context;

    if (o->tokens++ == 0 && o->prompt)
        o->status = say(&o->pen, o->prompt, strlen(o->prompt));
    if (!o->status) o->status = say(&o->pen, bytes, n);
    return !o->status && !o->pen.closed;
}

static tally_status write_text(const job *j, tally_inference *model)
{
    const wishes *w = j->wishes;
    const tally_generation generation = {.prompt = w->prompt,
                                         .tokens = w->tokens,
                                         .temperature = w->temperature,
                                         .top_k = w->top_k,
                                         .seed = w->seed,
                                         .kv_cache = (tally_kv_cache_use)w->kv_cache};
    output o = {.pen = {.terminal = isatty(STDOUT_FILENO)}, .prompt = w->prompt};
    const double begin = now();

    TALLY_TRY(tally_inference_generate(model, &generation, emit, &o));
    TALLY_TRY(o.status);
    TALLY_TRY(put(&o.pen, "\n", 1));
    const double seconds = now() - begin;
    if (!j->quiet && !o.pen.closed)
        fprintf(stderr, "%llu tokens in %.3g s: %.3g a second\n",
                (unsigned long long)o.tokens, seconds, (double)o.tokens / seconds);
    return TALLY_OK;
}

static tally_status work_alone(const job *j)
{
    tally_inference *model;

    signal(SIGPIPE, SIG_IGN); /* a write to a closed pipe then fails with EPIPE */
    tally_gemm_threads(1);    /* one token is too little work for several threads */
    TALLY_TRY(tally_inference_open(&model, j->run, NULL));
    const char *warning = tally_inference_warning(model);
    if (*warning) cli_say(stderr, "tally: warning: ", warning);
    tally_status status = write_text(j, model);
    tally_inference_close(model);
    return status;
}

static tally_status on_rank(tally_comm *c, void *context)
{
    const job *j = context;
    tally_status status = cli_meet(c, j->asked);

    if (!status) status = tally_agree(c, c->rank == 0 ? work_alone(j) : TALLY_OK);
    return cli_failure_on_rank(j->failure, c, status);
}

static tally_status run_generate(cli_failure *failure, int count, char *const *words)
{
    job j = {.failure = failure};
    void *opened = NULL;
    tally_status status = TALLY_OK;

    j.asked = tally_options_open(who, &about, NULL, &opened);
    j.wishes = opened;
    if (!j.asked) j.asked = read_words(&j, count, words);
    if (j.help) {
        print_help();
    } else {
        status = tally_launch("auto", on_rank, &j);
    }
    tally_options_close(&about, opened);
    return status;
}

const cli_command cli_generate = {
    "generate", "a text, by a model that was trained on one", run_generate};
