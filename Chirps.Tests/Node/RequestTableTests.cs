using Chirps.Engine.Membership;
using Chirps.Node.Requests;
using Microsoft.Extensions.Logging.Abstractions;

namespace Chirps.Tests.Node;

public sealed class RequestTableTests
{
    private const long Day = 86_400_000;

    private static readonly MemberId _peer = MemberId.Parse("b");

    [Fact]
    public async Task Each_request_ends_at_its_own_deadline_also_if_its_send_never_reports()
    {
        using var table = Table(sendResultMilliseconds: 20);
        var (late, second, first) = (Add(table, 1000 * Day), Add(table, 100), Add(table, 1));

        Assert.Equal(("expired", "expired"), (await first.End, await second.End));
        Assert.Null(table.Take(first.Number, _peer));
        Assert.Same(late, table.Take(late.Number, _peer));
    }

    [Fact]
    public async Task An_overdue_request_waits_for_the_result_of_its_send()
    {
        using var table = Table(sendResultMilliseconds: Day);
        var (sending, delivered) = (Add(table, 0), Add(table, 1));

        table.MarkDelivered(delivered.Number);
        Assert.Equal("expired", await delivered.End);
        Assert.Same(sending, table.Find(sending.Number, _peer));

        table.MarkDelivered(sending.Number);
        Assert.Equal("expired", await sending.End);
    }

    [Fact]
    public void Only_the_node_that_was_asked_can_answer_and_only_with_the_number_of_a_waiting_request()
    {
        using var table = Table(capacity: 1);
        var former = table.Take(Add(table).Number)!;
        var request = Add(table);
        table.MarkDelivered(request.Number);
        ulong[] wrong = [0, former.Number, request.Number + 1, request.Number | (1ul << 63), ulong.MaxValue];

        Assert.All(wrong, number => Assert.Null(table.Take(number, _peer)));
        Assert.Null(table.Take(request.Number, MemberId.Parse("c")));
        Assert.Same(request, table.Take(request.Number, _peer));
    }

    [Fact]
    public void A_full_table_refuses_requests_until_one_has_ended()
    {
        using var table = Table(capacity: 300);
        var waiting = Enumerable.Range(0, 300).Select(_ => Add(table)).ToArray();

        Assert.Equal(0ul, Add(table).Number);
        Assert.NotNull(table.Take(waiting[^1].Number));
        Assert.NotEqual(0ul, Add(table).Number);
    }

    [Fact]
    public async Task A_stop_ends_the_waiting_requests_and_refuses_later_ones()
    {
        var table = Table();
        var sent = Add(table);

        table.Dispose();

        Assert.Equal(("stopped", 0ul), (await sent.End, Add(table).Number));
    }

    [Fact]
    public async Task A_request_ends_once_when_its_answer_and_its_deadline_race()
    {
        using var table = Table();
        var requests = new Request[20_000];

        Parallel.For(0, requests.Length, index =>
        {
            requests[index] = Add(table, 0);
            table.MarkDelivered(requests[index].Number);
            table.Take(requests[index - (index % 2)]?.Number ?? 0, _peer)?.SetResult("answered");
        });

        await Task.WhenAll(requests.Select(static request => request.Task)).WaitAsync(MeshFixture.WaitTimeout);
        Assert.Equal(0, table.Count);
    }

    private static RequestTable<Request> Table(int capacity = int.MaxValue, long sendResultMilliseconds = 0)
        => new(capacity, static one => one.SetResult("expired"), static one => one.SetResult("stopped"), NullLogger.Instance) { SendResultMilliseconds = sendResultMilliseconds };

    private static Request Add(RequestTable<Request> table, long milliseconds = Day)
    {
        var request = new Request();
        request.Number = table.Add(request, _peer, Environment.TickCount64 + milliseconds);
        return request;
    }

    private sealed class Request() : TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously), INumberedRequest
    {
        public ulong Number { get; set; }

        public Task<string> End => Task.WaitAsync(MeshFixture.WaitTimeout);
    }
}
