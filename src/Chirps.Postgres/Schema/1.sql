-- Version 1 of the schema of Chirps.
-- Names are UTF-8 in bytea, because text refuses NUL. Times are microseconds since 1970.
-- Ids are random, because a move by logical replication leaves sequences behind.
-- There are no foreign keys: pg_restore locks two tables to drop one, and can then deadlock with a running node.

-- oldest is the lowest version whose nodes may use this schema.
create table chirps.version (version int primary key, oldest int not null);
insert into chirps.version values (1, 1);

create table chirps.clusters (name bytea primary key, created bigint not null);

-- A retention of 0 or less keeps messages for ever.
create table chirps.channels (
  id bigint primary key default uuid_hash_extended(gen_random_uuid(), 0),
  cluster bytea not null,
  name bytea not null,
  created bigint not null,
  retention bigint not null,
  unique (cluster, name));

-- An append locks this row, but does not update it: an old snapshot would make an often updated row slow.
-- first is the oldest offset. first_stored and first_total are those of the message before it.
-- A partition without a channel was emptied or deleted, and its messages are being removed.
create table chirps.partitions (
  id bigint primary key default uuid_hash_extended(gen_random_uuid(), 0),
  channel bigint,
  number int not null,
  created bigint not null,
  first bigint not null default 0,
  first_stored bigint not null,
  first_total bigint not null default 0,
  unique (channel, number));

-- pos is the offset. total is the size of all messages of the partition up to this one.
create table chirps.messages (
  partition bigint not null,
  pos bigint not null,
  stored bigint not null,
  total bigint not null,
  origin bigint not null,
  id uuid not null,
  headers bytea not null,
  payload bytea not null,
  primary key (partition, pos));
create index on chirps.messages (id);

create table chirps.progress (
  partition bigint,
  reader bytea,
  done bigint not null,
  primary key (partition, reader)) with (fillfactor = 50);

create table chirps.readers (
  channel bigint,
  kind int,
  name bytea,
  primary key (channel, kind, name));

-- Messages that applications have published in their transactions. Nodes move them into their channels.
create table chirps.pending (
  cluster bytea,
  seq bigint generated always as identity,
  channel bytea not null,
  partitions int not null,
  retention bigint not null,
  key_hash bigint not null,
  origin bigint not null,
  id uuid not null,
  headers bytea not null,
  payload bytea not null,
  primary key (cluster, seq)) with (autovacuum_vacuum_scale_factor = 0, autovacuum_vacuum_threshold = 10000);
-- The condition is always true. It keeps other queries on the primary key: while the table is empty, both look equally good.
create index on chirps.pending (cluster, channel, seq) where partitions > 0;

create table chirps.handled (
  id uuid,
  cluster bytea,
  channel bytea,
  consumer_group bytea,
  expires timestamptz not null,
  primary key (id, cluster, channel, consumer_group));
create index on chirps.handled (expires);

-- Each partition with the offset after its newest message, and the time and total of that message.
create view chirps.ends as
select c.cluster, c.name as channel, p.number, p.id, p.created, p.first, p.first_stored, p.first_total,
  coalesce(newest.pos + 1, p.first) as next, coalesce(newest.stored, p.first_stored) as stored, coalesce(newest.total, p.first_total) as total
from chirps.channels c
join chirps.partitions p on p.channel = c.id
left join lateral (select m.pos, m.stored, m.total from chirps.messages m where m.partition = p.id and m.pos >= p.first order by m.pos desc limit 1) newest on true;

create function chirps.now() returns bigint language sql as $$
  select (extract(epoch from clock_timestamp()) * 1000000)::bigint
$$;

-- Makes the commit wait for the disk and the standbys, and report it if that wait is canceled.
create function chirps.begin_write() returns void language plpgsql as $$
begin
  if current_setting('synchronous_commit') in ('off', 'local') then
    perform set_config('synchronous_commit', 'on', true);
  end if;
  perform set_config('client_min_messages', 'warning', true);
end $$;

-- The first statement of a node. It always writes, so that it ends only on a server that can confirm a commit.
create function chirps.enter(_cluster bytea) returns bigint language sql as $$
  select chirps.begin_write();
  insert into chirps.clusters as c values (_cluster, chirps.now()) on conflict (name) do update set created = c.created returning created;
$$;

create function chirps.channel_id(_cluster bytea, _channel bytea) returns bigint language plpgsql stable as $$
declare
  _id bigint := (select id from chirps.channels where cluster = _cluster and name = _channel);
begin
  if _id is null then
    raise 'the channel does not exist' using errcode = 'CH001';
  end if;
  return _id;
end $$;

create function chirps.end_of(_cluster bytea, _channel bytea, _number int) returns chirps.ends language plpgsql stable as $$
declare
  _end chirps.ends;
begin
  if pg_is_in_recovery() then
    raise 'the server is a standby' using errcode = 'read_only_sql_transaction';
  end if;
  select * into _end from chirps.ends where cluster = _cluster and channel = _channel and number = _number;
  if not found then
    perform chirps.channel_id(_cluster, _channel);
    raise 'the partition does not exist' using errcode = 'CH002';
  end if;
  return _end;
end $$;

create function chirps.lock_end(_cluster bytea, _channel bytea, _number int) returns chirps.ends language plpgsql as $$
begin
  perform chirps.begin_write();
  loop
    perform from chirps.partitions p where p.channel = (select id from chirps.channels where cluster = _cluster and name = _channel) and p.number = _number for no key update;
    exit when found;

    -- Fails unless the channel was only emptied during the wait.
    perform chirps.end_of(_cluster, _channel, _number);
  end loop;
  return chirps.end_of(_cluster, _channel, _number);
end $$;

-- Whether a partition has the message that a reader has seen, or had it until retention removed it.
create function chirps.has(_end chirps.ends, _pos bigint, _stored bigint) returns boolean language plpgsql stable as $$
begin
  if _pos < _end.first then
    return _stored between _end.created and _end.first_stored;
  end if;
  return exists (select from chirps.messages where partition = _end.id and pos = _pos and stored = _stored);
end $$;

-- The functions below that nodes call often have settings for the planner. A session keeps its plans, and one that was made for an empty table would scan it for ever.

-- Appends messages with distinct ids. Returns the first offset, or each one if some of them were already stored.
create function chirps.append(_cluster bytea, _channel bytea, _number int, _ids uuid[], _origins bigint[], _headers bytea[], _payloads bytea[]) returns bigint[]
language plpgsql @indexes as $$
declare
  _end chirps.ends := chirps.lock_end(_cluster, _channel, _number);
  _stored bigint := chirps.now();
  _added int;
begin
  if _stored <= _end.stored then
    -- The clock is behind. Messages that replace lost ones must still get another time than those had.
    _stored := _end.stored + 1 + floor(random() * 100);
  end if;

  -- The "+ 0" and the "offset 0" make it look up each id, and not scan the partition.
  insert into chirps.messages
  select _end.id, _end.next + row_number() over earlier - 1, _stored, _end.total + sum(length(u.headers) + length(u.payload)) over earlier, u.origin, u.id, u.headers, u.payload
  from unnest(_ids, _origins, _headers, _payloads) with ordinality u (id, origin, headers, payload, i)
  where not exists (select from chirps.messages m where m.id = u.id and m.partition + 0 = _end.id offset 0)
  window earlier as (order by u.i rows unbounded preceding);
  get diagnostics _added = row_count;
  if _added = cardinality(_ids) then
    return array[_end.next];
  elsif _added = 0 then
    -- The first attempt may be visible without having reached a standby. Only a commit that writes waits for it.
    update chirps.partitions set first = first where id = _end.id;
  end if;
  return array(select (select min(m.pos + 0) from chirps.messages m where m.id = u.id and m.partition + 0 = _end.id) from unnest(_ids) with ordinality u (id, i) order by u.i);
end $$;

-- Stores copied messages with their offsets and times. An empty partition then begins at _start.
create function chirps.import(_cluster bytea, _channel bytea, _number int, _start bigint, _positions bigint[], _times bigint[], _ids uuid[], _origins bigint[], _headers bytea[], _payloads bytea[])
returns void language plpgsql @indexes as $$
declare
  _end chirps.ends := chirps.lock_end(_cluster, _channel, _number);
begin
  if _end.next = _end.first and _start >= _end.next then
    update chirps.partitions set created = 0, first = _start, first_stored = coalesce(_times[1], first_stored) where id = _end.id;
  elsif _positions[1] < _end.next then
    raise 'the partition already has a message at offset %', _positions[1];
  end if;
  insert into chirps.messages
  select _end.id, u.pos, u.stored, _end.total + sum(length(u.headers) + length(u.payload)) over (order by u.i), u.origin, u.id, u.headers, u.payload
  from unnest(_positions, _times, _ids, _origins, _headers, _payloads) with ordinality u (pos, stored, id, origin, headers, payload, i);
end $$;

-- Returns up to 4 MiB of messages from an offset on, or the newest ones for a negative offset. All rows are of one snapshot.
-- The first row has the end, and as origin whether the partition has the marked message. If not, nothing follows.
-- With _trail, the next rows have no id, and are marks at growing distances before the offset.
create function chirps.read(_cluster bytea, _channel bytea, _number int, _from bigint, _count int, _mark bigint, _mark_stored bigint, _trail boolean)
returns table (pos bigint, stored bigint, origin bigint, id uuid, headers bytea, payload bytea) language plpgsql stable @indexes as $$
declare
  _end chirps.ends := chirps.end_of(_cluster, _channel, _number);
  _start record;
begin
  pos := _end.next;
  stored := _end.stored;
  origin := (_mark < 0 or chirps.has(_end, _mark, _mark_stored))::int;
  return next;
  if origin = 0 or _from > _end.next then
    return;
  end if;

  if _trail then
    return query
    select _end.first - 1, _end.first_stored, 0::bigint, null::uuid, null::bytea, null::bytea where _end.first > 0
    union all
    select m.pos, m.stored, 0, null, null, null
    from generate_series(0, 40) step, lateral (select * from chirps.messages m where m.partition = _end.id and m.pos = _from - (1::bigint << step) offset 0) m;
  end if;

  _from := greatest(_end.first, case when _from < 0 then _end.next - _count else _from end);
  if _from < _end.next and _count > 0 then
    select m.pos, m.total into _start from chirps.messages m where m.partition = _end.id and m.pos >= _from order by m.pos limit 1;
    return query
    select m.pos, m.stored, m.origin, m.id, m.headers, m.payload from chirps.messages m
    where m.partition = _end.id and m.pos >= _start.pos and m.pos < _start.pos + _count and m.total <= _start.total + 4194304 order by m.pos;
  end if;
end $$;

-- Returns the offset after the newest of some marks that the partition still has, or else its oldest offset.
create function chirps.resume_at(_cluster bytea, _channel bytea, _number int, _marks bigint[], _times bigint[]) returns bigint language plpgsql stable @indexes as $$
declare
  _end chirps.ends := chirps.end_of(_cluster, _channel, _number);
begin
  return (select coalesce(max(u.pos) + 1, _end.first) from unnest(_marks, _times) u (pos, stored) where chirps.has(_end, u.pos, u.stored));
end $$;

-- Returns the offset of the first message that was stored at or after a time.
create function chirps.find_time(_cluster bytea, _channel bytea, _number int, _time bigint) returns bigint language plpgsql stable @indexes as $$
declare
  _end chirps.ends := chirps.end_of(_cluster, _channel, _number);
  _low bigint := _end.first;
  _high bigint := _end.next;
  _middle bigint;
begin
  while _low < _high loop
    _middle := (_low + _high) / 2;
    if (select stored from chirps.messages where partition = _end.id and pos >= _middle order by pos limit 1) < _time then
      _low := _middle + 1;
    else
      _high := _middle;
    end if;
  end loop;
  return _low;
end $$;

-- Returns which of some partitions no longer end as given, counted from 1, and the oldest pending message.
create function chirps.poll(_cluster bytea, _channels bytea[], _numbers int[], _nexts bigint[], _times bigint[], out changed int[], out pending bigint)
language plpgsql stable @indexes as $$
begin
  if pg_is_in_recovery() then
    raise 'the server is a standby' using errcode = 'read_only_sql_transaction';
  end if;
  changed := array(
    select u.i from unnest(_channels, _numbers, _nexts, _times) with ordinality u (channel, number, next, stored, i)
    where not exists (select from chirps.ends e where e.cluster = _cluster and e.channel = u.channel and e.number = u.number and e.next = u.next and e.stored = u.stored offset 0));
  pending := coalesce((select min(seq) from chirps.pending where cluster = _cluster), 0);
end $$;

create function chirps.store_progress(_cluster bytea, _channel bytea, _number int, _reader bytea, _done bigint, _mark bigint, _mark_stored bigint) returns void
language plpgsql @indexes as $$
declare
  _end chirps.ends := chirps.end_of(_cluster, _channel, _number);
begin
  perform chirps.begin_write();
  if _done = 0 then
    delete from chirps.progress where partition = _end.id and reader = _reader;
  elsif _done > _end.next or (_mark >= 0 and not chirps.has(_end, _mark, _mark_stored)) then
    raise 'the progress refers to messages that the partition does not have' using errcode = 'CH003';
  else
    insert into chirps.progress as p values (_end.id, _reader, _done) on conflict (partition, reader) do update set done = _done where p.done <> _done;
  end if;
end $$;

create function chirps.register(_cluster bytea, _channel bytea, _kind int, _name bytea) returns void language sql as $$
  select chirps.begin_write();
  insert into chirps.readers values (chirps.channel_id(_cluster, _channel), _kind, _name) on conflict do nothing;
$$;

-- Deletes records, and progress by the names of its readers.
create function chirps.remove_readers(_cluster bytea, _channel bytea, _kinds int[], _names bytea[], _readers bytea[]) returns void language sql as $$
  select chirps.begin_write();
  delete from chirps.readers where channel = chirps.channel_id(_cluster, _channel) and (kind, name) in (select * from unnest(_kinds, _names));
  delete from chirps.progress where partition in (select id from chirps.partitions where channel = chirps.channel_id(_cluster, _channel)) and reader = any (_readers);
$$;

create function chirps.create_partitions(_id bigint, _first int, _count int, _created bigint) returns void language sql as $$
  insert into chirps.partitions (channel, number, created, first_stored) select _id, number, _created, _created from generate_series(_first, _first + _count - 1) number;
$$;

-- Creates a channel unless it exists, and returns its number of partitions.
create function chirps.ensure(_cluster bytea, _channel bytea, _partitions int, _retention bigint) returns int language plpgsql @indexes as $$
declare
  _id bigint;
  _count int;
begin
  loop
    select count(*) into _count from chirps.channels c join chirps.partitions p on p.channel = c.id where c.cluster = _cluster and c.name = _channel;
    if _count > 0 then
      return _count;
    end if;
    perform chirps.begin_write();
    insert into chirps.channels (cluster, name, created, retention) values (_cluster, _channel, chirps.now(), _retention) on conflict do nothing returning id into _id;
    if _id is not null then
      perform chirps.create_partitions(_id, 0, _partitions, chirps.now());
      return _partitions;
    end if;
  end loop;
end $$;

-- Locks a channel and its partitions, in the order in which move_pending does.
create function chirps.lock_channel(_cluster bytea, _channel bytea) returns bigint language plpgsql as $$
declare
  _id bigint;
begin
  perform chirps.begin_write();
  select id into _id from chirps.channels where cluster = _cluster and name = _channel for no key update;
  if not found then
    raise 'the channel does not exist' using errcode = 'CH001';
  end if;
  perform from chirps.partitions where channel = _id order by number for no key update;
  return _id;
end $$;

create function chirps.set_retention(_cluster bytea, _channel bytea, _retention bigint) returns void language plpgsql as $$
declare
  _id bigint := chirps.lock_channel(_cluster, _channel);
begin
  update chirps.channels set retention = _retention where id = _id;
end $$;

create function chirps.add_partitions(_cluster bytea, _channel bytea, _count int) returns void language plpgsql as $$
declare
  _id bigint := chirps.lock_channel(_cluster, _channel);
begin
  perform chirps.create_partitions(_id, (select count(*)::int from chirps.partitions where channel = _id), _count, chirps.now());
end $$;

-- Gives a channel new partitions, so that it takes no longer for a large channel.
create function chirps.empty_channel(_cluster bytea, _channel bytea) returns void language plpgsql as $$
declare
  _id bigint := chirps.lock_channel(_cluster, _channel);
  _former record;
begin
  select count(*)::int as partitions, max(stored) as stored into _former from chirps.ends where cluster = _cluster and channel = _channel;
  update chirps.partitions set channel = null where channel = _id;
  perform chirps.create_partitions(_id, 0, _former.partitions, greatest(chirps.now(), _former.stored + 1));
end $$;

-- Deletes a channel unless a partition ends after _next.
create function chirps.delete_channel(_cluster bytea, _channel bytea, _next bigint) returns boolean language plpgsql as $$
declare
  _id bigint := chirps.lock_channel(_cluster, _channel);
begin
  if exists (select from chirps.ends where cluster = _cluster and channel = _channel and next > _next) then
    return false;
  end if;
  update chirps.partitions set channel = null where channel = _id;
  delete from chirps.readers where channel = _id;
  delete from chirps.channels where id = _id;
  return true;
end $$;

-- Returns the rows of the next messages to move. Channels take turns, so a large import delays only its own.
-- The order by channel, with sorts discouraged, makes each search use the index of channels.
create function chirps.choose_pending(_cluster bytea) returns tid[] language plpgsql stable @indexes set enable_sort = off as $$
begin
  return array(
    with recursive own as not materialized (select ctid as place, * from chirps.pending where cluster = _cluster and partitions > 0),
    waiting (channel) as (
      (select channel from own order by channel limit 1)
      union all
      select later.channel from waiting w, lateral (select channel from own where channel > w.channel order by channel limit 1) later),
    oldest as (
      select place, seq, bytes, row_number() over (partition by w.channel order by seq) as turn from waiting w,
        lateral (
          select place, seq, length(payload) as bytes from own where channel between w.channel and w.channel
          order by channel, seq limit (select 1 + 999 / count(*) from waiting)) firsts
      order by turn, seq limit 1000)
    select place from (select place, sum(bytes) over (order by turn, seq) - bytes as bytes_before from oldest) counted
    where bytes_before < 4194304);
end $$;

-- Moves some pending messages into their channels, and returns the partitions that have got some.
create function chirps.move_pending(_cluster bytea) returns table (to_channel bytea, to_number int) language plpgsql @indexes as $$
declare
  _batch record;
begin
  if not exists (select from chirps.pending where cluster = _cluster) then
    return;
  end if;

  -- One node at a time, so that the messages keep their order.
  perform from chirps.clusters where name = _cluster for no key update;

  -- Not by their numbers: a plan from the time when the table was empty would compare each row with each number.
  for _batch in
    with moved as (delete from chirps.pending where ctid = any ((select chirps.choose_pending(_cluster))::tid[]) returning *),
    layouts as materialized (
      select channel, chirps.ensure(_cluster, channel, partitions, retention) as partitions
      from (select distinct on (channel) channel, partitions, retention from moved order by channel, seq) firsts),
    routed as (
      select distinct on (channel, number, m.id) channel, (m.key_hash % l.partitions)::int as number, m.seq, m.id, m.origin, m.headers, m.payload
      from moved m join layouts l using (channel) order by channel, number, m.id, m.seq)
    select channel, number, array_agg(id order by seq) as ids, array_agg(origin order by seq) as origins,
      array_agg(headers order by seq) as headers, array_agg(payload order by seq) as payloads
    from routed group by channel, number order by channel, number
  loop
    perform chirps.append(_cluster, _batch.channel, _batch.number, _batch.ids, _batch.origins, _batch.headers, _batch.payloads);
    to_channel := _batch.channel;
    to_number := _batch.number;
    return next;
  end loop;
end $$;

-- Returns the time before which the messages of a partition have expired.
-- The group log ages only while it is written, so that the progress of groups outlasts a time without consumers.
create function chirps.expired_before(_channel chirps.channels, _partition bigint) returns bigint language plpgsql @indexes as $$
begin
  if _channel.name = convert_to('chirps' || '.groups', 'UTF8') then -- in two parts, or it would get the name of the schema
    return least(chirps.now(), (select stored from chirps.ends where id = _partition)) - _channel.retention;
  end if;
  return chirps.now() - _channel.retention;
end $$;

-- Returns the partitions that have something to remove.
create function chirps.find_expired(_cluster bytea) returns bigint[] language plpgsql @indexes as $$
begin
  return array(
    select id from chirps.partitions where channel is null
    union all
    select p.id from chirps.channels c join chirps.partitions p on p.channel = c.id
    where c.cluster = _cluster and c.retention > 0
      and (select m.stored from chirps.messages m where m.partition = p.id and m.pos >= p.first order by m.pos limit 1) < chirps.expired_before(c, p.id));
end $$;

-- Removes some expired messages from the start of a partition. Returns whether there were any.
create function chirps.trim(_id bigint) returns boolean language plpgsql @indexes as $$
declare
  _partition record;
  _last record;
  _before bigint;
begin
  select p.first, c.retention, chirps.expired_before(c, p.id) as before into _partition
  from chirps.partitions p left join chirps.channels c on c.id = p.channel where p.id = _id;
  if not found or _partition.retention <= 0 then
    return false;
  end if;

  _before := coalesce(_partition.before, 9223372036854775807);
  select pos, stored, total into _last from (
    select pos, stored, total, min(total) over () as first_total
    from (select pos, stored, total from chirps.messages where partition = _id and pos >= _partition.first order by pos limit 2000) oldest) counted
  where stored < _before and total <= first_total + 33554432 order by pos desc limit 1;
  if not found then
    with removed as (delete from chirps.partitions where id = _id and channel is null returning id)
    delete from chirps.progress where partition = (select id from removed);
    return false;
  end if;

  -- The partition's row comes last, so that appends wait only for the commit.
  delete from chirps.messages where partition = _id and pos between _partition.first and _last.pos;
  update chirps.partitions set first = _last.pos + 1, first_stored = _last.stored, first_total = _last.total where id = _id and first <= _last.pos;
  return true;
end $$;

-- Removes some expired records of handled messages. Returns whether there were any.
create function chirps.trim_handled() returns boolean language plpgsql @indexes as $$
begin
  delete from chirps.handled where ctid = any (array(select ctid from chirps.handled where expires < now() order by expires limit 2000 for update skip locked));
  return found;
end $$;
