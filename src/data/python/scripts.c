/* scripts.c — the Python scripts of this folder as strings, so that any installation has them.
 *
 * The build passes the folder as TALLY_PYTHON_SCRIPTS. */

#include "data/python/python.h"

#define INCLUDE_TEXT(name)                                                             \
    ".global tally_python_" name "\n"                                                  \
    ".hidden tally_python_" name "\n"                                                  \
    "tally_python_" name ":\n"                                                         \
    ".incbin \"" TALLY_PYTHON_SCRIPTS "/" name ".py\"\n"                               \
    ".byte 0\n"
__asm__(".pushsection .rodata\n" INCLUDE_TEXT("main") INCLUDE_TEXT("chat")
            INCLUDE_TEXT("arrow") INCLUDE_TEXT("card") INCLUDE_TEXT("hub")
                INCLUDE_TEXT("delta") INCLUDE_TEXT("plugin") ".popsection\n");

extern const char tally_python_chat[], tally_python_arrow[], tally_python_card[],
    tally_python_hub[], tally_python_delta[], tally_python_plugin[];

const tally_script tally_script_chat = {
    tally_python_chat, "Jinja2",
    "python3 -m pip install 'jinja2>=3.1.6' (on Debian: apt-get install python3-jinja2)"};
const tally_script tally_script_arrow = {tally_python_arrow, "pyarrow",
                                         "python3 -m pip install pyarrow"};
const tally_script tally_script_card = {tally_python_card, "PyYAML",
                                        "python3 -m pip install pyyaml"};
const tally_script tally_script_delta = {tally_python_delta, "deltalake",
                                         "python3 -m pip install deltalake"};
const tally_script tally_script_hub = {tally_python_hub, "huggingface_hub",
                                       "python3 -m pip install huggingface_hub"};
const tally_script tally_script_plugin = {tally_python_plugin, "NumPy",
                                          "python3 -m pip install numpy"};
