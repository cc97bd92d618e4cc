using System.Diagnostics;
using Chirps.Benchmarks.Loopback;
using Chirps.EntityFrameworkCore;
using Chirps.Hosting;
using Chirps.Postgres;
using Chirps.Testing;
using Chirps.Tests.Postgres;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Storage;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Rivals.Comparison;

/// <summary>A transactional consumer beside a handler that begins, marks and commits by itself. Both run the same update, in this process.</summary>
internal static class ConsumerComparison
{
    public const string Name = "ef-core";

    private const int Accounts = 64;
    private const int MessagesPerRound = 1000;
    private const int WarmUps = 4;
    private const int MeasuredRounds = 9;

    public static async Task RunAsync()
    {
        await using var server = await PostgresServer.StartAsync();
        await server.ExecuteAsync($"create table accounts (id int primary key, balance bigint); insert into accounts select generate_series(0, {Accounts}), 0");
        await using var mesh = await TestMesh.StartAsync(
            1, (builder, _) => Add(builder.Services, server.ConnectionString), options => options.Backends.Postgres.ConnectionString = server.ConnectionString);
        Func<Task<double>>[] cases = [() => RateAsync(mesh, "transactional"), () => RateAsync(mesh, "by-hand")];

        await Rounds.TakeTurns(cases, WarmUps);
        var rates = await Rounds.TakeTurns(cases, MeasuredRounds);

        var ratios = rates[0].Zip(rates[1], static (transactional, byHand) => transactional / byHand).ToArray();
        Console.WriteLine($"\nEF Core on PostgreSQL {await server.ScalarAsync<string>("show server_version")}: {MeasuredRounds} rounds of {MessagesPerRound} messages, published and handled");
        Console.WriteLine($"a transactional consumer {Rounds.Median(rates[0]):N0} /s, by hand {Rounds.Median(rates[1]):N0} /s, "
            + $"ratio {Rounds.Median(ratios):0.00} ({ratios.Min():0.00} to {ratios.Max():0.00})");
    }

    private static void Add(IServiceCollection services, string database)
    {
        var options = new ConsumeOptions { Concurrency = 8 };
        services.AddChirpsPostgres().AddSingleton<Progress>();
        services.AddDbContext<ChirpsBank>((provider, db) => db.UseNpgsql(database, static npgsql => npgsql.EnableRetryOnFailure()).UseChirps(provider));
        services.AddDbContext<PlainBank>(db => db.UseNpgsql(database, static npgsql => npgsql.EnableRetryOnFailure()));
        services.AddTransactionalConsumer<int, Credit, ChirpsBank>("transactional", "credit", options);
        services.AddConsumer<int, CreditByHand>("by-hand", "credit", options);
    }

    private static async Task<double> RateAsync(TestMesh mesh, string channel)
    {
        var credited = mesh.Services(0).GetRequiredService<Progress>().Expect(MessagesPerRound);
        var start = Stopwatch.GetTimestamp();
        var accounts = Enumerable.Range(0, MessagesPerRound).Select(static number => number % Accounts);
        await Task.WhenAll(accounts.Select(account => mesh[0].PublishAsync(channel, account, new SendOptions(OrderingKey: $"{account}")).AsTask()));
        await credited.WaitAsync(TimeSpan.FromMinutes(1));
        var rate = MessagesPerRound / Stopwatch.GetElapsedTime(start).TotalSeconds;
        await mesh.WaitUntilIdleAsync();
        return rate;
    }

    private sealed class ChirpsBank(DbContextOptions<ChirpsBank> options) : DbContext(options);

    private sealed class PlainBank(DbContextOptions<PlainBank> options) : DbContext(options);

    private sealed class Progress
    {
        private TaskCompletionSource _done = new();
        private int _left;

        public Task Expect(int credits)
        {
            _left = credits;
            _done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            return _done.Task;
        }

        public async Task CreditAsync(DbContext bank, int account, CancellationToken cancellationToken)
        {
            await bank.Database.ExecuteSqlAsync($"update accounts set balance = balance + 1 where id = {account}", cancellationToken);
            if (Interlocked.Decrement(ref _left) == 0)
            {
                _done.SetResult();
            }
        }
    }

    private sealed class Credit(ChirpsBank bank, Progress progress) : IMeshHandler<int>
    {
        public ValueTask HandleAsync(int value, MeshMessage<int> message, CancellationToken cancellationToken) => new(progress.CreditAsync(bank, value, cancellationToken));
    }

    private sealed class CreditByHand(PlainBank bank, Progress progress) : IMeshHandler<int>
    {
        public async ValueTask HandleAsync(int value, MeshMessage<int> message, CancellationToken cancellationToken)
            => await bank.Database.CreateExecutionStrategy().ExecuteAsync(async () =>
            {
                await using var transaction = await bank.Database.BeginTransactionAsync(cancellationToken);
                if (await message.TryMarkHandledAsync(transaction.GetDbTransaction(), cancellationToken))
                {
                    await progress.CreditAsync(bank, value, cancellationToken);
                    await transaction.CommitAsync(cancellationToken);
                }
            });
    }
}
