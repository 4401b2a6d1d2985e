/* status.c — the sentence and the trace of a failure, one of each per thread. */

#include "base/status.h"

#include "base/printable.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

enum { IS_OWN = 1 << 8 }; /* a flag in error.cause */

static _Thread_local tally_error error;

static void add_place(const char *file, int line, const char *function)
{
    const char *slash = strrchr(file, '/');
    size_t used = strlen(error.trace);

    snprintf(error.trace + used, sizeof error.trace - used, "    at %s (%s:%d)\n",
             function, slash ? slash + 1 : file, line);
}

tally_status tally_fail(tally_status status, const char *file, int line,
                        const char *function, const char *format, ...)
{
    char sentence[sizeof error.sentence]; /* an argument may be the old sentence */
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(sentence, sizeof sentence, format, arguments);
    va_end(arguments);
    /* A line, which does nothing to a terminal, whatever a file that it quotes holds.
     */
    tally_printable_make(sentence);
    memcpy(error.sentence, sentence, sizeof sentence);
    error.trace[0] = '\0';
    error.agreed = false;
    error.cause = TALLY_CAUSE_NONE;
    add_place(file, line, function);
    return status;
}

tally_cause tally_cause_of_errno(int code)
{
    return code == ENOSPC || code == EDQUOT ? TALLY_CAUSE_NO_SPACE : TALLY_CAUSE_NONE;
}

tally_status tally_fail_errno(int code, const char *file, int line,
                              const char *function, const char *format, ...)
{
    char what[sizeof error.sentence - 64];
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(what, sizeof what, format, arguments);
    va_end(arguments);
    return tally_error_set_cause(tally_fail(code == ENOMEM ? TALLY_MEMORY : TALLY_FILE,
                                            file, line, function, "%s: %s", what,
                                            strerror(code)),
                                 tally_cause_of_errno(code));
}

tally_status tally_pass(tally_status status, const char *file, int line,
                        const char *function)
{
    add_place(file, line, function);
    return status;
}

tally_status tally_error_adopt(tally_status status, const char *sentence)
{
    if (sentence != error.sentence)
        snprintf(error.sentence, sizeof error.sentence, "%s", sentence);
    tally_printable_make(error.sentence);
    error.agreed = true;
    return status;
}

void tally_error_save(tally_error *saved)
{
    *saved = error;
}

void tally_error_restore(const tally_error *saved)
{
    error = *saved;
}

bool tally_error_agreed(void)
{
    return error.agreed;
}

tally_status tally_error_set_cause(tally_status status, tally_cause cause)
{
    if (status) error.cause = (error.cause & IS_OWN) | (int)cause;
    return status;
}

tally_cause tally_error_cause(void)
{
    return (tally_cause)(error.cause & ~IS_OWN);
}

bool tally_error_is_own(void)
{
    return error.cause & IS_OWN;
}

void tally_error_set_own(bool is_own)
{
    error.cause = (int)tally_error_cause() | (is_own ? IS_OWN : 0);
}

const char *tally_error_sentence(void)
{
    return error.sentence;
}

const char *tally_error_trace(void)
{
    return error.trace;
}

void tally_error_clear(void)
{
    error.sentence[0] = error.trace[0] = '\0';
    error.agreed = false;
    error.cause = TALLY_CAUSE_NONE;
}

const char *tally_status_name(tally_status status)
{
    switch (status) {
#define TALLY_STATUS_NAME(name, code, meaning)                                         \
    case TALLY_##name:                                                                 \
        return #name;
        TALLY_STATUS_LIST(TALLY_STATUS_NAME)
#undef TALLY_STATUS_NAME
    }
    return "?";
}

const char *tally_status_meaning(tally_status status)
{
    switch (status) {
#define TALLY_STATUS_MEANING(name, code, meaning)                                      \
    case TALLY_##name:                                                                 \
        return meaning;
        TALLY_STATUS_LIST(TALLY_STATUS_MEANING)
#undef TALLY_STATUS_MEANING
    }
    return "?";
}
