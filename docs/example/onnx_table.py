"""onnx_table.py MODEL.onnx FILE.csv: predicts the rows of a table with an exported model, without Tally.

The file has ISO dates or those of training, durations in seconds, and empty cells for missing values. The model's
schema says what each column takes:

    a number      its value, also if the column has `levels`; the model finds the category
    `words`       the index of the word, or -1 for an unknown one. If some words are numbers, the list has all
                  of them a second time as strings, as in [3.0, 7.0, "3", "7"], and either index works
    `buckets`     above 1: a hash of the text
    `date`        hours since 1970; the key is `ambiguous_date` if training had dates like 24-03-17 or Mar-24

In a column with an `indicator`, a missing number is NaN or the column's `empty`, and a missing category NaN or -1.
The export warns of a column in which -1 stands only for unknown categories.
"""
import json
import re
import sys

import dateutil.parser  # type: ignore
import numpy
import onnxruntime
import pandas
import xxhash


class Years(dateutil.parser.parserinfo):
    def convertyear(self, year, century_specified=False):
        return year + (0 if year > 99 else 2000 if year < 69 else 1900)


def timestamp(order, text):
    """Only the schema knows the order of 24/03/17."""
    if text[:4].isdigit():
        return pandas.Timestamp(text)
    text = re.sub(r"^([A-Z]+)\W*(\d\d|\d{4})$", r"\1 1 \2", text.upper())  # Mar-24
    text = re.sub(r"(?<=\d{4}):", " ", text)  # 31MAR2024:14:05:00
    return pandas.Timestamp(dateutil.parser.parse(text, Years(dayfirst=order == "dmy", yearfirst=order == "yymd")))


def hours(date, text):
    """Hours since 1970, in the time zone of the training data."""
    time, offset = timestamp(date["order"], text), 0
    if time.tz:
        offset = time.tz_convert(date.get("zone", time.tz)).utcoffset().total_seconds()
        offset = numpy.clip(offset, *date.get("offsets", [offset, offset]))
    return (time.timestamp() + offset) // 3600


def encode(column, cells):
    """Yields the model's input for each cell of one column of the schema."""
    index = {str(word).removesuffix(".0"): i for i, word in enumerate(column.get("words", []))}
    date = column.get("date") or column.get("ambiguous_date")
    for text in cells.str.removesuffix(".0"):
        if not text:
            yield numpy.nan if "indicator" in column else column.get("empty", -1)
        elif column.get("buckets", 0) > 1:
            yield xxhash.xxh3_64_intdigest(text.encode()) % 0x3f800000 % column["buckets"]
        elif "words" in column:
            yield index.get(text, -1)
        else:
            yield hours(date, text) if date else float(text)


def main(model, table):
    """Prints a line for each row: the probabilities of the classes, or the predicted number."""
    session = onnxruntime.InferenceSession(model)
    schema = json.loads(session.get_modelmeta().custom_metadata_map["schema"])
    rows = pandas.read_csv(table, dtype=str, keep_default_na=False)
    inputs = [list(encode(column, rows[column["name"]])) for column in schema["columns"] if "ignored" not in column]
    dtype = "float64" if session.get_inputs()[0].type == "tensor(double)" else "float32"
    outputs = session.run(None, {"columns": numpy.array(inputs, dtype).T})[0]
    numpy.savetxt(sys.stdout, outputs, fmt="%s", delimiter=",")


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    main(*sys.argv[1:])
