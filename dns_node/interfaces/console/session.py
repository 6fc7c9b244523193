"""A console session: runs command lines and produces one reply for each."""

import inspect
import logging
import re
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from functools import partial
from itertools import islice, takewhile
from typing import Any

from msgspec import structs

from dns_node.cluster.operations.command import Operation
from dns_node.cluster.operations.overlays import InView
from dns_node.cluster.operations.records import Add, Replace
from dns_node.cluster.operations.zones import DropZone
from dns_node.config.cluster_settings import LARGE_TEXT_MAX, large_text_max
from dns_node.config.secondary_list import SECONDARIES
from dns_node.diagnostics.errors import DnsNodeError, InputError, StoreError
from dns_node.diagnostics.messages import warning_line
from dns_node.diagnostics.printable import counted, first_few
from dns_node.diagnostics.refusal_codes import Code
from dns_node.features.history.verbs import undo
from dns_node.features.history.wording import history_lines
from dns_node.features.records.record_verbs import Show
from dns_node.features.schedule.scheduling import submit_timed
from dns_node.interfaces.console import help
from dns_node.interfaces.console.conversation import Conversation, Transaction
from dns_node.interfaces.console.layout import lay_out
from dns_node.interfaces.console.local_times import shows_rules, with_local_times
from dns_node.interfaces.console.remote_account import (
    ON_THE_MACHINE,
    SessionEndedError,
    refuse_remote,
)
from dns_node.interfaces.console.secret_lines import may_hold_secret
from dns_node.interfaces.console.started_lines import StartedLines, may_start_early
from dns_node.interfaces.console.transaction_lines import (
    change_to_collect,
    has_collected_verb,
    is_meant_as_begin,
)
from dns_node.interfaces.console.verb_table import SETTINGS, Request, verb_table
from dns_node.service.actions import foreign_terms
from dns_node.service.actions.endpoint import Call, NeedsConfirmationError
from dns_node.service.actions.errors import ActionError, from_answer
from dns_node.service.actions.options import bad_line, join_options
from dns_node.service.actions.progress import Progress
from dns_node.service.actions.replies import (
    DONE,
    REFUSED,
    UNKNOWN,
    Detail,
    OkLine,
    ScriptOnly,
    VerbReply,
    describe_replaced,
    fold_details,
    parse_error,
    refused,
    reply_to,
)
from dns_node.service.actions.results import Change, options_of
from dns_node.service.actions.times import lasting_until
from dns_node.service.actions.verb import Invocation
from dns_node.service.changes.preparation import EDITS_MAX
from dns_node.service.reports.answer import Answer, Done, Refused, Unknown
from dns_node.service.requests.request import Edits, Undo
from dns_node.service.slices import SHORT_INPUT_MAX, Slices, run_step
from dns_node.service.uploaded_lists import find_changed_lists
from dns_node.system.out_of_memory import is_out_of_memory
from dns_node.wire.names import name_text

LINE_SIZE_OCTETS_MAX = 64 * 1024
LONG_LINE_OCTETS_MAX = large_text_max(SECONDARIES)
_LONG_LINES = (
    (re.compile(rf"\s*settings\s+{SECONDARIES}\b", re.IGNORECASE), LONG_LINE_OCTETS_MAX),
    (re.compile(r"\s*(settings|route|load)\b", re.IGNORECASE), LARGE_TEXT_MAX),
)
"""The lines that may be longer, because settings, domain sets and lists of files may be large."""
LINES_AT_ONCE = 100
"""Number of reply lines that are formatted before the session may yield to the reactor."""
_NO_TRANSACTION = "There is no transaction; BEGIN starts one."
_HAS_FAILED = "The transaction has failed: end it with ABORT, and begin again."
_WAS_BEHIND = Refused.because(
    Code.UNAVAILABLE, "CATCHING UP: this node was behind. The change was not made. Try again."
)
UNDO_LINES_MAX = 6
"""Maximum number of lines with which UNDO describes its effect."""

_log = logging.getLogger("dns_node.control")


class NotRunError(DnsNodeError):
    """A line, or a whole transaction, was parsed but not executed."""


class Session:
    """Runs one user's console commands in order; *talk* holds the session's state. Calls of
    `handle` must not overlap.

    Transactions are atomic. A malformed BEGIN also opens a transaction, which is bound to fail;
    otherwise the following lines would be applied one by one.
    """

    def __init__(self, talk: Conversation):
        self.talk = talk
        self.table = verb_table(tuple(talk.features.listed))

    async def start(self, lines: Sequence[str], id_of: Callable[[int], bytes] | None = None) -> int:
        """Start the changes of the first *lines* together, as far as they are changes of records.
        Return how many lines the caller must now pass to `handle`, at least one. *id_of* returns
        the operation id for an index of *lines*, if the caller chooses them. Never raises.

        In a transaction, nothing starts, and the lines are those that can't end it.
        """
        talk, slices = self.talk, Slices(self.talk.api.reactor)
        if talk.transaction is not None:
            return len([*takewhile(partial(has_collected_verb, self.table), lines)]) or 1
        if len(lines) == 1 or talk.failed_line is not None:
            return 1
        talk.started = started = StartedLines(talk.api.store.new_pipeline())
        for line in takewhile(_is_short, lines):
            try:
                request = self.table.parse(line)
            except Exception:
                break  # `handle` reports it.
            if not may_start_early(request):
                break
            if request is None:
                started.add_blank()
            else:
                started.start(
                    request, self.call_of(request), id_of(len(started)) if id_of else None
                )
            await slices.rest()
        return len(started) or 1

    async def handle(
        self, line: str, working_dir: str = "", arguments: Sequence[str] = ()
    ) -> VerbReply:
        """Return the reply to one line; never raises.

        Relative file names are resolved against *working_dir*; '' is the node's own directory.
        *arguments* are shell arguments that follow *line*; each is one word.
        """
        self.talk.working_dir = working_dir
        self.talk.lines += 1
        self.talk.progress = Progress(self.talk.api.clock.monotonic)
        try:
            reply = await self._answer(line, arguments)
        except Exception as error:
            reply = await self.explain(line, error)
        if self.talk.started:
            self.talk.started.end_first()
        if self.talk.terminal is None:
            wanted = fold_details(reply).lines
        else:
            wanted = tuple(line for line in reply.lines if not isinstance(line, ScriptOnly))
        lines: list[str] = []
        slices = Slices(self.talk.api.reactor)
        for shown in self.lay_out(wanted):
            lines.append(shown)
            if len(lines) % LINES_AT_ONCE == 0:
                await slices.rest()
        return structs.replace(reply, lines=tuple(lines))

    def lay_out(self, lines: Iterable[str]) -> Iterable[str]:
        """Return the *lines* of a reply as they are to be printed."""
        return lay_out(lines, self.talk.terminal)

    async def end(self) -> VerbReply:
        """Handle the end of the input; the reply is an error if a transaction is still open."""
        transaction, self.talk.transaction = self.talk.transaction, None
        if transaction is None:
            return VerbReply()
        return await self.explain("BEGIN", NotRunError(
            f"The input has ended inside the transaction that began in line "
            f"{transaction.first_line}. End it with COMMIT or ABORT."
        ))  # fmt: skip

    async def run(self, request: Request) -> VerbReply:
        """Call the action of *request*, and render its result; may raise any error."""
        invocation = request.invocation
        call = self.call_of(request)
        try:
            result = await self.invoke_and_remember(request, call)
        except NeedsConfirmationError as error:
            return VerbReply((str(error.warning),), REFUSED, needs_confirmation=True)
        except Exception as error:
            # An explanation may quote data that the account has no right to see.
            is_denied = isinstance(error, ActionError) and error.code is Code.FORBIDDEN
            explain = None if is_denied else invocation.explain
            if explain is not None and (reply := explain(error, call)) is not None:
                return reply
            if isinstance(error, ActionError):
                return _render_error(error, request)
            raise
        reply = await _render(result, request, call)
        if self.talk.terminal is not None and shows_rules(request.verb):
            reply = await with_local_times(reply, call)
        kind = Detail if reply.lines and isinstance(reply.lines[-1], OkLine) else str
        warnings = (kind(warning_line(each)) for each in invocation.warnings)
        reply = structs.replace(reply, lines=(*reply.lines[:-1], *warnings, *reply.lines[-1:]))
        if isinstance(invocation.body, Change) and invocation.body.legacy:
            change = invocation.body
            lines = (*self._echo(change), *self._confirm((change,), result, request), *reply.lines)
            return structs.replace(reply, lines=lines)
        return reply

    def call_of(self, request: Request) -> Call:
        """Build the `Call` for the action of *request*: its parameters and options, with this
        session's user and working directory."""
        talk, wanted = self.talk, request.invocation
        return Call(
            talk.api,
            talk.actor,
            wanted.path,
            wanted.query,
            wanted.body,
            progress=talk.progress.note,
            options=request.options,
            working_dir=talk.working_dir,
            fetch_files=talk.fetch_files,
            asks_first=talk.asks_first and wanted.may_ask and not request.options.is_dry_run,
        )

    async def invoke(self, invocation: Invocation, call: Call) -> Any:
        """Call the action that *invocation* names with *call*, and return its result."""
        assert invocation.action is not None
        if invocation.until:
            call = lasting_until(call, invocation.until)
        return await self.table.bind(invocation.action, self.talk.features)(call)

    async def invoke_and_remember(self, request: Request, call: Call) -> Any:
        """Like `invoke`, but a change is remembered for UNDO, and a remote account is checked."""
        if (remote := self.talk.remote) is None:
            return await self._invoke_and_remember(request, call)
        return await remote.run(request, call, partial(self._invoke_and_remember, request, call))

    async def _invoke_and_remember(self, request: Request, call: Call) -> Any:
        invocation = request.invocation
        is_own = invocation.action in (self._begin, self._abort, self._undo_last, _return_body)
        if is_own or not request.form.is_write or request.options.is_dry_run:
            return await self.invoke(invocation, call)
        before = self._revision()
        note = partial(self.talk.undo_stack.note, request.verb.name)
        try:
            result = await self.invoke(invocation, call)
        except Exception as error:
            note(error, has_store_changed=self._revision() != before)
            raise
        note(result, has_store_changed=self._revision() != before)
        return result

    def _revision(self) -> int | None:
        with suppress(StoreError):
            return self.talk.api.store.shared_snapshot().revision()
        return None

    async def explain(self, line: str, error: Exception) -> VerbReply:
        """Return the reply to a *line* that ended in *error*."""
        if isinstance(error, StoreError | NotRunError | SessionEndedError):
            return refused(line.split(None, 1)[0][:40].rstrip(":"), str(error))
        if isinstance(error, DnsNodeError):
            return parse_error(error)
        # A bug: log the traceback and keep the session alive.
        _log.error("a console line failed", exc_info=error)
        what = "this line caused an internal error; see the log"
        if is_out_of_memory(error):
            what = "the node ran out of memory for this line"
        text = f"ERROR {what}. Whether anything was changed is not known: see HISTORY."
        return VerbReply((text,), UNKNOWN)

    async def _answer(self, line: str, arguments: Sequence[str]) -> VerbReply:
        if self.talk.transaction is not None:
            return await self._answer_in_transaction(line, arguments, self.talk.transaction)
        try:
            request = await self._parse(line, arguments)
        except InputError as error:
            if not is_meant_as_begin(self.table, line.lstrip()[:SHORT_INPUT_MAX]):
                raise
            reason = _one_line(error)
            self.talk.transaction = Transaction(self.talk.lines, problems=[f"BEGIN: {reason}"])
            hint = (
                "(This begins a transaction that can only fail: end it with ABORT, then use BEGIN.)"
            )
            raise bad_line(reason, hint) from None
        if request is None:
            return VerbReply()
        if self.talk.failed_line is not None and _is_standalone_write(request):
            raise NotRunError(
                f"The transaction that began in line {self.talk.failed_line} has failed, so the "
                "changes after it are not run outside of a transaction."
            )
        last_change = self.talk.undo_stack.last
        reply = await self._run(request)
        if self.talk.is_silent:
            return reply
        self.talk.reading = "" if may_hold_secret(request.reading) else request.reading
        lines = list(reply.lines)
        if request.reading and self.talk.terminal is not None:
            lines.insert(0, f"# {request.reading}")
        if request.verb.name == "SHOW" and reply.exit_status != DONE:
            if not request.reading and (meant := self.table.other_meaning(line, arguments)):
                lines.append(f"Did you mean: {meant}")
            elif hint := self.table.hint_for_word(line, arguments):
                lines.append(hint)
        elif self.talk.terminal is not None and reply.exit_status == DONE:
            is_undoable = self.talk.undo_stack.last not in (None, last_change)
            lines = self._with_next_step(request, lines, is_undoable=is_undoable)
        return structs.replace(reply, lines=tuple(lines))

    def _with_next_step(
        self, request: Request, lines: list[str], *, is_undoable: bool
    ) -> list[str]:
        """Return the *lines* of a successful reply, with advice for a person at a terminal."""
        query, body = request.invocation.query, request.invocation.body
        if isinstance(query, Show) and query.rrtype is None and not query.view_name:
            with self.talk.api.store.snapshot() as snapshot:
                header = snapshot.zone(query.owner)
            if header is not None and header.names > 1:
                return [*lines, f"; EXPORT {name_text(query.owner)} prints the whole zone"]
        if is_undoable and isinstance(body, Change) and isinstance(body.edit, DropZone):
            return [*lines[:-1], "note: UNDO brings the zone back", lines[-1]]
        return lines

    async def _answer_in_transaction(
        self, line: str, arguments: Sequence[str], transaction: Transaction
    ) -> VerbReply:
        """Add a change to the transaction, or record its error. Read-only verbs run immediately."""
        if transaction.is_too_long and has_collected_verb(self.table, line):
            return self._skip(transaction)
        try:
            request = await self._parse(line, arguments)
            if request is None:
                return VerbReply()
            if not request.ends_transaction:
                return await self._collect(request, transaction)
        except Exception as error:
            transaction.lines += 1
            reason = _one_line(error) if isinstance(error, DnsNodeError) else "internal error"
            transaction.problems.append(f"line {transaction.lines}: {reason}")
            if isinstance(error, DnsNodeError):
                what = f"{reason} (line {transaction.lines} of the transaction)"
                raise bad_line(what, _HAS_FAILED) from None
            raise
        return await self._finish(request, transaction)

    async def _finish(self, request: Request, transaction: Transaction) -> VerbReply:
        """Run ABORT, or COMMIT with the options of BEGIN merged in."""
        try:
            options = join_options(
                transaction.options, transaction.given, request.options, request.given
            )
            if request.verb.name == "COMMIT":  # ABORT must also end a dry run.
                request = structs.replace(request, options=options)
        except InputError as error:
            transaction.problems.append(_one_line(error))
        # Mark the transaction as failed in advance, because running it may raise.
        before, self.talk.failed_line = self.talk.failed_line, transaction.first_line
        reply = await self._run(request)
        if reply.exit_status == DONE and not transaction.problems:
            self.talk.failed_line = before
        return reply

    async def _collect(self, request: Request, transaction: Transaction) -> VerbReply:
        if request.verb.name == "QUIT" and not request.options.is_dry_run:
            reply = await self._run(request)
            ended = await self.end()
            return VerbReply((*ended.lines, *reply.lines), ended.exit_status, reply.is_quit)
        change = change_to_collect(request)
        if change is None:
            return await self._run(request)
        if transaction.lines >= EDITS_MAX and not transaction.is_too_long:
            transaction.is_too_long = True
            hint = "Make several transactions, or load a zone file."
            raise bad_line(f"a transaction can have {EDITS_MAX:,} changes at most.", hint)
        if transaction.problems:
            return self._skip(transaction)
        transaction.lines += 1
        transaction.changes.append(change)
        warnings = request.invocation.warnings
        if self.talk.is_silent:
            transaction.warnings += warnings
            return VerbReply()
        return VerbReply((*self._echo(change), *(warning_line(each) for each in warnings)))

    def _skip(self, transaction: Transaction) -> VerbReply:
        transaction.lines += 1
        return VerbReply(() if self.talk.is_silent else (f"Skipped. {_HAS_FAILED}",))

    async def _parse(self, line: str, arguments: Sequence[str]) -> Request | None:
        if self.talk.started:
            return self.talk.started.first()
        text = " ".join((line, *arguments))
        limits = (limit for start, limit in _LONG_LINES if start.match(text))
        octets_max = next(limits, LINE_SIZE_OCTETS_MAX)
        size_octets = len(text.encode(errors="replace"))
        if size_octets > octets_max:
            most = f"at most {octets_max} octets are allowed."
            raise bad_line(f"line {self.talk.lines} is too long; {most}")
        parse = partial(self.table.parse, line, arguments)
        return await run_step(parse, self.talk.api.reactor, is_slow=size_octets > SHORT_INPUT_MAX)

    async def _run(self, request: Request) -> VerbReply:
        verb, interface = request.verb, self.talk.interface or self.talk.actor.interface
        if interface not in verb.interfaces:
            hint = " SIGTERM stops the node." if verb.name == "QUIT" else ""
            raise bad_line(f"{verb.name} works only at: {', '.join(verb.interfaces)}.{hint}")
        if self.talk.remote and request.invocation.action in ON_THE_MACHINE:
            request = structs.replace(request, invocation=Invocation(refuse_remote))
        if verb.may_lag or isinstance(request.invocation.body, Change):
            return await self.run(self._with_session_action(request))
        is_current = await self.talk.api.store.is_current()
        if self.talk.remote:  # Catching up may have brought other rules, or another token.
            self.talk.actor = self.talk.remote.authenticate()
        if not is_current and request.changes_cluster and request.invocation.action is not None:
            action = partial(self._invoke_while_behind, request.invocation)
            invocation = structs.replace(request.invocation, action=action)
            request = structs.replace(request, invocation=invocation)
        reply = await self.run(self._with_session_action(request))
        return structs.replace(reply, is_stale=not is_current)

    async def _invoke_while_behind(self, invocation: Invocation, call: Call) -> Any:
        """Like `invoke`, but don't refuse a change for what a stale store has or lacks."""
        try:
            return await self.invoke(invocation, call)
        except ActionError as error:
            if error.code not in (Code.NOT_FOUND, Code.ALREADY_EXISTS):
                raise
        raise from_answer(await call.api.store.refuse_if_behind() or _WAS_BEHIND)

    def _with_session_action(self, request: Request) -> Request:
        """Return *request*, with its action filled in if the session itself implements the verb."""
        match request.verb.name:
            case name if _is_session_dry_run(request):
                line = f"OK dry run: {name} would {request.verb.summary}"
                invocation = Invocation(_return_body, body=VerbReply((line,)))
            case "BEGIN":
                invocation = Invocation(self._begin, body=request.given)
            case "COMMIT":
                invocation = self._take_transaction(request)
            case "ABORT":
                invocation = Invocation(self._abort)
            case "UNDO" if request.invocation.action is None:
                invocation = Invocation(
                    self._undo_last, query=self.talk.undo_stack.last, render=_render_undo
                )
            case "HELP":
                invocation = structs.replace(request.invocation, action=self._help)
            case "QUIT":
                invocation = Invocation(_return_body, body=VerbReply(("OK bye",), is_quit=True))
            case _:
                return request
        return structs.replace(request, invocation=invocation)

    async def _begin(self, call: Call[object, tuple[str, ...]]) -> VerbReply:
        self.talk.transaction = Transaction(self.talk.lines, options_of(call), call.body)
        line = "Transaction begun: COMMIT applies the lines that follow, ABORT discards them."
        return VerbReply(() if self.talk.is_silent else (line,))

    def _take_transaction(self, request: Request) -> Invocation:
        """Close the open transaction, and return an `Invocation` that commits its changes. If the
        transaction has errors, or none is open, the invocation returns a refusal instead."""
        transaction, self.talk.transaction = self.talk.transaction, None
        if transaction is None or transaction.problems:
            refusal = Refused.because(
                Code.CONFLICT, *(transaction.problems if transaction else [_NO_TRANSACTION])
            )
            subject = "the transaction" if transaction else "COMMIT"
            return Invocation(
                _return_body, body=refusal, render=lambda *_: reply_to(refusal, subject)
            )
        changes = transaction.changes
        edits = Edits(tuple(each.edit for each in changes))
        if not changes:
            empty = VerbReply(("OK nothing to change: the transaction was empty",))
            return Invocation(_return_body, body=empty, for_json=Invocation(_submit, body=edits))
        return Invocation(
            _submit,
            body=edits,
            render=partial(self._render_commit, changes, request),
            warnings=tuple(transaction.warnings),
        )

    def _render_commit(
        self, changes: Sequence[Change], request: Request, answer: Answer, call: Call
    ) -> VerbReply:
        subject = first_few(list(dict.fromkeys(each.subject for each in changes)), 3)
        reply = reply_to(answer, f"the transaction ({subject})", request.options)
        return structs.replace(
            reply, lines=(*self._confirm(changes, answer, request), *reply.lines)
        )

    async def _abort(self, call: Call) -> VerbReply:
        transaction, self.talk.transaction = self.talk.transaction, None
        if transaction is None:
            return refused("ABORT", f"{_NO_TRANSACTION} UNDO reverses a change that was made.")
        return VerbReply(
            (f"OK transaction of {counted(transaction.lines, 'line')} forgotten, nothing changed",)
        )

    async def _undo_last(self, call: Call[int | None, Any]) -> Answer:
        stack = self.talk.undo_stack
        if call.query is None:
            raise stack.refusal()
        answer = await undo(structs.replace(call, body=Undo(call.query)))
        if isinstance(answer, Done) and not options_of(call).is_dry_run:
            stack.pop()
        return answer

    async def _help(self, call: Call[object, tuple[str, ...]]) -> VerbReply:
        """Explain a verb, else a setting, else list the forms that mention the word."""
        name, *words = call.body or ("",)
        columns = help.columns_for(self.talk.terminal)
        is_topic = name.lower() in (help.ALL, *foreign_terms.HINTS)
        if name and not is_topic and name.rstrip(":").upper() not in self.table.verbs:
            try:
                request = self.table.parse(SETTINGS, arguments=[name])
            except InputError:
                if re.search(r"\w[._]\w", name):
                    raise
            else:
                is_setting = request and request.verb.name == SETTINGS and not request.reading
                if request and is_setting and not request.form.is_write:
                    settings = await Session.run(self, request)
                    verbs = help.group(self.table.verbs.values(), name, columns)
                    return structs.replace(settings, lines=(*verbs, *settings.lines))
        return VerbReply(tuple(self.table.help_lines(name or None, *words, columns=columns)))

    def _echo(self, change: Change) -> tuple[str, ...]:
        """Return the line that the console prints before a record change."""
        if self.talk.is_silent or not change.legacy:
            return ()
        return (f"Read line into resource record {change.legacy}",)

    def _confirm(self, changes: Iterable[Change], answer: Answer, request: Request) -> list[str]:
        """Return the lines that the console prints after record changes."""
        is_made = isinstance(answer, Done) and answer.has_changed and not request.options.is_dry_run
        if self.talk.is_silent or not is_made or request.options.at is not None:
            return []
        return [_confirmation(each.edit) for each in changes if each.legacy]


def _render_undo(answer: Answer, call: Call[int | None, Any]) -> VerbReply:
    reply = reply_to(answer, f"UNDO {call.query}", options_of(call))
    if not isinstance(answer, Done):
        return reply
    note = Detail(f"note: this is UNDO {call.query}")
    effects = () if describe_replaced(answer) else _describe_revision(answer, call)
    return VerbReply((*reply.lines[:-1], note, *map(Detail, effects), reply.lines[-1]))


def _describe_revision(answer: Done, call: Call[Any, Any]) -> list[str]:
    """Return the first lines that HISTORY has about what the change *answer* did."""
    if options_of(call).is_dry_run or not (answer.has_changed and call.read_filter().may_read_all):
        return []
    with call.api.store.snapshot() as snapshot:
        row = snapshot.history(answer.revision)
        if row is None:
            return []
        lists = find_changed_lists(snapshot, row)
    lines = list(islice(history_lines(row, lists=lists), 1, UNDO_LINES_MAX + 2))
    if len(lines) > UNDO_LINES_MAX:
        lines[-1] = "    HISTORY shows more"
    return lines


def _confirmation(edit: Operation) -> str:
    is_added = isinstance(edit.edit if isinstance(edit, InView) else edit, Add | Replace)
    return f"{'Added' if is_added else 'Removed'} resource record for this entry."


async def _return_body(call: Call) -> object:
    return call.body


async def _submit(call: Call[object, Edits]) -> Answer:
    return await submit_timed(call, call.body.operations)


async def _render(result: Any, request: Request, call: Call) -> VerbReply:
    """Return the text for the *result* of the action of *request*."""
    render = request.invocation.render
    if request.verb.name == SETTINGS and isinstance(result, Done) and result.replaced:
        # The line itself has the values, exactly as they are stored.
        result = structs.replace(result, replaced=structs.replace(result.replaced, added=()))
    if render is not None:
        result = render(result, call)
        result = await result if inspect.isawaitable(result) else result
    if isinstance(result, VerbReply):
        return result
    if isinstance(result, Done | Refused | Unknown):
        return reply_to(result, _subject(request), request.options)
    lines, slices = [], Slices(call.api.reactor)
    for line in result:
        await slices.rest()
        lines.append(line)
    return VerbReply(tuple(lines))


def _render_error(error: ActionError, request: Request) -> VerbReply:
    if error.answer is not None:
        return reply_to(error.answer, _subject(request), request.options)
    reasons = (f"{each.detail} {each.cure}".strip() for each in error.problems)
    if error.code is Code.OUTCOME_UNKNOWN:
        return VerbReply((f"UNKNOWN {_subject(request)}: {' '.join(reasons)}",), UNKNOWN)
    return refused(_subject(request), *reasons)


def _subject(request: Request) -> str:
    """Return the text that identifies *request* in replies."""
    invocation = request.invocation
    if not invocation.subject and isinstance(invocation.body, Change):
        return invocation.body.subject
    return invocation.subject or " ".join((request.verb.name, *invocation.path.values()))


def _is_short(line: str) -> bool:
    return len(line) <= SHORT_INPUT_MAX


def _is_session_dry_run(request: Request) -> bool:
    return request.verb.name in ("ABORT", "QUIT") and request.options.is_dry_run


def _is_standalone_write(request: Request) -> bool:
    """Return whether *request* may change something outside of a transaction."""
    if request.verb.name in ("BEGIN", "COMMIT", "ABORT", "QUIT"):
        return False
    return request.changes_cluster


def _one_line(error: DnsNodeError) -> str:
    return " ".join(str(error).split("\n"))
