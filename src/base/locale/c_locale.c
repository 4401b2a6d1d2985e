/* c_locale.c — Tally formats, parses and compares text in the C locale, whatever its caller's is.
 *
 * The linker sends Tally's calls of each function below to its wrapper (cmake/c_locale.cmake), which sets the
 * thread's locale for that one call.  The caller's code, including callbacks and plug-ins, keeps its own.
 * tests/install/check-locale fails if Tally calls a function that depends on the locale and is missing here. */

#include <glob.h>
#include <jansson.h>
#include <locale.h>
#include <stdarg.h>
#include <stdio.h>

/* clang-format off */
// NOLINTBEGIN(clang-diagnostic-reserved-identifier, bugprone-macro-parentheses)
#pragma GCC diagnostic ignored "-Wformat-nonliteral"
#define C_LOCALE newlocale(LC_ALL_MASK, "C", (locale_t)0) /* a constant object: it neither allocates nor fails */
#define FORMAT const char *format
#define DEFINE(type, name, parameters) type __wrap_##name parameters; type __wrap_##name parameters
#define CALL(type, call) const locale_t previous = uselocale(C_LOCALE); type result = call; uselocale(previous)
#define WRAP(name, type, parameters, ...) type __real_##name parameters; \
    DEFINE(type, name, parameters) { CALL(type, __real_##name(__VA_ARGS__)); return result; }
#define WRAP_VARIADIC(name, type, call, ...) DEFINE(type, name, (__VA_ARGS__, ...)) \
    { va_list v; va_start(v, format); CALL(type, call); va_end(v); return result; }
#define WRAP_TABLE(name, type, table) DEFINE(const type *const *, name, (void)) { return &C_LOCALE->table; }

WRAP(vsnprintf, int, (char *s, size_t n, FORMAT, va_list v), s, n, format, v)
WRAP_VARIADIC(snprintf, int, __real_vsnprintf(s, n, format, v), char *s, size_t n, FORMAT)
WRAP_VARIADIC(asprintf, int, vasprintf(s, format, v), char **s, FORMAT)
WRAP_VARIADIC(fprintf, int, vfprintf(f, format, v), FILE *f, FORMAT)
WRAP_VARIADIC(dprintf, int, vdprintf(f, format, v), int f, FORMAT)
WRAP_VARIADIC(__isoc99_sscanf, int, vsscanf(s, format, v), const char *s, FORMAT)
WRAP_VARIADIC(__isoc23_sscanf, int, vsscanf(s, format, v), const char *s, FORMAT)
WRAP_VARIADIC(__isoc99_fscanf, int, vfscanf(f, format, v), FILE *f, FORMAT)
WRAP_VARIADIC(__isoc23_fscanf, int, vfscanf(f, format, v), FILE *f, FORMAT)
WRAP(strtod, double, (const char *s, char **end), s, end)
WRAP(strtof, float, (const char *s, char **end), s, end)
WRAP(strerror, char *, (int code), code)
WRAP(tolower, int, (int c), c)
WRAP(toupper, int, (int c), c)
WRAP(strcasecmp, int, (const char *a, const char *b), a, b)
WRAP(strncasecmp, int, (const char *a, const char *b, size_t n), a, b, n)
WRAP(strcasestr, char *, (const char *a, const char *b), a, b)
WRAP(fnmatch, int, (const char *pattern, const char *s, int flags), pattern, s, flags)
WRAP(glob, int, (const char *pattern, int flags, int (*error)(const char *, int), glob_t *g), pattern, flags, error, g)
WRAP(json_loads, json_t *, (const char *s, size_t flags, json_error_t *e), s, flags, e)
WRAP(json_loadb, json_t *, (const char *s, size_t n, size_t flags, json_error_t *e), s, n, flags, e)
WRAP(json_load_file, json_t *, (const char *path, size_t flags, json_error_t *e), path, flags, e)
WRAP(json_dumps, char *, (const json_t *j, size_t flags), j, flags)
WRAP(json_dumpb, size_t, (const json_t *j, char *s, size_t n, size_t flags), j, s, n, flags)
WRAP(json_dump_callback, int, (const json_t *j, json_dump_callback_t f, void *p, size_t flags), j, f, p, flags)
WRAP_VARIADIC(json_sprintf, json_t *, json_vsprintf(format, v), FORMAT)
#ifdef __GLIBC__ /* what <ctype.h> and _FORTIFY_SOURCE call */
WRAP_TABLE(__ctype_b_loc, unsigned short, __ctype_b)
WRAP_TABLE(__ctype_tolower_loc, int, __ctype_tolower)
WRAP_TABLE(__ctype_toupper_loc, int, __ctype_toupper)
WRAP(__vsnprintf_chk, int, (char *s, size_t n, int level, size_t size, FORMAT, va_list v), s, n, level, size, format, v)
WRAP_VARIADIC(__snprintf_chk, int, __real___vsnprintf_chk(s, n, level, size, format, v),
              char *s, size_t n, int level, size_t size, FORMAT)
WRAP_VARIADIC(__asprintf_chk, int, ((void)level, vasprintf(s, format, v)), char **s, int level, FORMAT)
WRAP_VARIADIC(__fprintf_chk, int, ((void)level, vfprintf(f, format, v)), FILE *f, int level, FORMAT)
WRAP_VARIADIC(__dprintf_chk, int, ((void)level, vdprintf(f, format, v)), int f, int level, FORMAT)
#endif
// NOLINTEND(clang-diagnostic-reserved-identifier, bugprone-macro-parentheses)
