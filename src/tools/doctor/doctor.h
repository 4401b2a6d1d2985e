/* doctor.h — what a check of `tally doctor` is.
 *
 *     look     on every rank: fills a record with what it sees; may measure together
 *     judge    on rank 0, with the records of all: says what was found, and the fix
 *
 * A check is one file and one line in list.def. */

#ifndef TALLY_CLI_DOCTOR_H
#define TALLY_CLI_DOCTOR_H

#include "comm/monitor/datagram.h"
#include "comm/nodes.h"
#include "run/health/binding.h"
#include "tools/console/places.h"
#include "tools/console/words.h"

typedef enum doctor_level {
    DOCTOR_OK,
    DOCTOR_WARNING, /* costs time, or may cost a run */
    DOCTOR_WRONG,   /* costs much time, or ends runs */
    DOCTOR_LEVELS
} doctor_level;

typedef struct doctor doctor;

typedef struct doctor_check {
    const char *name;
    const char *brief; /* what is looked at, for `tally doctor --help` */
    size_t record;     /* bytes of what a rank sees; zeroed before look */
    /* Collective.  A failure that not all ranks share ends the doctor: what is wrong
     * with the machine goes into the record instead. */
    tally_status (*look)(const doctor *d, void *mine);
    void (*judge)(doctor *d, const void *all); /* all: a record a rank */
    const char
        *label; /* shown to people in place of the name, which JSON has; or NULL */
} doctor_check;

#define CHECK(name) extern const doctor_check tally_check_##name;
#include "tools/doctor/list.def"
#undef CHECK

struct doctor {
    tally_comm *comm; /* of the ranks, explored */
    tally_launcher launcher;
    const char
        *alone; /* why this process does not see the other ranks; NULL: it does */
    const char *folder; /* where a run would keep its files; NULL: nobody asks */
    const char *root;   /* the folder that has /proc; NULL: / */
    cli_place *places;  /* owned: one a rank, as are bindings */
    tally_binding *bindings;

    struct {
        tally_port_range range;
        char failure[512]; /* "": datagrams pass */
    } udp;

    int probed_mtu; /* packets of this size pass between the hosts; 0: not known */

    bool may_use_rdma; /* rank 0's, from the check `transport` on */

    struct link_survey *links; /* of several hosts, from the check `links` on */

    cli_table findings; /* rank 0's */
    const doctor_check *check;
    int count[DOCTOR_LEVELS]; /* of findings; rank 0's */
    tally_arena texts;        /* owns the strings that the functions below return */
};

/* Fills in d->udp.  Call it before the watchdog is opened.  Collective. */
tally_status doctor_probe_udp(doctor *d);

/* Fills in d->probed_mtu.  Returns TALLY_MISMATCH if only smaller packets pass, since
 * no other check could finish then.  Collective. */
tally_status doctor_probe_mtu(doctor *d, const tally_datagrams *channel);

/* What people see a check called. */
const char *doctor_label(const doctor_check *check);

/* A finding, in printf form, and what mends it: a command, an option; NULL when all is
 * well.  For judges. */
void doctor_say(doctor *d, doctor_level level, const char *fix, const char *format, ...)
    __attribute__((format(printf, 4, 5)));

/* "mpirun --mca NAME VALUE", or the same for another launcher. */
const char *doctor_fix_setting(doctor *d, const char *name, const char *value);

/* "mpirun -x NAME=VALUE", or the same for another launcher. */
const char *doctor_fix_variable(doctor *d, const char *name, const char *value);

/* " on node7": the host of a rank; "" when there is one host. */
const char *doctor_where(doctor *d, int rank);

/* "rank 2 on node7", or "rank 2". */
const char *doctor_who(doctor *d, int rank);

/* The ranks and threads on the machine of a rank, and its processors. */
tally_crowd doctor_crowd(const doctor *d, int rank);

/* The first rank of a node: what it sees of the machine is what all there see. */
int doctor_leader(const doctor *d, int node);
bool doctor_leads(const doctor *d, int rank);

/* The last word of /proc/sys/net/ipv4/NAME; "" if there is none. */
const char *doctor_sysctl(const doctor *d, const char *name, char word[16]);

/* A few whole units of bytes: "64 MiB". */
const char *doctor_bytes(doctor *d, double bytes);

/* "2 processors", or "quota of 1.5 processors": what the ranks of a machine share. */
const char *doctor_processors(doctor *d, const tally_crowd *c);

#endif
