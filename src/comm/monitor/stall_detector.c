/* stall_detector.c — the watchdog's decisions: who holds up a run, and whether the run ends.
 *
 *     alarm      a rank has waited too long, or has a request: the first of five leaders (ranks 0, 1,
 *                2, the middle one and the last) that accepts its alarm leads a survey
 *     survey     the leader asks all ranks for their state, until two rounds in a row agree: a
 *                rank that has moved in between is not late
 *     result     survey.c names who holds up the run.  The leader warns, prints the table, or
 *                makes all ranks exit, by default not while some rank makes progress
 *     death      a launcher may let the others outlive a rank.  Only its own host knows that it is
 *                dead, so a waiting rank there leads a survey, which ends a run that needs all ranks
 *     loss       a run that may lose some ranks needs others, such as its servers.  If the heartbeats of
 *                one of those stop, the others lead a survey, which ends the run.  Any rank on
 *                its host does so sooner if its process is gone
 *     abort      a rank that aborts prints the table of a single, short round
 *
 * A rank makes progress if it receives a message, or if its CPU clock advances outside a wait, so no
 * step, evaluation or load has to report it.  A blocked rank, as in a file system, uses no CPU.
 *
 * A survey thus costs O(n) datagrams, and one rank reports.  A rank that reaches no leader, or a leader
 * that reaches only a minority, is cut off: it leaves warnings to the others, and ends the run only if
 * no lower rank has done so some seconds later.  So where UDP is blocked only rank 0 warns, and two
 * equal halves of a job both do.
 *
 * Between surveys nothing is sent, except the heartbeats of trainers that may lose ranks. */

#include "comm/monitor/stall_detector.h"

#include "tally/process_group.h"

#include "base/allocation.h"
#include "base/text.h"

#include <math.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    LOW_LEADERS = 3,
    LEADERS = 5, /* the others are on other hosts in a large job */
    MAX_ROUNDS = 4,
    BATCH = 64, /* questions at a time: the answers must fit the socket */
    FIRST_BATCH = 8,
    EXIT_REPEATS = 3,
    TEXT_MAX = 16384
};

static const double tick_seconds = 0.2;
static const double accept_seconds = 0.4; /* for a leader to accept an alarm */
static const double round_seconds = 1;    /* after the last new answer */
static const double short_round_seconds =
    0.2; /* where a launcher is about to kill them */
static const double retry_seconds = 0.1, batch_seconds = 0.002, exit_seconds = 0.01;
static const double max_alarm_seconds = 5; /* between alarms beyond a timeout */
static const double death_seconds = 3;     /* most launchers end the job sooner */
static const double grace_seconds =
    3; /* of a rank that is cut off, times log2(1 + rank) */
static const double stop_seconds =
    0.1; /* that a stopping rank waits without an alarm */

/* Of a survey, in the order of urgency. */
typedef enum purpose { NONE, WARN, STOP, REPORT, ABORT, TIMEOUT, PURPOSES } purpose;

typedef enum message_kind {
    ALARM,
    ACCEPTED,
    QUESTION,
    ANSWER,
    EXIT,
    HEARTBEAT
} message_kind;

typedef struct packet {
    uint32_t kind;
    uint32_t
        value;     /* the purpose of an alarm, the number of a round, or an exit code */
    tally_row row; /* of an answer; other packets end before it */
} packet;

static_assert(sizeof(packet) <= STALL_MESSAGE_MAX, "the header's bound holds");

typedef enum phase {
    IDLE,
    ALARMING,  /* waits for a leader to accept */
    ASKING,    /* a round of a survey */
    PAUSING,   /* between two rounds */
    DEFERRING, /* a lower rank aborts too, and needs time to print */
    EXITING
} phase;

typedef struct survey_state {
    tally_arena memory; /* of the arrays, which the first survey allocates */
    tally_row *rows, *previous;
    tally_fate *fates;
    char (*hosts)[TALLY_HOST_NAME];
    char *text;
    uint32_t number; /* of the round: its count over all surveys * PURPOSES + purpose */
    double heard;    /* when the round began, or got a new answer */
    int rounds;      /* finished in this survey */
    int next;        /* position in the order of the questions */
    int missing;     /* answers */
} survey_state;

struct stall_detector {
    stall_detector_config config;
    rank_sample own;   /* the latest, with the requests that are still open */
    double active;     /* when the rank last used the CPU, or waited */
    double progressed; /* when it last computed, or received a message */

    /* Uptime advances only while heartbeats are on, since nobody can be heard otherwise. */
    _Atomic double uptime;
    double last_heartbeat;
    bool lacks_heartbeats; /* and has warned of that */

    phase phase;
    purpose purpose; /* of the alarm or survey */
    double due;      /* the next action of the phase */
    int leader;      /* index of the one that has this rank's alarm */
    int exit_code, exits_sent;
    survey_state survey;

    purpose accepted; /* the most urgent alarm of others that awaits its survey */
    double reported[PURPOSES]; /* when the last survey of each purpose ended */
    double next_timeout_alarm, next_death_check, stopping_since;
    double cut_off_since; /* beyond a timeout; infinite: it is not */
    bool has_raised_stop, has_begun_abort;
    atomic_bool allows_abort;
    _Atomic double heard[]; /* the uptime at each rank's last heartbeat; 0: none */
};

static void post(const stall_detector *d, int to, message_kind kind, uint32_t value)
{
    const uint32_t header[] = {kind, value};

    static_assert(sizeof header == offsetof(packet, row), "a packet without its row");
    if (to != d->config.rank)
        d->config.ops->send(d->config.context, to, header, sizeof header);
}

static int number_of(const stall_detector *d, int rank)
{
    return d->config.job_ranks ? d->config.job_ranks[rank] : rank;
}

static void enter(stall_detector *d, phase next, double due)
{
    d->phase = next;
    d->due = due;
}

/* ---- this rank's progress, and heartbeats ---- */

static void take_sample(stall_detector *d, const rank_sample *sample, double now)
{
    const rank_sample last = d->own;
    const bool ran = sample->cpu < 0 || sample->cpu > last.cpu;

    if (ran || sample->waits) d->active = now;
    if ((ran && !sample->waits) || sample->received != last.received)
        d->progressed = now;
    if (!sample->is_stopping || !last.is_stopping) d->stopping_since = now;
    d->own = *sample;
    d->own.wants_warning |= last.wants_warning;
    d->own.wants_report |= last.wants_report;
}

static void describe(const stall_detector *d, double now, tally_row *row)
{
    memset(row, 0, sizeof *row);
    d->config.ops->describe(d->config.context, row);
    row->answered = 1;
    row->stalled = now - d->progressed;
}

double stall_detector_heartbeat_age(const stall_detector *d, int rank)
{
    const double heard = d->heard[rank];

    return heard > 0 ? d->uptime - heard : -1;
}

double stall_silence(double heartbeat_age, double quiet, double timeout)
{
    if (heartbeat_age >= 0) return fmin(quiet, heartbeat_age);
    return quiet < timeout ? 0 : quiet;
}

/* Rank 0 gets the heartbeats of all others. */
static void warn_of_missing_heartbeats(stall_detector *d)
{
    char sentence[256];

    if (d->config.rank != 0 ||
        d->uptime < 2 + HEARTBEATS_PER_STALL_TIMEOUT * d->own.period)
        return;
    for (int r = 1; r < d->config.size && !d->lacks_heartbeats; r++) {
        if (stall_detector_heartbeat_age(d, r) >= 0) continue;
        d->lacks_heartbeats = true;
        snprintf(
            sentence, sizeof sentence,
            "no heartbeat of rank %d has arrived; if a firewall drops UDP, lost ranks "
            "are found later, and workers do not help to evaluate",
            number_of(d, r));
        d->config.ops->warn(d->config.context, sentence);
    }
}

static void send_heartbeats(stall_detector *d, double now)
{
    if (!d->own.receivers || now < d->last_heartbeat + d->own.period) return;
    const bool spreads = isinf(d->last_heartbeat) && d->config.size > BATCH;

    d->uptime = d->uptime + fmin(now - d->last_heartbeat, 2 * d->own.period);
    d->last_heartbeat = now;
    /* The heartbeats of all ranks at once would overflow the receiver's socket. */
    if (spreads) d->last_heartbeat -= d->own.period * d->config.rank / d->config.size;
    if (now - d->active >= d->config.timeout) return;
    for (int r = 0; r < d->own.receivers; r++)
        post(d, r, HEARTBEAT, 0);
    warn_of_missing_heartbeats(d);
}

/* ---- the result of a survey ---- */

static tally_survey answers_of(const stall_detector *d)
{
    const survey_state *s = &d->survey;

    return (tally_survey){d->config.size, s->rows, s->hosts, s->fates,
                          d->config.job_ranks};
}

/* With `rows`, only a rank that has not answered counts.  One that has completed the run is gone too,
 * but then so are most others. */
static bool lacks_required_rank(const stall_detector *d, const tally_row *rows)
{
    const bool is_running = !rows || 2 * d->survey.missing < d->config.size;

    for (int r = 0; r < d->own.required; r++) {
        const double age = stall_detector_heartbeat_age(d, r);

        if (r == d->config.rank || (rows && rows[r].answered)) continue;
        if (d->config.rank < d->own.required && age >= d->own.required_silence)
            return true;
        if (is_running && age >= HEARTBEATS_PER_STALL_TIMEOUT * d->own.period &&
            d->config.ops->query(d->config.context, r) == TALLY_GONE)
            return true;
    }
    return false;
}

/* The option whose limit the ranks have exceeded; NULL: the run continues. */
static const char *exceeded_limit(const stall_detector *d, tally_status status)
{
    const tally_row *rows = d->survey.rows;
    const double timeout = d->config.timeout;
    double age = 0, stalled = (double)INFINITY;

    for (int r = 0; r < d->config.size; r++) {
        if (!rows[r].answered) continue;
        age = fmax(age, rows[r].age);
        stalled = fmin(stalled, rows[r].stalled);
    }
    if (lacks_required_rank(d, rows)) return "stall-timeout";
    if (d->survey.missing && age >= d->own.max_silence)
        return age < timeout ? "stall-timeout" : "timeout";
    if (age >= timeout && (!d->config.awaits_progress || status == TALLY_MISMATCH))
        return "timeout";
    return stalled >= timeout ? "timeout" : NULL;
}

/* A silent rank of this host that is not dead is stopped, or has closed its watchdog. */
static bool may_continue(const stall_detector *d, int rank)
{
    const survey_state *s = &d->survey;
    const tally_row *row = &s->rows[rank];

    if (row->answered) return !row->waits || row->stalled < death_seconds / 2;
    return s->fates[rank] != TALLY_GONE &&
           strcmp(s->hosts[rank], s->hosts[d->config.rank]) == 0;
}

/* A rank that is still working may be writing a checkpoint, or finishing a run that the dead one has
 * completed. */
static bool is_blocked_by_death(const stall_detector *d)
{
    const survey_state *s = &d->survey;
    bool has_dead_rank = false;

    for (int r = 0; r < d->config.size; r++) {
        if (may_continue(d, r)) return false;
        has_dead_rank |= s->fates[r] == TALLY_GONE;
    }
    return has_dead_rank && d->own.needs_all_ranks;
}

/* Whether other ranks may be about to report the same: most are silent, and so is a lower one that
 * may be running. */
static bool is_cut_off(const stall_detector *d)
{
    const survey_state *s = &d->survey;

    for (int r = 0; 2 * s->missing > d->config.size && r < d->config.rank; r++)
        if (!s->rows[r].answered && s->fates[r] == TALLY_UNKNOWN) return true;
    return false;
}

static bool has_waited_for_lower_ranks(stall_detector *d, double now)
{
    d->cut_off_since = fmin(d->cut_off_since, now);
    return now - d->cut_off_since >= grace_seconds * log2(1.0 + d->config.rank);
}

static void print(const stall_detector *d, const char *sentence)
{
    const tally_survey answers = answers_of(d);

    snprintf(d->survey.text, TEXT_MAX, "tally: %s\n", sentence);
    if (d->purpose != STOP) tally_survey_print(&answers, d->survey.text, TEXT_MAX);
    d->config.ops->print(d->config.context, d->survey.text);
    if ((d->purpose == STOP || d->purpose == TIMEOUT) && d->survey.missing &&
        d->config.ops->advise)
        d->config.ops->advise(d->config.context);
}

static void send_exits(stall_detector *d, double now)
{
    if (d->exits_sent++ == EXIT_REPEATS) {
        d->config.ops->exit(d->config.context, d->exit_code);
        return;
    }
    for (int r = 0; r < d->config.size; r++)
        post(d, r, EXIT, (uint32_t)d->exit_code);
    enter(d, EXITING, now + exit_seconds);
}

static thread_local tally_status warning_status = TALLY_NETWORK;

tally_status tally_stall_status(void)
{
    return warning_status;
}

static void warn_of_stall(const stall_detector *d, tally_status status,
                          const char *sentence)
{
    const tally_survey answers = answers_of(d);

    warning_status =
        status == TALLY_NETWORK && tally_survey_is_ending(&answers) ? TALLY_OK : status;
    d->config.ops->warn(d->config.context, sentence);
    warning_status = TALLY_NETWORK;
}

/* moves: no two rounds have agreed, so nobody is held up. */
static void conclude(stall_detector *d, bool moves, double now)
{
    const tally_survey answers = answers_of(d);
    char sentence[1024];
    const tally_status status = tally_survey_judge(&answers, sentence, sizeof sentence);
    const char *option = status ? exceeded_limit(d, status) : NULL;
    size_t used = strlen(sentence);

    d->phase = IDLE;
    if (moves && (d->purpose == WARN || d->purpose == TIMEOUT)) return;
    d->reported[d->purpose] = now;
    if (is_cut_off(d) && (d->purpose != TIMEOUT || !has_waited_for_lower_ranks(d, now)))
        return;
    if (d->purpose == WARN && status) warn_of_stall(d, status, sentence);
    if (d->purpose == STOP && d->survey.missing) print(d, sentence);
    if (d->purpose == REPORT)
        print(d, status == TALLY_NETWORK && (moves || tally_survey_moves(&answers))
                     ? "no rank has been waiting long for another"
                     : sentence);
    if (d->purpose != TIMEOUT || !(option || is_blocked_by_death(d))) return;
    if (option)
        tally_text_append(sentence, sizeof sentence, &used, "; the run ends (--%s)",
                          option);
    else
        tally_text_append(sentence, sizeof sentence, &used,
                          "; the run needs all its ranks, and ends");
    print(d, sentence);
    d->exit_code = (int)status;
    d->config.ops->report_abort(d->config.context, d->exit_code);
    send_exits(d, now);
}

static void allow_abort(stall_detector *d)
{
    d->phase = IDLE;
    d->allows_abort = true;
}

static void conclude_abort(stall_detector *d)
{
    char sentence[80];

    snprintf(sentence, sizeof sentence, "rank %d ends the run; the state of each rank:",
             number_of(d, d->config.rank));
    if (!is_cut_off(d)) print(d, sentence);
    allow_abort(d);
}

/* ---- a survey ---- */

static bool allocate_survey(stall_detector *d)
{
    survey_state *s = &d->survey;
    const size_t size = (size_t)d->config.size;

    if (s->rows && !s->memory.failed) return true;
    tally_arena_free(&s->memory); /* of an attempt that failed */
    s->fates = tally_arena_allocate(&s->memory, size, sizeof *s->fates);
    s->hosts = tally_arena_allocate(&s->memory, size, sizeof *s->hosts);
    s->text = tally_arena_allocate(&s->memory, 1, TEXT_MAX);
    s->previous = tally_arena_allocate(&s->memory, size, sizeof *s->previous);
    s->rows = tally_arena_allocate(&s->memory, size, sizeof *s->rows);
    if (s->memory.failed) return false;
    for (int r = 0; r < d->config.size; r++)
        snprintf(s->hosts[r], TALLY_HOST_NAME, "%s",
                 d->config.ops->host(d->config.context, r));
    return true;
}

/* An aborting rank other than 0 asks few, unless some answer. */
static int count_to_ask(const stall_detector *d)
{
    const int size = d->config.size;
    const bool is_alone =
        d->purpose == ABORT && d->config.rank > 0 && d->survey.missing == size - 1;

    return is_alone && size > FIRST_BATCH ? FIRST_BATCH : size;
}

/* Downward from this rank, so that of many aborting ranks each soon finds a lower one. */
static void ask_batch(stall_detector *d, double now)
{
    survey_state *s = &d->survey;
    const int size = d->config.size, end = count_to_ask(d);

    for (int asked = 0; s->next < end && asked < BATCH; s->next++) {
        const int r = (d->config.rank + size - s->next) % size;

        if (s->rows[r].answered) continue;
        post(d, r, QUESTION, s->number);
        asked++;
    }
    enter(d, ASKING, now + (s->next < end ? batch_seconds : retry_seconds));
}

static void begin_round(stall_detector *d, double now)
{
    survey_state *s = &d->survey;

    s->number = (s->number / PURPOSES + 1) * PURPOSES + d->purpose;
    s->heard = now;
    s->next = 0;
    s->missing = d->config.size - 1;
    for (int r = 0; r < d->config.size; r++)
        s->rows[r].answered = 0;
    describe(d, now, &s->rows[d->config.rank]);
    ask_batch(d, now);
}

static void take_answer(stall_detector *d, int from, const tally_row *answer,
                        double now)
{
    tally_row *row = &d->survey.rows[from];

    /* Of ranks that abort at the same time, the lowest prints. */
    if (d->purpose == ABORT && answer->ends && from < d->config.rank) {
        enter(d, DEFERRING,
              now + retry_seconds + 2 * batch_seconds * d->config.size / BATCH);
        return;
    }
    if (!row->answered) {
        const int end = count_to_ask(d);

        d->survey.heard = now;
        if (--d->survey.missing == 0 || count_to_ask(d) > end) d->due = now;
    }
    *row = *answer;
    row->answered = 1;
    for (int k = 0; k < TALLY_ROW_ACTS; k++)
        row->acts[k].text[TALLY_ACT_TEXT - 1] = '\0';
}

/* Returns whether a rank that has not answered may still do so. */
static bool query_missing(stall_detector *d)
{
    survey_state *s = &d->survey;
    bool may_answer = false;

    for (int r = 0; r < d->config.size; r++) {
        s->fates[r] = s->rows[r].answered ? TALLY_UNKNOWN
                                          : d->config.ops->query(d->config.context, r);
        may_answer |= !s->rows[r].answered && s->fates[r] == TALLY_UNKNOWN;
    }
    return may_answer;
}

static void end_round(stall_detector *d, double now)
{
    survey_state *s = &d->survey;
    const tally_survey answers = answers_of(d);

    if (d->purpose == ABORT) {
        conclude_abort(d);
    } else if (++s->rounds > 1 && (tally_survey_holds(&answers, s->previous) ||
                                   lacks_required_rank(d, s->rows))) {
        conclude(d, false, now);
    } else if (s->rounds == MAX_ROUNDS) {
        conclude(d, true, now);
    } else {
        memcpy(s->previous, s->rows, (size_t)d->config.size * sizeof *s->rows);
        enter(d, PAUSING, now + retry_seconds);
    }
}

static void continue_round(stall_detector *d, double now)
{
    survey_state *s = &d->survey;
    const bool is_short = d->purpose == STOP || d->purpose == ABORT;

    if (!s->missing || s->next == count_to_ask(d)) {
        if (!query_missing(d) ||
            now - s->heard >= (is_short ? short_round_seconds : round_seconds)) {
            end_round(d, now);
            return;
        }
        s->next = 0;
    }
    ask_batch(d, now);
}

static bool begin_survey(stall_detector *d, purpose why, double now)
{
    if (!allocate_survey(d)) return false;
    d->purpose = why;
    d->survey.rounds = 0;
    begin_round(d, now);
    return true;
}

/* A report says all that a stopping rank would learn. */
static bool was_reported(const stall_detector *d, purpose why, double now)
{
    const double pause = why == WARN ? 0.9 * d->config.stall_timeout : 1;

    return now - d->reported[why] < pause ||
           (why == STOP && now - d->reported[REPORT] < pause);
}

static void lead(stall_detector *d, purpose why, double now)
{
    d->phase = IDLE;
    if (d->accepted <= why) d->accepted = NONE;
    if (why && !was_reported(d, why, now)) begin_survey(d, why, now);
}

/* ---- alarms ---- */

/* -1: there is none with that index, or it has a lower one too. */
static int rank_of_leader(const stall_detector *d, int index)
{
    const int size = d->config.size;

    if (index < LOW_LEADERS) return index < size ? index : -1;
    const int rank = index == LOW_LEADERS ? size / 2 : size - 1;

    return rank >= LOW_LEADERS ? rank : -1;
}

static void raise_alarm(stall_detector *d, purpose why, int leader, double now)
{
    while (leader < LEADERS && rank_of_leader(d, leader) < 0)
        leader++;
    if (leader == LEADERS) {
        lead(d, why == TIMEOUT && has_waited_for_lower_ranks(d, now) ? why : NONE, now);
    } else if (rank_of_leader(d, leader) == d->config.rank) {
        lead(d, why, now);
    } else {
        d->purpose = why;
        d->leader = leader;
        post(d, rank_of_leader(d, leader), ALARM, why);
        enter(d, ALARMING, now + accept_seconds);
    }
}

/* The alarms of thousands of ranks overflow a leader's socket, so a question counts as their
 * acceptance.  Of two leaders, the lower one continues. */
static void note_survey(stall_detector *d, int leader, purpose why, double now)
{
    const bool is_lower = leader < d->config.rank;
    const bool leads = d->phase == ASKING || d->phase == PAUSING;

    if (why == ABORT) return;
    if (is_lower) d->reported[why] = now;
    if (d->purpose == why && (d->phase == ALARMING || (leads && is_lower)))
        d->phase = IDLE;
}

/* A rank that polls with deadlines has only short waits, but makes no progress. */
static bool has_waited_too_long(stall_detector *d, double now)
{
    const double limit = fmin(d->config.timeout, d->own.max_silence);
    const bool is_stalled = d->config.awaits_progress && d->own.waits &&
                            now - d->progressed >= d->config.timeout;

    if (d->own.age < limit && !is_stalled) {
        /* A leader that does not wait itself counts on while others raise alarms. */
        if (now - d->reported[TIMEOUT] > 3 * max_alarm_seconds)
            d->cut_off_since = (double)INFINITY;
        return false;
    }
    if (now < d->next_timeout_alarm) return false;
    d->next_timeout_alarm = now + fmin(limit / 20, max_alarm_seconds);
    return true;
}

static bool finds_dead_rank(stall_detector *d, double now)
{
    if (!d->own.needs_all_ranks || !d->own.waits || now < d->next_death_check ||
        fmax(d->own.age, now - d->progressed) < death_seconds)
        return false;
    d->next_death_check = now + death_seconds;
    for (int r = 0; r < d->config.size; r++)
        if (d->config.ops->query(d->config.context, r) == TALLY_GONE) return true;
    return false;
}

static bool take_request(bool *is_open)
{
    const bool was_open = *is_open;

    *is_open = false;
    return was_open;
}

static purpose next_alarm(stall_detector *d, double now)
{
    if (has_waited_too_long(d, now)) return TIMEOUT;
    if (take_request(&d->own.wants_report)) return REPORT;
    /* A rank that should stop waits for another, which may be gone. */
    if (!d->has_raised_stop && now - d->stopping_since > stop_seconds &&
        d->own.age > stop_seconds) {
        d->has_raised_stop = true;
        return STOP;
    }
    return take_request(&d->own.wants_warning) ? WARN : NONE;
}

/* ---- events ---- */

static void continue_phase(stall_detector *d, double now)
{
    switch (d->phase) {
    case IDLE:
        break;
    case ALARMING:
        raise_alarm(d, d->purpose, d->leader + 1, now);
        break;
    case ASKING:
        continue_round(d, now);
        break;
    case PAUSING:
        begin_round(d, now);
        break;
    case DEFERRING:
        allow_abort(d);
        break;
    case EXITING:
        send_exits(d, now);
        break;
    }
}

double stall_detector_tick(stall_detector *d, const rank_sample *sample, double now)
{
    take_sample(d, sample, now);
    send_heartbeats(d, now);
    if (d->own.is_aborting && !d->has_begun_abort && d->phase != EXITING) {
        d->has_begun_abort = true;
        if (!begin_survey(d, ABORT, now)) allow_abort(d);
    } else if (d->phase == IDLE &&
               (finds_dead_rank(d, now) || lacks_required_rank(d, NULL))) {
        lead(d, TIMEOUT, now);
    } else if (d->phase == IDLE) {
        const purpose why = next_alarm(d, now);

        if (why) raise_alarm(d, why, 0, now);
    } else if (now >= d->due) {
        continue_phase(d, now);
    }
    if (d->phase == IDLE) lead(d, d->accepted, now);
    const double next =
        fmin(now + tick_seconds,
             d->own.receivers ? d->last_heartbeat + d->own.period : (double)INFINITY);

    return d->phase == IDLE ? next : fmin(next, d->due);
}

void stall_detector_receive(stall_detector *d, int from, const void *message,
                            size_t bytes, double now)
{
    packet p;

    if (bytes != offsetof(packet, row) && bytes != sizeof p) return;
    memcpy(&p, message, bytes);
    if (p.kind == EXIT) d->config.ops->exit(d->config.context, (int)p.value);
    if (p.kind == HEARTBEAT) d->heard[from] = d->uptime;
    if (p.kind == ALARM && p.value < PURPOSES) {
        if (p.value > d->accepted) d->accepted = (purpose)p.value;
        post(d, from, ACCEPTED, p.value);
    }
    if (p.kind == ACCEPTED && d->phase == ALARMING &&
        from == rank_of_leader(d, d->leader)) {
        d->cut_off_since = (double)INFINITY;
        lead(d, d->accepted, now);
    }
    if (p.kind == ANSWER && bytes == sizeof p && d->phase == ASKING &&
        p.value == d->survey.number)
        take_answer(d, from, &p.row, now);
    if (p.kind == QUESTION) {
        note_survey(d, from, (purpose)(p.value % PURPOSES), now);
        p.kind = ANSWER;
        describe(d, now, &p.row);
        d->config.ops->send(d->config.context, from, &p, sizeof p);
    }
}

bool stall_detector_allows_abort(const stall_detector *d)
{
    return d->allows_abort;
}

/* ---- start and end ---- */

tally_status stall_detector_open(stall_detector **d,
                                 const stall_detector_config *config, double now)
{
    stall_detector *made = *d =
        calloc(1, sizeof *made + (size_t)config->size * sizeof *made->heard);

    if (!made)
        return TALLY_FAIL(MEMORY, "no memory for the heartbeats of %d ranks",
                          config->size);
    made->config = *config;
    made->active = made->progressed = now;
    made->cut_off_since = (double)INFINITY;
    made->uptime = 1;
    made->last_heartbeat = made->next_timeout_alarm = -(double)INFINITY;
    for (int why = 0; why < PURPOSES; why++)
        made->reported[why] = -(double)INFINITY;
    return TALLY_OK;
}

void stall_detector_close(stall_detector *d)
{
    if (!d) return;
    tally_arena_free(&d->survey.memory);
    free(d);
}
