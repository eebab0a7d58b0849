"""Seeded values for three topics. The second half of each uses a later version of its schema."""
import random
import uuid
from datetime import date, datetime, timedelta, timezone
from decimal import Context, Decimal

COUNT = 600
EPOCH = datetime(1970, 1, 1, tzinfo=timezone.utc)


def record(name, **fields):
    return {"type": "record", "name": name, "fields": [{"name": name, "type": kind} for name, kind in fields.items()]}


def logical(kind, name, **more):
    return {"type": kind, "logicalType": name, **more}


def avro_schema(is_new):
    line = record("Line", sku="string", sizes=["null", {"type": "array", "items": ["null", "int"]}], count="long" if is_new else "int")
    if is_new:
        line["fields"].append({"name": "note", "type": ["null", "string"], "default": None})
    return record(
        "Order", id="long", ok="boolean", ratio="double" if is_new else "float", blob="bytes", text=["null", "string"],
        state={"type": "enum", "name": "State", "symbols": ["NEW", "PAID"]}, code={"type": "fixed", "name": "Code", "size": 3},
        price=logical("bytes", "decimal", precision=9, scale=2), big=logical("bytes", "decimal", precision=38, scale=10),
        day=logical("int", "date"), millis=logical("long", "timestamp-millis"), micros=logical("long", "timestamp-micros"),
        token=logical("string", "uuid"), lines={"type": "array", "items": line},
        stock={"type": "map", "values": ["null", record("Stock", left="int", at=record("Place", city="string"))]},
    )  # fmt: skip


def json_schema(is_new):
    line = {"sku": {"type": "string"}, **({"note": {"type": "string"}} if is_new else {})}
    lines = {"type": "array", "items": {"type": "object", "properties": line, "additionalProperties": False}}
    properties = {"id": {"type": "integer"}, "ratio": {"type": "number"}, "ok": {"type": ["boolean", "null"]}, "lines": lines}
    return {"title": "Order", "type": "object", "properties": properties | {"at": {"type": "string", "format": "date-time"}}}


def values(topic):
    draw = random.Random(topic)
    some = lambda make: [make() for _ in range(draw.randrange(4))]
    maybe = lambda value: draw.choice([value, value, None])
    text = lambda: draw.choice(["", "é😀", "a" * 300, str(draw.random())])
    integer = lambda bits: draw.choice([0, -(2 ** (bits - 1)), 2 ** (bits - 1) - 1, draw.getrandbits(bits - 1)])
    decimal = lambda digits, scale: Decimal(draw.randrange(1 - 10**digits, 10**digits)).scaleb(-scale, Context(prec=40))
    time = lambda unit: EPOCH + timedelta(microseconds=draw.randrange(-(10**15), 4 * 10**15) // unit * unit)
    for number in range(COUNT):
        is_new = number >= COUNT // 2
        note = lambda: {"note": text()} if is_new else {}
        if topic == "avro":
            sizes = lambda: maybe(some(lambda: maybe(integer(32))))
            yield is_new, dict(
                id=integer(64), ok=draw.random() < 0.5, ratio=draw.random() if is_new else draw.randrange(999) / 8,
                blob=draw.randbytes(number % 5), text=maybe(text()), state=draw.choice(["NEW", "PAID"]), code=draw.randbytes(3),
                price=decimal(9, 2), big=decimal(38, 10), day=date(1970, 1, 1) + timedelta(draw.randrange(-9999, 99999)),
                millis=time(1000), micros=time(1), token=str(uuid.UUID(int=draw.getrandbits(128))),
                lines=some(lambda: dict(sku=text(), sizes=sizes(), count=integer(64 if is_new else 32), **note())),
                stock={key: maybe({"left": integer(32), "at": {"city": text()}}) for key in some(lambda: f"k{text()}")},
            )  # fmt: skip
        elif topic == "json":
            lines = some(lambda: dict(sku=text(), **note()))
            yield is_new, dict(id=integer(64), ratio=draw.random(), ok=maybe(True), lines=lines, at=time(1))
        else:
            lines = some(lambda: dict(sku=text(), sizes=some(lambda: integer(32)), **note()))
            stock = {key: integer(64) for key in some(lambda: f"k{text()}")}
            yield is_new, dict(id=integer(64), unsigned=2**63 + integer(64), at=time(1), lines=lines, stock=stock)
