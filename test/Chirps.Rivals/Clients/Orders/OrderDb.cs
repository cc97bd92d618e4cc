using Microsoft.EntityFrameworkCore;

namespace Chirps.Rivals.Clients;

/// <summary>The tables of a shop that writes an invoice for each order.</summary>
public sealed class OrderDb(DbContextOptions<OrderDb> options) : DbContext(options)
{
    public const string Tables = """create table "Orders" ("Id" uuid primary key, "Total" int not null); create table "Invoices" ("Id" uuid primary key, "Total" int not null)""";

    public DbSet<Order> Orders => Set<Order>();

    public DbSet<Invoice> Invoices => Set<Invoice>();
}

public sealed record Order(Guid Id, int Total);

public sealed record Invoice(Guid Id, int Total);

public sealed record OrderPlaced(Guid Id, byte[] Payload);
