from althing import Contract, Error, call, capsules, db, query


class Cutter(Contract):
    @call
    def cut(self, path: str) -> list[int]:
        """Holds a capsule, and writes a copy without its first two bytes."""
        with capsules.open(path) as reader, capsules.create() as writer:
            reader.seek(2)
            writer.write(reader.read())
            original, copy = capsules.hold(path), writer.finish()
        db.put_json("original", original.id)
        db.put_json("copy", copy.id)
        return [original.size, copy.size, copy.holds]

    @call
    def release(self, name: str) -> None:
        capsules.release(db.get_json(name))

    @query
    def text(self, name: str) -> str:
        id = db.get_json(name)
        try:
            capsules.stat(id)
        except Error as error:
            raise Error(f"kind {error.kind.value}") from None
        return capsules.open(id).read().decode()
