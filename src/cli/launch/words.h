/* words.h — the words of command lines: matching, quoting, and finding and running programs. */

#ifndef TALLY_CLI_LAUNCH_WORDS_H
#define TALLY_CLI_LAUNCH_WORDS_H

#include "base/strbuf.h"
#include "cli/elastic/child.h"

/* Whether one of the shell patterns, which blanks separate, matches. */
bool word_matches(const char *word, const char *patterns);

/* word_matches for the name of an option: with one dash or two, and perhaps "=VALUE". */
bool word_is_option(const char *word, const char *patterns);

/* Whether the word is NAME or NAME=VALUE. */
bool word_assigns(const char *word, const char *name);

/* Whether a line of the text matches an extended regular expression, in any case. */
bool text_matches(const char *text, const char *expression);

const char *word_basename(const char *path);

/* The value of an environment variable, or NULL if it is empty. */
const char *variable_text(const char *name);

bool command_has_word(const command_line *list, const char *word);

/* Splits at blanks as a shell does, with quotes and backslashes but without expansion. */
void command_add_parsed(command_line *c, const char *text);

/* Appends the words so that a shell reads them back, and returns the whole text. */
const char *command_quote(const command_line *c, tally_strbuf *text);

bool program_is_executable(const char *path);

/* path[TALLY_PATH_MOST] <- the program that a shell would run.  Links are not followed. */
bool program_find(const char *name, char *path);

/* program[TALLY_PATH_MOST] <- the path of this executable. */
tally_status program_find_self(char *program);

/* output <- what the command prints on both streams.  Fails unless it exits with 0 in time. */
tally_status command_capture(const command_line *c, double seconds,
                             tally_strbuf *output);

/* Replaces this process, or ends it with a message and code 127. */
[[noreturn]] void program_exec(char *const *words);

#endif
