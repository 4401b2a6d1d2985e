/* hooks.c — what Criterion does not report by itself: each skipped test with its reason, in
 * the form that launch/test counts, and a filter that matches no test.  Also a faster start
 * of its workers. */

#include <criterion/criterion.h>
#include <criterion/hooks.h>

#include <stdio.h>
#include <stdlib.h>

/* Criterion starts a process for each test, in which its libgit2 would parse the system's root
 * certificates.  That takes longer than most tests, and none opens a TLS connection. */
__attribute__((visibility("default"))) int mbedtls_x509_crt_parse_file(void *chain,
                                                                       const char *path)
{
    (void)chain;
    (void)path;
    return 0;
}

/* Tests that are disabled or filtered out have no message. */
static size_t print_skips(const struct criterion_suite_stats *suite)
{
    size_t count = 0;

    for (const struct criterion_test_stats *t = suite->tests; t; t = t->next) {
        if (t->test_status != CR_STATUS_SKIPPED || !t->message) continue;
        fprintf(stderr, "SKIPPED: %s/%s: %s\n", t->test->category, t->test->name,
                t->message);
        count++;
    }
    return count;
}

ReportHook(POST_ALL)(struct criterion_global_stats *stats)
{
    size_t count = stats->tests_passed + stats->tests_failed + stats->tests_crashed;

    for (const struct criterion_suite_stats *s = stats->suites; s; s = s->next)
        count += print_skips(s);
    if (count > 0) return;
    fputs("no test matches the filter\n", stderr);
    exit(1);
}
