using Chirps.EntityFrameworkCore;
using Chirps.Hosting;
using Chirps.Testing;
using Chirps.Tests.Postgres;
using Microsoft.EntityFrameworkCore;

namespace Chirps.Tests.EntityFrameworkCore;

/// <summary>With <c>EnableRetryOnFailure</c>, a retry publishes once.</summary>
[Collection(ShopServer.Collection)]
[Trait("Group", "postgres")]
[NeedsPostgres]
public sealed class RetryTests(ShopServer server) : IAsyncLifetime
{
    private readonly Shop _shop = new(server) { Retries = true };
    private int _attempts;

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _shop.DisposeAsync().AsTask();

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_block_that_replaces_a_delayed_message_leaves_one_after_a_lost_answer(bool cancelsFirst)
    {
        await _shop.StartAsync();
        var stored = await _shop.Mesh.PublishAtAsync(Shop.Placed, "expired", DateTimeOffset.UtcNow.AddHours(1));

        await WithLostAnswerAsync(db =>
        {
            var former = stored;
            if (cancelsFirst)
            {
                db.CancelDelayed(former);
            }

            stored = db.PublishAt(Shop.Placed, "expired", DateTimeOffset.UtcNow.AddHours(2));
            if (!cancelsFirst)
            {
                db.CancelDelayed(former);
            }
        });

        Assert.Equal(1, await _shop.Mesh.MakeDelayedDueAsync());
        await _shop.AssertAsync(orders: [], messages: ["expired"]);
        Assert.Equal(stored.Id, _shop.Received.Single().MessageId);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_block_that_replaces_a_delayed_message_with_a_chosen_id_and_time_leaves_one_after_a_lost_answer(bool savesBetween)
    {
        await _shop.StartAsync();
        var (options, dueAt) = (new SendOptions(MessageId: Guid.NewGuid()), DateTimeOffset.UtcNow.AddHours(2));
        var stored = await _shop.Mesh.PublishAtAsync(Shop.Placed, "expired", DateTimeOffset.UtcNow.AddHours(1));
        _shop.Commits.LoseNextAnswer();

        await _shop.UseAsync(db => RunAsync(db, async () =>
        {
            await using var transaction = await db.Database.BeginTransactionAsync();
            db.CancelDelayed(stored);
            await (savesBetween ? db.SaveChangesAsync() : Task.CompletedTask);
            stored = db.PublishAt(Shop.Placed, "expired", dueAt, options);
            await db.SaveChangesAsync();
            await transaction.CommitAsync();
        }));

        Assert.Equal(1, await _shop.Mesh.MakeDelayedDueAsync());
        await _shop.AssertAsync(orders: [], messages: ["expired"]);
    }

    [Fact]
    public async Task The_handle_of_a_delayed_message_with_a_chosen_id_cancels_it_after_a_lost_answer()
    {
        await _shop.StartAsync();
        var (options, dueAt, handles) = (new SendOptions(MessageId: Guid.NewGuid()), DateTimeOffset.UtcNow.AddHours(1), new List<DelayedMessage>());

        await WithLostAnswerAsync(db => handles.Add(db.PublishAt(Shop.Placed, $"attempt {_attempts}", dueAt.AddSeconds(_attempts), options)));
        await _shop.Mesh.CancelDelayedAsync(handles[^1]);

        Assert.Equal(0, await _shop.Mesh.MakeDelayedDueAsync());
    }

    [Fact]
    public async Task A_delayed_message_has_the_time_of_the_last_attempt()
    {
        await _shop.StartAsync();

        await WithLostAnswerAsync(db => db.PublishAt(Shop.Placed, "expired", DateTimeOffset.UtcNow.AddMinutes(30).AddSeconds(_attempts * 100)));

        Assert.Equal(0, await _shop.Mesh.MakeDelayedDueAsync(within: TimeSpan.FromMinutes(30) + TimeSpan.FromSeconds(101)));
        Assert.Equal(1, await _shop.Mesh.MakeDelayedDueAsync());
    }

    [Fact]
    public async Task A_block_that_cancels_its_own_delayed_message_leaves_none_after_a_failed_commit()
    {
        await _shop.StartAsync();
        _shop.Commits.FailNext();

        await RepeatAsync(static db => db.CancelDelayed(db.PublishAt(Shop.Placed, "expired", DateTimeOffset.UtcNow.AddHours(1))));

        Assert.Equal((2, 0), (_attempts, await _shop.Mesh.MakeDelayedDueAsync()));
    }

    [Fact]
    public async Task A_block_that_goes_on_to_another_tenant_after_a_lost_answer_publishes_for_both()
    {
        await _shop.StartAsync(services => services.AddMeshHeaders(() => new() { ["tenant"] = $"{_attempts}" }));

        await WithLostAnswerAsync(static db => db.Publish(Shop.Placed, "recalculate", Shop.InOrder));

        await _shop.AssertAsync(orders: [], messages: ["recalculate", "recalculate"]);
        Assert.Equal(["1", "2"], _shop.Received.Select(static message => message.Headers["tenant"]));
    }

    [Fact]
    public async Task A_save_that_is_repeated_writes_its_rows_and_messages_once()
    {
        await _shop.StartAsync();
        _shop.Commits.FailNext();

        await _shop.UseAsync(static async db =>
        {
            db.Orders.Add(new Order("tea"));
            db.Publish(Shop.Placed, "tea");
            await db.SaveChangesAsync();
        });

        await _shop.AssertAsync(orders: ["tea"], messages: ["tea"]);
    }

    [Fact]
    public async Task A_save_whose_commit_got_no_answer_publishes_once()
    {
        await _shop.StartAsync();
        _shop.Commits.LoseNextAnswer();

        await _shop.UseAsync(static async db =>
        {
            db.Publish(Shop.Placed, "tea");
            await db.SaveChangesAsync();
        });

        await _shop.AssertAsync(orders: [], messages: ["tea"]);
    }

    [Fact]
    public async Task A_block_that_publishes_again_replaces_its_messages_but_not_earlier_ones()
    {
        await _shop.StartAsync();
        _shop.Commits.FailNext();

        await _shop.UseAsync(async db =>
        {
            db.Publish(Shop.Placed, "before", Shop.InOrder);
            await RunAsync(db, async () =>
            {
                db.Publish(Shop.Placed, $"first of {_attempts}", Shop.InOrder);
                db.Publish(Shop.Placed, $"second of {_attempts}", Shop.InOrder);
                await db.SaveChangesAsync();
            });
        });

        await _shop.AssertAsync(orders: [], messages: ["before", "first of 2", "second of 2"]);
    }

    [Fact]
    public async Task A_block_that_finds_its_changes_still_tracked_saves_their_messages_too()
    {
        await _shop.StartAsync();
        _shop.Commits.FailNext();

        await _shop.UseAsync(db => RunAsync(db, async () =>
        {
            if (db.Orders.Local.Count == 0)
            {
                db.Orders.Add(new Order("tea"));
                db.Publish(Shop.Placed, "tea");
            }

            await db.SaveChangesAsync();
        }));

        await _shop.AssertAsync(orders: ["tea"], messages: ["tea"]);
        Assert.Equal(2, _attempts);
    }

    [Theory]
    [InlineData("audit", new[] { "tea" })]
    [InlineData(Shop.Placed, new[] { "begun", "tea", "saved", "saved" })]
    public async Task A_block_that_publishes_again_keeps_the_message_of_its_tracked_change(string channel, string[] expected)
    {
        await _shop.StartAsync();
        _shop.Commits.FailNext();

        await _shop.UseAsync(db => RunAsync(db, async () =>
        {
            db.Publish(channel, "begun", Shop.InOrder);
            if (db.Orders.Local.Count == 0)
            {
                db.Orders.Add(new Order("tea"));
                db.Publish(Shop.Placed, "tea", Shop.InOrder);
            }

            db.Publish(channel, "saved", Shop.InOrder);
            db.Publish(channel, "saved", Shop.InOrder);
            await db.SaveChangesAsync();
        }));

        await _shop.AssertAsync(orders: ["tea"], messages: expected);
    }

    [Fact]
    public async Task A_block_that_publishes_another_value_beside_the_tracked_changes_of_its_failed_attempt_saves_nothing()
    {
        await _shop.StartAsync();
        _shop.Commits.FailNext();

        var failure = await Assert.ThrowsAsync<InvalidOperationException>(() => _shop.UseAsync(db => RunAsync(db, async () =>
        {
            db.Orders.Add(new Order($"tea {_attempts}"));
            db.Publish(Shop.Placed, $"tea {_attempts}");
            await db.SaveChangesAsync();
        })));

        Assert.Contains("ChangeTracker.Clear()", failure.Message, StringComparison.Ordinal);
        await _shop.AssertAsync(orders: [], messages: []);
    }

    [Fact]
    public async Task The_message_of_a_statement_that_was_rolled_back_is_not_published()
    {
        await _shop.StartAsync();

        await _shop.UseAsync(db => RunAsync(db, async () =>
        {
            await using var transaction = await db.Database.BeginTransactionAsync();
            if (_attempts == 1)
            {
                await db.Database.ExecuteSqlAsync($"""insert into "Orders" ("Item") values ('tea')""");
                db.Publish(Shop.Placed, "tea");
                throw Commits.Transient();
            }

            await db.SaveChangesAsync();
            await transaction.CommitAsync();
        }));

        await _shop.AssertAsync(orders: [], messages: []);
    }

    [Fact]
    public async Task A_generated_key_that_was_rolled_back_is_not_published()
    {
        await _shop.StartAsync();

        await _shop.UseAsync(db => RunAsync(db, async () =>
        {
            await using var transaction = await db.Database.BeginTransactionAsync();
            var order = db.Orders.Add(new Order("tea")).Entity;
            await db.SaveChangesAsync();
            db.Publish(Shop.Placed, $"order {order.Id}");
            _ = _attempts == 1 ? throw Commits.Transient() : await db.SaveChangesAsync();
            await transaction.CommitAsync();
        }));

        await _shop.AssertAsync(orders: ["tea"], messages: ["order 2"]);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_block_whose_commit_got_no_answer_publishes_each_message_once(bool hasTransaction)
    {
        await _shop.StartAsync();
        _shop.Commits.LoseNextAnswer();

        await _shop.UseAsync(db => RunAsync(db, async () =>
        {
            db.ChangeTracker.Clear();
            await using var transaction = hasTransaction ? await db.Database.BeginTransactionAsync() : null;
            db.Publish(Shop.Placed, "tea", Shop.InOrder);
            db.Publish(Shop.Placed, "tea", Shop.InOrder);
            db.Publish(Shop.Placed, $"only of {_attempts}", Shop.InOrder);
            await db.SaveChangesAsync();
            await (transaction?.CommitAsync() ?? Task.CompletedTask);
        }));

        await _shop.AssertAsync(orders: [], messages: ["tea", "tea", "only of 1", "only of 2"]);
    }

    [Fact]
    public async Task A_save_that_does_not_accept_its_changes_keeps_the_messages_for_a_retry()
    {
        await _shop.StartAsync();
        _shop.Commits.FailNext();

        await _shop.UseAsync(static async db =>
        {
            db.Publish(Shop.Placed, "tea");
            await db.Database.CreateExecutionStrategy().ExecuteInTransactionAsync(() => db.SaveChangesAsync(acceptAllChangesOnSuccess: false), static () => Task.FromResult(false));
            db.ChangeTracker.AcceptAllChanges();
            Assert.False(db.ChangeTracker.HasChanges());
        });

        await _shop.AssertAsync(orders: [], messages: ["tea"]);
    }

    private Task RunAsync(ShopDb db, Func<Task> block) => db.Database.CreateExecutionStrategy().ExecuteAsync(() =>
    {
        _attempts++;
        return block();
    });

    /// <summary>Runs a block whose first commit takes effect and then fails.</summary>
    private Task WithLostAnswerAsync(Action<ShopDb> publish)
    {
        _shop.Commits.LoseNextAnswer();
        return RepeatAsync(publish);
    }

    private Task RepeatAsync(Action<ShopDb> publish) => _shop.UseAsync(db => db.Database.CreateExecutionStrategy().ExecuteAsync(() =>
    {
        _attempts++;
        db.ChangeTracker.Clear();
        publish(db);
        return db.SaveChangesAsync();
    }));
}
