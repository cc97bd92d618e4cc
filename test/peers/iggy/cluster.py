#!/usr/bin/env python3
"""Three servers of Iggy 0.10 (see --servers and --release) in one process, on 127.0.0.1:PORT, PORT+1 and PORT+2 (replica ids 0, 1, 2; user iggy, password iggy).
They share the in-memory store of server.py, and refuse requests as the servers of a real cluster do. Needs the package xxhash.

Commands on standard input, one a line. Each is answered by one line, "ok ..." or "error ...". TOPIC is a name in any stream, or *.
  move TOPIC PARTITION|* SERVER   hands primaries over: 58 for --change seconds, then 89 from the former primary
  rebalance                       evens the primaries out, one move a second (a real cluster starts this by itself)
  leader SERVER                   moves the metadata leader; primaries stay where they are
  stop SERVER                     as a crash: connections are reset, the port is closed. After --election seconds the others take over
  freeze SERVER                   connections stay open and new ones are accepted, but nothing is answered. The others take over as above
  resume SERVER                   after stop or freeze. What it has lost to others, it does not get back
  lose [COUNT]                    the next sends are stored, and answered with 57
  fail COMMAND STATUS [COUNT]     the next requests with this command code get this status, and have no effect
  blank TOPIC COUNT [COMMAND]     the next polls (or 120, reads of an offset) fail inside the server: 0.9 answers as if there were nothing, 0.10 with 11001
  omit TOPIC OFFSET COUNT         the next polls that reach this message leave it out
  damage TOPIC [FIRST LAST]       polls end before these messages, as before a batch with a wrong checksum. Without offsets, all can be read again
  repeat TOPIC AFTER FIRST LAST   the messages FIRST to LAST are stored again after the offset AFTER. A poll of the next offset begins with them
  behind SERVER                   this backup gets no more messages of the existing partitions. With 0.9, it still answers polls
  mute on|off                     sends are neither stored nor answered
  backdate SECONDS                messages count as stored this long ago, from now on
  clean                           applies retention now; a real server, and this one, do that once a minute
  stats                           JSON: leader, sessions, answers by "command:status", and the topics with their primaries and messages
  dump TOPIC                      JSON: [partition, offset, id, payload] of every message
  quit

With 0.9, two deletions of one offset at the same time crash the primary, as on 0.9.0-edge.5; stats counts that as the answer "122:crash".
It also answers a purge before it applies it, and a write to a missing stream, topic or partition with 20.

Unlike a real cluster: nothing confirmed is ever lost; all servers see a change of metadata at once; without a majority requests get 58 at once (really they
hang for up to 8 s first); a group hands partitions over at once, and all its members get a new owner generation; no permissions; 0.12.0 and 0.12.1 are let in."""

import argparse, asyncio, bisect, collections, itertools, json, os, struct, sys, threading, time, traceback

sys.dont_write_bytecode = True
import server as base
from server import Err, Evict, R, U32, U64, lstr, u8, u32, u64

parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
parser.add_argument("port", type=int, nargs="?", default=8090)
parser.add_argument(
    "--primaries", choices=["spread", "leader"], default="spread", help="where new partitions go; a real 0.10 always spreads them"
)
parser.add_argument("--servers", type=int, choices=[1, 3], default=3)
parser.add_argument("--release", choices=["0.10", "0.9", "0.9-edge"], default="0.10", help="0.9-edge is 0.9 without the route command")
parser.add_argument("--busy", type=int, default=0, metavar="N", help="every Nth change of metadata gets 57, and every Nth send 58")
parser.add_argument("--blank", type=int, default=0, metavar="N", help="every Nth poll fails as with the command blank")
parser.add_argument("--factor", type=int, choices=[1, 2, 3], default=3, help="replication factor of topics that name none")
parser.add_argument(
    "--commit",
    type=float,
    default=0.002,
    help="seconds from accepting a write to its answer; meanwhile other writes of that client to that partition get 58",
)
parser.add_argument("--change", type=float, default=0.2, help="seconds that a view change takes")
parser.add_argument("--purge", type=float, default=0.05, help="seconds from the answer to a purge until polls show it; counts do at once")
parser.add_argument("--election", type=float, default=5, help="seconds until a silent server is replaced")
parser.add_argument("--lease", type=float, default=30, help="seconds that a session, and its place in groups, outlives its last request")
parser.add_argument(
    "--lag",
    type=float,
    default=0.5,
    help="seconds until the topic records of a backup count the last batch; twice that on a server without a copy",
)
parser.add_argument("--topics-max", type=int, default=4096, help="in a stream")
parser.add_argument("--partitions-max", type=int, default=0, help="in all; 0: no limit")
parser.add_argument("--offsets-max", type=int, default=4096, help="of each kind in a partition")
parser.add_argument("--sessions-max", type=int, default=8192)
parser.add_argument("--writers-max", type=int, default=4096, help="live sessions that have written to a partition")
parser.add_argument("--trace", action="store_true", help="a line for every answer, on standard error")
ARGS = parser.parse_args()
ARGS.factor = min(ARGS.factor, ARGS.servers)
IS_09 = ARGS.release != "0.10"
VERSION = base.ver("0.11.0") if IS_09 else base.V122
if IS_09:
    base.OPS.update({133: 304, 135: 305})

STALE_CLIENT, UNAUTHENTICATED, UNKNOWN, NOT_ACCEPTED, TOO_OLD, REPLACED, BUSY, NOT_PRIMARY, NOT_OWNED = 30, 40, 57, 58, 85, 87, 88, 89, 5009
POLLS, WRITES = (100, 106, 107, 109), (101, 121, 122)
WINDOW, RECEIPTS = 128, 5  # a partition knows the last 128 request numbers of a client, and keeps its last 5 answers
INTERNAL = {132: 64, 136: 65}  # the operation in the answer, where it is not that of the request
ANSWERS, FAULTS = collections.Counter(), collections.defaultdict(list)
TURNS, BLANKS, SWITCHES = collections.Counter(), collections.Counter(), {"mute": False, "backdate": 0}
OMITTED = collections.Counter()
clock = time.monotonic


def is_turn(what, every):
    TURNS[what] += 1
    return every > 0 and TURNS[what] % every == 0


def later(seconds, action):
    asyncio.get_running_loop().call_later(seconds, action)


class Node:
    def __init__(s, number):
        s.number, s.port, s.listener, s.connections = number, ARGS.port + number, None, set()
        s.running, s.down_since, s.ready_at = asyncio.Event(), 0, 0

    @property
    def is_up(s):
        return s.running.is_set()

    async def start(s):
        if s.listener is None:
            kind = Connection09 if IS_09 else Connection
            s.listener = await asyncio.start_server(lambda reader, writer: kind(s, writer).serve(reader), "127.0.0.1", s.port)
        s.running.set()


NODES = [Node(number) for number in range(ARGS.servers)]


class Replicas:
    """The servers that store a partition, or the metadata, and which of them leads."""

    def __init__(s, members, primary):
        s.members, s.view, s.changing_until, s.former = members, members.index(primary), 0, None

    @property
    def primary(s):
        return s.members[s.view % len(s.members)]

    @property
    def has_quorum(s):
        return sum(NODES[m].is_up for m in s.members) >= min(2, len(s.members))

    def hand_to(s, number):
        if number != s.primary:
            s.former, s.changing_until = (s.view, s.primary), clock() + ARGS.change
            while s.primary != number:
                s.view += 1
            base.wake()

    def elect(s):
        if not NODES[s.primary].is_up and s.has_quorum and clock() - NODES[s.primary].down_since >= ARGS.election - 0.01:
            order = [s.members[(s.view + step) % len(s.members)] for step in (1, 2)]
            s.hand_to(next(m for m in order if NODES[m].is_up))

    def admit(s, node):
        """Returns only on a primary that can work."""
        if node.number not in s.members:
            raise Err(NOT_PRIMARY)
        if clock() < s.changing_until or not s.has_quorum:
            raise Err(NOT_ACCEPTED)
        if node.number != s.primary:
            raise Err(NOT_ACCEPTED if IS_09 else NOT_PRIMARY)

    def route(s, node):
        if node.number not in s.members:  # it goes by reports, which take a second
            return s.former if clock() < s.changing_until + 1 and s.former else (s.view, s.primary)
        if clock() < s.changing_until or not s.has_quorum:
            raise Err(NOT_ACCEPTED)
        return s.view, s.primary


METADATA = Replicas(list(range(ARGS.servers)), 0)
LEADS = collections.Counter()  # partitions by primary


class Partition(base.Part):
    def __init__(s):
        super().__init__()
        s.replicas, s.pending, s.receipts, s.producers = None, {}, {}, {}
        s.behind = {}  # server -> the number of messages at which it stays
        s.damaged, s.repeated, s.is_purging = set(), None, False

    def purge(s):
        s.msgs, s.coff, s.goff, s.closed, s.first, s.size = [], {}, {}, [], 0, 0
        s.damaged, s.repeated, s.is_purging = set(), None, False

    def as_stored(s, messages, offset, count):
        """What a poll returns instead of these messages."""
        start = messages[0][1] if messages else offset
        if s.repeated and start is not None and start <= s.repeated[0] + 1:
            after, first, last = s.repeated
            place = after + 1 - start
            messages = (messages[:place] + s.msgs[first : last + 1] + messages[place:])[:count]
        return list(itertools.takewhile(lambda message: message[1] not in s.damaged, messages))


base.Part = Partition


def topics(name="*"):
    return [t for stream in base.STREAMS.values() for t in stream.topics.values() if name in ("*", t.name)]


def recount():
    LEADS.clear()
    LEADS.update(p.replicas.primary for t in topics() for p in t.parts)


def place(topic):
    if "replication_factor" not in topic.exp:
        topic.der["replication_factor"] = (11, u32(ARGS.factor))
    (factor,) = U32.unpack({**topic.der, **topic.exp}["replication_factor"][1])
    for p in topic.parts:
        if p.replicas is None:
            first = METADATA.primary if ARGS.primaries == "leader" or IS_09 else min((n.number for n in NODES if n.is_up), key=LEADS.__getitem__)
            others = sorted(((first + step) % 3 for step in range(1, ARGS.servers)), key=lambda m: not NODES[m].is_up)
            p.replicas = Replicas(sorted([first, *others[: factor - 1]]), first)
            LEADS[first] += 1


def elect():
    for replicas in [METADATA, *(p.replicas for t in topics() for p in t.parts)]:
        replicas.elect()
    recount()


def end_session(session):
    base.commit()
    session.leave_all()
    base.SESS.pop(session.cid, None)
    base.wake()


class Request:
    def __init__(s, head, body):
        s.head, s.body, s.op, s.client = head, body, head[176], head[128:144]
        s.number, s.session = U64.unpack_from(head, 168)[0], U64.unpack_from(head, 184)[0]
        s.code = 40 if s.op == 1 else U32.unpack_from(head, 196)[0] if s.op == 2 else base.OPS.get(s.op, 0)
        s.incarnation, s.generation, s.floor = context = struct.unpack_from("<QQQ", head, 200)
        s.fields = {"ctx": context, "req": head[168:176]}  # as server.py wants them

    def target(s):
        """Topic, partition number, and for all but a send the consumer's kind and id."""
        r = R(s.body)
        if s.code == 101:
            r = R(r.take(r.u32()))
            topic, kind, value = base.topic(r.ident(), r.ident()), r.u8(), r.take(r.u8())
            if kind != 2:
                raise Err(5)
            return topic, U32.unpack(value)[0], None, None
        kind, consumer, topic, is_named, number = r.u8(), r.ident(), base.topic(r.ident(), r.ident()), r.u8(), r.u32()
        return topic, number if is_named else 0, kind, consumer


class Connection(base.Conn):
    def __init__(s, node, writer):
        super().__init__("%s:%d" % writer.get_extra_info("peername")[:2])
        s.node, s.writer, s.tasks, s.lanes = node, writer, set(), collections.defaultdict(asyncio.Lock)

    async def serve(s, reader):
        s.node.connections.add(s)
        base.CONNS[s.id] = s
        queue = asyncio.Queue()
        s.spawn(s.work(queue))
        try:
            while True:
                head = await reader.readexactly(256)
                (size,) = U32.unpack_from(head, 48)
                if head[60] != 5 or not 256 <= size <= 64 << 20:
                    break
                request = Request(head, await reader.readexactly(size - 256))
                await s.node.running.wait()
                if s.sess:
                    s.sess.seen = clock()
                if request.code == 1 and not IS_09:  # a ping passes all that wait
                    await s.answer(request)
                elif queue.qsize() >= 1024:
                    await s.reply(request, NOT_ACCEPTED)
                else:
                    queue.put_nowait(request)
        except (asyncio.IncompleteReadError, ConnectionError):
            pass
        finally:  # the session goes on
            for task in list(s.tasks):
                task.cancel()
            s.node.connections.discard(s)
            base.CONNS.pop(s.id, None)
            if s.sess:
                s.sess.conns -= 1
            s.writer.close()

    def spawn(s, work):
        task = asyncio.create_task(work)
        s.tasks.add(task)
        task.add_done_callback(s.tasks.discard)

    async def work(s, queue):
        """Requests about partitions begin in order and may overlap. Any other one holds up those behind it."""
        while True:
            request = await queue.get()
            await s.node.running.wait()
            if request.code == 108:
                if held := s.wait.get(request.fields["req"]):
                    held.cancelled = True
                    held.set()
            elif request.code in (*POLLS, *WRITES, 120) and not IS_09:
                s.spawn(s.answer(request))
                await asyncio.sleep(0)
            else:
                await s.answer(request)

    async def answer(s, request):
        try:
            if FAULTS[request.code]:
                raise Err(FAULTS[request.code].pop())
            if request.code == 101 and SWITCHES["mute"]:
                return
            if request.code == 101 and is_turn("send", ARGS.busy):
                raise Err(NOT_ACCEPTED)
            if request.op == 1:
                await s.reply(request, body=u32(0) + s.log_in(request), number=s.sess.session)
            elif request.op == 2:
                await s.reply(request, body=await s.query(request))
            elif s.sess is None or (s.sess.cid, s.sess.session) != (request.client, request.session):
                raise Evict(1)
            elif request.code in WRITES:
                await s.reply(request, body=await s.write(request), number=base.OP)
            else:
                body, number = await s.change(request)
                if base.META(request.op) and is_turn("change", ARGS.busy):  # only a repeat with the same number learns the result
                    raise Err(UNKNOWN)
                await s.reply(request, body=body, number=number)
        except Evict as eviction:
            frame = bytearray(256)
            frame[48:52], frame[60], frame[128:144], frame[255] = u32(256), 13, request.client, eviction.reason
            if eviction.reason == 14:
                frame[144:152] = u32(VERSION) * 2
            ANSWERS[f"{request.code}:evicted {eviction.reason}"] += 1
            s.writer.write(frame)
        except Err as refusal:  # a refused login or change of metadata is told in the result section, all else in the header
            if request.op == 1 or base.META(request.op):
                await s.reply(request, body=struct.pack("<III", 1, 0, refusal.code))
            else:
                await s.reply(request, refusal.code)
        except Exception:
            traceback.print_exc()
            await s.reply(request, 3)

    async def reply(s, request, status=0, body=b"", number=0):
        await s.node.running.wait()
        result = U32.unpack_from(body, 8)[0] if (request.op == 1 or base.META(request.op)) and body[:4] == u32(1) else status
        ANSWERS[f"{request.code}:{result}"] += 1
        if ARGS.trace:
            print(
                f"{clock():.3f} server {s.node.number} connection {s.id} request {request.number} command {request.code} -> {result}",
                file=sys.stderr,
                flush=True,
            )
        head = bytearray(256)
        head[48:52], head[60], head[128:144], head[160:176] = u32(256 + len(body)), 8, request.head[144:160], request.client
        head[200:208], head[208], head[216:220], head[224:232] = u64(request.number), request.op, u32(status), u64(request.incarnation)
        if number:
            head[176:192], head[208], head[220] = u64(number) * 2, INTERNAL.get(request.op, request.op), 1
        if not s.writer.is_closing():
            s.writer.write(bytes(head) + body)

    # ---- sessions: any server takes a login, and passes it to the leader
    def need_leader(s):
        if not NODES[METADATA.primary].is_up:
            raise Err(NOT_ACCEPTED)
        METADATA.admit(NODES[METADATA.primary])

    def log_in(s, request):
        s.need_leader()
        if request.client not in base.SESS and len(base.SESS) >= ARGS.sessions_max:
            raise Err(NOT_ACCEPTED)
        body = s.register(request.body, request.client, None)
        s.sess.seen = clock()
        return body

    def bind(s, r):
        try:
            body = super().bind(r)
        except Evict as eviction:
            raise Err(14003 if eviction.reason == 14 else UNAUTHENTICATED)
        s.sess.seen = clock()
        return body

    @property
    def has_ended(s):
        return base.SESS.get(s.sess.cid) is not s.sess

    # ---- reads
    async def query(s, request):
        code = request.code
        if code in (38, 44):
            raise Evict(15)
        if code in (1, 15):
            return await s.handle(code, request.body, request.fields)
        if s.sess is None:
            raise Err(UNAUTHENTICATED)
        if s.has_ended:
            raise Err(STALE_CLIENT)
        if request.floor > base.OP:
            raise Err(NOT_ACCEPTED)
        if code == 12:
            return lstr("stand-in") + u32(len(NODES)) + b"".join(map(s.r_node, NODES))
        if code in (100, 120) and s.fails_inside(request):
            return s.failed_read(request)
        if code == 105:
            r = R(request.body)
            topic = base.topic(r.ident(), r.ident())
            partition = base.part(topic, r.u32())
            if clock() < s.node.ready_at:
                raise Err(NOT_ACCEPTED)
            view, primary = partition.replicas.route(s.node)
            return u64(partition.inc) + u64(base.OP) + u32(view) + u32(len(topic.parts)) + u8(primary)
        if code in (*POLLS, 120) and not IS_09:
            s.need_majority()
        if code == 100:
            topic, number, kind, consumer = request.target()
            if kind == 2 and not s.owns(topic, consumer, number):  # no status: an empty answer for partition 2^32 - 1
                return u32(2**32 - 1) + bytes(12 if IS_09 else 36)
        if code == 120:
            topic, number, kind, consumer = request.target()
            partition = base.part(topic, number)
            async with s.lanes[partition, kind, consumer]:
                s.fence(partition, request.incarnation)
                s.admit_read(partition)
                if kind != 1 and not s.group_of(topic, consumer):
                    return b""
                return s.offsets(code, R(request.body), request.fields)
        return await s.handle(code, request.body, request.fields)

    def r_node(s, node):
        """Every server is "healthy", a dead leader too."""
        address = lstr("127.0.0.1") + struct.pack("<4H", node.port, 0, 0, 0)
        return u8(node.number) + lstr(f"node-{node.number}") + address + u8(node.number != METADATA.primary) + u8(0)

    def fails_inside(s, request):
        key = request.target()[0].name, request.code
        if BLANKS[key]:
            BLANKS[key] -= 1
            return True
        return request.code == 100 and is_turn("poll", ARGS.blank)

    def failed_read(s, request):
        raise Err(11001)

    def admit_read(s, partition):
        partition.replicas.admit(s.node)

    def held(s, partition):
        count = partition.behind.get(s.node.number)
        return partition.msgs if count is None or s.node.number == partition.replicas.primary else partition.msgs[:count]

    def stamp(s):
        return base.now() - SWITCHES["backdate"] * 10**6

    def need_majority(s):
        if not METADATA.has_quorum or clock() < s.node.ready_at:
            raise Err(NOT_ACCEPTED)

    def group_of(s, topic, name):
        return next((g for g in topic.groups.values() if name in (g.id, g.name)), None)

    def owns(s, topic, name, number):
        group = s.group_of(topic, name)
        return bool(group) and number in group.members.get(s.sess.cid, (0, ()))[1]

    def read(s, topic, number, kind, consumer, strategy, value, count, *rest):
        """Every poll, fetch and wake-up of a held one comes through here."""
        if kind == 3:
            raise Err(5)
        if kind == 2 and not s.owns(topic, consumer, number):
            raise Err(NOT_OWNED)
        if s.node.is_up:  # a frozen server notices nothing
            s.admit_read(base.part(topic, number))
        partition, messages, owner = super().read(topic, number, kind, consumer, strategy, value, count, *rest)
        messages = partition.as_stored(messages, value if strategy == 1 else None, count)
        omitted = {(topic.name, message[1]) for message in messages if OMITTED[topic.name, message[1]]}
        OMITTED.subtract(omitted)
        return partition, [message for message in messages if (topic.name, message[1]) not in omitted], owner

    async def sleep(s, number, end):
        await super().sleep(number, end)
        await s.node.running.wait()

    def known(s, partition):
        """How many messages this server counts: a backup learns of a batch with the next one, or after --lag."""
        messages, replicas, lag = s.held(partition), partition.replicas, ARGS.lag * 1e6
        if not messages or s.node.number == replicas.primary:
            return len(messages)
        seen = max(base.now() - lag, messages[-1][2] - 1) if s.node.number in replicas.members else base.now() - 2 * lag
        return bisect.bisect_right(messages, seen, key=lambda m: m[2])

    def r_topic(s, topic):
        place(topic)
        record = super().r_topic(topic)
        return record[:24] + u64(sum(max(0, s.known(p) - p.first) for p in topic.parts)) + record[32:]

    def r_parts(s, topic):
        records = b""
        for number, p in enumerate(topic.parts):
            count, members = s.known(p), p.replicas.members
            in_sync = [m for m in members if NODES[m].is_up]
            records += u32(number) + u64(p.created) + u32(1 + len(p.closed)) + u64(max(0, count - 1))
            records += u64(p.size) + u64(max(0, count - p.first)) + s.ctx(p)
            if s.pv >= base.V122:
                records += bytes([len(members), *members, len(in_sync), *in_sync])
        return records

    # ---- writes to a partition, with the checks in the order of the real server
    async def write(s, request):
        s.need_majority()
        if s.has_ended:
            raise Err(STALE_CLIENT)
        if request.floor > base.OP:
            raise Err(NOT_ACCEPTED)
        topic, number, kind, consumer = request.target()
        if kind in (2, 3) and not s.group_of(topic, consumer):
            raise Err(5000 if isinstance(consumer, int) else 5003)
        if kind == 2 and not s.owns(topic, consumer, number):
            raise Err(NOT_OWNED)
        partition = base.part(topic, number)
        if request.code == 101:
            return await s.commit(request, topic, partition, lambda: s.append(request, partition))
        async with s.lanes[partition, kind, consumer]:  # offsets of one consumer wait for each other
            return await s.commit(request, topic, partition, lambda: s.set_offset(request, topic, number, kind, consumer))

    async def commit(s, request, topic, partition, apply):
        partition.replicas.admit(s.node)
        s.fence(partition, request.incarnation)
        if getattr(topic, "is_leaving", False):
            raise Err(NOT_ACCEPTED)
        client, receipts = request.client, partition.receipts
        if client in partition.pending:
            raise Err(UNKNOWN if partition.pending[client] == request.number else NOT_ACCEPTED)
        done = receipts.get(client, {})  # request number -> answer, or None if that is no longer kept
        if done.get(request.number) is not None:
            return done[request.number]
        if request.number in done or max(done, default=0) - request.number >= WINDOW:
            raise Err(TOO_OLD)
        if client not in receipts and len(receipts) >= ARGS.writers_max:
            receipts = partition.receipts = {c: d for c, d in receipts.items() if c in base.SESS}
            if len(receipts) >= ARGS.writers_max:
                raise Err(NOT_ACCEPTED)
        answer = done[request.number] = apply()
        top, kept = max(done), list(done)[-RECEIPTS:]
        receipts[client] = {n: a if n in kept else None for n, a in done.items() if top - n < WINDOW}
        if ARGS.commit:
            partition.pending[client] = request.number
            committed = asyncio.Event()
            later(ARGS.commit, lambda: (partition.pending.pop(client), committed.set()))
            await committed.wait()
        if request.code == 101 and FAULTS["lose"]:
            raise Err(FAULTS["lose"].pop())
        return answer

    def append(s, request, partition):
        batch = request.body[4 + U32.unpack_from(request.body)[0] :]
        if len(batch) < 256 or not batch[52]:
            return s.send(R(request.body), request.fields)
        count, producer, epoch, sequence = struct.unpack_from("<I4xQH2xI", batch, 48)
        newest, batches = partition.producers.get(producer, (None, []))  # its last batches: sequence, count, answer
        if newest is not None and epoch < newest:
            raise Err(93)
        if epoch != newest:
            if sequence:
                raise Err(94 if newest is None else 92)
            batches = []
        elif repeated := [b for b in batches if b[:2] == (sequence, count)]:
            return repeated[0][2]
        elif sequence != (batches[-1][0] + batches[-1][1]) % 2**31:
            raise Err(92)
        answer = s.send(R(request.body), request.fields)
        partition.producers[producer] = epoch, batches[-4:] + [(sequence, count, answer)]
        return answer

    def set_offset(s, request, topic, number, kind, consumer):
        name, key, _ = s.owner(topic, kind, consumer, number, request.generation)
        offsets = getattr(topic.parts[number], name)
        if request.code == 121 and key not in offsets and len(offsets) >= ARGS.offsets_max:
            raise Err(3024)
        return u32(0) + s.offsets(request.code, R(request.body), request.fields)

    # ---- changes of metadata
    async def change(s, request):
        """Returns the body of the answer, and the number of the change."""
        if s.has_ended:
            raise Evict(1)
        if request.code == 39:
            s.need_leader()
            end_session(s.sess)
            s.sess = None
            return b"", base.OP
        METADATA.admit(s.node)
        session = s.sess
        if getattr(session, "is_changing", None) is not None:
            raise Err(UNKNOWN if session.is_changing == request.number else NOT_ACCEPTED)
        done = session.__dict__.setdefault("done", {})
        if request.number not in done:
            if request.number < max(done, default=0):
                raise Err(TOO_OLD)
            session.is_changing = request.number
            await asyncio.shield(s.apply(request, session))  # goes on if the connection ends
        return done[request.number]

    async def apply(s, request, session):
        section = base.META(request.op)
        try:
            await s.prepare(request)
            base.commit()
            body = await s.handle(request.code, request.body, request.fields)
            body = u32(0) + body if section else body
        except Err as refusal:
            if not section:
                raise
            base.commit()
            body = struct.pack("<III", 1, 0, refusal.code)
        finally:
            session.is_changing = None
        if request.code == 402:
            for topic in topics():
                place(topic)
        if request.code in (203, 303, 403):
            recount()
        if request.code in (402, 403, 603, 604, 605):
            base.wake()
        session.done[request.number] = body, base.OP
        if len(session.done) > RECEIPTS:
            del session.done[min(session.done)]

    async def prepare(s, request):
        """Limits, and deletions, which wait for every partition and keep other changes of their topic away."""
        r, code = R(request.body), request.code
        if code == 302:
            stream, count, name = base.stream(r.ident()), r.u32(), r.name()
            factor = base.opts_in(r.rest()).get("replication_factor")
            if factor and not 1 <= U32.unpack(base.canon(1, "replication_factor", *factor)[1])[0] <= 3:
                raise Err(2018)
            if all(t.name != name for t in stream.topics.values()):
                if len(stream.topics) >= ARGS.topics_max:
                    raise Err(2021)
                s.need_room(count)
        elif code in (203, 303, 402, 403, 602, 603, 604, 605):
            stream = r.ident()
            affected = list(base.stream(stream).topics.values()) if code == 203 else [base.topic(stream, r.ident())]
            if any(getattr(t, "is_leaving", False) for t in affected):
                raise Err(BUSY)
            if code == 402:
                s.need_room(r.u32())
            if code in (203, 303):
                for topic in affected:
                    topic.is_leaving = True
                await asyncio.sleep(ARGS.change)
                while not all(p.replicas.has_quorum for t in affected for p in t.parts):
                    await asyncio.sleep(0.2)

    def need_room(s, count):
        if ARGS.partitions_max and sum(LEADS.values()) + count > ARGS.partitions_max:
            raise Err(2022)


class Connection09(Connection):
    """Protocol 0.11.0: a session ends with its connection, backups answer reads, and a repeated send is stored again."""

    async def serve(s, reader):
        await super().serve(reader)
        if s.sess:
            end_session(s.sess)

    def version(s, r):
        version, _, _ = r.u32(), r.name(), r.name()
        if version != VERSION:
            raise Evict(14)
        return version

    def register(s, body, client, checksum):
        r = R(body)
        s.version(r)
        return super().register(body[: r.p] + bytes(32) + r.rest(), client, checksum)  # there is no secret for binding

    def binding(s):
        return super().binding()[:16] + base.wname("0.9.0")

    def ctx(s, partition, owner=0):
        return b""

    def fence(s, partition, incarnation):
        pass

    def admit_read(s, partition):
        pass

    def failed_read(s, request):
        return u32(request.target()[1]) + bytes(12) if request.code == 100 else b""

    def known(s, partition):
        return 0 if partition.is_purging else super().known(partition)

    async def write(s, request):
        try:
            return await super().write(request)
        except Err as refusal:
            raise Err(20) if refusal.code in (1009, 2010, 3007) else refusal

    def r_node(s, node):
        return super().r_node(node)[1:]

    def r_stream(s, stream):
        return super().r_stream(stream).removesuffix(base.block(base.opts_out(stream.der)))

    def r_topic(s, topic):
        record = super().r_topic(topic)
        return record[:16] + u64(topic.number("message_expiry")) + u8(1) + u64(topic.number("max_topic_size")) + record[16:]

    async def query(s, request):
        if request.code == 123 and ARGS.release == "0.9":
            topic, number, _, _ = request.target()
            return bytes(32) + s.r_node(NODES[base.part(topic, number).replicas.route(s.node)[1]])
        return await super().query(request)

    async def commit(s, request, topic, partition, apply):
        # 0.9.0-edge.5 checks an offset against its own copy before it checks that it is the primary.
        if request.code == 121 and U64.unpack(request.body[-9:-1])[0] >= len(s.held(partition)):
            raise Err(4100)
        if request.code == 122 and request.target()[2] == 1 and request.target()[3] not in partition.coff:
            raise Err(3021)
        partition.replicas.admit(s.node)
        if request.code == 122 and request.target()[2] == 1 and ARGS.servers > 1:
            # Two deletions of one offset are both accepted, and the second one ends the server at its commit.
            await asyncio.sleep(ARGS.commit)
            if request.target()[3] not in partition.coff and s.node.is_up:
                ANSWERS["122:crash"] += 1
                halt(s.node, is_crash=True)
        answer = apply()
        if request.code == 101 and FAULTS["lose"]:
            raise Err(FAULTS["lose"].pop())
        return answer

    async def handle(s, code, body, fields):
        if code == 10:
            return (await super().handle(code, body, fields))[:-16]
        if code not in (304, 305):
            return await super().handle(code, body, fields)
        r = R(body)
        topic = base.topic(r.ident(), r.ident())
        if code == 305:
            for p in topic.parts:
                p.is_purging = True
                later(ARGS.purge, p.purge)
            return b""
        name, options = r.name(), base.opts_in(r.rest())
        if options.keys() - {"compression_algorithm", "message_expiry", "max_topic_size"}:
            raise Err(4041)
        topic.name = name
        for key, value in options.items():
            topic.exp[key] = base.canon(1, key, *value)
            topic.der.pop(key, None)
        return b""


def clean():
    for topic in topics():
        topic.clean()


def clean_every_minute():
    clean()
    later(60, clean_every_minute)


async def expire_sessions():
    while True:
        await asyncio.sleep(0.5)
        for session in list(base.SESS.values()):
            if not NODES[METADATA.primary].is_up or clock() < METADATA.changing_until + 0.5:  # a new leader grants a whole lease
                session.seen = clock()
            elif clock() - session.seen > ARGS.lease and (session.groups or not session.conns):
                end_session(session)


async def rebalance():
    while True:
        recount()
        moves = (
            (p.replicas, m)
            for t in topics()
            for p in t.parts
            for m in p.replicas.members
            if NODES[m].is_up and NODES[p.replicas.primary].is_up and LEADS[p.replicas.primary] > LEADS[m] + 1
        )
        replicas, target = next(moves, (None, None))
        if replicas is None:
            return
        replicas.hand_to(target)
        await asyncio.sleep(1)


def halt(node, is_crash):
    node.running.clear()
    node.down_since = clock()
    later(ARGS.election, elect)
    if is_crash:
        node.listener.close()
        node.listener = None
        for connection in list(node.connections):
            for task in list(connection.tasks):
                task.cancel()
            connection.writer.transport.abort()


def running(word):
    if word not in ("0", "1", "2") or not NODES[int(word)].is_up:
        raise ValueError(f"server {word} does not run")
    return NODES[int(word)]


async def obey(words, background=set()):
    match words:
        case ["move", name, which, server]:
            target = running(server).number
            found = [
                p.replicas
                for t in topics(name)
                for number, p in enumerate(t.parts)
                if which in ("*", str(number)) and target in p.replicas.members and NODES[p.replicas.primary].is_up
            ]
            if not found:
                raise ValueError("no such partition with a running primary has a copy on that server")
            for replicas in found:
                replicas.hand_to(target)
            recount()
            return len(found)
        case ["rebalance"]:
            background.add(asyncio.create_task(rebalance()))
        case ["leader", server]:
            METADATA.hand_to(running(server).number)
        case ["stop" | "freeze" as how, server]:
            halt(running(server), is_crash=how == "stop")
        case ["resume", "0" | "1" | "2" as server]:
            node = NODES[int(server)]
            if not node.is_up and (node.listener is None or clock() - node.down_since > 8):
                node.ready_at = clock() + 1  # until it has heard from the leader
            await node.start()
            elect()
            base.wake()
        case ["lose", *count]:
            FAULTS["lose"] += [UNKNOWN] * int(*count or [1])
        case ["fail", code, status, *count]:
            FAULTS[int(code)] += [int(status)] * int(*count or [1])
        case ["blank", name, count, *code]:
            BLANKS[name, int(*code or [100])] = int(count)
        case ["omit", name, offset, count]:
            OMITTED[name, int(offset)] = int(count)
        case ["damage", name]:
            for partition in (p for t in topics(name) for p in t.parts):
                partition.damaged.clear()
        case ["damage", name, first, last]:
            for partition in (p for t in topics(name) for p in t.parts):
                partition.damaged.update(range(int(first), int(last) + 1))
        case ["repeat", name, after, first, last]:
            for partition in (p for t in topics(name) for p in t.parts):
                partition.repeated = int(after), int(first), int(last)
        case ["behind", server]:
            for partition in (p for t in topics() for p in t.parts):
                partition.behind[running(server).number] = len(partition.msgs)
        case ["mute", "on" | "off" as state]:
            SWITCHES["mute"] = state == "on"
        case ["backdate", seconds]:
            SWITCHES["backdate"] = int(seconds)
        case ["clean"]:
            clean()
        case ["stats"]:
            listed = {
                t.name: {"primaries": [p.replicas.primary for p in t.parts], "messages": [len(p.msgs) for p in t.parts]} for t in topics()
            }
            return json.dumps(
                {"leader": METADATA.primary, "sessions": len(base.SESS), "answers": dict(sorted(ANSWERS.items())), "topics": listed}
            )
        case ["dump", name]:
            return json.dumps(
                [
                    [number, m[1], f"{m[0]:032x}", m[5].decode(errors="replace")]
                    for t in topics(name)
                    for number, p in enumerate(t.parts)
                    for m in p.msgs
                ]
            )
        case ["quit"]:
            print("ok", flush=True)
            os._exit(0)
        case _:
            raise ValueError("no such command; see --help")
    return ""


async def main():
    for node in NODES:
        await node.start()
    lines, loop, expiry = asyncio.Queue(), asyncio.get_running_loop(), asyncio.create_task(expire_sessions())
    threading.Thread(target=lambda: [loop.call_soon_threadsafe(lines.put_nowait, line) for line in sys.stdin], daemon=True).start()
    clean_every_minute()
    print("listening on", *(node.port for node in NODES), flush=True)
    while not expiry.done():  # goes on after the end of standard input
        if words := (await lines.get()).split():
            try:
                print(f"ok {await obey(words)}".rstrip(), flush=True)
            except (ValueError, TypeError, OSError) as error:
                print("error", error, flush=True)


if __name__ == "__main__":
    asyncio.run(main())
