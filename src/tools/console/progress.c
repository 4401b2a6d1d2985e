/* progress.c — what a person sees of a run as it goes: lines on stderr.
 *
 *     epoch  3/10  training loss 0.0721  validation accuracy 92.50 %
 *     epoch  4/10  [========>             ]  training loss 0.0653  51200 samples/s  2 s left
 *
 * Each epoch keeps a line.  Below it a bar is redrawn on a terminal, at most ten times a
 * second; elsewhere, as under mpirun, a line comes every few seconds, and later every
 * minute.  Both show the loss of the last steps, and an epoch's line its mean.  Programs read
 * --json and metrics.jsonl: nothing parses these lines.
 */

#include "tools/console/progress.h"

#include "base/declaration.h"
#include "base/digits.h"
#include "base/spec/pairs.h"
#include "base/system/clock.h"
#include "base/text.h"
#include "comm/transport/sim/faults.h"
#include "data/sequences.h"
#include "model/tuning/tuning.h"
#include "run/balance/global_batch.h"
#include "run/evaluation.h"
#include "run/health/recipe_differences.h"
#include "run/internals.h"
#include "run/method.h"
#include "run/plan/request.h"
#include "run/rows/sharded_table.h"
#include "run/training/cycles.h"
#include "run/training/score.h"
#include "tools/console/cost/usage.h"
#include "tools/console/split/stages.h"
#include "tools/console/words.h"
#include "train/other/local/mix.h"
#include "train/trainer.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

static const double redraw_seconds = 0.1, line_seconds = 5, max_line_seconds = 60,
                    loss_seconds = 1;

enum { BAR_LEAST = 8, BAR_MOST = 30, LINES_AT_FIRST = 30 };

cli_progress cli_progress_on(FILE *to)
{
    const char *kind = getenv("TERM"), *plain = getenv("NO_COLOR");
    bool terminal = isatty(fileno(to)) && kind && strcmp(kind, "dumb") != 0;

    return (cli_progress){.to = to,
                          .terminal = terminal,
                          .colour = terminal && !(plain && *plain),
                          .now = tally_monotonic_seconds};
}

void cli_progress_release(cli_progress *p)
{
    if (p->drawn) fputc('\n', p->to);
    p->drawn = false;
}

/* Whole sentences replace the line that is being drawn; it comes back with the next
 * step. */
static void say(cli_progress *p, const char *prefix, const char *sentence)
{
    fputs(p->drawn ? "\r\033[K" : "", p->to);
    cli_say(p->to, prefix, sentence);
    p->drawn = false;
}

static void on_said(void *context, const char *sentence)
{
    cli_progress *p = context;

    if (p->to) say(p, "", sentence);
}

/* Also where nothing else is said: a warning is about the result. */
static void on_warned(void *context, const char *sentence)
{
    cli_progress *p = context;

    if (p->to)
        say(p, "tally: warning: ", sentence);
    else
        cli_say(stderr, "tally: warning: ", sentence);
}

/* By another thread than the others: it touches the stream alone. */
static void on_stalled(void *context, const char *sentence)
{
    const cli_progress *p = context;

    if (p->to) cli_say(p->to, "tally: warning: ", sentence);
}

/* Where colours are wanted, the code of one; 0 ends it. */
static void ink(const cli_progress *p, int code)
{
    if (p->colour) fprintf(p->to, "\033[%dm", code);
}

static void print_left(char *text, size_t most, double seconds)
{
    size_t used = 0;

    if (seconds < 100)
        tally_text_append(text, most, &used, "%.0f s left", seconds);
    else if (seconds < 6000)
        tally_text_append(text, most, &used, "%.0f min left", seconds / 60);
    else
        tally_text_append(text, most, &used, "%.1f h left", seconds / 3600);
}

/* Columns of the terminal: a line that wraps cannot be drawn again. */
static int width_of(FILE *to)
{
    struct winsize size = {0};

    if (ioctl(fileno(to), TIOCGWINSZ, &size) != 0 || size.ws_col < 2) return 80;
    return size.ws_col;
}

/* "epoch  4/10": how many characters. */
static int write_epoch(const tally_run *run, uint64_t step, char *text, size_t most)
{
    uint64_t each = run->steps_per_epoch ? run->steps_per_epoch : 1;
    uint64_t all = (run->steps + each - 1) / each;
    char last[32];
    int width = snprintf(last, sizeof last, "%llu", (unsigned long long)all);

    return snprintf(text, most, "epoch %*llu/%s", width,
                    (unsigned long long)((step + each - 1) / each), last);
}

/* Whether it learns by acting: then what is minimised is minus what is earned. */
static bool acts(const tally_run *run)
{
    return run->trainer &&
           tally_provides(&run->trainer->about, NULL, "reinforcement_learning");
}

static void write_loss(const tally_run *run, double loss, char text[64])
{
    snprintf(text, 64, acts(run) ? "  return %.2f" : "  training loss %.4f",
             acts(run) ? -loss : loss);
}

static void write_state(const cli_progress *p, const tally_run *run, uint64_t step,
                        char *text, size_t most)
{
    double elapsed = p->now() - p->begun, done = (double)(step - p->first);
    double speed = (double)run->result.samples / run->spent.steps;
    char loss[64] = "";
    size_t used = 0;

    if (p->losses > 0) /* ranks apart tell each other seldom */
        write_loss(run, p->loss_sum / p->losses, loss);
    tally_text_append(text, most, &used, "%s", loss);
    bool tokens = run->source.label_bytes[TALLY_TRAIN] > 0 ||
                  (run->source.ops &&
                   tally_provides(&run->source.ops->about, NULL, "token_files"));
    speed *= 1 + p->uncounted; /* the samples of a text are its counted tokens */
    if (isfinite(speed) && speed > 0)
        tally_text_append(text, most, &used, "  %.0f %s/s  ", speed,
                          tokens ? "tokens" : "samples");
    const uint64_t end = cycles_earliest_end(run);

    if (end < run->steps) tally_text_append(text, most, &used, "at least ");
    print_left(text + used, most - used,
               elapsed / done * fmax((double)end - (double)step, 0));
}

/* epoch  [=====>    ]  state: the bar has what is left of the width. */
static void draw_bar(cli_progress *p, const tally_run *run, uint64_t step)
{
    char epoch[64], state[192];
    int width = width_of(p->to) - 1, head = write_epoch(run, step, epoch, sizeof epoch);

    write_state(p, run, step, state, sizeof state);
    int room = width - head - (int)strlen(state) - 4;
    if (room > BAR_MOST) room = BAR_MOST;
    fprintf(p->to, "\r%.*s", width, epoch);
    if (room >= BAR_LEAST) {
        int done = (int)((double)room * (double)step / (double)run->steps);

        fputs("  [", p->to);
        ink(p, 32);
        for (int i = 0; i < room; i++)
            fputc(i < done ? '=' : i == done ? '>' : ' ', p->to);
        ink(p, 0);
        fputc(']', p->to);
    }
    fprintf(p->to, "%.*s\033[K", width > head ? width - head : 0, state);
    fflush(p->to);
    p->drawn = true;
}

static void print_line(const cli_progress *p, const tally_run *run, uint64_t step)
{
    char epoch[64], state[192];

    write_epoch(run, step, epoch, sizeof epoch);
    write_state(p, run, step, state, sizeof state);
    fprintf(p->to, "%s  step %llu/%llu%s\n", epoch, (unsigned long long)step,
            (unsigned long long)run->steps, state);
    fflush(p->to);
}

/* A look at the clock, and seldom more. */
static void on_stepped(void *context, const tally_run *run, uint64_t step, double loss,
                       double rate)
{
    cli_progress *p = context;

    (void)rate;
    if (!p->to) return;
    const double now = p->now(), waited = now - p->told;
    const double between_lines =
        fmin(fmax((now - p->begun) / LINES_AT_FIRST, line_seconds), max_line_seconds);

    if (!isnan(loss)) {
        p->loss_sum += loss;
        p->losses++;
    }
    if (waited < (p->terminal ? redraw_seconds : between_lines)) return;
    p->told = now;
    if (p->terminal)
        draw_bar(p, run, step);
    else
        print_line(p, run, step);
    const double decay = exp(-fmin(waited / loss_seconds, 10));

    if (isnan(loss)) return;
    p->loss_sum *= decay;
    p->losses *= decay;
}

static void print_regression(FILE *to, tally_regression fit)
{
    fprintf(to, "RMSE %.6g", fit.rmse);
    if (!isnan(fit.r2)) fprintf(to, ", R2 %.4f", fit.r2);
}

static void on_epoch_ended(void *context, const tally_run *run)
{
    const tally_result *r = &run->result;
    cli_progress *p = context;
    char epoch[64], loss[64];

    if (!p->to) return;
    write_epoch(run, run->step, epoch, sizeof epoch);
    fputs(p->drawn ? "\r\033[K" : "", p->to);
    ink(p, 1);
    fputs(epoch, p->to);
    ink(p, 0);
    write_loss(run, r->train_loss, loss);
    fputs(loss, p->to);
    double bits = tally_bits_per_byte(run, TALLY_VALIDATE, r->validate_loss);
    tally_regression fit = tally_regression_of(run, TALLY_VALIDATE, r->validate_loss);
    if (!isnan(fit.rmse)) {
        fputs("  validation ", p->to);
        ink(p, 32);
        print_regression(p->to, fit);
        ink(p, 0);
    } else if (!isnan(bits)) {
        fprintf(p->to, "  validation loss %.4f, ", r->validate_loss);
        ink(p, 32);
        fprintf(p->to, "%.3f bits per byte", bits);
        ink(p, 0);
    } else if (!isnan(r->validate_accuracy)) {
        fputs("  validation accuracy ", p->to);
        ink(p, 32);
        fprintf(p->to, "%.2f %%", 100 * r->validate_accuracy);
        ink(p, 0);
    } else if (!isnan(r->validate_loss)) {
        fprintf(p->to, "  validation loss %.4f", r->validate_loss);
    }
    fputc('\n', p->to);
    fflush(p->to);
    p->drawn = false;
    p->told = p->terminal ? 0 : p->now();
    p->loss_sum = p->losses = 0;
}

tally_observer cli_progress_observer(cli_progress *p)
{
    return (tally_observer){.said = on_said,
                            .warned = on_warned,
                            .alarmed = on_warned,
                            .stalled = on_stalled,
                            .stepped = on_stepped,
                            .epoch_ended = on_epoch_ended,
                            .context = p};
}

/* Length of the member's name in a spec: "momentum:beta=0.9" -> 8. */
static int name_length(const char *spec)
{
    return (int)strcspn(spec, ":");
}

/* How ranks agree, and what steps. */
static void print_way(FILE *to, const tally_run *run)
{
    const tally_config *o = run->options;
    const tally_trainer_ops *trainer = run->trainer;

    if (trainer && !tally_trainer_has(trainer, TALLY_STEPS_BY_RULE)) {
        fprintf(to, "trainer %.*s\n", (int)strcspn(o->trainer, ","), o->trainer);
        return;
    }
    if (trainer && tally_trainer_has(trainer, TALLY_HAS_CONSISTENCY))
        fprintf(to, "trainer %s, %d worker%s, consistency %.*s; ", trainer->about.name,
                run->workers, tally_text_plural((uint64_t)run->workers),
                name_length(o->consistency), o->consistency);
    else if (trainer && !tally_trainer_has(trainer, TALLY_EXCHANGES))
        fprintf(to, "trainer %s, %d worker%s; ", trainer->about.name, run->workers,
                tally_text_plural((uint64_t)run->workers));
    else if (o->zero && run->exchange.comm->size > 1)
        fprintf(to, "optimizer state in %d shard%s; ", run->exchange.comm->size,
                tally_text_plural((uint64_t)run->exchange.comm->size));
    else if (!tally_mix_apart(&run->mix) || run->mix.ops->rounds)
        fprintf(to, "exchange %.*s; ", name_length(o->exchange), o->exchange);
    if (tally_mix_apart(&run->mix))
        fprintf(to, "mix %.*s; ", name_length(o->mix), o->mix);
    fprintf(to, "optimizer %.*s, learning rate %g\n", name_length(o->rule), o->rule,
            o->rate);
}

static double number_in(const char *spec, const char *key)
{
    const char *value = tally_spec_value(NULL, spec, key).at;

    return value ? strtod(value, NULL) : 0;
}

/* --weight-decay is the key l2 of SGD and Adam, and the key decay of AdamW. */
static void print_decay(FILE *to, const char *optimizer)
{
    const double decay = number_in(optimizer, "decay"),
                 l2 =
                     number_in(optimizer, "l2") + number_in(optimizer, "coupled_decay");

    if (l2 > 0 && decay > 0)
        fprintf(to, "weight decay %g and %g (L2)", decay, l2);
    else
        fprintf(to, "weight decay %g%s", decay + l2, l2 > 0 ? " (L2)" : "");
}

/* With the optimizer and its learning rate, which print_way has. */
static void print_recipe(FILE *to, const tally_run *run)
{
    const tally_config *o = run->options;
    const unsigned long long batch = run->sampler.batch;

    if (!batch || !run->trainer ||
        !tally_trainer_has(run->trainer, TALLY_STEPS_BY_RULE))
        return;
    fprintf(to, "recipe: global batch size %llu (%llu per worker), %llu step%s, ",
            (unsigned long long)run_global_batch(run), batch,
            (unsigned long long)run->steps, tally_text_plural(run->steps));
    if (o->warmup) fprintf(to, "%llu of warm-up, ", (unsigned long long)o->warmup);
    fprintf(to, "%.*s schedule, ", name_length(o->schedule), o->schedule);
    print_decay(to, o->rule);
    run_print_recipe_differences(to, run);
    fputc('\n', to);
}

static void print_frozen(FILE *to, const tally_net *net)
{
    size_t frozen = 0;

    for (size_t i = 0; net && i < net->layout->count; i++)
        if (net_is_frozen(net, i))
            frozen += tally_shape_values(&net->tuning->tensors[i].frozen.shape);
    if (net) fprintf(to, " trained and %zu frozen", frozen);
}

/* What is trained, and on what. */
static void print_what(FILE *to, const tally_run *run)
{
    const tally_config *o = run->options;
    const tally_sampler *rows = &run->sampler;
    bool plays = run->trainer && tally_provides(&run->trainer->about, NULL, "players");
    const char *what = plays ? o->game : o->model;
    char data[TALLY_LABEL_MOST];

    snprintf(data, sizeof data, "%.*s", name_length(o->data), o->data);
    if (acts(run)) {
        fprintf(to, "environment %s; %zu parameter%s\n", o->environment,
                run->net.layout.length, tally_text_plural(run->net.layout.length));
        return;
    }
    fprintf(to, "%s %.*s, %zu parameter%s", plays ? "game" : "model", name_length(what),
            what, cli_stages_parameters(run),
            tally_text_plural(cli_stages_parameters(run)));
    print_frozen(to, tally_tuned_net(&run->net));
    if (!run->sourceless)
        fprintf(to, "; data %s, %llu training, %llu validation and %llu test samples",
                tally_member_label(&tally_source_family, data),
                (unsigned long long)rows->train_count,
                (unsigned long long)rows->validate_count,
                (unsigned long long)rows->test_count);
    fputc('\n', to);
}

/* Estimated from examples that are spread over the training set. */
static double find_uncounted(const tally_source *s)
{
    enum { EXAMPLES = 1024 };

    size_t all = 0, counted = 0;

    if (!tally_sequences_of(s)) return 0;
    const tally_token_sums *sums = &tally_sequences_of(s)->sums;

    if (sums->counted > 0) return sums->rows / sums->counted - 1;
    for (uint64_t row = 0; row < s->train_count; row += s->train_count / EXAMPLES + 1) {
        all += tally_sequence_at(s, TALLY_TRAIN, row).count - 1;
        counted += tally_sequences_counted(s, TALLY_TRAIN, &row, 1);
    }
    return counted ? (double)(all - counted) / (double)counted : 0;
}

void cli_progress_begin(cli_progress *p, const tally_run *run, const cli_facts *facts)
{
    p->begun = p->told = p->now();
    p->first = run->step;
    p->uncounted = find_uncounted(&run->source);
    if (!p->to || run->comm->rank != 0) return;
    fprintf(p->to, "%d rank%s on %d host%s, %d thread%s each; ", facts->ranks,
            tally_text_plural((uint64_t)facts->ranks), facts->hosts,
            tally_text_plural((uint64_t)facts->hosts), facts->threads,
            tally_text_plural((uint64_t)facts->threads));
    print_way(p->to, run);
    fprintf(p->to, "method: %s\n", method_of_run(run, (char[METHOD_TEXT_MAX]){0}));
    print_recipe(p->to, run);
    print_what(p->to, run);
    cli_stages_print(p->to, run);
    plan_print_notes(p->to, run);
    sim_print_jitter(p->to, run->comm);
    fflush(p->to);
}

static void print_score(FILE *to, const tally_run *run, tally_split split,
                        double accuracy, double loss)
{
    double bits = tally_bits_per_byte(run, split, loss);
    tally_regression fit = tally_regression_of(run, split, loss);

    if (isnan(loss)) return;
    fputs(split == TALLY_TEST ? "test " : "validation ", to);
    if (!isnan(accuracy)) fprintf(to, "accuracy %.2f %%, ", 100 * accuracy);
    if (!isnan(fit.rmse)) {
        print_regression(to, fit);
        fputs(", ", to);
    }
    fprintf(to, "loss %.4f", loss);
    if (!isnan(run_auc(run, split))) fprintf(to, ", AUC %.4f", run_auc(run, split));
    if (!isnan(bits))
        fprintf(to, ", perplexity %s, %.3f bits per byte", TALLY_DIGITS(exp(loss), 4),
                bits);
    fputc('\n', to);
}

static void print_shares(FILE *to, const tally_run *run)
{
    const batch_shares *shares = run->learner ? run->learner->shares : NULL;

    if (!shares) return;
    for (size_t r = 0; r < shares->samples.workers; r++)
        fprintf(to, "%s%llu", r ? "x" : "batch shares at the end: ",
                (unsigned long long)shares->counts[r]);
    fputc('\n', to);
}

void cli_progress_end(cli_progress *p, const tally_run *run, const cli_facts *facts)
{
    const tally_result *r = &run->result;
    char span[40] = "";

    if (!p->to || run->comm->rank != 0) return;
    if (p->first)
        snprintf(span, sizeof span, " since step %llu", (unsigned long long)p->first);
    /* Asynchronous trainers know only the total time. */
    const bool times_steps = !r->tale && !run_has_sharded_table(run);

    cli_progress_release(p);
    cli_usage_print(p->to, run, span);
    print_score(p->to, run, TALLY_VALIDATE, r->validate_accuracy, r->validate_loss);
    print_score(p->to, run, TALLY_TEST, r->test_accuracy, r->test_loss);
    if (run->internals && run_internals_of(run)->outcome.needs_threshold)
        fputs(
            "to find more samples of a rare class, use --class-weights balanced, or a threshold on tally predict --probabilities\n",
            p->to);
    fprintf(
        p->to,
        "%llu step%s in %.2f s%s%s, %s step %s, %s sent per rank and step, peak memory %.0f MiB\n",
        (unsigned long long)(r->steps - p->first),
        tally_text_plural(r->steps - p->first), r->seconds,
        facts->simulated ? " (simulated)" : "", span, times_steps ? "median" : "mean",
        CLI_SECONDS(r->step_median_seconds), CLI_BYTES(r->bytes_sent_per_step),
        facts->peak_rss_mib);
    cli_stages_print_idle(p->to, run);
    print_shares(p->to, run);
    fflush(p->to);
}
