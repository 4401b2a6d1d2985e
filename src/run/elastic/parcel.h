/* parcel.h — files of a run folder, sent as a group to the same folder on another disk.
 *
 * Sending does not block, so ranks that all send first and then receive cannot deadlock.
 * Failures are local: the caller ends the job. */

#ifndef TALLY_RUN_ELASTIC_PARCEL_H
#define TALLY_RUN_ELASTIC_PARCEL_H

#include "tally/comm.h"

#include <time.h>

typedef struct parcel_header {
    uint64_t files;
    uint64_t step; /* for the caller's use */
} parcel_header;

/* Starts as {0}, and must not move once it is sent. */
typedef struct parcel {
    parcel_header header;
    struct parcel_file *files;
    size_t file_capacity;
    tally_comm *comm;
    tally_request *requests;
    size_t started, completed;
} parcel;

/* Adds root/folder/name as it is at this moment, if it exists.  With *offset, only the
 * bytes from there on are sent, and *offset becomes the file's length; offset may be NULL. */
tally_status parcel_add(parcel *p, const char *root, const char *folder,
                        const char *name, uint64_t *offset);

/* Adds the files of root/folder that were modified at `since` or later. */
tally_status parcel_add_folder(parcel *p, const char *root, const char *folder,
                               time_t since);

tally_status parcel_send(parcel *p, tally_comm *c, int to);
tally_status parcel_test(parcel *p, bool *sent);
tally_status parcel_wait(parcel *p);
void parcel_close(parcel *p); /* it can then be filled again */

/* Posts the receive of a header.  Once that has completed, parcel_store receives the files
 * and puts each in its place atomically. */
tally_status parcel_expect(tally_comm *c, int from, parcel_header *header,
                           tally_request *r);
tally_status parcel_store(tally_comm *c, int from, const parcel_header *header,
                          const char *root);

/* Both of these; blocks. */
tally_status parcel_receive(tally_comm *c, int from, const char *root);

/* A parcel from each other rank; they travel at the same time. */
tally_status parcel_receive_from_all(tally_comm *c, const char *root);

#endif
