/* interfaces.h — a host's network interfaces, and which of them MPI uses. */

#ifndef TALLY_TOOLS_DOCTOR_INTERFACES_H
#define TALLY_TOOLS_DOCTOR_INTERFACES_H

#include "tools/doctor/doctor.h"

#include <stdint.h>

enum { DOCTOR_MAX_INTERFACES = 8 };

typedef struct doctor_interface {
    char name[16];
    uint32_t address, mask; /* IPv4, in the host's order; 0: it has IPv6 alone */
    int mtu;
    bool is_virtual; /* by its name: of containers and virtual machines */
    bool is_wireguard;
    bool is_used; /* MPI may send over it */
} doctor_interface;

typedef struct doctor_interfaces {
    doctor_interface at[DOCTOR_MAX_INTERFACES];
    int count;
    char include[128];    /* the names or subnets that the user has selected; "": all */
    bool has_fabric;      /* RDMA hardware */
    bool for_all_traffic; /* by TALLY_INTERFACE */
} doctor_interfaces;

/* Lists the interfaces that are up, without the loopback.  If there are too many, the used
 * ones. */
void doctor_list_interfaces(doctor_interfaces *list);

/* The same as the `look` of a check. */
tally_status doctor_look_at_interfaces(const doctor *d, void *list);

/* The used IPv4 interface with the smallest MTU, or NULL. */
const doctor_interface *doctor_min_mtu(const doctor_interfaces *list);

#endif
