using Chirps;
using Chirps.EntityFrameworkCore;
using Chirps.Hosting;
using Chirps.Postgres;
using Microsoft.EntityFrameworkCore;
using Npgsql;

var builder = WebApplication.CreateBuilder(args);
builder.Logging.AddFilter("Microsoft.EntityFrameworkCore", LogLevel.Warning).AddFilter("Microsoft.AspNetCore", LogLevel.Warning);
builder.Services.AddDbContext<Bank>((services, db) => db.UseNpgsql(builder.Configuration.GetConnectionString("bank"), o => o.EnableRetryOnFailure()).UseChirps(services));
builder.Services.AddChirps(builder.Configuration).AddChirpsPostgres("bank").AddTransactionalConsumer<Transfer, Credit, Bank>("transfers", "credit");
var app = builder.Build();

// Debits one account now, and credits the other one later. The client chooses the id, so it can repeat a request that got no answer.
app.MapPut("/transfers", async (Transfer transfer, Bank bank, CancellationToken stop) =>
{
    bank.Entries.Add(new Entry(transfer.Id, transfer.From, -transfer.Amount));
    bank.Publish("transfers", transfer, new SendOptions(OrderingKey: transfer.To));
    try
    {
        await bank.SaveChangesAsync(stop); // both, or neither
    }
    catch (DbUpdateException failure) when (failure.InnerException is PostgresException { SqlState: PostgresErrorCodes.UniqueViolation })
    {
        // An earlier attempt has committed both.
    }
});
app.MapGet("/accounts", (Bank bank, CancellationToken stop) => bank.Entries.GroupBy(entry => entry.Account)
    .Select(entries => new { entries.Key, Balance = entries.Sum(entry => entry.Amount) })
    .ToDictionaryAsync(account => account.Key, account => account.Balance, stop));
app.Run();

sealed record Transfer(Guid Id, string From, string To, long Amount);

sealed record Entry(Guid Id, string Account, long Amount);

sealed class Credit(Bank bank) : IMeshHandler<Transfer>
{
    public async ValueTask HandleAsync(Transfer value, MeshMessage<Transfer> message, CancellationToken cancellationToken)
        => await bank.Entries.AddAsync(new Entry(Guid.CreateVersion7(), value.To, value.Amount), cancellationToken);
}

sealed class Bank(DbContextOptions<Bank> options) : DbContext(options)
{
    public DbSet<Entry> Entries => Set<Entry>();
}
