create table "Entries" ("Id" uuid primary key, "Account" text not null, "Amount" bigint not null);
insert into "Entries" select gen_random_uuid(), name, 1000 from unnest(array['alice', 'bob', 'carol']) name;
