#include "cli/launch/monitor/reports.h"

#include "base/system/rank_report.h"
#include "cli/launch/advice.h"
#include "support/expect.h"

#define MARK TALLY_REPORT_MARK

static int code_after(const char *text)
{
    TALLY_SCOPED_STRBUF other = {0};
    rank_reports r = {0};

    reports_read(&r, &(report_stream){0}, tally_passage_of(text), &other);
    return reports_exit_code(&r);
}

Test(reports, are_removed_wherever_the_stream_is_cut)
{
    const char text[] = "me@tally 50%\r@" MARK "e75\n" MARK "e123456\nend";

    for (size_t cut = 0; cut < sizeof text; cut++) {
        TALLY_SCOPED_STRBUF other = {0};
        rank_reports r = {0};
        report_stream s = {0};

        reports_read(&r, &s, (tally_passage){text, cut}, &other);
        reports_read(&r, &s, tally_passage_of(text + cut), &other);
        cr_assert_str_eq(other.at, "me@tally 50%\r@" MARK "e123456\nend");
        cr_assert(eq(int, reports_exit_code(&r), 75));
    }
}

Test(reports, decide_the_exit_code)
{
    cr_assert(eq(int, code_after(MARK "s0\nthe run ends (--timeout)\n"), -1));
    cr_assert(eq(int, code_after(MARK "e0\n" MARK "e6\n"), 6));
    cr_assert(eq(int, code_after(MARK "e0\n" MARK "x6\n" MARK "e6\n"), 0));
    cr_assert(eq(int, code_after(MARK "x13\n"), 6));
    cr_assert(eq(int, code_after(MARK "e0\n" MARK "a8\n"), 8));
}

#define SETPGID "[a:1] plm:ssh: Warning: setpgid(7,7) failed in parent with errno="

Test(advice, only_the_harmless_setpgid_warning_is_removed)
{
    char text[] =
        "a\n" SETPGID "Permission denied(13)\n" SETPGID "No such process(3)\nb";

    text[advice_filter(text, sizeof text - 1)] = '\0';
    cr_assert_str_eq(text, "a\n" SETPGID "No such process(3)\nb");
}

#define PMIX         "[a:1] PMIX ERROR: "
#define NOTIFICATION " in file ../src/event/pmix_event_notification.c at line 1033\n"

Test(advice, only_the_pmix_error_about_an_exit_without_finalize_is_removed)
{
    char text[] = PMIX "BAD-PARAM" NOTIFICATION PMIX "UNREACHABLE" NOTIFICATION;

    text[advice_filter(text, sizeof text - 1)] = '\0';
    cr_assert_str_eq(text, PMIX "UNREACHABLE" NOTIFICATION);
}
