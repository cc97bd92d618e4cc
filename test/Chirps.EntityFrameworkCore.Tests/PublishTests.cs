using System.Transactions;
using Chirps.EntityFrameworkCore;
using Chirps.Hosting;
using Chirps.Node;
using Chirps.Postgres;
using Chirps.Testing;
using Chirps.Tests.Postgres;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using Npgsql;

namespace Chirps.Tests.EntityFrameworkCore;

[Collection(ShopServer.Collection)]
[Trait("Group", "postgres")]
[NeedsPostgres]
public sealed class PublishTests(ShopServer server) : IAsyncLifetime
{
    private readonly Shop _shop = new(server);

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _shop.DisposeAsync().AsTask();

    private string Pending => $"{_shop.Services.GetRequiredService<MeshOptions>().Backends.Postgres.Schema}.pending";

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_save_writes_each_message_once_with_or_without_rows(bool isSynchronous)
    {
        await _shop.StartAsync();

        await _shop.UseAsync(async db =>
        {
            Place(db, "tea");
            Assert.Equal(1, await SaveAsync(db, isSynchronous));
            Assert.False(db.ChangeTracker.HasChanges());

            db.Publish(Shop.Placed, "alone", Shop.InOrder);
            Assert.True(db.ChangeTracker.HasChanges());
            Assert.Equal(0, await SaveAsync(db, isSynchronous));
            Assert.False(db.ChangeTracker.HasChanges());
        });

        await _shop.AssertAsync(orders: ["tea"], messages: ["tea", "alone"]);
    }

    [Fact]
    public async Task The_value_the_headers_and_the_id_are_those_of_the_call()
    {
        var tenant = new AsyncLocal<string>();
        await _shop.StartAsync(services => services.AddMeshHeaders(() => new() { ["tenant"] = tenant.Value! }));
        var (value, id) = ("tea"u8.ToArray(), Guid.Empty);

        await _shop.UseAsync(async db =>
        {
            tenant.Value = "ada";
            id = db.Publish(Shop.Placed, value);
            tenant.Value = "bob";
            value[0] = (byte)'s';
            await db.SaveChangesAsync();
        });

        await _shop.AssertAsync(orders: [], messages: ["tea"]);
        Assert.Equal((id, "ada"), _shop.Received.Select(static message => (message.MessageId, message.Headers["tenant"])).Single());
    }

    [Fact]
    public async Task Only_a_save_delays_or_cancels_a_message_and_it_keeps_the_headers_of_its_call()
    {
        await _shop.StartAsync(static services => services.AddMeshHeaders(static () => new() { ["tenant"] = "ada" }));
        var dueAt = DateTimeOffset.UtcNow.AddDays(3);
        DelayedMessage[] saved = [];
        await _shop.UseAsync(async db =>
        {
            saved = [db.PublishAt(Shop.Placed, "kept", dueAt, Shop.InOrder), db.PublishAt(Shop.Placed, "canceled", dueAt, Shop.InOrder)];
            await db.SaveChangesAsync();
        });

        await _shop.UseAsync(async db =>
        {
            db.CancelDelayed(saved[1]);
            await db.SaveChangesAsync();
            db.CancelDelayed(saved[0]);
            db.PublishAt(Shop.Placed, "unsaved", dueAt, Shop.InOrder);
        });

        Assert.Equal(1, await _shop.Services.GetRequiredService<IMesh>().MakeDelayedDueAsync());
        await _shop.AssertAsync(orders: [], messages: ["kept"]);
        Assert.Equal((saved[0].Id, "ada"), _shop.Received.Select(static message => (message.MessageId, message.Headers["tenant"])).Single());
    }

    [Fact]
    public async Task A_delayed_message_repeats_another_only_with_its_channel_and_headers_and_about_its_time()
    {
        await _shop.StartAsync();
        var (mesh, dueAt) = (_shop.Services.GetRequiredService<IMesh>(), DateTimeOffset.UtcNow.AddDays(3));
        var first = mesh.PrepareAt("a", 7, dueAt);

        PreparedMessage[] others = [mesh.PrepareAt("a", 7, dueAt.AddSeconds(5)), mesh.PrepareAt("b", 7, dueAt), mesh.PrepareAt("a", 7, dueAt.AddHours(1)), mesh.Prepare("a", 7)];

        Assert.Equal([true, false, false, false], others.Select(first.HasSameContent));
        Assert.False(first.HasSameContent(mesh.PrepareAt("a", 7, dueAt, new SendOptions { Headers = new MessageHeaders([new("tenant", "ada")]) })));
    }

    [Fact]
    public async Task No_message_leaves_before_the_commit_or_after_a_failed_one()
    {
        await _shop.StartAsync();
        _shop.Commits.BeforeNext(async () =>
        {
            await _shop.AssertAsync(orders: [], messages: []);
            throw new OperationCanceledException("before the commit");
        });

        await _shop.UseAsync(db => Assert.ThrowsAsync<OperationCanceledException>(() => Place(db, "tea").SaveChangesAsync()));

        await _shop.AssertAsync(orders: [], messages: []);
    }

    [Fact]
    public async Task Messages_are_written_after_the_rows()
    {
        await _shop.StartAsync();
        await _shop.UseAsync(static db => Place(db, "mate").SaveChangesAsync());
        await _shop.ExecuteAsync($"""
            create function has_tea() returns bool return exists (select from "Orders" where "Item" = 'tea');
            alter table {Pending} add check (has_tea()) not valid
            """);

        await _shop.UseAsync(static db => Place(db, "tea").SaveChangesAsync());

        await _shop.AssertAsync(orders: ["mate", "tea"], messages: ["mate", "tea"]);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_messages_share_the_end_of_the_applications_transaction(bool isSynchronous)
    {
        await _shop.StartAsync();

        await _shop.UseAsync(async db =>
        {
            await using (await db.Database.BeginTransactionAsync())
            {
                await SaveAsync(Place(db, "mate"), isSynchronous);
            }

            await using var transaction = await db.Database.BeginTransactionAsync();
            await SaveAsync(Place(db, "tea"), isSynchronous);
            await _shop.AssertAsync(orders: [], messages: []);
            await transaction.CommitAsync();
        });

        await _shop.AssertAsync(orders: ["tea"], messages: ["tea"]);
    }

    [Theory]
    [InlineData(TransactionScopeAsyncFlowOption.Enabled, false)]
    [InlineData(TransactionScopeAsyncFlowOption.Enabled, true)]
    [InlineData(TransactionScopeAsyncFlowOption.Suppress, true)]
    public async Task The_messages_share_the_end_of_a_TransactionScope(TransactionScopeAsyncFlowOption flow, bool isSynchronous)
    {
        await _shop.StartAsync();

        await _shop.UseAsync(async db =>
        {
            using (new TransactionScope(flow))
            {
                await SaveAsync(Place(db, "mate"), isSynchronous);
            }

            using var scope = new TransactionScope(flow);
            await SaveAsync(Place(db, "tea"), isSynchronous);
            db.Publish(Shop.Placed, "alone", Shop.InOrder);
            await SaveAsync(db, isSynchronous);
            scope.Complete();
        });

        await _shop.AssertAsync(orders: ["tea"], messages: ["tea", "alone"]);
    }

    /// <summary>Npgsql 11 loses the <c>begin</c> of a scope if its connection is closed before the first statement. A plain rollback has that effect with every version.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_save_in_a_scope_whose_connection_is_in_no_transaction_writes_no_rows(bool isSynchronous)
    {
        await _shop.StartAsync();

        await _shop.UseAsync(async db =>
        {
            using var scope = new TransactionScope(TransactionScopeAsyncFlowOption.Enabled);
            await db.Database.ExecuteSqlRawAsync("rollback");
            var refusal = await Assert.ThrowsAsync<InvalidOperationException>(() => SaveAsync(Place(db, "tea"), isSynchronous));
            Assert.StartsWith("The connection is in no transaction", refusal.Message, StringComparison.Ordinal);
        });

        await _shop.AssertAsync(orders: [], messages: []);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_scope_continues_after_a_first_save_that_failed_before_its_statement(bool isSynchronous)
    {
        await _shop.StartAsync();

        await _shop.UseAsync(async db =>
        {
            using var scope = new TransactionScope(TransactionScopeAsyncFlowOption.Enabled);

            // Npgsql refuses half of a surrogate pair before it sends anything.
            var order = new Order("\uD800");
            db.Add(order);
            db.Publish(Shop.Placed, "tea", Shop.InOrder);
            await Assert.ThrowsAsync<DbUpdateException>(() => SaveAsync(db, isSynchronous));
            order.Item = "tea";
            await SaveAsync(db, isSynchronous);
            scope.Complete();
        });

        await _shop.AssertAsync(orders: ["tea"], messages: ["tea"]);
    }

    [Fact]
    public async Task A_failed_save_keeps_its_messages_for_the_next_one()
    {
        await _shop.StartAsync();
        await _shop.ExecuteAsync("""insert into "Orders" ("Item") values ('tea')""");

        await _shop.UseAsync(async db =>
        {
            await Assert.ThrowsAsync<DbUpdateException>(() => Place(db, "tea").SaveChangesAsync());
            await _shop.AssertAsync(orders: ["tea"], messages: []);
            db.Orders.Local.Single().Item = "mate";
            await db.SaveChangesAsync();
        });

        await _shop.AssertAsync(orders: ["mate", "tea"], messages: ["tea"]);
    }

    [Theory]
    [InlineData("none", false)]
    [InlineData("none", true)]
    [InlineData("never", false)]
    [InlineData("transaction", false)]
    [InlineData("transaction", true)]
    public async Task A_refused_message_undoes_the_rows_and_the_save_can_be_repeated(string around, bool isSynchronous)
    {
        await _shop.StartAsync();
        await _shop.UseAsync(static db => Place(db, "mate").SaveChangesAsync());
        await _shop.ExecuteAsync($"create sequence calls; alter table {Pending} add check (nextval('calls') > 1) not valid");

        await _shop.UseAsync(async db =>
        {
            db.Database.AutoTransactionBehavior = around == "never" ? AutoTransactionBehavior.Never : AutoTransactionBehavior.WhenNeeded;
            await using var transaction = around == "transaction" ? await db.Database.BeginTransactionAsync() : null;
            await Assert.ThrowsAsync<PostgresException>(() => SaveAsync(Place(db, "tea"), isSynchronous));
            Assert.Equal(1, await db.Orders.CountAsync());
            Assert.Equal(0, db.Orders.Local.Single().Id);
            await SaveAsync(db, isSynchronous);
            await (transaction?.CommitAsync() ?? Task.CompletedTask);
        });

        await _shop.AssertAsync(orders: ["mate", "tea"], messages: ["mate", "tea"]);
    }

    [Fact]
    public async Task Failed_saves_leave_no_savepoints_that_would_fill_the_locks_of_the_server()
    {
        await _shop.StartAsync();
        await _shop.ExecuteAsync("""alter table "Orders" add check ("Item" <> 'cake')""");

        await _shop.UseAsync(async db =>
        {
            await using var transaction = await db.Database.BeginTransactionAsync();
            await Assert.ThrowsAsync<DbUpdateException>(() => Place(db, "cake").SaveChangesAsync());
            await Assert.ThrowsAsync<DbUpdateException>(() => db.SaveChangesAsync());
            db.ChangeTracker.Clear();
            await Place(db, "tea").SaveChangesAsync();

            var locks = db.Database.SqlQuery<long>($"select count(*) from pg_locks where locktype = 'transactionid' and pid = pg_backend_pid()");
            Assert.Equal([1], await locks.ToListAsync());
        });
    }

    [Fact]
    public async Task Clearing_the_tracker_drops_the_unsaved_messages()
    {
        await _shop.StartAsync();

        await _shop.UseAsync(static async db =>
        {
            Place(db, "mate").ChangeTracker.Clear();
            Assert.False(db.ChangeTracker.HasChanges());
            await Place(db, "tea").SaveChangesAsync();
        });

        await _shop.AssertAsync(orders: ["tea"], messages: ["tea"]);
    }

    [Fact]
    public async Task The_next_user_of_a_pooled_context_does_not_save_the_messages_of_the_last_one()
    {
        _shop.IsPooled = true;
        await _shop.StartAsync();
        ShopDb? first = null;

        await _shop.UseAsync(db => Task.FromResult(first = Place(db, "mate")));
        await _shop.UseAsync(async db =>
        {
            Assert.Same(first, db);
            await Place(db, "tea").SaveChangesAsync();
        });

        await _shop.AssertAsync(orders: ["tea"], messages: ["tea"]);
    }

    private static ShopDb Place(ShopDb db, string item)
    {
        db.Orders.Add(new Order(item));
        db.Publish(Shop.Placed, item, Shop.InOrder);
        return db;
    }

    private static Task<int> SaveAsync(ShopDb db, bool isSynchronous) => isSynchronous ? Task.FromResult(db.SaveChanges()) : db.SaveChangesAsync();
}
