/* rank_report.h — how a rank tells `tally launch` what mpirun does not. */

#ifndef TALLY_BASE_SYSTEM_RANK_REPORT_H
#define TALLY_BASE_SYSTEM_RANK_REPORT_H

/* A report is a line: the mark, the letter of an event, and an exit code.  It goes to a file, or on
 * other hosts to standard error, from which the launcher removes it. */
#define TALLY_REPORT_MARK "@tally-report:"

/* Variables: that file, and the letters of those of the first three events that are wanted. */
#define TALLY_REPORT_FILE   "TALLY_REPORT_FILE"
#define TALLY_REPORT_EVENTS "TALLY_REPORT_EVENTS"

typedef enum tally_rank_event {
    RANK_STARTED = 's',
    RANK_EXITED = 'e',
    RANK_TRAINING = 't', /* from now on it has work to save */
    RANK_ABORTED = 'a',  /* it ends all ranks */
    RANK_EXCLUDED = 'x', /* the watchdog ends it */
    RANK_RECOVERED = 'r' /* the run goes on without a process */
} tally_rank_event;

/* Does nothing under another launcher. */
void tally_rank_report(tally_rank_event event, int code);

/* Reports the start if that is wanted.  Children will report neither start nor exit. */
void tally_rank_report_start(void);
bool tally_rank_reports_exit(void);
bool tally_rank_reports_training(void);

/* For a process whose exit says nothing of the run's result. */
void tally_rank_omit_exit_report(void);

#endif
