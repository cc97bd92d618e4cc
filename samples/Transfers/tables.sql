create table "Accounts" ("Name" text primary key, "Balance" bigint not null);
create table transfers (id uuid primary key);
insert into "Accounts" values ('alice', 1000), ('bob', 1000), ('carol', 1000);
