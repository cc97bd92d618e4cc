using System.Text.Json;
using Chirps.EntityFrameworkCore;
using Chirps.Tests.Postgres;
using Microsoft.EntityFrameworkCore;

namespace Chirps.Tests.EntityFrameworkCore;

/// <summary>After a failed attempt, the entities of a filter are as they were, whatever their model.</summary>
[Collection(ShopServer.Collection)]
[Trait("Group", "postgres")]
[NeedsPostgres]
public sealed class TrackedEntityTests(ShopServer server)
{
    [Theory]
    [InlineData(EntityState.Unchanged, false)]
    [InlineData(EntityState.Unchanged, true)]
    [InlineData(EntityState.Modified, false)]
    public void A_context_returns_to_its_state_before_the_handler(EntityState state, bool isChangedByFilter)
    {
        using var db = new BankDb();
        var account = new Account { Id = 1, Owners = [new Owner { Id = 1 }] };
        db.Attach(account).State = state;
        if (isChangedByFilter)
        {
            (account.Note, account.Version) = ("seen", 8);
        }

        var before = Describe(db, account);
        var entities = TrackedEntity.AllOf(db);

        (account.Balance, account.Note, account.Version, account.Home.City, account.Limit.Daily) = (90, "charged", 9, "Rome", 1);
        account.Tags.Add("late");
        (account.Owners[0], account.Work) = (new Owner { Id = 2 }, new Address { City = "Bern" });
        db.Entry(account).Property<string>("Region").CurrentValue = "us";
        db.ChangeTracker.DetectChanges();
        db.ChangeTracker.AcceptAllChanges();
        TrackedEntity.Restore(entities, db);

        Assert.Equal(before, Describe(db, account));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task New_entities_and_their_parts_can_be_saved_after_a_rollback(bool handlerSaves)
    {
        await using var db = await CreateAsync();
        var account = db.Add(new Account { Owners = [new Owner(), new Owner()] }).Entity;
        var entities = TrackedEntity.AllOf(db);
        await using (await db.Database.BeginTransactionAsync())
        {
            account.Home.City = "Rome";
            await (handlerSaves ? db.SaveChangesAsync() : Task.CompletedTask);
        }

        TrackedEntity.Restore(entities, db);
        await db.SaveChangesAsync();

        var stored = await db.Set<Account>().AsNoTracking().Include(static one => one.Owners).SingleAsync();
        Assert.Equal((handlerSaves ? 2 : 1, "Oslo", 2), (stored.Id, stored.Home.City, stored.Owners.Count));
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public async Task Parts_in_JSON_and_optional_parts_return_to_their_values(bool hasOptional, bool isStored)
    {
        await using var db = await CreateAsync();
        var card = db.Add(new Card { Optional = hasOptional ? new Budget() : null, Limits = [new()], Shops = [new(), new()] }).Entity;
        if (isStored)
        {
            await db.SaveChangesAsync();
            card.Limits.Add(new Budget { Daily = 7 });
            card.Name = "seen";
        }

        var before = JsonSerializer.Serialize(card);
        var entities = TrackedEntity.AllOf(db);
        await using (await db.Database.BeginTransactionAsync())
        {
            (card.Optional, card.InJson.Daily, card.Limits[0].Daily, card.Holder.City, card.Shops.First().City) = (hasOptional ? null : new Budget(), 1, 2, "Rome", "Bern");
            card.Limits.Add(new Budget());
            card.Shops.Remove(card.Shops.Last());
            await db.SaveChangesAsync();
        }

        TrackedEntity.Restore(entities, db);
        Assert.Equal(before, JsonSerializer.Serialize(card));
        await db.SaveChangesAsync();

        Assert.Equal(before, JsonSerializer.Serialize(await db.Set<Card>().AsNoTracking().SingleAsync()));
    }

    [Fact]
    public void A_part_that_the_handler_has_taken_from_another_entity_is_not_overwritten()
    {
        using var db = new BankDb();
        var (small, large) = (new Account { Id = 1 }, new Account { Id = 2, Limit = new Limit { Daily = 900 } });
        db.AttachRange(large, small);
        var entities = TrackedEntity.AllOf(db);

        small.Limit = large.Limit;
        TrackedEntity.Restore(entities, db);

        Assert.Equal((50, 900, false), (small.Limit.Daily, large.Limit.Daily, db.ChangeTracker.HasChanges()));
    }

    [Fact]
    public async Task An_owned_part_that_the_filter_has_replaced_is_saved()
    {
        await using var db = await CreateAsync();
        var account = db.Add(new Account()).Entity;
        await db.SaveChangesAsync();
        account.Home = new Address { City = "Rome" };
        var entities = TrackedEntity.AllOf(db);

        account.Home.City = "Bern";
        TrackedEntity.Restore(entities, db);
        await db.SaveChangesAsync();

        Assert.Equal("Rome", (await db.Set<Account>().AsNoTracking().SingleAsync()).Home.City);
    }

    private async Task<BankDb> CreateAsync()
    {
        var db = new BankDb($"{(await server.GetAsync()).ConnectionString};Database=t{Guid.NewGuid():N};Pooling=false");
        await db.Database.EnsureCreatedAsync();
        return db;
    }

    private static string[] Describe(BankDb db, Account account) =>
    [
        $"{account.Limit.Daily} {account.Owners.Single().Id} {account.Work.City} [{string.Join(' ', account.Tags)}] was version {db.Entry(account).Property(static one => one.Version).OriginalValue}",
        .. db.ChangeTracker.Entries()
            .SelectMany(static entry => entry.Properties.Select(one => $"{entry.Metadata.Name} {entry.State} {one.Metadata.Name} {one.OriginalValue} {one.CurrentValue} {one.IsModified}"))
            .Order(StringComparer.Ordinal),
    ];

    private sealed class BankDb(string? connectionString = null) : DbContext
    {
        protected override void OnConfiguring(DbContextOptionsBuilder optionsBuilder) => optionsBuilder.UseNpgsql(connectionString);

        protected override void OnModelCreating(ModelBuilder modelBuilder)
        {
            var accounts = modelBuilder.Entity<Account>();
            accounts.Property<string>("Region");
            accounts.Property(static one => one.Version).IsConcurrencyToken();
            accounts.ComplexProperty(static one => one.Limit);
            accounts.OwnsOne(static one => one.Home);
            accounts.OwnsOne(static one => one.Work);
            accounts.HasMany(static one => one.Owners).WithMany();

            var cards = modelBuilder.Entity<Card>();
            cards.Property(static one => one.Id).ValueGeneratedNever();
#if EF_CORE_9
            cards.OwnsOne(static one => one.Optional);
            cards.OwnsOne(static one => one.InJson, static part => part.ToJson());
            cards.OwnsMany(static one => one.Limits, static parts => parts.ToJson());
#else
            cards.ComplexProperty(static one => one.Optional);
            cards.ComplexProperty(static one => one.InJson, static part => part.ToJson());
            cards.ComplexCollection(static one => one.Limits, static parts => parts.ToJson());
#endif
            cards.OwnsOne(static one => one.Holder, static part => part.ToJson());
            cards.OwnsMany(static one => one.Shops, static parts => parts.ToJson());
        }
    }

    private sealed class Account
    {
        public int Id { get; set; }

        public int Balance { get; set; } = 100;

        public string? Note { get; set; }

        public int Version { get; set; } = 7;

        public List<string> Tags { get; set; } = ["new"];

        public Limit Limit { get; set; } = new();

        public Address Home { get; set; } = new();

        public Address Work { get; set; } = new();

        public List<Owner> Owners { get; set; } = [];
    }

    private sealed class Card
    {
        public int Id { get; set; } = 1;

        public string? Name { get; set; }

        public Budget? Optional { get; set; }

        public Budget InJson { get; set; } = new();

        public List<Budget> Limits { get; set; } = [];

        public Address Holder { get; set; } = new();

        public HashSet<Address> Shops { get; set; } = [];
    }

    private sealed class Budget
    {
        public int Daily { get; set; } = 50;
    }

    private sealed class Limit
    {
        public int Daily { get; set; } = 50;
    }

    private sealed class Address
    {
        public string City { get; set; } = "Oslo";
    }

    private sealed class Owner
    {
        public int Id { get; set; }
    }
}
