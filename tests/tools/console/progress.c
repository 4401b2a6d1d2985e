#include "tools/console/progress.h"

#include "comm/comm.h"
#include "support/expect.h"

#include <criterion/redirect.h>

static double clock_now;

static double fake_clock(void)
{
    return clock_now;
}

static tally_config config = {.rule = "momentum:beta=0.9",
                              .model = "mlp",
                              .data = "digits",
                              .exchange = "allreduce",
                              .trainer = "lockstep",
                              .mix = "none",
                              .pipeline = 1,
                              .rate = 0.1};
static tally_comm comm = {.ops = &tally_comm_self, .size = 1};

/* 100 rows in batches of 10: ten steps an epoch, two epochs. */
static tally_run sample_run(void)
{
    return (tally_run){
        .options = &config,
        .comm = &comm,
        .sampler = {.train_count = 100, .batch = 10, .size = 1},
        .net = {.layout = {.length = 7}        },
        .steps_per_epoch = 10,
        .steps = 20
    };
}

/* What p prints while the run takes its 20 steps, each of `seconds`. */
static size_t watch(bool terminal, bool colour, double seconds, char *text, size_t most)
{
    tally_run run = sample_run();
    FILE *to = tmpfile();
    cli_progress p = {
        .to = to, .terminal = terminal, .colour = colour, .now = fake_clock};
    cli_facts facts = {.ranks = 1, .hosts = 1, .threads = 2};
    tally_observer o = cli_progress_observer(&p);

    clock_now = 5;
    cli_progress_begin(&p, &run, &facts);
    for (run.step = 1; run.step <= 20; run.step++) {
        clock_now += seconds;
        run.spent.steps += seconds;
        run.result.samples += 10;
        run.result.train_loss = 0.5;
        run.result.validate_accuracy = 0.875;
        o.stepped(o.context, &run, run.step, 0.75, 0.1);
        if (run.step % 10 == 0) o.epoch_ended(o.context, &run);
    }
    cli_progress_release(&p);
    rewind(to);
    size_t n = fread(text, 1, most - 1, to);
    text[n] = '\0';
    fclose(to);
    return n;
}

static size_t count(const char *text, const char *part)
{
    size_t n = 0;

    for (const char *p = text; (p = strstr(p, part)); p += strlen(part))
        n++;
    return n;
}

Test(progress, a_file_gets_a_line_for_each_epoch)
{
    char text[4096];

    watch(false, false, 0.01, text, sizeof text);
    cr_assert(eq(
        str, text,
        "1 rank on 1 host, 2 threads each; exchange allreduce; optimizer momentum, learning rate 0.1\n"
        "method: steps on one rank\n"
        "model mlp, 7 parameters; data digits, 100 training, 0 validation and 0 test samples\n"
        "epoch 1/2  training loss 0.5000  validation accuracy 87.50 %\n"
        "epoch 2/2  training loss 0.5000  validation accuracy 87.50 %\n"));
}

Test(progress, a_file_gets_a_line_every_few_seconds_of_a_long_epoch)
{
    char text[4096];

    watch(false, false, 3, text, sizeof text);
    cr_assert(strstr(text, "epoch 1/2  step 2/20  training loss 0.7500  3 samples/s  "
                           "54 s left\n") != NULL,
              "%s", text);
    cr_assert(eq(sz, count(text, "samples/s"), 10), "%s", text);
}

Test(progress, a_terminal_has_a_bar_that_is_redrawn_at_most_ten_times_a_second)
{
    char text[8192];

    /* 20 steps in 0.8 s: no more than eight drawings, and one after each epoch. */
    watch(true, false, 0.04, text, sizeof text);
    cr_assert(le(sz, count(text, "  ["), 9), "%s", text);
    cr_assert(ge(sz, count(text, "  ["), 5), "%s", text);
    cr_assert(strstr(text, "=>") != NULL, "%s", text);
    cr_assert(eq(sz, count(text, "\n"), 5), "%s", text);
    cr_assert(strstr(text, "\r\033[Kepoch 2/2  training loss 0.5000") != NULL, "%s",
              text);
    cr_assert(eq(sz, count(text, "\033[0m"), 0), "%s", text);
    watch(true, true, 0.04, text, sizeof text);
    cr_assert(strstr(text, "\033[1mepoch 2/2\033[0m") != NULL, "%s", text);
}

Test(progress, quiet_says_nothing)
{
    tally_run run = sample_run();
    cli_progress p = {.now = fake_clock};
    cli_facts facts = {.ranks = 1};
    tally_observer o = cli_progress_observer(&p);

    cli_progress_begin(&p, &run, &facts);
    o.said(o.context, "a sentence");
    o.warned(o.context, "a warning");
    o.stepped(o.context, &run, 20, 0.5, 0.1);
    o.epoch_ended(o.context, &run);
    cli_progress_end(&p, &run, &facts);
    cli_progress_release(&p);
    cr_assert(not(p.drawn));
}

Test(progress, a_quiet_warning_has_no_control_characters, .init = cr_redirect_stderr)
{
    cli_progress p = {0};
    tally_observer o = cli_progress_observer(&p);

    o.warned(o.context, "host \033[2J is slow");
    fflush(stderr);
    cr_assert_stderr_eq_str("tally: warning: host ?[2J is slow\n");
}

Test(progress, a_sentence_replaces_the_line_being_drawn)
{
    char text[512];
    FILE *to = tmpfile();
    cli_progress p = {.to = to, .terminal = true, .drawn = true};
    tally_observer o = cli_progress_observer(&p);

    o.said(o.context, "a sentence");
    o.warned(o.context, "slow");
    rewind(to);
    size_t n = fread(text, 1, sizeof text - 1, to);
    text[n] = '\0';
    fclose(to);
    cr_assert(eq(str, text, "\r\033[Ka sentence\ntally: warning: slow\n"));
}
