using System.Threading.Channels;
using Chirps.Tests.Node;

namespace Chirps.Tests.Hosting;

/// <summary>Who owns the bytes that a handler gets.</summary>
public sealed class ReceivedBytesTests : IAsyncLifetime
{
    private readonly MeshHosts _hosts = new();
    private readonly Channel<byte[]> _received = Channel.CreateUnbounded<byte[]>();
    private IMesh[] _meshes = [];

    public async Task InitializeAsync() => _meshes = await _hosts.StartAsync("a", "b");

    public Task DisposeAsync() => _hosts.DisposeAsync().AsTask();

    [Theory]
    [InlineData(1)]
    [InlineData(1024)]
    [InlineData(1025)]
    [InlineData(4096)]
    [InlineData(70_000)]
    public async Task Each_handler_gets_an_array_that_it_can_keep(int length)
    {
        using var first = _meshes[1].Subscribe<byte[]>("t", (bytes, _, stop) => _received.Writer.WriteAsync(bytes, stop));
        using var second = _meshes[1].Subscribe<ArraySegment<byte>>("t", (bytes, _, stop) => _received.Writer.WriteAsync(bytes.Array!, stop));

        await SendAsync(1, length);
        byte[][] kept = [await NextAsync(), await NextAsync()];
        await SendAsync(2, length);
        await NextAsync();

        Assert.NotSame(kept[0], kept[1]);
        Assert.All(kept, bytes => Assert.Equal(Enumerable.Repeat((byte)1, length), bytes));
    }

    [Fact]
    [Expects(LogEvent.HandlerFailed)]
    public async Task OnError_gets_the_payload_as_it_was_sent_after_the_handler_has_changed_it()
    {
        var options = new SubscribeOptions { OnError = (message, _) => _received.Writer.TryWrite(message.Payload.ToArray()) };
        using var subscription = _meshes[1].Subscribe<byte[]>("t", static (bytes, _, _) =>
        {
            Array.Clear(bytes);
            throw new InvalidOperationException();
        }, options);

        await SendAsync(7, length: 2);

        Assert.Equal([7, 7], await NextAsync());
    }

    [Fact]
    [Expects(LogEvent.DurableHandlerFailed)]
    public async Task The_retry_of_a_durable_message_gets_it_as_it_was_sent_after_the_handler_has_changed_it()
    {
        using var subscription = _meshes[1].Subscribe<byte[]>("t", (bytes, message, _) =>
        {
            _received.Writer.TryWrite([.. bytes]);
            Array.Clear(bytes);
            return message.Attempt == 1 ? throw new InvalidOperationException() : default;
        });

        (await _meshes[0].SendToAsync(_meshes[1].Self.Id, new byte[] { 7, 7 }, MessageProfile.Durable, "t")).EnsureAccepted();

        Assert.Equal([7, 7], await NextAsync());
        Assert.Equal([7, 7], await NextAsync());
    }

    private async Task SendAsync(byte value, int length)
        => (await _meshes[0].SendToAsync(_meshes[1].Self.Id, Enumerable.Repeat(value, length).ToArray(), MessageProfile.Control, "t")).EnsureAccepted();

    private Task<byte[]> NextAsync() => _received.Reader.ReadAsync().AsTask().WaitAsync(MeshFixture.WaitTimeout);
}
