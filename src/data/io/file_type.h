/* file_type.h — the type of a file, from its first bytes. */

#ifndef TALLY_DATA_IO_FILE_TYPE_H
#define TALLY_DATA_IO_FILE_TYPE_H

#include "tally/status.h"

#include <stdint.h>

typedef enum tally_file_kind {
    TALLY_FILE_TEXT,
    TALLY_FILE_DOCUMENT, /* text with a structure of its own, such as JSON: no table */
    TALLY_FILE_NUMPY,    /* .npy or .npz */
    TALLY_FILE_GZIP,     /* from here on: neither text nor table */
    TALLY_FILE_PACKED,   /* compressed otherwise, or an archive */
    TALLY_FILE_PNG,
    TALLY_FILE_JPEG,
    TALLY_FILE_BMP,
    TALLY_FILE_TIFF,
    TALLY_FILE_WEBP,
    TALLY_FILE_OTHER_IMAGE,
    TALLY_FILE_OTHER, /* another known type */
    TALLY_FILE_BINARY /* no text, and no known type */
} tally_file_kind;

typedef struct tally_file_type {
    tally_file_kind kind;
    const char *name; /* "an Excel workbook" */
    /* advice: how to get a file that Tally reads; FILE stands for its name. */
    const char *advice;
} tally_file_type;

/* So many bytes of a file hold every signature. */
enum { TALLY_FILE_HEAD = 512 };

/* The type of a file that begins with head[0..n).  More bytes tell text from binary data
 * more reliably. */
tally_file_type tally_file_type_of(const void *head, size_t n);

/* The type that a zip archive has if a member has this name; TALLY_FILE_PACKED if the name
 * does not tell. */
tally_file_type tally_file_type_of_member(const char *name);

/* Whether more than a hundredth of the bytes are control characters that text does not have. */
bool tally_is_binary(const void *bytes, size_t n);

/* Returns TALLY_FORMAT: "PATH is TYPE, expected ...; ADVICE". */
tally_status tally_file_type_refuse(tally_file_type type, const char *path,
                                    const char *expected);

#endif
