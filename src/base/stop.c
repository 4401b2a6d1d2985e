/* stop.c — what signals ask of this process: to end its run in good order, to report.
 */

#include "base/stop.h"

#include <signal.h>

static volatile sig_atomic_t requested, report;
static _Thread_local bool requested_in_thread;

void tally_stop_request(void)
{
    requested = 1;
}

void tally_stop_request_in_thread(void)
{
    requested_in_thread = true;
}

bool tally_stop_requested(void)
{
    return requested != 0 || requested_in_thread;
}

void tally_report_request(void)
{
    report = 1;
}

bool tally_report_requested(void)
{
    bool was = report != 0;

    report = 0;
    return was;
}
