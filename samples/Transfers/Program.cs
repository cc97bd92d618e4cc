using Chirps;
using Chirps.Hosting;
using Chirps.Postgres;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Storage;

var builder = WebApplication.CreateBuilder(args);
builder.Logging.AddFilter("Microsoft.EntityFrameworkCore", LogLevel.Warning).AddFilter("Microsoft.AspNetCore", LogLevel.Warning);
builder.Services.AddDbContext<Bank>(options => options.UseNpgsql(builder.Configuration.GetConnectionString("bank"), npgsql => npgsql.EnableRetryOnFailure()));
builder.Services.AddChirps(builder.Configuration).AddChirpsPostgres("bank").AddConsumer<Transfer, Credit>("transfers", "credit");
var app = builder.Build();

// Debits one account now, and credits the other one later. The client chooses the id, so it can repeat a request that got no answer.
app.MapPut("/transfers", (Transfer transfer, Bank bank, IMesh mesh, CancellationToken stop) => bank.Database.CreateExecutionStrategy().ExecuteAsync(async () =>
{
    await using var transaction = await bank.Database.BeginTransactionAsync(stop);
    if (await bank.Database.ExecuteSqlAsync($"insert into transfers values ({transfer.Id}) on conflict do nothing", stop) > 0)
    {
        await bank.AddAsync(transfer.From, -transfer.Amount, stop);
        await mesh.PublishAsync(transaction.GetDbTransaction(), "transfers", transfer, new SendOptions(OrderingKey: transfer.To, MessageId: transfer.Id), stop);
        await transaction.CommitAsync(stop);
    }
}));
app.MapGet("/accounts", (Bank bank, CancellationToken stop) => bank.Accounts.ToDictionaryAsync(account => account.Name, account => account.Balance, stop));
app.Run();

sealed record Transfer(Guid Id, string From, string To, long Amount);

sealed class Credit(Bank bank) : IMeshHandler<Transfer>
{
    public async ValueTask HandleAsync(Transfer value, MeshMessage<Transfer> message, CancellationToken cancellationToken) => await bank.Database.CreateExecutionStrategy().ExecuteAsync(async () =>
    {
        await using var transaction = await bank.Database.BeginTransactionAsync(cancellationToken);
        if (await message.TryMarkHandledAsync(transaction.GetDbTransaction(), cancellationToken))
        {
            await bank.AddAsync(value.To, value.Amount, cancellationToken);
            await transaction.CommitAsync(cancellationToken);
        }
    });
}

[PrimaryKey(nameof(Name))]
sealed record Account(string Name, long Balance);

sealed class Bank(DbContextOptions<Bank> options) : DbContext(options)
{
    public DbSet<Account> Accounts => Set<Account>();

    public Task<int> AddAsync(string name, long amount, CancellationToken cancellationToken)
        => Accounts.Where(account => account.Name == name).ExecuteUpdateAsync(set => set.SetProperty(account => account.Balance, account => account.Balance + amount), cancellationToken);
}
