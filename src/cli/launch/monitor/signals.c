/* signals.c — what signals ask of the launcher, plain or elastic. */

#include "cli/launch/monitor/signals.h"

#include "base/system/clock.h"

#include <errno.h>
#include <signal.h>
#include <stdatomic.h>
#include <unistd.h>

/* `timeout` signals both its child and the process group. */
static const double duplicate_seconds = 0.3;

static atomic_bool stops[NSIG], pending[NSIG], is_fetching;
static atomic_int stop, forced;

static void exit_if_forced(void)
{
    static const char text[] =
        "tally launch: the results stay on the hosts; tally launch --sync-cache fetch gets them\n";

    if (!is_fetching || !forced) return;
    (void)!write(STDERR_FILENO, text, sizeof text - 1);
    _exit(128 + forced);
}

static void note(int number, siginfo_t *info, void *context)
{
    static const char fetching[] =
        "tally launch: fetching the results; a second Ctrl-C ends at once\n";
    static double last[NSIG];
    static bool was_typed;
    const int error = errno;
    const double now = tally_monotonic_seconds();
    const bool is_typed = number == SIGINT && info->si_code == SI_KERNEL;
    const bool is_repeated = last[number] > 0;

    (void)context;
    if (is_repeated && now - last[number] < duplicate_seconds &&
        !(is_typed && was_typed))
        return;
    was_typed |= is_typed;
    last[number] = now;
    pending[number] = true;
    if (!stops[number]) return;
    if (!stop)
        stop = number;
    else if (number == SIGINT || (is_repeated && number != SIGHUP))
        forced = number;
    exit_if_forced();
    if (is_fetching && number == SIGINT)
        (void)!write(STDERR_FILENO, fetching, sizeof fetching - 1);
    errno = error;
}

static void install(int number, bool is_stop)
{
    struct sigaction action = {.sa_sigaction = note,
                               .sa_flags = SA_RESTART | SA_SIGINFO};

    stops[number] = is_stop;
    sigfillset(&action.sa_mask);
    sigaction(number, &action, NULL);
}

void signals_catch(void)
{
    static const int caught[] = {SIGTERM, SIGINT, SIGUSR1, SIGUSR2};
    struct sigaction before;

    for (size_t i = 0; i < sizeof caught / sizeof *caught; i++)
        install(caught[i], caught[i] != SIGUSR2);
    if (sigaction(SIGHUP, NULL, &before) == 0 && before.sa_handler != SIG_IGN)
        install(SIGHUP, true); /* not under nohup */
    signal(SIGPIPE, SIG_IGN);
}

void signals_record(int number)
{
    install(number, false);
}

bool signals_take(int number)
{
    return atomic_exchange(&pending[number], false);
}

int signals_stop(void)
{
    return stop;
}

int signals_forced(void)
{
    return forced;
}

void signals_begin_fetch(void)
{
    is_fetching = true;
    exit_if_forced();
}
