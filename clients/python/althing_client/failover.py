"""Takes a request from member to member, as far as that is safe."""

from abc import ABC, abstractmethod
from typing import Generic, NamedTuple, TypeVar

from .connection import Connection
from .errors import AlthingError, reworded
from .member import Member
from .members import Members

DOUBT = "it may or may not have happened, so read the state before you send it again"

T = TypeVar("T")


class Request(ABC, Generic[T]):
    """Something to ask of a member. The defaults are those of a request that only reads."""

    #: How long a living member may be silent, if not for the client's timeout.
    silence_s: float | None = None
    #: Whether `send` must know what the member says of itself.
    needs_identity = False

    @abstractmethod
    def send(self, member: Member, connection: Connection) -> T:
        """Asks `member`. On success, this must keep or close `connection`."""

    def is_fault_of_member(self, error: AlthingError) -> bool:
        """Whether another member may do better."""
        return error.kind == "unavailable"

    def may_have_happened(self, connection: Connection) -> bool:
        """Whether the attempt that failed on `connection` may have changed the realm."""
        return False

    def may_repeat(self, connection: Connection) -> bool:
        """Whether another attempt may follow the one that failed on `connection`."""
        return True


class Failure(NamedTuple):
    error: AlthingError
    was_asked: bool = False
    is_in_doubt: bool = False


def perform(members: Members, request: Request[T]) -> T:
    """Asks each member at most once, until one answers."""
    failures: dict[str, Failure] = {}
    while member := members.next(failures):
        try:
            connection = members.connect(member, request.silence_s, request.needs_identity)
        except AlthingError as error:
            members.failed(member)
            failures[member.url] = Failure(error)
            continue
        try:
            answer = request.send(member, connection)
        except BaseException as error:
            connection.close()
            if not isinstance(error, AlthingError) or not request.is_fault_of_member(error):
                raise
            members.failed(member)
            failures[member.url] = Failure(error, True, request.may_have_happened(connection))
            if not request.may_repeat(connection):
                break
        else:
            members.served(member)
            return answer
    raise summary(failures, members.usual.url)


def summary(failures: dict[str, Failure], usual: str) -> AlthingError:
    """One error for all attempts.

    Its kind is that of a member that was asked, or else of the usual one. So a certificate that is
    unknown at another address does not make a restart look like a denial.
    """
    every = list(failures.values())
    lead = next((each for each in every if each.was_asked), failures.get(usual, every[0]))
    messages = [lead.error.message, *(each.error.message for each in every)]
    if any(each.is_in_doubt for each in every):
        messages.append(DOUBT)
    return reworded(lead.error, "; ".join(dict.fromkeys(messages)))
