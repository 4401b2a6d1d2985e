/* pictures.c — `tally report` draws without other programs.  The JSON of `tally doctor` keeps this
 * finding, for the programs that read it. */

#include "tools/doctor/doctor.h"

static tally_status look(const doctor *d, void *mine)
{
    (void)d, (void)mine;
    return TALLY_OK;
}

static void judge(doctor *d, const void *all)
{
    (void)all;
    doctor_say(d, DOCTOR_OK, NULL, "tally report needs no other program");
}

const doctor_check tally_check_pictures = {
    "pictures", "what tally report needs", 1, look, judge, "plots"};
