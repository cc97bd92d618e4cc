using System.Text.Json;
using Chirps.Channels.Queuing;
using Chirps.Engine.Membership;
using Chirps.Engine.Messaging;
using Chirps.Iggy.Backend;
using Microsoft.Extensions.Time.Testing;

namespace Chirps.Tests.Iggy.Backend;

public sealed class RefusedMessagesTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("chirps-refused-").FullName;
    private readonly FakeTimeProvider _time = new();

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact]
    public void Beyond_the_limit_nothing_is_added_until_an_operator_deletes_a_file()
    {
        var refused = new RefusedMessages(_directory, _time, messagesMax: 2);
        var first = refused.TryAdd(Message(0), "why");
        Assert.NotNull(refused.TryAdd(Message(1), "why"));
        Assert.Null(refused.TryAdd(Message(2), "why"));
        Assert.Equal(2, refused.Count);

        File.Delete(first!);
        _time.Advance(TimeSpan.FromSeconds(1));

        Assert.Equal(1, refused.Count);
        Assert.NotNull(refused.TryAdd(Message(2), "why"));
    }

    [Fact]
    public void The_size_is_limited_and_a_message_that_is_refused_again_is_kept_once()
    {
        var refused = new RefusedMessages(_directory, _time, bytesMax: 2500);
        var message = Message(0);

        Assert.Equal(refused.TryAdd(message, "why")!, refused.TryAdd(message, "why"));
        Assert.Null(refused.TryAdd(Message(1), "why"));
        Assert.Equal(1, refused.Count);
    }

    [Fact]
    public void The_file_has_the_headers_of_the_message()
    {
        var header = new DurableHeader(Guid.NewGuid(), MemberId.Parse("a"), "t", default) { Headers = HeaderBlock.Encode([new("tenant", "42")]) };

        var path = new RefusedMessages(_directory, _time).TryAdd(new OutboxMessage(0, "orders", "t", DurableCodec.ToIggy(header, default), 0), "why");

        Assert.Equal("42", JsonElement.Parse(File.ReadAllText(path!)).GetProperty("headers").GetProperty("tenant").GetString());
    }

    private static OutboxMessage Message(ulong place)
        => new(place, "orders", "t", DurableCodec.ToIggy(new DurableHeader(Guid.NewGuid(), MemberId.Parse("a"), "t", default), new byte[1000]), 0);
}
