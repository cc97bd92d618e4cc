using System.Collections.Concurrent;
using Chirps.EntityFrameworkCore;
using Chirps.Hosting;
using Chirps.Iggy.Durable;
using Chirps.Tests.Postgres;
using Chirps.Tests.Quic;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Tests.EntityFrameworkCore;

[Collection(ShopServer.Collection)]
[Trait("Group", "postgres")]
[NeedsPostgres]
public sealed class ConsumerTests(ShopServer server) : IAsyncLifetime
{
    private readonly Shop _shop = new(server) { Retries = true };
    private readonly ConcurrentQueue<int> _attempts = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _shop.DisposeAsync().AsTask();

    [Fact]
    public async Task The_work_and_the_messages_of_a_handler_commit_with_the_tenant_of_its_filter()
    {
        await StartAsync(static (_, _) => Task.CompletedTask);

        await _shop.Mesh.PublishAsync("carts", "tea", new SendOptions { Headers = new() { ["tenant"] = "ada" } });

        await _shop.AssertAsync(orders: ["tea"], messages: ["tea"]);
        Assert.Equal("ada", _shop.Received.Single().Headers["tenant"]);
    }

    [Fact]
    [Expects(LogEvent.ConsumerFailed)]
    public async Task A_repeat_after_a_commit_does_not_reach_the_handler()
    {
        await StartAsync(static (_, _) => Task.CompletedTask);
        _shop.Commits.LoseNextAnswer();

        await _shop.Mesh.PublishAsync("carts", "tea");

        await _shop.AssertAsync(orders: ["tea"], messages: ["tea"]);
        Assert.Equal([1], _attempts);
    }

    [Theory]
    [InlineData("throw", false)]
    [InlineData("throw", true)]
    [InlineData("save and throw", false)]
    [InlineData("lose the session", false)]
    [InlineData("catch the loss of the session", true)]
    [InlineData("save after the loss of the session", false)]
    [InlineData("roll back", false)]
    [InlineData("roll back and save", false)]
    [InlineData("catch an error", false)]
    [Expects(LogEvent.ConsumerFailed)]
    public async Task A_failed_attempt_leaves_nothing_and_the_group_retries_with_a_clean_context(string failure, bool isPooled)
    {
        _shop.IsPooled = isPooled;
        await StartAsync((db, attempt) => attempt == 1 ? FailAsync(db, failure) : Task.CompletedTask);

        await _shop.Mesh.PublishAsync("carts", "tea");

        await _shop.AssertAsync(orders: ["tea"], messages: ["tea"]);
        Assert.Equal([1, 2], _attempts);
    }

    [Fact]
    [Expects(LogEvent.ConsumerFailed)]
    public async Task A_filter_that_records_a_failure_does_not_save_the_work_of_the_handler()
    {
        await _shop.StartAsync(services => AddCheckout(services.AddMeshFilter<FailureLog>(), static (db, attempt) => attempt == 1 ? FailAsync(db, "throw") : Task.CompletedTask));

        await _shop.Mesh.PublishAsync("carts", "tea");

        await _shop.AssertAsync(orders: ["carts 2", "failure", "placed 1", "tea"], messages: ["tea"]);
    }

    [Fact]
    [Expects(LogEvent.ConsumerFailed)]
    public async Task After_a_failure_a_filter_finds_its_unsaved_rows_and_messages_without_the_changes_of_the_handler()
    {
        await _shop.StartAsync(services => AddCheckout(services.AddMeshFilter<AttemptLog>(), static (db, attempt) =>
        {
            db.Orders.Local.Single(order => order.Item == $"attempt {attempt}").Item += " done";
            return attempt == 1 ? FailAsync(db, "save and throw") : Task.CompletedTask;
        }));

        await _shop.Mesh.PublishAsync("carts", "tea");

        await _shop.AssertAsync(orders: ["attempt 1", "attempt 2 done", "tea"], messages: ["attempt 1", "attempt 2", "tea"]);
    }

    [Fact]
    public async Task What_is_published_after_the_save_commits_too()
    {
        await StartAsync(static (db, _) =>
        {
            db.SavedChanges += (_, _) => db.Publish(Shop.Placed, "saved", Shop.InOrder);
            return Task.CompletedTask;
        });

        await _shop.Mesh.PublishAsync("carts", "tea");

        await _shop.AssertAsync(orders: ["tea"], messages: ["tea", "saved"]);
    }

    [Fact]
    public async Task Queries_are_buffered_as_they_are_elsewhere_with_retries()
    {
        var counts = new ConcurrentQueue<int>();
        await StartAsync(async (db, _) =>
        {
            await db.SaveChangesAsync();
            await foreach (var order in db.Orders.AsAsyncEnumerable())
            {
                counts.Enqueue(await db.Orders.CountAsync(other => other.Item == order.Item));
            }
        }, new ConsumeOptions { Retry = new RetryOptions { AttemptsMax = 1 } });

        await _shop.Mesh.PublishAsync("carts", "tea");

        await _shop.AssertAsync(orders: ["tea"], messages: ["tea"]);
        Assert.Equal([1], counts);
    }

    [Fact]
    public async Task A_handler_that_returns_after_a_pause_has_canceled_its_token_still_commits()
    {
        var begun = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await _shop.StartAsync(services => services
            .AddTransactionalConsumer<string, Lingering, ShopDb>("carts", "checkout", new ConsumeOptions { HandoverTimeout = TimeSpan.FromMilliseconds(1) })
            .AddSingleton(begun));
        await _shop.Mesh.PublishAsync("carts", "tea");
        await begun.Task.WaitAsync(Expect.WaitTimeout);

        await _shop.Services.GetRequiredService<IDurableChannels>().PauseGroupAsync("carts", "checkout");

        await Expect.Eventually("its work is committed", async () => await _shop.ExecuteAsync("""select count(*) from "Orders" """) is 1L);
    }

    private static async Task FailAsync(ShopDb db, string failure)
    {
        switch (failure)
        {
            case "throw":
                throw Commits.Transient();
            case "save and throw":
                await db.SaveChangesAsync();
                throw Commits.Transient();
            case "lose the session":
                await db.Database.ExecuteSqlAsync($"select pg_terminate_backend(pg_backend_pid())");
                break;
            case "catch the loss of the session":
                await Assert.ThrowsAnyAsync<Exception>(() => FailAsync(db, "lose the session"));
                break;
            case "save after the loss of the session":
                await FailAsync(db, "catch the loss of the session");
                await Record.ExceptionAsync(() => db.SaveChangesAsync());
                await db.SaveChangesAsync();
                break;
            case "roll back":
                await db.Database.RollbackTransactionAsync();
                break;
            case "roll back and save":
                await db.Database.RollbackTransactionAsync();
                await db.SaveChangesAsync();
                break;
            default:
                db.ChangeTracker.Clear();
                await Assert.ThrowsAnyAsync<Exception>(() => db.Database.ExecuteSqlAsync($"select 1 / 0"));
                break;
        }
    }

    private Task StartAsync(Func<ShopDb, int, Task> afterWork, ConsumeOptions? options = null) => _shop.StartAsync(services => AddCheckout(services, afterWork, options));

    private void AddCheckout(IServiceCollection services, Func<ShopDb, int, Task> afterWork, ConsumeOptions? options = null) => services
        .AddTransactionalConsumer<string, Checkout, ShopDb>("carts", "checkout", options)
        .AddMeshFilter<Tenant>()
        .AddMeshHeaders(static () => Tenant.Current.Value is { } tenant ? new() { ["tenant"] = tenant } : null)
        .AddSingleton(_attempts)
        .AddSingleton(afterWork);

    private sealed class FailureLog(ShopDb db) : IMeshFilter
    {
        public async ValueTask InvokeAsync<T>(MeshMessage<T> message, Func<ValueTask> handle, CancellationToken cancellationToken)
        {
            var record = db.Orders.Add(new Order($"{message.Topic} {message.Attempt}"));
            await db.SaveChangesAsync(cancellationToken);
            try
            {
                await handle();
            }
            catch
            {
                db.Entry(record.Entity).Property(static order => order.Item).CurrentValue = "failure";
                await db.SaveChangesAsync(cancellationToken);
                throw;
            }
        }
    }

    private sealed class AttemptLog(ShopDb db) : IMeshFilter
    {
        public async ValueTask InvokeAsync<T>(MeshMessage<T> message, Func<ValueTask> handle, CancellationToken cancellationToken)
        {
            if (message.Topic != Shop.Placed)
            {
                db.Orders.Add(new Order($"attempt {message.Attempt}"));
                db.Publish(Shop.Placed, $"attempt {message.Attempt}", Shop.InOrder);
            }

            try
            {
                await handle();
            }
            finally
            {
                await db.SaveChangesAsync(cancellationToken);
            }
        }
    }

    private sealed class Tenant(ShopDb db) : IMeshFilter
    {
        public static readonly AsyncLocal<string?> Current = new();

        public ValueTask InvokeAsync<T>(MeshMessage<T> message, Func<ValueTask> handle, CancellationToken cancellationToken)
        {
            Assert.Null(db.Database.CurrentTransaction);
            Current.Value = message.Headers.GetValueOrDefault("tenant");
            return handle();
        }
    }

    private sealed class Lingering(ShopDb db, TaskCompletionSource begun) : IMeshHandler<string>
    {
        public async ValueTask HandleAsync(string value, MeshMessage<string> message, CancellationToken cancellationToken)
        {
            db.Orders.Add(new Order(value));
            begun.TrySetResult();
            await Task.Delay(Timeout.Infinite, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private sealed class Checkout(ShopDb db, ConcurrentQueue<int> attempts, Func<ShopDb, int, Task> afterWork) : IMeshHandler<string>
    {
        public async ValueTask HandleAsync(string value, MeshMessage<string> message, CancellationToken cancellationToken)
        {
            attempts.Enqueue(message.Attempt);
            db.Orders.Add(new Order(value));
            db.Publish(Shop.Placed, value, Shop.InOrder);
            await afterWork(db, message.Attempt);
        }
    }
}
