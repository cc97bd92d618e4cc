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
        db.Entry(account).Property<string>("Region").CurrentValue = "us";
        db.ChangeTracker.DetectChanges();
        db.ChangeTracker.AcceptAllChanges();
        db.ChangeTracker.Clear();
        entities.ForEach(entity => entity.RestoreIn(db));

        Assert.Equal(before, Describe(db, account));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task New_entities_and_their_parts_can_be_saved_after_a_rollback(bool handlerSaves)
    {
        await using var db = new BankDb($"{(await server.GetAsync()).ConnectionString};Database=t{Guid.NewGuid():N};Pooling=false");
        await db.Database.EnsureCreatedAsync();
        var account = db.Add(new Account { Owners = [new Owner(), new Owner()] }).Entity;
        var entities = TrackedEntity.AllOf(db);
        await using (await db.Database.BeginTransactionAsync())
        {
            account.Home.City = "Rome";
            await (handlerSaves ? db.SaveChangesAsync() : Task.CompletedTask);
        }

        db.ChangeTracker.Clear();
        entities.ForEach(entity => entity.RestoreIn(db));
        await db.SaveChangesAsync();

        var stored = await db.Set<Account>().AsNoTracking().Include(static one => one.Owners).SingleAsync();
        Assert.Equal((handlerSaves ? 2 : 1, "Oslo", 2), (stored.Id, stored.Home.City, stored.Owners.Count));
    }

    private static string[] Describe(BankDb db, Account account) =>
    [
        $"{account.Limit.Daily} [{string.Join(' ', account.Tags)}] was version {db.Entry(account).Property(static one => one.Version).OriginalValue}",
        .. db.ChangeTracker.Entries()
            .SelectMany(static entry => entry.Properties.Select(one => $"{entry.Metadata.Name} {entry.State} {one.Metadata.Name} {one.CurrentValue} {one.IsModified}"))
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
