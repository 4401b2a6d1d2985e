/* ranks.c — collects the output of all ranks of `tally predict` on rank 0.
 *
 * A part may be larger than memory, so its output waits in a file without a name. */

#include "tools/predict/ranks.h"

#include "tally/collective.h"

#include "base/scalar.h"
#include "comm/collective/blocking.h"
#include "comm/tags.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { MESSAGE_BYTES = 1 << 18 };

/* Unlike /tmp, /var/tmp is on disk. */
static const char *spool_folder(void)
{
    const char *chosen = getenv("TMPDIR");

    return chosen && *chosen               ? chosen
           : access("/var/tmp", W_OK) == 0 ? "/var/tmp"
                                           : "/tmp";
}

static tally_status fail_spool(void)
{
    return TALLY_FAIL(
        FILE, "cannot store predictions in %s: %s; set TMPDIR to a folder with space",
        spool_folder(), strerror(errno));
}

static tally_status open_spool(predict_ranks *r)
{
    char path[TALLY_PATH_MOST];

    TALLY_TRY(tally_path(path, "%s/tally-predict-XXXXXX", spool_folder()));
    const int file = mkostemp(path, O_CLOEXEC);

    if (file < 0) return fail_spool();
    unlink(path);
    r->spool = fdopen(file, "w+");
    if (r->spool) return TALLY_OK;
    close(file);
    return fail_spool();
}

tally_status predict_ranks_flush(predict_ranks *r)
{
    const tally_passage text = tally_strbuf_text(&r->writer->output);

    r->writer->output.n = 0;
    if (r->comm->rank == 0) return predict_writer_write(r->writer, text.at, text.n);
    if (!r->spool) TALLY_TRY(open_spool(r));
    assert(r->spool);
    r->bytes += text.n;
    return fwrite(text.at, 1, text.n, r->spool) == text.n && fflush(r->spool) == 0
               ? TALLY_OK
               : fail_spool();
}

/* Rank 0 asks for each message, so that they do not pile up there.  A short one is the last. */
static tally_status send_output(predict_ranks *r, char *buffer)
{
    if (r->spool && fseek(r->spool, 0, SEEK_SET) != 0) return fail_spool();
    for (size_t n = MESSAGE_BYTES; n == MESSAGE_BYTES; r->bytes -= n) {
        n = tally_min((size_t)r->bytes, MESSAGE_BYTES);
        if (r->spool && fread(buffer, 1, n, r->spool) != n) return fail_spool();
        TALLY_TRY(tally_receive(r->comm, 0, PREDICT_TAG, buffer, 0));
        TALLY_TRY(tally_send(r->comm, 0, PREDICT_TAG, buffer, n));
    }
    return r->spool && fseek(r->spool, 0, SEEK_SET) != 0 ? fail_spool() : TALLY_OK;
}

static tally_status receive_output(const predict_ranks *r, int from, char *buffer)
{
    for (tally_note note = {.bytes = MESSAGE_BYTES}; note.bytes == MESSAGE_BYTES;) {
        tally_request request = {0};

        TALLY_TRY(tally_send(r->comm, from, PREDICT_TAG, buffer, 0));
        TALLY_TRY(
            tally_irecv(r->comm, from, PREDICT_TAG, buffer, MESSAGE_BYTES, &request));
        TALLY_TRY(tally_wait(r->comm, &request, &note));
        TALLY_TRY(predict_writer_write(r->writer, buffer, note.bytes));
    }
    return TALLY_OK;
}

tally_status predict_ranks_collect(predict_ranks *r, tally_status status)
{
    if (r->comm->size == 1) return status;
    TALLY_TRY(tally_agree(r->comm, status));
    TALLY_SCOPED char *buffer = tally_allocate(MESSAGE_BYTES, 1);

    if (!buffer) return TALLY_FAIL(MEMORY, "no memory to collect the predictions");
    if (r->comm->rank > 0) return send_output(r, buffer);
    for (int from = 1; from < r->comm->size; from++)
        TALLY_TRY(receive_output(r, from, buffer));
    return TALLY_OK;
}

tally_status predict_ranks_sum(const predict_ranks *r, predict_counts *counts)
{
    TALLY_SCOPED predict_counts *all = NULL;

    TALLY_TRY(tally_gather_new(r->comm, counts, sizeof *counts, &all));
    *counts = all[0];
    for (int i = 1; i < r->comm->size; i++)
        predict_counts_add(counts, &all[i]);
    return TALLY_OK;
}

void predict_ranks_close(predict_ranks *r)
{
    if (r->spool) fclose(r->spool);
}
