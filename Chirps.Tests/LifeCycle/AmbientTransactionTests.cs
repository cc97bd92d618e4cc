using System.Collections.Concurrent;
using System.Transactions;
using Chirps.Tests.Hosting;
using Chirps.Tests.Node;

namespace Chirps.Tests.LifeCycle;

public sealed class AmbientTransactionTests
{
    [Fact]
    [Expects(LogEvent.PublishedOutsideScope)]
    public async Task Handlers_do_not_join_the_transaction_of_the_code_that_has_started_them()
    {
        await using var hosts = new MeshHosts();
        using var scope = new TransactionScope(TransactionScopeAsyncFlowOption.Enabled);
        var mesh = (await hosts.StartAsync("a"))[0];
        var seen = new ConcurrentQueue<Transaction?>();
        await using var consumer = mesh.Consume<int>("jobs", "workers", Record);
        await using var subscriber = mesh.Subscribe<int>("news", Record);

        await mesh.PublishAsync("jobs", 1);
        await mesh.SendToAsync(mesh.Self.Id, 1, MessageProfile.Control, "news");

        await MeshFixture.Eventually("both are handled", () => seen.Count >= 2);
        Assert.All(seen, Assert.Null);
        Assert.NotNull(Transaction.Current);

        ValueTask Record(int value, MeshMessage<int> message, CancellationToken stop)
        {
            seen.Enqueue(Transaction.Current);
            return default;
        }
    }
}
