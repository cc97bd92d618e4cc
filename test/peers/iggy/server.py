#!/usr/bin/env python3
"""An in-memory imitation of an Iggy server of protocol 0.12.x, for tests of the client.
usage: server.py [port] [--trace] [--pv 0.12.2] [--loose]     (--loose: no check of the partition context)
Answers each client in the layout of the version it announces: 0.12.0, 0.12.1, 0.12.2."""

import re, asyncio, struct, sys, time, os, secrets, xxhash

PORT = int(sys.argv[1]) if len(sys.argv) > 1 and sys.argv[1].isdigit() else 8090
TRACE = "--trace" in sys.argv
ZERO = "--zero" in sys.argv or "--one" in sys.argv
ZINC = int("--one" in sys.argv)
NOWAIT = "--nowait" in sys.argv
LOOSE = "--loose" in sys.argv


def ver(s):
    a, b, c = map(int, s.split("."))
    return a << 20 | b << 10 | c


V120, V121, V122 = ver("0.12.0"), ver("0.12.1"), ver("0.12.2")
MAXV = ver(sys.argv[sys.argv.index("--pv") + 1]) if "--pv" in sys.argv else V122
U32 = struct.Struct("<I")
U64 = struct.Struct("<Q")
u8 = struct.Struct("<B").pack
u32 = U32.pack
u64 = U64.pack
now = lambda: int(time.time() * 1e6)


class Err(Exception):
    def __init__(s, c):
        s.code = c


class Evict(Exception):
    def __init__(s, r):
        s.reason = r


class R:
    def __init__(s, b):
        s.b = b
        s.p = 0

    def take(s, n):
        if s.p + n > len(s.b):
            raise Err(3)
        v = bytes(s.b[s.p : s.p + n])
        s.p += n
        return v

    def u8(s):
        return s.take(1)[0]

    def u32(s):
        return U32.unpack(s.take(4))[0]

    def u64(s):
        return U64.unpack(s.take(8))[0]

    def name(s):
        n = s.u8()
        if n == 0:
            raise Err(4)
        return s.take(n).decode()

    def str8(s):
        return s.take(s.u8()).decode()

    def ident(s):
        k = s.u8()
        n = s.u8()
        v = s.take(n)
        if k == 1:
            if n != 4:
                raise Err(4)
            return U32.unpack(v)[0]
        if k == 2 and n:
            return v.decode()
        raise Err(3)

    def rest(s):
        v = bytes(s.b[s.p :])
        s.p = len(s.b)
        return v

    def end(s):
        if s.p != len(s.b):
            raise Err(3)


def wname(s):
    b = s.encode()
    return u8(len(b)) + b


def lstr(s):
    b = s.encode()
    return u32(len(b)) + b


def block(b):
    return u32(len(b)) + b


class Slab(dict):
    def free(s):
        i = 0
        while i in s:
            i += 1
        return i


OP = 100  # op number of the last committed metadata operation


def commit():
    global OP
    OP += 1
    return OP


class Part:
    def __init__(s):
        s.created = now()
        s.msgs = []
        s.coff = {}
        s.goff = {}
        s.xoff = {}
        s.size = 0
        s.inc = OP
        s.first = 0  # retention has removed the messages before this offset
        s.closed = []  # the last offset and the size of each closed segment

    @property
    def cur(s):
        return max(0, len(s.msgs) - 1)


class Topic:
    def __init__(s, i, name, n, exp, der):
        s.id = i
        s.name = name
        s.created = now()
        s.parts = [Part() for _ in range(n)]
        s.groups = Slab()
        s.exp = exp
        s.der = der

    def number(s, key):
        """The value of a numeric option; 0 stands for its default."""
        return U64.unpack({**s.der, **s.exp}[key][1])[0] or U64.unpack(TOPIC[key][1])[0]

    def clean(s):
        """Removes closed segments that have expired, but none that ends after the lowest stored offset."""
        for p in s.parts:
            lowest = min([*p.coff.values(), *p.goff.values()], default=p.cur)
            while p.closed and p.closed[0][0] <= lowest and p.msgs[p.closed[0][0]][2] + s.number("message_expiry") <= now():
                last, size = p.closed.pop(0)
                p.first, p.size = last + 1, p.size - size


class Stream:
    def __init__(s, i, name, exp):
        s.id = i
        s.name = name
        s.created = now()
        s.topics = Slab()
        s.exp = exp
        s.der = {"encryption_key_source": (2, b"none")}


class Group:
    def __init__(s, i, name):
        s.id = i
        s.name = name
        s.members = {}
        s.gen = 0  # client id -> [slab id, [partitions], owner generation]


STREAMS = Slab()
PATS = {}
USERS = Slab()
CONNS = {}
SESS = {}
START = time.time()
WAKE = []
USERS[0] = {"name": "iggy", "pw": "iggy", "status": 1, "created": now(), "perm": None}


def wake():
    for e in WAKE:
        e.set()


def find(d, i, code):
    if isinstance(i, int):
        if i in d:
            return d[i]
    else:
        for v in d.values():
            if v.name == i:
                return v
    raise Err(code)


def stream(i):
    return find(STREAMS, i, 1009)


def topic(si, ti):
    return find(stream(si).topics, ti, 2010)


def group(si, ti, gi):
    t = topic(si, ti)
    return t, find(t.groups, gi, 5000)


def part(t, p):
    if p >= len(t.parts):
        raise Err(3007)
    return t.parts[p]


def rebalance(t, g):
    g.gen += 1
    for c in g.members:
        g.members[c][1] = []
        g.members[c][2] = OP
    ids = list(g.members)
    for p in range(len(t.parts)):
        if ids:
            g.members[ids[p % len(ids)]][1].append(p)


# ---- options: the layout of user headers, keys are text
def opts_in(b):
    r = R(b)
    out = {}
    while r.p < len(b):
        if r.u8() != 2:
            raise Err(3)
        k = r.take(r.u32()).decode()
        kind = r.u8()
        v = r.take(r.u32())
        if k in out:
            raise Err(3)
        out[k] = (kind, v)
    return out


def opts_out(d):
    return b"".join(u8(2) + u32(len(k)) + k.encode() + u8(kind) + u32(len(v)) + v for k, (kind, v) in sorted(d.items()))


NEVER = u64(2**64 - 1)
TOPIC = {  # key: (kind, default, flags, text)  flags 1 updatable 2 resettable 4 secret 8 read-only 16 critical
    "name": (2, b"", 1, "name"),
    "compression_algorithm": (2, b"none", 0, "label"),
    "message_expiry": (12, NEVER, 3, "us"),
    "max_topic_size": (12, NEVER, 3, "bytes"),
    "segment_size": (12, u64(1 << 30), 0, "bytes"),
    "durability": (2, b"replicated", 0, "replicated or persisted"),
    "consumer_offset_durability": (2, b"replicated", 0, ""),
    "partition_resize_policy": (2, b"mutable", 0, "mutable or fixed"),
    "messages_required_to_save": (11, u32(1024), 0, ""),
    "size_of_messages_required_to_save": (12, u64(1 << 20), 0, ""),
    "preallocate_segments": (3, b"\0", 0, ""),
    "replication_factor": (11, b"", 0, ""),
}
STREAMO = {
    "name": (2, b"", 1, "name"),
    "encryption_key": (1, b"", 20, "32 bytes"),
    "encryption_key_source": (2, b"", 8, ""),
    "encryption_key_fingerprint": (2, b"", 8, ""),
    "encryption_kek_fingerprint": (2, b"", 8, ""),
}
USERO = {"username": (2, b"", 1, ""), "status": (2, b"", 1, "active or inactive")}
CAT = {1: TOPIC, 2: STREAMO, 3: USERO}
INTERNAL = {"critical_keys", "encryption_key_wrapped"}


def canon(scope, k, kind, v, update=0):
    if k in INTERNAL:
        raise Err(4105)
    if k not in CAT[scope]:
        raise Err(4041)
    want, _, fl, _ = CAT[scope][k]
    if fl & 8:
        raise Err(4105)
    if update and not fl & 1:
        raise Err(4103)
    if kind == want or want == 2:
        return (want, v)
    if kind == 2:
        s = v.decode()
        if want == 3:
            return (3, b"\1" if s == "true" else b"\0")
        m = re.fullmatch(r"(\d+) ?(KiB|MiB|GiB)", s)
        if m:
            s = int(m[1]) << {"KiB": 10, "MiB": 20, "GiB": 30}[m[2]]
        try:
            return (want, int(s).to_bytes(4 if want == 11 else 8, "little"))
        except ValueError:
            raise Err(4042)
    raise Err(4042)


class Sess:
    def __init__(s, cid, user, secret, pv, chk):
        s.cid = cid
        s.user = user
        s.secret = secret
        s.pv = pv
        s.chk = chk
        s.session = commit()
        s.groups = set()
        s.conns = 0

    def leave_all(s):
        for a, b, c in list(s.groups):
            try:
                t = STREAMS[a].topics[b]
                g = t.groups[c]
                g.members.pop(s.cid, None)
                rebalance(t, g)
            except KeyError:
                pass
        s.groups.clear()


class Conn:
    n = 0

    def __init__(s, peer):
        Conn.n += 1
        s.id = Conn.n
        s.peer = peer
        s.sess = None
        s.wait = {}

    @property
    def pv(s):
        return s.sess.pv if s.sess else V122

    # ---- records
    def r_stream(s, st):
        ps = [p for t in st.topics.values() for p in t.parts]
        return (
            u32(st.id)
            + u64(st.created)
            + u32(len(st.topics))
            + u64(sum(p.size for p in ps))
            + u64(sum(len(p.msgs) for p in ps))
            + wname(st.name)
            + block(opts_out(st.exp))
            + block(opts_out(st.der))
        )

    def r_topic(s, t):
        return (
            u32(t.id)
            + u64(t.created)
            + u32(len(t.parts))
            + u64(sum(p.size for p in t.parts))
            + u64(sum(len(p.msgs) for p in t.parts))
            + wname(t.name)
            + block(opts_out(t.exp))
            + block(opts_out(t.der))
        )

    def ctx(s, p, owner=0):
        if ZERO:
            return u64(ZINC) + bytes(16)
        return u64(p.inc) + u64(owner) + u64(OP)

    def r_parts(s, t):
        o = b""
        for i, p in enumerate(t.parts):
            o += u32(i) + u64(p.created) + u32(1) + u64(p.cur) + u64(p.size) + u64(len(p.msgs)) + s.ctx(p)
            if s.pv >= V122:
                o += b"\1\0" + b"\1\0"  # members [0], in sync [0]
        return o

    def r_group(s, t, g):
        return u32(g.id) + u32(len(t.parts)) + u32(len(g.members)) + wname(g.name)

    def r_user(s, i):
        u = USERS[i]
        return u32(i) + u64(u["created"]) + u8(u["status"]) + wname(u["name"]) + u32(0) + u32(0)

    def r_perm(s, i):
        p = USERS[i]["perm"]
        return u32(0) if p is None else b"\1" + u32(len(p)) + p

    def r_client(s):
        g = s.sess.groups if s.sess else ()
        return u32(s.id) + u32(s.sess.user if s.sess else 0xFFFFFFFF) + b"\1" + lstr(s.peer) + u32(len(g))

    def r_members(s):
        return b"".join(u32(a) + u32(b) + u32(c) for a, b, c in sorted(s.sess.groups)) if s.sess else b""

    # ---- sign-in
    def version(s, r):
        pv = r.u32()
        r.name()
        r.name()
        if not V120 <= pv <= MAXV:
            raise Evict(14)
        return pv

    def register(s, body, cid, chk):
        r = R(body)
        try:
            pv = s.version(r)
            secret = r.take(32)
        except Err:
            raise Evict(15)
        rest = r.rest()
        user = None
        try:  # password shape first, token shape second; both must fit exactly
            q = R(rest)
            n = q.name()
            pw = q.str8()
            q.take(q.u32())
            q.end()
            user = next((i for i, x in USERS.items() if x["name"] == n and x["pw"] == pw), None)
            if user is None:
                raise Evict(9)
        except Err:
            try:
                q = R(rest)
                tok = q.name()
                q.take(q.u32())
                q.end()
            except Err:
                raise Evict(15)
            user = next((u for (u, n), (t, e) in PATS.items() if t == tok and (not e or e > now())), None)
            if user is None:
                raise Evict(10)
        if USERS[user]["status"] != 1:
            raise Evict(11)
        old = SESS.get(cid)
        if old:  # a repeated Register recovers the session
            if old.secret != secret or old.user != user:
                raise Evict(12)
            s.attach(old)
        else:
            SESS[cid] = n = Sess(cid, user, secret, pv, chk)
            s.attach(n)
        return s.binding()

    def attach(s, n):
        if s.sess:
            s.sess.conns -= 1
        s.sess = n
        n.conns += 1

    def binding(s):
        return u32(s.sess.user) + u64(s.sess.session) + u32(s.sess.pv) + wname("0.10.0")

    def bind(s, r):
        s.version(r)
        cid = r.take(16)
        ses = r.u64()
        wm = r.u64()
        sec = r.take(32)
        n = SESS.get(cid)
        if not n or n.secret != sec or (ses and ses != n.session):
            raise Evict(1)
        s.attach(n)
        return s.binding()

    # ---- group and offset bookkeeping
    def owner(s, t, kind, cid, pid, gen):
        """-> name of the store, key, owner generation"""
        if kind == 1:
            if gen:
                raise Err(5009)
            return "coff", cid, 0
        if kind == 3:
            return "xoff", cid, 0
        g = find(t.groups, cid, 5000)
        m = g.members.get(s.sess.cid)
        if m is None:
            raise Err(5006)
        if pid not in m[1] or (gen and gen != m[2]):
            raise Err(5009)
        return "goff", g.id, m[2]

    def fence(s, p, inc):
        if inc != p.inc and not LOOSE:
            raise Err(87)

    def held(s, p):
        """The messages that this server has ever had."""
        return p.msgs

    def stamp(s):
        return now()

    def read(s, t, pid, kind, cid, sk, sv, cnt, ac, gen, maxb):
        p = part(t, pid)
        d, key, own = s.owner(t, kind, cid, pid, gen)
        ms = s.held(p)
        offs = getattr(p, d)
        if sk == 1:
            out = ms[max(sv, p.first) : max(sv, p.first) + cnt]
        elif sk == 2:
            out = [m for m in ms[p.first :] if m[2] >= sv][:cnt]
        elif sk == 3:
            out = ms[p.first : p.first + cnt]
        elif sk == 4:
            out = ms[max(p.first, len(ms) - cnt) :]
        elif sk == 5:
            so = max(offs.get(key, -1), p.first - 1)
            out = ms[so + 1 : so + 1 + cnt]
        else:
            raise Err(3)
        size = 0
        keep = []
        for m in out:
            size += 304 + len(m[4]) + len(m[5])
            if keep and size > maxb:
                break
            keep.append(m)
        if ac and keep:
            offs[key] = keep[-1][1]
        return p, keep, own

    def records(s, pid, out):
        recs = []
        i = 0
        while i < len(out):
            j = i
            while j < len(out) and out[j][2] == out[i][2] and out[j][1] == out[i][1] + j - i:
                j += 1
            run = out[i:j]
            org = min(m[3] for m in run)
            fr = b""
            sums = b""
            for x, (mid, off, ts, ots, h, pl) in enumerate(run):
                f = mid.to_bytes(16, "little") + struct.pack("<IIIIQ", x, (ots - org) & 0xFFFFFFFF, len(h), len(pl), 0) + pl + h
                c = u64(xxhash.xxh3_64_intdigest(f))
                fr += c + f
                sums += c
            hd = u64(pid) + u64(run[0][1]) + u64(run[0][2]) + u64(org) + u64(256 + len(fr))
            n = u32(len(run))
            recs.append((hd + u64(xxhash.xxh3_64_intdigest(hd + n + sums)) + n).ljust(256, b"\0") + fr)
            i = j
        return b"".join(recs)

    async def poll(s, r, hdr, deferred):
        kind = r.u8()
        cid = r.ident()
        si, ti = r.ident(), r.ident()
        f = r.u8()
        pid = r.u32()
        sk = r.u8()
        sv = r.u64()
        cnt = r.u32()
        ac = r.u8()
        wait = 0
        mn = 1
        mx = 1 << 30
        if deferred:
            wait = r.u64()
            mn = r.u32()
            mx = r.u32()
            r.u64()
            r.end()
            wait = 0 if NOWAIT else wait
        if not f:
            pid = 0
        end = time.time() + wait / 1e6
        inc, gen, _ = hdr["ctx"]
        while True:
            t = topic(si, ti)
            p = part(t, pid)
            s.fence(p, inc)
            p, out, own = s.read(t, pid, kind, cid, sk, sv, cnt, 0, gen, mx)
            if len(out) >= mn or time.time() >= end:
                break
            await s.sleep(hdr["req"], end)
        if ac:
            p, out, own = s.read(t, pid, kind, cid, sk, sv, cnt, 1, gen, mx)
        return u32(pid) + u64(max(0, len(s.held(p)) - 1)) + u32(len(out)) + s.ctx(p, own) + s.records(pid, out)

    async def sleep(s, req, end):
        e = asyncio.Event()
        WAKE.append(e)
        s.wait[req] = e
        try:
            await asyncio.wait_for(e.wait(), max(0.001, end - time.time()))
        except asyncio.TimeoutError:
            pass
        finally:
            WAKE.remove(e)
            s.wait.pop(req, None)
        if getattr(e, "cancelled", False):
            raise Err(58)

    async def fetch(s, r, hdr):  # 109
        kind = r.u8()
        cid = r.ident()
        si, ti = r.ident(), r.ident()
        wait = r.u64() * (not NOWAIT)
        r.u64()
        mn = r.u32()
        cnt = r.u32()
        mx = r.u32()
        ac = r.u8()
        tg = [(r.u32(), r.u8(), r.u64(), r.u32(), r.u64(), r.u64()) for _ in range(r.u32())]
        r.end()
        end = time.time() + wait / 1e6
        while True:
            t = topic(si, ti)
            have = 0
            for pid, sk, sv, mb, inc, gen in tg:
                try:
                    have += len(s.read(t, pid, kind, cid, sk, sv, cnt, 0, gen, mb)[1])
                except Err:
                    have = mn
            if have >= mn or time.time() >= end:
                break
            await s.sleep(hdr["req"], end)
        heads = []
        recs = []
        left = cnt
        room = mx
        for pid, sk, sv, mb, inc, gen in tg:
            if left <= 0 or room <= 0:
                break
            try:
                s.fence(part(t, pid), inc)
                p, out, own = s.read(t, pid, kind, cid, sk, sv, left, ac, gen, min(mb, room))
                b = s.records(pid, out)
                nxt = (
                    out[-1][1] + 1
                    if out
                    else (sv if sk == 1 else getattr(p, s.owner(t, kind, cid, pid, gen)[0]).get(s.owner(t, kind, cid, pid, gen)[1], -1) + 1)
                )
                heads.append(u32(pid) + u32(0) + u64(p.cur) + u32(len(out)) + s.ctx(p, own) + u64(nxt) + u32(len(b)))
                recs.append(b)
                left -= len(out)
                room -= len(b)
            except Err as e:
                heads.append(u32(pid) + u32(e.code) + u64(0) + u32(0) + bytes(24) + u64(0) + u32(0))
        return u32(len(heads)) + b"".join(heads) + b"".join(recs)

    async def ready(s, r, hdr):  # 107, protocol 0.12.0 only
        kind = r.u8()
        cid = r.ident()
        si, ti = r.ident(), r.ident()
        wait = r.u64()
        r.u64()
        tg = [(r.u32(), r.u8(), r.u64()) for _ in range(r.u32())]
        r.end()
        end = time.time() + wait / 1e6
        while True:
            t = topic(si, ti)
            out = []
            for pid, sk, sv in tg:
                try:
                    if s.read(t, pid, kind, cid, sk, sv, 1, 0, 0, 1 << 30)[1]:
                        out.append(pid)
                except Err:
                    out.append(pid)
            if out or time.time() >= end:
                return u32(len(out)) + b"".join(map(u32, out))
            await s.sleep(hdr["req"], end)

    def send(s, r, hdr):
        q = R(r.take(r.u32()))
        si, ti = q.ident(), q.ident()
        k = q.u8()
        v = q.take(q.u8())
        n = q.u32()
        q.end()
        b = r.rest()
        if len(b) < 256:
            raise Err(3)
        _, _, _, org, blen, bsum, cnt = struct.unpack_from("<QQQQQQI", b)
        flag = b[52]
        if blen != len(b) or any(b[72:256]) or (not flag and any(b[52:72])):
            raise Err(3)
        blob = b[256:]
        p = 0
        h = xxhash.xxh3_64(b[0:40] + b[48:52])
        msgs = []
        if flag:
            h.update(b"\1" + b[56:64] + b[64:66] + b[68:72])
        while p < len(blob):
            (ck,) = U64.unpack_from(blob, p)
            mid = int.from_bytes(blob[p + 8 : p + 24], "little")
            od, td, hl, pl, rs = struct.unpack_from("<IIIIQ", blob, p + 24)
            e = p + 48 + pl + hl
            if xxhash.xxh3_64_intdigest(blob[p + 8 : e]) != ck:
                raise Err(4027)
            h.update(blob[p : p + 8])
            msgs.append((mid, org + td, blob[p + 48 + pl : e], blob[p + 48 : p + 48 + pl]))
            p = e
        if h.intdigest() != bsum or cnt != len(msgs) or n != cnt:
            raise Err(4039)
        t = topic(si, ti)
        if k != 2:
            raise Err(5)
        (pid,) = U32.unpack(v)
        pt = part(t, pid)
        s.fence(pt, hdr["ctx"][0])
        ts = s.stamp()
        base = len(pt.msgs)
        for mid, ots, hd, pl in msgs:
            pt.msgs.append((mid or int.from_bytes(os.urandom(16), "little"), len(pt.msgs), ts, ots, hd, pl))
            pt.size += 48 + len(hd) + len(pl)
        open_size = pt.size - sum(size for _, size in pt.closed)
        if open_size >= t.number("segment_size"):
            pt.closed.append((pt.cur, open_size))
        wake()
        return u32(1) + u32(stream(si).id) + u32(t.id) + u32(pid) + u64(base)

    def offsets(s, code, r, hdr):
        kind = r.u8()
        cid = r.ident()
        si, ti = r.ident(), r.ident()
        f = r.u8()
        pid = r.u32()
        t = topic(si, ti)
        pid = pid if f else 0
        p = part(t, pid)
        s.fence(p, hdr["ctx"][0])
        if code == 120:
            if kind == 2:
                g = find(t.groups, cid, 5000)
                o = p.goff.get(g.id)
            else:
                o = getattr(p, "coff" if kind == 1 else "xoff").get(cid)
            return b"" if o is None else u32(pid) + u64(p.cur) + u64(o)
        d, key, _ = s.owner(t, kind, cid, pid, hdr["ctx"][1])
        if code == 121:
            o = r.u64()
            r.u8()
            r.end()
            if kind != 3 and (not p.msgs or o > p.cur):
                raise Err(4100)
            getattr(p, d)[key] = o
        else:
            r.u8()
            r.end()
            if getattr(p, d).pop(key, None) is None:
                raise Err(3021)
        return b""

    # ---- everything else
    async def handle(s, code, body, hdr):
        r = R(body)
        if code == 1:
            return b""
        if code == 15:
            if "--nobind" in sys.argv:
                raise Evict(1)
            return s.bind(r)
        if s.sess is None:
            raise Err(40)
        if code == 39:
            s.sess.leave_all()
            SESS.pop(s.sess.cid, None)
            s.sess = None
            return b""
        if code == 12:
            return lstr("mini") + u32(1) + u8(0) + lstr("node-0") + lstr("127.0.0.1") + struct.pack("<HHHH", PORT, 0, 0, 0) + b"\0\0"
        if code == 10:
            ts = [t for x in STREAMS.values() for t in x.topics.values()]
            ps = [p for t in ts for p in t.parts]
            b = (
                u32(os.getpid())
                + struct.pack("<ff", 1.0, 2.0)
                + u64(1 << 20)
                + u64(1 << 30)
                + u64(1 << 29)
                + u64(int((time.time() - START) * 1e6))
                + u64(int(START * 1e6))
                + u64(0)
                + u64(0)
                + u64(sum(p.size for p in ps))
            )
            b += (
                u32(len(STREAMS))
                + u32(len(ts))
                + u32(len(ps))
                + u32(len(ps))
                + u64(sum(len(p.msgs) for p in ps))
                + u32(len(CONNS))
                + u32(sum(len(t.groups) for t in ts))
            )
            return (
                b
                + lstr("host")
                + lstr("Linux")
                + lstr("12")
                + lstr("6.18")
                + lstr("0.10.0")
                + u32(10000)
                + u32(0)
                + u32(4)
                + u64(1 << 33)
                + u64(1 << 34)
                + u64(20)
                + u64(1024)
            )
        if code == 13:
            c = CAT.get(r.u8())
            if c is None:
                raise Err(3)
            if s.pv == V120:
                c = {k: v for k, v in c.items() if k != "replication_factor"}
            return u32(len(c)) + b"".join(wname(k) + u8(kd) + u8(fl) + block(df) + lstr(tx or k) for k, (kd, df, fl, tx) in c.items())
        if code == 20:
            return s.r_client() + s.r_members()
        if code == 21:
            c = CONNS.get(r.u32())
            return c.r_client() + c.r_members() if c else b""
        if code == 22:
            return b"".join(c.r_client() for c in CONNS.values())
        if code == 31:
            i = r.ident()
            k = next((k for k, v in USERS.items() if k == i or v["name"] == i), None)
            return b"" if k is None else s.r_user(k) + s.r_perm(k)
        if code == 32:
            return b"".join(s.r_user(k) for k in sorted(USERS))
        if code == 33:
            n = r.name()
            pw = r.str8()
            st = r.u8()
            pm = r.take(r.u32()) if r.u8() else None
            opts_in(r.rest())
            if any(v["name"] == n for v in USERS.values()):
                raise Err(46)
            i = USERS.free()
            USERS[i] = {"name": n, "pw": pw, "status": st, "created": now(), "perm": pm}
            return s.r_user(i) + s.r_perm(i)
        if code in (34, 36, 37):
            i = r.ident()
            k = next((k for k, v in USERS.items() if k == i or v["name"] == i), None)
            if k is None:
                raise Err(20)
            if code == 34:
                if k == 0:
                    raise Err(4108)
                del USERS[k]
            elif code == 36:
                USERS[k]["perm"] = r.take(r.u32()) if r.u8() else None
            else:
                old = r.str8()
                new = r.str8()
                if USERS[k]["pw"] != old:
                    raise Err(42)
                USERS[k]["pw"] = new
            return b""
        if code == 41:
            return b"".join(wname(n) + u64(e) for (u, n), (t, e) in PATS.items() if u == s.sess.user)
        if code == 42:
            n = r.name()
            e = r.u64()
            if (s.sess.user, n) in PATS:
                raise Err(51)
            t = secrets.token_urlsafe(36)
            PATS[(s.sess.user, n)] = (t, 0 if e in (0, 2**64 - 1) else now() + e)
            return wname(t)
        if code == 43:
            if PATS.pop((s.sess.user, r.name()), None) is None:
                raise Err(20)
            return b""
        if code == 200:
            try:
                st = stream(r.ident())
            except Err:
                return b""
            return s.r_stream(st) + b"".join(s.r_topic(st.topics[k]) for k in sorted(st.topics))
        if code == 201:
            return b"".join(s.r_stream(STREAMS[k]) for k in sorted(STREAMS))
        if code == 202:
            n = r.name()
            o = {k: canon(2, k, *v) for k, v in opts_in(r.rest()).items()}
            if "encryption_key" in o:
                raise Err(4106)
            if any(x.name == n for x in STREAMS.values()):
                raise Err(1012)
            i = STREAMS.free()
            STREAMS[i] = Stream(i, n, o)
            return s.r_stream(STREAMS[i])
        if code == 203:
            st = stream(r.ident())
            del STREAMS[st.id]
            wake()
            return b""
        if code == 300:
            try:
                t = topic(r.ident(), r.ident())
            except Err:
                return b""
            return s.r_topic(t) + s.r_parts(t)
        if code == 301:
            try:
                st = stream(r.ident())
            except Err:
                return u32(0)
            return u32(len(st.topics)) + b"".join(s.r_topic(st.topics[k]) for k in sorted(st.topics))
        if code == 302:
            st = stream(r.ident())
            n = r.u32()
            name = r.name()
            e = {k: canon(1, k, *v) for k, v in opts_in(r.rest()).items()}
            if n > 1000:
                raise Err(2015)
            sz = lambda k: U64.unpack(e[k][1])[0] if k in e else U64.unpack(TOPIC[k][1])[0]
            if sz("segment_size") % 512 or not 1 << 20 <= sz("segment_size") <= 1 << 30:
                raise Err(4042)
            if sz("max_topic_size") < sz("segment_size"):
                raise Err(4042)
            if any(x.name == name for x in st.topics.values()):
                raise Err(2013)
            d = {k: (kd, df) for k, (kd, df, fl, _) in TOPIC.items() if df and k not in e}
            if "replication_factor" not in e and s.pv > V120:
                d["replication_factor"] = (11, u32(1))
            i = st.topics.free()
            t = st.topics[i] = Topic(i, name, n, e, d)
            return s.r_topic(t) + s.r_parts(t)
        if code == 303:
            st = stream(r.ident())
            t = find(st.topics, r.ident(), 2010)
            del st.topics[t.id]
            wake()
            return b""
        if code == 16:
            sc = r.u8()
            if sc == 1:
                st = stream(r.ident())
                o = find(st.topics, r.ident(), 2010)
                sib = st.topics
            elif sc == 2:
                o = stream(r.ident())
                sib = STREAMS
            elif sc == 3:
                i = r.ident()
                o = next((k for k, v in USERS.items() if k == i or v["name"] == i), None)
                if o is None:
                    raise Err(20)
            else:
                raise Err(3)
            reset = [r.name() for _ in range(r.u8())]
            sets = opts_in(r.rest())
            if not reset and not sets:
                raise Err(3)
            for k in reset:
                if k in INTERNAL:
                    raise Err(4105)
                if k not in CAT[sc]:
                    raise Err(4041)
                fl = CAT[sc][k][2]
                if fl & 8:
                    raise Err(4105)
                if not fl & 1:
                    raise Err(4103)
                if not fl & 2:
                    raise Err(4104)
            new = {}
            for k, v in sets.items():
                new[k] = canon(sc, k, *v, update=1)
            if sc == 3:
                if "username" in new:
                    n = new["username"][1].decode()
                    if any(v["name"] == n and k != o for k, v in USERS.items()):
                        raise Err(46)
                    USERS[o]["name"] = n
                if "status" in new:
                    USERS[o]["status"] = 1 if new["status"][1] == b"active" else 2
                return b""
            if "name" in new:
                n = new.pop("name")[1].decode()
                if any(x.name == n and x is not o for x in sib.values()):
                    raise Err(2013 if sc == 1 else 1012)
                o.name = n
            for k in reset:
                o.exp.pop(k, None)
                o.der[k] = CAT[sc][k][:2]
            for k, v in new.items():
                o.exp[k] = v
                o.der.pop(k, None)
            return b""
        if code in (402, 403):
            t = topic(r.ident(), r.ident())
            n = r.u32()
            if not 1 <= n <= 1000:
                raise Err(2015)
            if code == 402:
                t.parts += [Part() for _ in range(n)]
            else:
                if n > len(t.parts):
                    raise Err(2019)
                del t.parts[len(t.parts) - n :]
            for g in t.groups.values():
                rebalance(t, g)
            return b""
        if code == 503:
            t = topic(r.ident(), r.ident())
            part(t, r.u32())
            return b""
        if code == 105:
            t = topic(r.ident(), r.ident())
            p = part(t, r.u32())
            return (u64(ZINC) + u64(0) if ZERO else u64(p.inc) + u64(OP)) + u32(0) + u32(len(t.parts)) + u8(0)
        if code == 101:
            return s.send(r, hdr)
        if code == 100:
            return await s.poll(r, hdr, False)
        if code == 106:
            return await s.poll(r, hdr, True)
        if code == 107 and s.pv == V120:
            return await s.ready(r, hdr)
        if code == 109 and s.pv > V120:
            return await s.fetch(r, hdr)
        if code in (120, 121, 122):
            return s.offsets(code, r, hdr)
        if code == 600:
            try:
                t, g = group(r.ident(), r.ident(), r.ident())
            except Err as e:
                if e.code == 5000:
                    return b""
                raise
            return s.r_group(t, g) + b"".join(u32(m[0]) + u32(len(m[1])) + b"".join(map(u32, m[1])) for m in g.members.values())
        if code == 601:
            t = topic(r.ident(), r.ident())
            return b"".join(s.r_group(t, t.groups[k]) for k in sorted(t.groups))
        if code == 602:
            t = topic(r.ident(), r.ident())
            n = r.name()
            if any(g.name == n for g in t.groups.values()):
                raise Err(5004)
            i = t.groups.free()
            t.groups[i] = Group(i, n)
            return s.r_group(t, t.groups[i])
        if code in (603, 604, 605, 606):
            si, ti, gi = r.ident(), r.ident(), r.ident()
            t, g = group(si, ti, gi)
            key = (stream(si).id, t.id, g.id)
            me = s.sess.cid
            if code == 603:
                del t.groups[g.id]
                for p in t.parts:
                    p.goff.pop(g.id, None)
                for c in SESS.values():
                    c.groups.discard(key)
            elif code == 604:
                if me not in g.members:
                    used = {m[0] for m in g.members.values()}
                    i = 0
                    while i in used:
                        i += 1
                    g.members[me] = [i, [], 0]
                    s.sess.groups.add(key)
                    rebalance(t, g)
            elif code == 605:
                if me not in g.members:
                    raise Err(5006)
                del g.members[me]
                s.sess.groups.discard(key)
                rebalance(t, g)
            else:
                m = g.members.get(me)
                return u64(g.gen) + u32(len(m[1])) + b"".join(map(u32, m[1])) if m else b""
            return b""
        raise Err(3)


OPS = {
    130: 203,
    128: 202,
    132: 302,
    134: 303,
    136: 402,
    137: 403,
    138: 503,
    139: 602,
    140: 603,
    141: 33,
    143: 34,
    144: 37,
    145: 36,
    146: 42,
    147: 43,
    148: 604,
    149: 605,
    150: 16,
    160: 101,
    161: 121,
    162: 122,
    3: 39,
}
META = lambda op: 128 <= op <= 150 and op != 138
FRAMED = lambda op: META(op) or op in (161, 162)


async def one(c, wr, h, body):
    op = h[176]
    cl = h[128:144]
    chk = h[144:160]
    req = h[168:176]
    code = U32.unpack_from(h, 196)[0] if op == 2 else OPS.get(op, 0)
    hdr = {"ctx": struct.unpack_from("<QQQ", h, 200), "req": req}
    st = 0
    ev = None
    out = b""
    opn = 0
    if code == 108:
        e = c.wait.get(req)
        if e:
            e.cancelled = True
            e.set()
        return
    try:
        if op == 1:
            out = u32(0) + c.register(body, cl, chk)
            opn = c.sess.session
        elif op == 2 and code in (38, 44):
            raise Evict(15)
        else:
            if op != 2 and (c.sess is None or c.sess.cid != cl or U64.unpack_from(h, 184)[0] != c.sess.session):
                raise Evict(1)
            if META(op) or op == 138:
                opn = commit()
            out = await c.handle(code, body, hdr)
            if op in (160, 161, 162):
                opn = OP
            if FRAMED(op):
                out = u32(0) + out
    except Evict as e:
        ev = e.reason
    except Err as e:
        out = b""
        if FRAMED(op):
            out = u32(1) + u32(0) + u32(e.code)
        else:
            st = e.code
    except Exception as e:
        import traceback

        traceback.print_exc()
        st = 3
        out = b""
    if TRACE:
        print(
            f"#{c.id} op={op} code={code} req={U64.unpack(req)[0]} body={len(body)} ctx={hdr['ctx']} -> status={st} evict={ev} out={len(out)}{' err=' + str(U32.unpack_from(out, 8)[0]) if FRAMED(op) and out[:4] == u32(1) else ''}",
            flush=True,
        )
    z = bytearray(256)
    if ev:
        U32.pack_into(z, 48, 256)
        z[60] = 13
        z[128:144] = cl
        z[255] = ev
        if ev == 14:
            U32.pack_into(z, 144, MAXV)
            U32.pack_into(z, 148, V120)
        wr.write(bytes(z))
        return
    U32.pack_into(z, 48, 256 + len(out))
    z[60] = 8
    z[128:144] = chk
    z[160:176] = cl
    z[200:208] = req
    z[208] = op
    U32.pack_into(z, 216, st)
    z[224:232] = h[200:208]
    if opn and not ZERO:
        z[176:184] = z[184:192] = u64(opn)
        z[220] = 1 if st == 0 and "--no220" not in sys.argv else 0
    wr.write(bytes(z) + out)


async def client(rd, wr):
    c = Conn("%s:%d" % wr.get_extra_info("peername")[:2])
    CONNS[c.id] = c
    tasks = set()
    try:
        while True:
            h = await rd.readexactly(256)
            (size,) = U32.unpack_from(h, 48)
            body = await rd.readexactly(size - 256)
            if h[176] == 2 and U32.unpack_from(h, 196)[0] in (106, 107, 109):
                t = asyncio.create_task(one(c, wr, h, body))
                tasks.add(t)
                t.add_done_callback(tasks.discard)
            else:
                await one(c, wr, h, body)
            await wr.drain()
    except (asyncio.IncompleteReadError, ConnectionError):
        pass
    finally:
        for t in tasks:
            t.cancel()
        CONNS.pop(c.id, None)
        n = c.sess
        if n:
            n.conns -= 1
            if not n.conns:
                asyncio.get_running_loop().call_later(3, lambda: n.conns or (n.leave_all(), SESS.pop(n.cid, None)))
        wr.close()


async def main():
    s = await asyncio.start_server(client, "127.0.0.1", PORT)
    print("listening on", PORT, flush=True)
    async with s:
        await s.serve_forever()


if __name__ == "__main__":
    asyncio.run(main())
