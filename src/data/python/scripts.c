/* scripts.c — the Python scripts of this folder as strings, so that any installation has them. */

#include "data/python/python.h"

static const unsigned char main_script[] = {
#embed "main.py" suffix(, 0)
};
static const unsigned char chat[] = {
#embed "chat.py" suffix(, 0)
};
static const unsigned char arrow[] = {
#embed "arrow.py" suffix(, 0)
};
static const unsigned char card[] = {
#embed "card.py" suffix(, 0)
};
static const unsigned char hub[] = {
#embed "hub.py" suffix(, 0)
};
static const unsigned char delta[] = {
#embed "delta.py" suffix(, 0)
};
static const unsigned char plugin[] = {
#embed "plugin.py" suffix(, 0)
};

const char *const tally_python_main = (const char *)main_script;
const tally_script tally_script_chat = {
    (const char *)chat, "Jinja2",
    "python3 -m pip install 'jinja2>=3.1.6' (on Debian: apt-get install python3-jinja2)"};
const tally_script tally_script_arrow = {(const char *)arrow, "pyarrow",
                                         "python3 -m pip install pyarrow"};
const tally_script tally_script_card = {(const char *)card, "PyYAML",
                                        "python3 -m pip install pyyaml"};
const tally_script tally_script_delta = {(const char *)delta, "deltalake",
                                         "python3 -m pip install deltalake"};
const tally_script tally_script_hub = {(const char *)hub, "huggingface_hub",
                                       "python3 -m pip install huggingface_hub"};
const tally_script tally_script_plugin = {(const char *)plugin, "NumPy",
                                          "python3 -m pip install numpy"};
