# shellcheck shell=bash
# inputs.sh — the data and the base model of the runs in this folder.

# make_inputs COMPAT: writes them to the working directory.
make_inputs() {
    local compat=$1 cities=(Köln Málaga)

    # An index, a constant, integer codes, an outlier and numbers like dates, which are all plain numbers to the model.
    awk 'BEGIN { print "id,one,code,x,day,y"
        for (i = 0; i < 120; i++)
            print i ",1," (i * 7 % 5) "," (i == 50 ? 9000 : i * 37 % 23 / 4) "," (20240101 + i % 28) "," (i * 7 % 5 > 1) }' >table.csv
    head -n 13 table.csv >new.csv

    # Classes that are not UTF-8, that are one number, that look missing, and a rare spelling.
    local names=($'\x80uro' $'\xfcber' 007 7 NA ' a' Yes) i
    echo x,y >classes.csv
    for i in {0..279}; do echo "$((i % 7)).$((i % 10)),${names[i % 7]}"; done >>classes.csv
    echo 6.5,yes >>classes.csv

    # No file declares its encoding.
    for i in {1..60}; do echo "$((i % 2)).$((i % 7)),${cities[i % 2]}"; done | sed '1i x,Städte' >cities.csv
    iconv -f UTF-8 -t WINDOWS-1252 cities.csv >windows.csv
    iconv -f UTF-8 -t UTF-16LE cities.csv >wide.csv

    # 1.1 skipped a row with NaN, and took each spelling of a list for another category.
    for i in {1..200}; do
        echo "{\"x\": $((i % 7)).5, \"tags\": \"['a', '$((i % 2))']\", \"y\": $((i % 2))}"
    done | sed '9s/2\.5/NaN/' >nan.jsonl
    printf '%s\n' x,tags "1.5,\"['a', '0']\"" "1.5,\"['a', '1']\"" "1.5,['a' '1']" >tags.csv

    # The template has only the literals of ChatML, but writes no tags around a question.  With added_tokens.json,
    # no merge includes the letter e.
    cp -r "$compat/3/data/llama" llama
    printf '%s' "{% for m in messages %}{% if m.role == 'user' %}{{ m.content }}{% else %}" \
        "<|im_start|>{{ m.content }}<|im_end|>{% endif %}{% endfor %}" >llama/chat_template.jinja
    python3 -c 'import json; print(json.dumps({"e": json.load(open("llama/tokenizer.json"))["model"]["vocab"]["e"]}))' \
        >llama/added_tokens.json
    cp "$compat"/3/data/chats{,-test}.jsonl .
}
