"""rclone backs up a camera roll to a camera folder."""

import os

import test_clients
from house import ALTHING, Node, folder, run


class Camera(test_clients.Clients):
    def begin(self, *names: str) -> None:
        self.cam, self.roll = f"/{self.bucket}/cam", folder()
        self.node.althing("camera", "add", self.cam)
        self.photos = {name: self.shoot(name) for name in names}
        self.back_up()

    def shoot(self, name: str) -> bytes:
        photo = os.urandom(50_000)
        (self.roll / name).write_bytes(photo)
        return photo

    def back_up(self, verb: str = "copy", *flags: str) -> str:
        return self.rclone(verb, "-v", self.roll, f"{self.remote}/cam", *flags)

    def test_tidying_lasts_until_a_person_asks_for_the_deleted_photos(self) -> None:
        self.node.althing("private", "add", f"/{self.bucket}/mine", self.bucket)
        self.begin("hidden.jpg", "destroyed.jpg", "deleted.jpg", "sorted.jpg")
        self.rclone("moveto", f"{self.remote}/cam/hidden.jpg", f"{self.remote}/mine/hidden.jpg")
        self.node.althing("file", "rm", f"{self.cam}/destroyed.jpg", "--for-good", "--yes")
        self.node.althing("file", "rm", f"{self.cam}/deleted.jpg")
        self.node.althing("file", "mv", f"{self.cam}/sorted.jpg", f"/{self.bucket}/album/")
        self.back_up("copy", "--ignore-times")
        self.assertNotIn("Copied", self.back_up())
        self.assertEqual(self.keys(), ["album/sorted.jpg"])

        self.node.althing("camera", "resend", self.cam)
        self.back_up()
        self.assertEqual(self.keys(), ["album/sorted.jpg", "cam/deleted.jpg", "cam/destroyed.jpg"])
        self.assertNotIn("Copied", self.back_up())

    def test_freeing_space_keeps_new_photos_of_a_used_name_and_size(self) -> None:
        self.begin("a.jpg")
        self.node.althing("file", "rm", f"{self.cam}/a.jpg")
        for stored in ("cam/a.jpg", "cam/a (2).jpg"):
            photo = self.shoot("a.jpg")
            self.back_up("move")
            self.assertEqual(list(self.roll.iterdir()), [])
            self.assertEqual(self.get(stored), photo)

    def test_a_revoked_token_is_no_client(self) -> None:
        self.begin("a.jpg")
        client = f"'device': '{self.bucket}'"
        self.assertIn(client, str(self.node.althing("camera", "list")))
        self.node.althing("token", "revoke", self.bucket)
        self.assertNotIn(client, str(self.node.althing("camera", "list")))

    def use_own_node(self) -> None:
        self.node = Node("up")
        self.addCleanup(self.node.stop)
        self.s3 = self.node.client()
        self.s3.create_bucket(Bucket=self.bucket)
        self.writer = self.node.token("phone", "--role", "writer")

    def test_a_move_survives_a_restart(self) -> None:
        self.use_own_node()
        self.begin("a.jpg")
        phone = self.node.client(self.writer)
        phone.copy_object(**self.at("album/a.jpg"), CopySource=self.at("cam/a.jpg"))
        operator = self.node.operator
        self.node.stop()
        again = Node("up", home=str(self.node.home))
        self.addCleanup(again.stop)
        again.client(self.writer).delete_object(**self.at("cam/a.jpg"))
        self.s3 = again.client(operator)
        self.assertEqual(self.keys(), ["album/a.jpg"])

    def test_the_next_backup_heals_lost_photos(self) -> None:
        self.use_own_node()
        self.node.policy(f"{self.bucket}/cam/unique.jpg", dedupe=False)
        self.begin("deduped.jpg", "unique.jpg")
        for chunk in self.node.chunks():
            chunk.unlink()
        with self.assertRaisesRegex(AssertionError, "unique.jpg"):
            run(ALTHING, "file", "verify", **self.node.env)
        self.back_up()
        for name, photo in self.photos.items():
            self.assertEqual(self.get(f"cam/{name}"), photo)
        self.assertNotIn("Copied", self.back_up())
